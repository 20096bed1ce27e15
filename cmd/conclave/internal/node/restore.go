package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

// restoreBackup makes this node the first one of a new cluster that begins with the backup of --restore. It does
// nothing if the node has data already, or if there is a cluster to join. So the flag may stay: a node that loses its
// disk later does not begin a second cluster with old data.
func (o *serveOptions) restoreBackup(ctx context.Context, logger *slog.Logger) (err error) {
	if o.restore == "" {
		return nil
	}
	dir, err := disk.Open(o.data, disk.Options{Logger: cluster.RaftLogger(logger)})
	if err != nil {
		return err
	}
	defer closing(&err, "close data directory", dir.Close)
	if o.hadData, err = inUse(dir); o.hadData || err != nil {
		logger.Warn("--restore is ignored: the data directory is not empty", "data", o.data)
		return err
	}
	certificates, err := o.tls.open(o.id, logger)
	if err != nil {
		return err
	}
	probes, err := o.answerProbes(ctx, certificates, logger)
	if err != nil {
		return err
	}
	defer probes.close()                           // before the node opens the same ports
	found, _ := o.askForCluster(ctx, certificates) // a node that can join does not depend on the store
	if found == "" {
		found, err = o.restoreInTurn(ctx, dir, certificates, probes, logger)
	}
	if found != "" {
		o.bootstrapExpect = 0
		logger.Warn("--restore is ignored: the nodes in --join belong to a cluster, and this node joins it", "cluster",
			found)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// restoreInTurn waits until all other nodes in --join respond. It returns the cluster of any of them, which one may
// have restored meanwhile. Otherwise it restores the backup. One that cannot be used is an error only then.
func (o *serveOptions) restoreInTurn(
	ctx context.Context, dir *disk.Folder, c certificates, probes *restoreProbes, logger *slog.Logger,
) (found string, err error) {
	backup, unusable := o.findBackup(ctx, logger)
	if unusable != nil && len(slices.Concat(o.otherNodes(ctx)...)) == 0 {
		return "", unusable
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", o.peer)
	if err != nil {
		return "", fmt.Errorf("listen for other nodes (--peer): %w", err)
	}
	network := tcp.New(listener, c.forPeers(&o.tls, tcp.Options{Timeout: o.timeout}))
	defer closing(&err, "close network", network.Close)
	asker, err := cluster.NewAsker(network, o.id)
	if err != nil {
		return "", err
	}
	offer := fmt.Sprintf("revision %d of %s", backup.Rev, backup.Cluster)
	if unusable != nil {
		offer = "" // the others take this node for an empty one, so nobody waits for it to restore
		logger.Warn("this node cannot restore, and asks the nodes in --join for a cluster", "error", unusable)
	}
	turn := asker.RestoreTurn(o.id, offer, o.bootstrapExpect)
	for {
		others := o.otherNodes(ctx)
		limit := 2 * max(time.Second, o.timeout) * time.Duration(len(slices.Concat(others...)))
		round, cancel := context.WithTimeout(ctx, limit)
		found, why := turn.Try(round, others)
		cancel()
		switch {
		case found != "" || ctx.Err() != nil:
			return found, nil
		case why == nil && unusable != nil:
			// Keep responding for one round of the others, or they would wait for this node instead of failing too.
			select {
			case <-ctx.Done():
			case <-time.After(limit + time.Second):
			}
			return "", unusable
		case why == nil:
			probes.waitFor("--restore reads the backup")
			return "", o.restoreInto(ctx, dir, backup, logger)
		}
		why = errors.Join(why, unusable)
		if probes.waitLongFor("--restore waits until all nodes in --join respond: " + why.Error()) {
			logger.Warn("--restore waits until all nodes in --join respond, because one of them may have a cluster: "+
				"start them without data, and take machines that are gone out of --join",
				"reason", strings.ReplaceAll(why.Error(), "\n", "; "))
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

func (o *serveOptions) findBackup(ctx context.Context, logger *slog.Logger) (backupfile.Found, error) {
	backup, err := backupfile.Find(ctx, o.restore, func(err error) { logger.Warn("skipped a backup", "error", err) })
	if backupfile.IsDamaged(err) {
		return backup, cli.Usagef("--restore: %w", err)
	} else if err != nil {
		return backup, fmt.Errorf("--restore: %w", err)
	}
	return backup, nil
}

func (o *serveOptions) restoreInto(ctx context.Context, dir *disk.Folder, info backupfile.Found, logger *slog.Logger) error {
	leaked, err := o.leakedKeys()
	if err != nil {
		return &cli.UsageError{Err: err}
	}
	former := info.Cluster
	if o.drill != nil { // the nodes of a cluster stop when they meet its successor
		former = ""
	}
	next, err := dir.Next()
	if err != nil {
		return err
	}
	defer next.Close()
	to := cluster.Stores{Log: next.Log, Stable: next.Stable, Snapshots: next.Snapshots}
	var view *fsm.View
	err = backupfile.Read(ctx, info.Location, func(from io.Reader) (err error) {
		view, err = cluster.RestoreRevoking(leaked, from, former, to, o.id, time.Now(), rand.Reader)
		return err
	})
	if err != nil {
		return fmt.Errorf("restore %s: %w", o.restore, err)
	}
	if err := dir.Replace(next); err != nil {
		return fmt.Errorf("restore %s: %w", o.restore, err)
	}
	logger.Info("restored a backup as a new cluster", "file", info.Location, "cluster", view.Cluster(), "rev", view.Rev(),
		"backup_of", info.Cluster, "made", Since(info.Wall),
		"rooms", info.Rooms, "peers", info.Peers, "entries", info.Entries)
	return nil
}

// inUse reports whether a node has been in a cluster with this data folder.
func inUse(dir *disk.Folder) (bool, error) {
	last, err := dir.Log.LastIndex()
	if err != nil || last > 0 {
		return true, err
	}
	snapshots, err := dir.Snapshots.List()
	return len(snapshots) > 0, err
}

// otherNodes returns the addresses of each item in --join, and none for the node's own. A name with several addresses
// may still lead here.
func (o *serveOptions) otherNodes(ctx context.Context) [][]string {
	addrs := make([][]string, len(o.join))
	for i, addr := range o.join {
		if addr != cmp.Or(o.peerAdvertise, o.peer) {
			addrs[i] = lookupAll(ctx, []string{addr})
		}
	}
	return addrs
}

// askForCluster asks the other nodes in --join for their cluster. If it finds none, the error names the nodes that have
// not answered.
func (o *serveOptions) askForCluster(ctx context.Context, certificates certificates) (found string, err error) {
	others := slices.Concat(o.otherNodes(ctx)...)
	if len(others) == 0 {
		return "", nil
	}
	// This node does not serve its peer port yet, so it uses another one to ask the others.
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	network := tcp.New(listener, certificates.forPeers(&o.tls, tcp.Options{Timeout: o.timeout}))
	defer closing(&err, "close network", network.Close)
	asker, err := cluster.NewAsker(network, o.id)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, max(time.Second, o.timeout)*time.Duration(len(others)))
	defer cancel()
	return asker.ClusterAt(ctx, others)
}
