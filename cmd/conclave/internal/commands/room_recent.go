package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

const forgottenAtRestart = "Nodes keep this in memory for a day, and forget it when they restart."

// newRoomEnded makes `room ended`.
func newRoomEnded(conn *cli.Connection) *cobra.Command {
	var q client.SessionSearch
	cmd := &cobra.Command{
		Use:   "ended [ROOM]",
		Short: "List the sessions that have ended recently, with the reason and the webhooks' responses",
		Long: "List the sessions that have ended recently, newest first. With ROOM, also show who was there.\n" +
			forgottenAtRestart,
		Args: cobra.MaximumNArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if len(args) > 0 {
				if q.Room = args[0]; q.Room == "" {
					return cli.Usagef("ROOM is empty")
				}
			}
			return listSessions(cmd, conn, h, q)
		}),
	}
	cmd.Flags().IntVar(&q.Limit, "limit", 100, "the `number` of sessions, at most 1000")
	return cmd
}

// newRoomFind makes `room find`.
func newRoomFind(conn *cli.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "find USER",
		Short: "List the rooms that a user is in, or was in recently",
		Long:  "List the rooms that a user is in, or was in recently. USER is the subject of a token.\n" + forgottenAtRestart,
		Args:  cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if args[0] == "" {
				return cli.Usagef("USER is empty")
			}
			return listSessions(cmd, conn, h, client.SessionSearch{User: args[0], Limit: 1000})
		}),
	}
}

func listSessions(cmd *cobra.Command, conn *cli.Connection, h *client.HTTP, q client.SessionSearch) error {
	found, err := h.Sessions(cmd.Context(), q)
	if err != nil {
		return err
	}
	addSessionsOfOtherNodes(cmd.Context(), conn, q, found)
	if len(found.Sessions) == 0 {
		cli.PrintLine(cmd.ErrOrStderr(), "This node knows of no such session. %s", forgottenAtRestart)
	}
	return conn.Print(cmd.OutOrStdout(), found, func(w io.Writer) { printSessions(w, found) })
}

// addSessionsOfOtherNodes adds the ended sessions that any server in --server remembers, because the one that has
// responded may have restarted since they ended. A server that does not respond in time is skipped.
func addSessionsOfOtherNodes(ctx context.Context, conn *cli.Connection, q client.SessionSearch, found *wire.Sessions) {
	servers, err := conn.Each()
	if err != nil {
		return // cannot happen after a successful request with the same settings
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	responses := make([]*wire.Sessions, len(servers))
	var asking sync.WaitGroup
	for i, h := range servers {
		defer h.Close()
		if len(servers) > 1 {
			asking.Go(func() { responses[i], _ = h.Sessions(ctx, q) })
		}
	}
	asking.Wait()
	known := map[string]bool{}
	for _, s := range found.Sessions {
		known[s.Session] = true
	}
	for _, r := range responses {
		if r == nil {
			continue
		}
		found.More = found.More || r.More
		for _, s := range r.Sessions {
			if s.EndedAt != "" && !known[s.Session] {
				known[s.Session] = true
				found.Sessions = append(found.Sessions, s)
			}
		}
	}
	// Timestamps sort as strings. Live sessions have none, and stay in front.
	slices.SortStableFunc(found.Sessions, func(a, b wire.SessionRecord) int {
		return cmp.Compare(cmp.Or(b.EndedAt, "live"), cmp.Or(a.EndedAt, "live"))
	})
	if q.Limit > 0 && len(found.Sessions) > q.Limit {
		found.Sessions, found.More = found.Sessions[:q.Limit], true
	}
}

func printSessions(w io.Writer, found *wire.Sessions) {
	if len(found.Sessions) > 0 {
		cli.Row(w, "ROOM", "SESSION", "STARTED", "ENDED", "REASON", "USERS", "WEBHOOKS")
	}
	for _, s := range found.Sessions {
		if s.EndedAt == "" {
			cli.Row(w, s.Room, s.Session, s.StartedAt, "live", "-", map[bool]string{true: "is there", false: "has left"}[s.Present], "-")
			continue
		}
		reason := s.Reason
		if s.Reason == "ended" && s.EndedBy != "" {
			reason += " by " + s.EndedBy
		}
		cli.Row(w, s.Room, s.Session, s.StartedAt, s.EndedAt, reason, s.UserCount, cli.Cell(describeDeliveries(s.Webhooks)))
	}
	for _, s := range found.Sessions {
		if len(s.Users) > 0 {
			cli.Row(w)
			cli.Row(w, "USER IN "+s.Session, "NAME", "JOINED", "LEFT")
		}
		for _, u := range s.Users {
			cli.Row(w, u.User, cli.Cell(u.Name), u.FirstAt, u.LastAt)
		}
	}
	if found.More {
		cli.PrintLine(w, "There are more sessions.")
	}
}

func describeDeliveries(all []wire.ResultDelivery) string {
	var parts []string
	for _, d := range all {
		part := d.Webhook + ": " + d.State
		if d.Last != nil {
			part += fmt.Sprintf(" (%s)", d.Last)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, ", ")
}

// newRoomRefusals makes `room refusals`.
func newRoomRefusals(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "refusals ROOM",
		Short: "List the writes to a room that were refused recently, with the user and the reason",
		Long: "List the writes to a room that any node has refused recently, oldest first. For a forbidden\n" +
			"write, it names the line of the policy that decided.\n" + forgottenAtRestart,
		Args: cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			all, err := h.Refusals(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if len(all.Missing) > 0 {
				cli.PrintLine(cmd.ErrOrStderr(), "No response from %s, so the list may be incomplete.", strings.Join(all.Missing, ", "))
			}
			return conn.Print(cmd.OutOrStdout(), all, func(w io.Writer) { printRefusals(w, all.Refusals) })
		}),
	}
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

func printRefusals(w io.Writer, all []wire.RefusedWrite) {
	if len(all) == 0 {
		cli.PrintLine(w, "No write was refused. %s", forgottenAtRestart)
		return
	}
	cli.Row(w, "AT", "TIMES", "USER", "ROLE", "REQUEST", "CODE", "REASON")
	for _, r := range all {
		about := r.Topic
		if r.Key != "" {
			about = path(r.Store, r.Key)
		}
		cli.Row(w, r.At, r.Count, cli.Cell(cmp.Or(r.User, r.Name, r.Peer)), cli.Cell(r.Role),
			strings.TrimSpace(r.Do+" "+about), r.Code, cmp.Or(r.Why, r.Message))
	}
}
