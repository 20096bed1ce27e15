package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/internal/plainjson"
)

// newWatch makes `conclave watch`. client.Stream resumes after a lost connection.
func newWatch() *cobra.Command {
	var (
		conn   cli.Connection
		filter client.Filter
		count  int
		within time.Duration
		rooms  watchedRooms
	)
	notice := &waitNotice{Handler: slog.DiscardHandler}
	conn.Logger = slog.New(notice)
	cmd := &cobra.Command{
		Use:   "watch {ROOM [KEY...] | --prefix PREFIX | --all-rooms}",
		Short: "Print the state of a room, and then every change",
		Long: `Print the state of a room, and then each of its events once and in order, until Ctrl-C.
A KEY that ends in * matches all keys with that prefix. Without KEY, everything is
printed: the keys of all stores, locks, peers, messages and sessions.

If the node stops, the watch resumes on the next node in --server without missing an
event. If that is not possible, it prints "reset" and the whole state again. If no
node responds for three seconds, it warns on stderr and keeps trying.

With --prefix or --all-rooms, it watches many rooms, also those that start later, and
each line begins with its room. "synced" follows their states, and "gone" the end of a
session. "missed" reports a gap in the events of sessions that have ended. This needs
the token of a server or an operator.`,
		Example: `  conclave watch demo
  conclave watch demo spotlight 'poll/*' --server http://127.0.0.1:7401,http://127.0.0.1:7402
  conclave watch --prefix acme/ --key price`,
		Args: rooms.checkArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			// While no node can be reached, the watch waits. It does not give up.
			ctx := cmd.Context()
			if within > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, within)
				defer cancel()
			}
			room, keys := rooms.split(args)
			filter.Keys = append(filter.Keys, keys...)
			notice.to, notice.asJSON = cmd.ErrOrStderr(), conn.AsJSON
			notice.patience = min(conn.Patience, 3*time.Second)
			out := cmd.OutOrStdout()
			if conn.AsJSON {
				out = cli.ForJSON(out)
			}
			var err error
			if rooms.many() {
				err = followRooms(rooms.watch(ctx, h, filter), &conn, out, count)
			} else {
				stream := h.Watch(room, filter)
				defer stream.Close()
				err = follow(ctx, stream, &conn, out, count)
			}
			if errors.Is(err, context.DeadlineExceeded) {
				return &exitcode.Error{
					Code: cli.ExitTimedOut,
					Err:  fmt.Errorf("the watch has ended after %v (--within)", within),
				}
			}
			return err
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&filter.Store, "store", "", "`name` of the store; default: \"default\" with KEY, all stores without")
	f.StringSliceVar(&filter.Types, "type", nil,
		"print only these `types` of events: put, delete, lock, peer, message, session")
	f.StringVar(&rooms.prefix, "prefix", "", "in place of ROOM, watch all rooms whose names begin with this `text`")
	f.StringArrayVar(&filter.Keys, "key", nil, "a `KEY` of the rooms of --prefix or --all-rooms; may be repeated")
	f.BoolVar(&rooms.all, "all-rooms", false, "in place of ROOM, watch all rooms that the token is for")
	f.IntVar(&count, "count", 0, "exit after this `number` of events; 0: never")
	f.DurationVar(&within, "within", 0, "exit with code 124 after this long; 0: never")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

// follow prints a stream. If count is not 0, it stops after that many events.
func follow(ctx context.Context, stream *client.Stream, conn *cli.Connection, w io.Writer, count int) error {
	seen := 0
	for update, err := range stream.All(ctx) {
		if err != nil {
			return err
		}
		// The events of a transaction come together. Print only as many as count allows.
		if count > 0 && seen+len(update.Events) > count {
			update.Events = update.Events[:count-seen]
		}
		if count > 0 && seen+len(update.Ephemeral) > count {
			update.Ephemeral = update.Ephemeral[:count-seen]
		}
		seen += len(update.Events) + len(update.Ephemeral)
		if err := printUpdate(w, &update, conn.AsJSON); err != nil {
			return err
		}
		if count > 0 && seen >= count {
			return nil
		}
	}
	return nil
}

// printUpdate prints an update as one line of JSON, or for people as a line for each event.
func printUpdate(w io.Writer, u *client.Update, asJSON bool) error {
	if asJSON {
		return plainjson.WriteLine(w, struct {
			Reset     string           `json:"reset,omitempty"`
			Snapshot  *wire.Snapshot   `json:"snapshot,omitempty"`
			Events    []wire.Event     `json:"events,omitempty"`
			Ephemeral []wire.Ephemeral `json:"ephemeral,omitempty"`
			Rev       uint64           `json:"rev"`
		}{u.Reset, u.Snapshot, u.Events, u.Ephemeral, u.Rev})
	}
	if u.Reset != "" {
		cli.PrintLine(w, "%-8d reset    %s: ignore what was printed before", u.Rev, u.Reset)
	}
	if u.Snapshot != nil {
		printSnapshot(w, u.Snapshot, u.Rev)
	}
	for i := range u.Events {
		cli.PrintLine(w, "%-8d %-8s %s", u.Events[i].Rev, u.Events[i].Type, eventLine(&u.Events[i]))
	}
	for i := range u.Ephemeral {
		m := &u.Ephemeral[i]
		cli.PrintLine(w, "%-8s message  %s %s%s", "-", m.Topic, shorten(m.Data), from(&m.From))
	}
	return nil
}

// printSnapshot prints the state at the start of a watch. Each line has the revision of its last change, and "now" in
// place of the type of an event.
func printSnapshot(w io.Writer, s *wire.Snapshot, rev uint64) {
	if s.Session == "" {
		cli.PrintLine(w, "%-8d now      no session yet", rev)
		return
	}
	cli.PrintLine(w, "%-8d now      session %s", rev, s.Session)
	for _, store := range slices.Sorted(maps.Keys(s.Stores)) {
		for _, e := range s.Stores[store] {
			cli.PrintLine(w, "%-8d now      %s v%d %s", e.Rev, path(store, e.Key), e.Version, shorten(e.Value))
		}
	}
	for _, l := range s.Locks {
		for _, h := range l.Holders {
			cli.PrintLine(w, "%-8d now      %s locked by %s, %d waiting", h.Fence, path(l.Store, l.Key), h.Owner,
				len(l.Queue))
		}
	}
	for _, p := range s.Peers {
		cli.PrintLine(w, "%-8d now      peer %s %s", p.JoinedRev, peerName(&p), p.State)
	}
}

// eventLine returns what printUpdate prints after the revision and the type of an event.
func eventLine(e *wire.Event) string {
	switch e.Type {
	case "put":
		return fmt.Sprintf("%s v%d %s%s", path(e.Store, e.Key), e.Version, shorten(e.Value), from(e.By))
	case "delete":
		return fmt.Sprintf("%s %s%s", path(e.Store, e.Key), e.Reason, from(e.By))
	case "lock":
		waiting := ""
		if e.Waiting != nil && *e.Waiting > 0 {
			waiting = fmt.Sprintf(", %d waiting", *e.Waiting)
		}
		if e.State == client.LockQueue {
			return fmt.Sprintf("%s queue %v%s", path(e.Store, e.Key), e.Next, waiting)
		}
		return fmt.Sprintf("%s %s by %s, fence %d%s", path(e.Store, e.Key), e.State, e.Owner, e.Fence, waiting)
	case "peer":
		if e.Peer == nil {
			return e.State
		}
		return fmt.Sprintf("%s %s", peerName(e.Peer), e.State)
	case "message":
		return fmt.Sprintf("%s %s%s", e.Topic, shorten(e.Data), from(e.From))
	case "session":
		if e.Reason != "" {
			return fmt.Sprintf("%s %s: %s", e.Session, e.State, e.Reason)
		}
		return fmt.Sprintf("%s %s", e.Session, e.State)
	}
	return ""
}

// path returns a key, with its store unless that is the default one.
func path(store, key string) string {
	if store == "" || store == "default" {
		return key
	}
	return store + ":" + key
}

// peerName returns a peer's id, and its name if it has one.
func peerName(p *wire.Peer) string {
	if p.Name != "" {
		return fmt.Sprintf("%s (%s)", p.Peer, p.Name)
	}
	return p.Peer
}

// from returns the author of a change, for the end of a line. An expiry, for example, has no author.
func from(by *wire.By) string {
	if by == nil {
		return ""
	}
	return "  by " + author(by)
}
