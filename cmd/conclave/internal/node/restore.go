package node

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/backupfile"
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
	if used, err := inUse(dir); used || err != nil {
		logger.Warn("--restore is ignored: the data directory is not empty", "data", o.data)
		return err
	}
	info, err := backupfile.Check(o.restore)
	if err != nil {
		return cli.Usagef("--restore: %w", err)
	}
	certificates, err := o.tls.open(o.id, logger)
	if err != nil {
		return err
	}
	probes, err := o.answerProbes(ctx, certificates, logger)
	if err != nil {
		return err
	}
	defer probes.close() // before the node opens the same ports
	found, err := o.findCluster(ctx, certificates, probes, logger)
	if err != nil || ctx.Err() != nil {
		return err
	}
	if found != "" {
		logger.Warn("--restore is ignored: the nodes in --join belong to a cluster, and this node joins it", "cluster",
			found)
		return nil
	}
	probes.waitFor("--restore reads the backup")
	file, err := os.Open(o.restore)
	if err != nil {
		return err
	}
	defer file.Close()
	next, err := dir.Next()
	if err != nil {
		return err
	}
	defer next.Close()
	to := cluster.Stores{Log: next.Log, Stable: next.Stable, Snapshots: next.Snapshots}
	view, err := cluster.Restore(file, info.Cluster, to, o.id, time.Now(), rand.Reader)
	if err != nil {
		return fmt.Errorf("restore %s: %w", o.restore, err)
	}
	if err := dir.Replace(next); err != nil {
		return fmt.Errorf("restore %s: %w", o.restore, err)
	}
	logger.Info("restored a backup as a new cluster", "file", o.restore, "cluster", view.Cluster(), "rev", view.Rev(),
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

// findCluster waits until all other nodes in --join answer, or one of them belongs to a cluster. It returns that
// cluster.
func (o *serveOptions) findCluster(
	ctx context.Context, certificates certificates, probes *restoreProbes, logger *slog.Logger,
) (string, error) {
	for told := ""; ; {
		found, err := o.askForCluster(ctx, certificates)
		if found != "" || err == nil || ctx.Err() != nil {
			return found, nil
		}
		if err.Error() != told {
			told = err.Error()
			probes.waitFor("--restore waits until all nodes in --join respond: " + strings.ReplaceAll(told, "\n", "; "))
			logger.Warn("--restore waits until all nodes in --join respond, because one of them may have a cluster: "+
				"start them with empty directories and without --restore, and take machines that are gone out of --join",
				"reason", strings.ReplaceAll(told, "\n", "; "))
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// askForCluster asks the other nodes in --join for their cluster. If it finds none, the error names the nodes that have
// not answered.
func (o *serveOptions) askForCluster(ctx context.Context, certificates certificates) (found string, err error) {
	own := o.peerAdvertise
	if own == "" {
		own = o.peer
	}
	others := slices.DeleteFunc(slices.Clone(o.join), func(addr string) bool { return addr == own })
	if len(others) == 0 {
		return "", nil
	}
	// This node does not serve its peer port yet, so it uses another one to ask the others.
	listener, err := net.Listen("tcp", "127.0.0.1:0")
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
