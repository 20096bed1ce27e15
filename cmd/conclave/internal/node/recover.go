package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// RecoverCommand makes `conclave recover`.
func RecoverCommand() *cobra.Command {
	var data string
	var yes bool
	cmd := &cobra.Command{
		Use:   "recover --data DIR",
		Short: "Restart the cluster from one node after permanently losing the majority",
		Long: `Make a stopped node the only voter of a new cluster, with all of its data. Use this for
disaster recovery, when the majority is permanently lost. If the majority can come back,
wait for it instead, and nothing is lost. The command refuses while most voters respond
at their peer addresses.

Without --yes, the command only reports what the node has and what may be lost. Run it
on every surviving node, and recover the one whose last log entry has the highest term.
Among equal terms, choose the highest index.

Afterwards, start the node as usual. Then start the others with empty data directories,
and they join it. A node that still has its old directory exits with code 2 when it
finds the new cluster. Clients can continue: fencing tokens and revisions are higher
than before, watchers receive a reset, all locks are released, and peers have at least a
minute to reconnect.

The command is safe to interrupt. The directory then has either its old or its new
content, and you can run the command again.`,
		Example: `  conclave recover --data /var/lib/conclave/n3
  conclave recover --data /var/lib/conclave/n3 --yes`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if data == "" {
				return cli.Usagef("--data is missing: name the data directory of the node")
			}
			return recoverNode(cmd.Context(), data, yes, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "the data `directory` of the stopped node")
	cmd.Flags().BoolVar(&yes, "yes", false, "perform the recovery instead of only reporting")
	return cmd
}

// recoverNode tells what a stopped node has. With do it makes the node the only voter of a new cluster.
func recoverNode(ctx context.Context, data string, do bool, out io.Writer) error {
	if _, err := os.Stat(filepath.Join(data, "raft.db")); errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef("--data %s: there is no node in this directory", data) // Open would make one
	}
	dir, err := disk.Open(data, disk.Options{DiskLimit: defaultDiskLimit})
	if err != nil {
		return err
	}
	defer dir.Close()
	node, err := cluster.ReadStopped(cluster.Stores{Log: dir.Log, Stable: dir.Stable, Snapshots: dir.Snapshots})
	if err != nil {
		return fmt.Errorf("read %s: %w", data, err)
	}
	responding := respondingMembers(ctx, node)
	describeStopped(out, node, responding)
	if node.IsQuorum(responding) {
		return cli.Usagef("nothing was changed, because most voters respond, and two clusters would grant the same locks. "+
			"Start %s to join them again. If they have lost their data, stop them first", node.Node)
	}
	if !do {
		return cli.Usagef("nothing was changed: add --yes to recover %s", node.Node)
	}
	next, err := dir.Next()
	if err != nil {
		return err
	}
	defer next.Close()
	stores := cluster.Stores{Log: next.Log, Stable: next.Stable, Snapshots: next.Snapshots}
	view, err := node.Recover(stores, time.Now(), rand.Reader)
	if err != nil {
		return fmt.Errorf("recover %s: %w", node.Node, err)
	}
	if err := dir.Replace(next); err != nil {
		return fmt.Errorf("recover %s: %w", node.Node, err)
	}
	fmt.Fprintf(out, `
%s is the only voter of the new cluster %s now, from revision %d on. Next:
  1. Start %s as always, and wait until it is ready. Clients can go on.
  2. Rename the data directories of the other nodes and start them. They join.
`, node.Node, view.Cluster(), view.Rev(), node.Node)
	for _, w := range view.Webhooks() {
		fmt.Fprintf(out, "Then end the pause of a webhook: conclave webhook start %s\n", w.Name)
	}
	return nil
}

// describeStopped tells what a node has, and what may be lost.
func describeStopped(out io.Writer, node *cluster.Stopped, responding []cluster.Member) {
	rooms, peers, entries := countAll(node.View)
	fmt.Fprintf(out, "%s was in the cluster %s.\n", node.Node, node.View.Cluster())
	fmt.Fprintf(out, "It has %d rooms with %d peers and %d entries, up to revision %d.\n",
		rooms, peers, entries, node.View.Rev())
	for _, w := range node.View.Webhooks() {
		if waiting, _ := w.Outbox(); waiting > 0 {
			fmt.Fprintf(out, "%d results wait for the webhook %s.\n", waiting, w.Name)
		}
	}
	fmt.Fprintf(out, "Its last log entry was made at %s.\n", Since(node.View.Wall()))
	term, index := node.LastEntry()
	fmt.Fprintf(out, "Its log ends at term %d, index %d. Recover the survivor with the highest term, then index.\n",
		term, index)
	if node.Diverged != "" {
		fmt.Fprintf(out, "Its state may be wrong. Recover another node if you can: %s.\n", node.Diverged)
	}
	var others []string
	for _, m := range node.Others() {
		others = append(others, m.ID)
	}
	if len(others) == 0 {
		return
	}
	fmt.Fprintf(out, "\nChanges after that are lost if only %s had them. All locks end.\n", strings.Join(others, " and "))
	for _, m := range responding {
		fmt.Fprintf(out, "Something responds at the address of %s (%s). "+
			"If %[1]s still has its directory, start %[3]s instead of recovering it.\n", m.ID, m.PeerAddr, node.Node)
	}
}

// respondingMembers returns the other members at whose peer address a node may be running.
func respondingMembers(ctx context.Context, node *cluster.Stopped) []cluster.Member {
	var asking sync.WaitGroup
	others := node.Others()
	for i, m := range others {
		asking.Go(func() { others[i].Healthy = tcp.MayBeNode(ctx, m.PeerAddr) })
	}
	asking.Wait()
	return slices.DeleteFunc(others, func(m cluster.Member) bool { return !m.Healthy })
}

// countAll counts what a state holds.
func countAll(v *fsm.View) (rooms, peers, entries int) {
	v.Rooms("", "", func(s *fsm.Session) bool {
		counts := s.Counts()
		rooms, peers, entries = rooms+1, peers+counts.Peers, entries+counts.Keys
		return true
	})
	return rooms, peers, entries
}

// Since formats a time in Unix ms, and how long ago it was.
func Since(ms int64) string {
	if ms == 0 {
		return "an unknown time"
	}
	at := time.UnixMilli(ms)
	return fmt.Sprintf("%s, %v ago", at.UTC().Format(time.RFC3339), time.Since(at).Round(time.Second))
}
