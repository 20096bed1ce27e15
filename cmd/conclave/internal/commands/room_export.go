package commands

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// snapshotLimit bounds the time for a room's snapshot, in addition to --patience.
const snapshotLimit = 2 * time.Minute

// newRoomExport makes `room export`.
func newRoomExport(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export ROOM",
		Short: "Print a room's entries as JSON, for room import",
		Long: `Print all entries of a room at one revision, sorted by key, with exact numbers and the time
left on each TTL. The JSON also has the room's profile, whether it is persistent, and its
--silence. Locks, peers and the entries bound to peers are left out, and so are each
entry's version, revision, author (by) and time (at).`,
		Example: `  conclave room export flags > flags.json`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := conn.Config()
			if err != nil {
				return err
			}
			if err := cli.CheckOneCluster(cmd.Context(), cfg); err != nil {
				return err
			}
			file, bound, err := ExportRoom(cmd.Context(), cfg, args[0])
			if err != nil {
				return err
			}
			if bound > 0 {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: entries that are bound to peers are left out: %d", bound)
			}
			return file.Write(cli.ForJSON(cmd.OutOrStdout()))
		},
	}
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// ExportRoom reads a room, and counts the entries that it leaves out because they are bound to peers.
func ExportRoom(ctx context.Context, cfg client.Config, room string) (_ *roomfile.File, bound int, _ error) {
	h, err := client.NewHTTP(cfg)
	if err != nil {
		return nil, 0, &cli.UsageError{Err: err}
	}
	defer h.Close()
	_, err = h.Room(ctx, room) // it also refuses a caller who may read only a part of the room
	if err != nil {
		return nil, 0, err
	}
	snapshot, now, err := observeOnce(ctx, cfg, room)
	if err != nil {
		return nil, 0, err
	}
	info, err := h.Room(ctx, room) // limits only rise, so later settings hold the snapshot
	if err != nil {
		return nil, 0, err
	}
	if snapshot.Session != info.Session {
		return nil, 0, errors.New("the room's session has ended during the export")
	}
	file := roomfile.New(info.Profile, info.Lasting, info.SilenceMs)
	for store, entries := range snapshot.Stores {
		for _, e := range entries {
			if e.BoundTo != "" {
				bound++
				continue
			}
			if e.ExpiresAt == "" {
				file.Set(store, e.Key, e.Value, 0)
				continue
			}
			expires, err := time.Parse(time.RFC3339, e.ExpiresAt)
			if err != nil {
				return nil, 0, fmt.Errorf("the expiry of %q: %w", e.Key, err)
			}
			file.Set(store, e.Key, e.Value, max(1, expires.Sub(now).Milliseconds()))
		}
	}
	return file, bound, nil
}

// observeOnce returns a room at one revision, and the servers' time, by which its entries expire.
func observeOnce(ctx context.Context, cfg client.Config, room string) (_ *client.Snapshot, now time.Time, _ error) {
	ctx, cancel := context.WithTimeout(ctx, cfg.Patience+snapshotLimit)
	defer cancel()
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, now, err
	}
	defer c.Close()
	observer, err := c.Observe(ctx, room, nil)
	if err != nil {
		return nil, now, err
	}
	watch, err := observer.Watch(ctx)
	if err != nil {
		return nil, now, err
	}
	defer watch.Close()
	first, err := watch.Next(ctx) // a watch begins with a snapshot
	if err != nil {
		return nil, now, err
	}
	now, err = observer.Time(ctx)
	return first.Snapshot, now, err
}
