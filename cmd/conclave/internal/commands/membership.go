package commands

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// newCluster makes `conclave cluster`. Any node takes these commands, and passes changes on to the leader.
func newCluster() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:     "cluster",
		Short:   "Show the cluster's status and manage its members",
		Example: `  conclave cluster status`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of status, limits, join, remove, promote, demote, transfer, finish-upgrade")
		},
	}
	conn.Flags(cmd)
	ofMembers := []*cobra.Command{newRemove(&conn), newPromote(&conn), newDemote(&conn), newTransfer(&conn)}
	for _, sub := range ofMembers {
		conn.Completes(sub, cli.CompleteMembers)
	}
	cmd.AddCommand(newStatus(&conn), newCanStop(&conn),
		newClusterLimits(&conn), newJoin(&conn), newFinishUpgrade(&conn))
	cmd.AddCommand(ofMembers...)
	return cmd
}

// change makes cmd a command that changes the cluster and then prints its new state.
func change(
	conn *cli.Connection, cmd *cobra.Command, do func(ctx context.Context, h *client.HTTP, args []string) error,
) *cobra.Command {
	cmd.RunE = conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
		if err := do(cmd.Context(), h, args); err != nil {
			return err
		}
		// The change is made. It is no error if no server can show the new state.
		ctx, cancel := context.WithTimeout(cmd.Context(), 5*time.Second)
		defer cancel()
		status, err := statusWithLeader(ctx, h)
		if err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(),
				"done, but the new state could not be read (see conclave cluster status): %v\n", err)
			return nil
		}
		return conn.Print(cmd.OutOrStdout(), status, func(w io.Writer) { printStatus(w, status) })
	})
	return cmd
}

// configFlag adds --if-config. With it a change is refused if the members have changed since the operator looked.
func configFlag(cmd *cobra.Command) *uint64 {
	return cmd.Flags().Uint64("if-config", 0, "proceed only if config in cluster status is this `index`; 0: always")
}

// newClusterLimits makes `cluster limits`.
func newClusterLimits(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Show or change the cluster-wide limits",
		Long: `Show the limits on all rooms together, and the current usage. Pass a flag to change a
limit. A value of 0 restores the default, which depends on the memory of the smallest
node. lasting_rooms and lasting_bytes limit the persistent rooms, and are always half of
rooms and bytes.`,
		Args: cobra.NoArgs,
	}
	for _, name := range []string{"rooms", "bytes", "peers"} {
		cmd.Flags().Int(name, 0, "the maximum `number` of "+name)
	}
	cmd.RunE = conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
		most := map[string]int{}
		for _, name := range []string{"rooms", "bytes", "peers"} {
			if cmd.Flags().Changed(name) {
				most[name], _ = cmd.Flags().GetInt(name)
			}
		}
		if len(most) > 0 {
			if err := h.SetClusterLimits(cmd.Context(), most); err != nil {
				return err
			}
		}
		limits, err := h.ClusterLimits(cmd.Context())
		if err != nil {
			return err
		}
		return conn.Print(cmd.OutOrStdout(), limits, func(w io.Writer) {
			cli.Row(w, "", "USED", "LIMIT")
			cli.Row(w, "rooms", limits.Used.Rooms, limits.Rooms)
			cli.Row(w, "bytes", limits.Used.Bytes, limits.Bytes)
			cli.Row(w, "peers", limits.Used.Peers, limits.Peers)
			if l := limits.Lasting; l != nil {
				cli.Row(w, "lasting_rooms", l.UsedRooms, l.Rooms)
				cli.Row(w, "lasting_bytes", l.UsedBytes, l.Bytes)
			}
		})
	})
	return cmd
}

func newJoin(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "join ID [PEER-ADDRESS]",
		Short: "Add a running node to the cluster",
		Long: `Add a running node (conclave serve --id ID) to the cluster. It starts as a non-voter,
and is promoted once it has caught up. A node started with --join does this by itself.

If the id belongs to an unreachable member, the new node waits, because the member may
come back. --replace replaces the member immediately, and keeps its role unless you
add --replica. You can then omit the address if only one such node is waiting.`,
		Example: `  conclave cluster join n4 n4.internal:7500`,
		Args:    cobra.RangeArgs(1, 2),
	}
	ifConfig := configFlag(cmd)
	replica := cmd.Flags().Bool("replica", false, "do not promote it to a voter")
	replace := cmd.Flags().Bool("replace", false, "immediately replace the unreachable member that has this id")
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, args []string) error {
		var addr string
		switch {
		case len(args) == 2:
			var err error
			if addr, err = cli.WithPort(args[1], cli.DefaultPeerPort); err != nil {
				return &cli.UsageError{Err: err}
			}
		case !*replace:
			return cli.Usagef("the address of the new node is missing; it can be left out only with --replace")
		}
		if *replace {
			return h.ReplaceMember(ctx, args[0], addr, *replica, *ifConfig)
		}
		return h.AddMember(ctx, args[0], addr, *replica, *ifConfig)
	})
}

func newRemove(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove ID",
		Short: "Remove a member",
		Long: `Remove a member. If it is the leader, leadership is transferred first. Without --force,
the removal is refused if the remaining healthy voters could not form a majority.`,
		Example: `  conclave cluster remove n4`,
		Args:    cobra.ExactArgs(1),
	}
	ifConfig := configFlag(cmd)
	force := cmd.Flags().Bool("force", false, "remove it even if the other members cannot form a majority")
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, args []string) error {
		return h.RemoveMember(ctx, args[0], *force, *ifConfig)
	})
}

func newPromote(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{Use: "promote ID", Short: "Promote a non-voter to a voter", Args: cobra.ExactArgs(1)}
	ifConfig := configFlag(cmd)
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, args []string) error {
		return h.Promote(ctx, args[0], *ifConfig)
	})
}

func newDemote(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{Use: "demote ID", Short: "Demote a voter to a non-voter", Args: cobra.ExactArgs(1)}
	ifConfig := configFlag(cmd)
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, args []string) error {
		return h.Demote(ctx, args[0], *ifConfig)
	})
}

func newTransfer(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use: "transfer [ID]", Short: "Transfer leadership to a member, by default the most up-to-date one",
		Args: cobra.MaximumNArgs(1),
	}
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, args []string) error {
		return h.Transfer(ctx, strings.Join(args, ""))
	})
}

// statusWithLeader waits up to 2 s for a leader, because a node may learn of the new one a moment after a transfer.
func statusWithLeader(ctx context.Context, h *client.HTTP) (*wire.Cluster, error) {
	for begun := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		status, err := h.Cluster(ctx)
		if err != nil || status.Leader != nil || time.Since(begun) > 2*time.Second {
			return status, err
		}
	}
}
