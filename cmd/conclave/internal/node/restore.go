package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

// The first and the longest pause before a waiting node looks for a backup again. Each look downloads one.
const (
	firstLookAgain = 2 * time.Second
	lastLookAgain  = 30 * time.Second
)

// restoreBackup makes this node the first one of a new cluster that begins with the backup of --restore. It does
// nothing if the node has data already, or if there is a cluster to join. So the flag may stay: a node that loses its
// disk later does not begin a second cluster with old data. The caller closes the probes, which may be nil.
func (o *serveOptions) restoreBackup(ctx context.Context, logger *slog.Logger) (probes *restoreProbes, err error) {
	if o.restore == "" {
		return nil, nil
	}
	dir, err := disk.Open(o.data, disk.Options{Logger: cluster.RaftLogger(logger), DiskLimit: o.diskLimit})
	if err != nil {
		return nil, err
	}
	defer closing(&err, "close data directory", dir.Close)
	if o.hadData, err = inUse(dir); o.hadData || err != nil {
		logger.Warn("--restore is ignored: the data directory is not empty", "data", o.data)
		return nil, err
	}
	certificates, err := o.tls.open(o.id, logger)
	if err != nil {
		return nil, err
	}
	if probes, err = o.answerProbes(ctx, certificates, logger); err != nil {
		return nil, err
	}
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
		return probes, nil
	}
	runtime.GC() // or else the state would be in memory twice
	probes.waitFor("the node loads its data")
	return probes, err
}

// restoreOffer is what a waiting node would restore.
type restoreOffer struct {
	backup   backupfile.Found
	unusable error // why there is none
	looking  bool  // that may pass

	pause    time.Duration
	lookNext time.Time
}

// text describes the backup to the other nodes. Without one, they take this node for an empty one.
func (f *restoreOffer) text() string {
	if f.unusable != nil {
		return ""
	}
	return fmt.Sprintf("revision %d of %s", f.backup.Rev, f.backup.Cluster)
}

// set records the result of a look for a backup.
func (f *restoreOffer) set(backup backupfile.Found, err error) {
	f.backup, f.unusable = backup, err
	f.looking = err != nil && !errors.As(err, new(*cli.UsageError))
	f.pause = min(max(2*f.pause, firstLookAgain), lastLookAgain)
	f.lookNext = time.Now().Add(f.pause)
}

// restoreInTurn waits until all other nodes in --join respond. It returns the cluster of any of them, which one may
// have restored meanwhile. Otherwise it restores the backup. One that cannot be used is an error only then, and only
// if no node's store may yet recover. A node without others does not wait for its store.
func (o *serveOptions) restoreInTurn(
	ctx context.Context, dir *disk.Folder, c certificates, probes *restoreProbes, logger *slog.Logger,
) (found string, err error) {
	var offer restoreOffer
	offer.set(o.findBackup(ctx, logger))
	alone := len(slices.Concat(o.otherNodes(ctx)...)) == 0
	if offer.unusable != nil && alone {
		return "", offer.unusable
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
	if offer.unusable != nil {
		logger.Warn("this node cannot restore, and asks the nodes in --join for a cluster", "error", offer.unusable)
	}
	turn := asker.RestoreTurn(o.id, offer.text(), o.bootstrapExpect)
	for {
		turn.Offer(offer.text(), offer.looking)
		others := o.otherNodes(ctx)
		limit := 2 * max(time.Second, o.timeout) * time.Duration(len(slices.Concat(others...)))
		round, cancel := context.WithTimeout(ctx, limit)
		found, why := turn.Try(round, others)
		cancel()
		switch {
		case found != "" || ctx.Err() != nil:
			return found, nil
		case why == nil && offer.unusable == nil:
			probes.waitFor("--restore reads the backup")
			again, err := o.restoreInto(ctx, dir, offer.backup, logger)
			if !again || alone {
				return "", err
			}
			offer.set(backupfile.Found{}, err)
			offer.looking = true // also if the backup was deleted, because there may be a newer one
			continue
		case why == nil && !offer.looking:
			// Keep responding for one round of the others, or they would wait for this node instead of failing too.
			probes.waitFor("--restore has found no backup that it can use, so the node stops")
			sleep(ctx, limit+time.Second)
			return "", offer.unusable
		}
		offer.sayWhyItWaits(why, probes, logger)
		sleep(ctx, time.Second)
		if (offer.unusable != nil || errors.Is(why, cluster.ErrOtherBackup)) && time.Now().After(offer.lookNext) {
			backup, err := o.findBackup(ctx, logger)
			if err != nil && offer.unusable == nil { // or else a node with an older backup would go ahead
				backup, err = offer.backup, nil
			}
			offer.set(backup, err)
		}
	}
}

func (f *restoreOffer) sayWhyItWaits(others error, probes *restoreProbes, logger *slog.Logger) {
	why := errors.Join(others, f.unusable).Error()
	what, advice := "--restore waits until all nodes in --join respond",
		", because one of them may have a cluster: start them without data, and take machines that are gone out of --join"
	switch {
	case errors.Is(others, cluster.ErrOtherBackup):
		what, advice = "--restore waits until all nodes have found the same backup", ", and keeps looking"
	case f.looking:
		what, advice = "--restore waits until it can read the backup", ", and keeps trying"
	}
	if probes.waitLongFor(what + ": " + why) {
		logger.Warn(what+advice, "reason", strings.ReplaceAll(why, "\n", "; "))
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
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

// restoreInto restores a backup. again says that it could not be read, and that the directory is unchanged.
func (o *serveOptions) restoreInto(
	ctx context.Context, dir *disk.Folder, info backupfile.Found, logger *slog.Logger,
) (again bool, err error) {
	leaked, err := o.leakedKeys()
	if err != nil {
		return false, &cli.UsageError{Err: err}
	}
	former := info.Cluster
	if o.drill != nil { // the nodes of a cluster stop when they meet its successor
		former = ""
	}
	next, err := dir.Next()
	if err != nil {
		return false, err
	}
	defer next.Close()
	to := cluster.Stores{Log: next.Log, Stable: next.Stable, Snapshots: next.Snapshots}
	var view *fsm.View
	err = backupfile.Read(ctx, info.Location, func(from io.Reader) (err error) {
		view, err = cluster.RestoreRevoking(leaked, from, former, to, o.id, time.Now(), rand.Reader)
		return err
	})
	if err != nil {
		local := backupfile.IsDamaged(err) || errors.As(err, new(*fs.PathError)) && !backupfile.IsGone(err)
		return !local, fmt.Errorf("restore %s: %w", o.restore, err)
	}
	if err := dir.Replace(next); err != nil {
		return false, fmt.Errorf("restore %s: %w", o.restore, err)
	}
	logger.Info("restored a backup as a new cluster", "file", info.Location, "cluster", view.Cluster(), "rev", view.Rev(),
		"backup_of", info.Cluster, "made", Since(info.Wall),
		"rooms", info.Rooms, "peers", info.Peers, "entries", info.Entries)
	return false, nil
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
