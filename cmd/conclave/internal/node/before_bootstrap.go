package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/backups"
	"conclave/cmd/conclave/internal/cli"
)

// listenFor is for how many timeouts an empty node listens for a leader before it starts a cluster alone.
const listenFor = 3

// ofInit reports whether `conclave init` has written the node's files, in this release or an earlier one.
func (o *serveOptions) ofInit() bool {
	dir, name := filepath.Split(o.tls.cert)
	return name == "node.pem" && cli.Exists(filepath.Join(dir, "operator.pub"))
}

// isEmpty reports whether the node has never been in a cluster with its data directory.
func (o *serveOptions) isEmpty() (empty bool, err error) {
	if !hasNode(o.data) {
		return true, nil
	}
	dir, err := disk.Open(o.data, disk.Options{DiskLimit: o.diskLimit})
	if err != nil {
		return false, err
	}
	defer closing(&err, "close data directory", dir.Close)
	used, err := inUse(dir)
	return !used, err
}

// beforeBootstrap looks for signs that an empty node, which is set to start a cluster, has had one before: a leader
// that calls it, or its own backups. If a leader calls, the node joins that cluster. Beside its backups, it waits for
// an operator. Nodes that bootstrap together ask each other anyway, so without backups they do not listen.
func (o *serveOptions) beforeBootstrap(ctx context.Context, c certificates, logger *slog.Logger) (err error) {
	alone := o.bootstrapExpect == 1 || o.restore != ""
	if o.development || !alone && (o.bootstrapExpect == 0 || o.backups.dir == "") {
		return nil
	}
	// A directory that has snapshots is not empty, and opening it twice would read them twice.
	if backups.SizeOnDisk(filepath.Join(o.data, "snapshots")) > 0 {
		return nil
	}
	if empty, err := o.isEmpty(); !empty || err != nil {
		return err
	}
	if !alone && o.whyWait(ctx) == "" {
		return nil
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", o.peer)
	if err != nil {
		return fmt.Errorf("listen for other nodes (--peer): %w", err)
	}
	network := tcp.New(listener, c.forPeers(&o.tls, tcp.Options{Timeout: o.timeout, Logger: logger}))
	defer closing(&err, "close network", network.Close)
	asker, err := cluster.NewAsker(network, o.id)
	if err != nil {
		return err
	}
	if o.restore != "" { // it is about to be a candidate itself
		return o.awaitLeaderOrOperator(ctx, asker.Listen(o.id, nil), c, logger)
	}
	return o.awaitLeaderOrOperator(ctx, asker.Listen(o.id, o.voteForRestore), c, logger)
}

// voteForRestore is the vote of a waiting node. The lock of the data directory keeps two from overlapping.
func (o *serveOptions) voteForRestore(candidate string) (vote string, err error) {
	dir, err := disk.Open(o.data, disk.Options{DiskLimit: o.diskLimit})
	if err != nil {
		return "", err
	}
	defer closing(&err, "close data directory", dir.Close)
	return cluster.VoteForRestore(dir.Stable, candidate)
}

// awaitLeaderOrOperator returns when a leader has called, or when there is no reason to wait for one any longer.
func (o *serveOptions) awaitLeaderOrOperator(
	ctx context.Context, leaders <-chan string, c certificates, logger *slog.Logger,
) (err error) {
	var probes *restoreProbes
	for pause := listenFor * o.timeout; ; pause = time.Second {
		select {
		case <-ctx.Done():
			return nil
		case leader := <-leaders:
			logger.Warn("--bootstrap-expect and --restore are ignored: this node is a member of a running cluster, "+
				"and joins it", "leader", leader)
			o.bootstrapExpect, o.restore, o.join = 0, "", append([]string{leader}, o.join...)
			return nil
		case <-time.After(pause):
		}
		why := o.whyWait(ctx)
		if why == "" {
			return nil
		}
		if o.findsCluster(ctx) {
			o.bootstrapExpect = 0
			return nil
		}
		if probes == nil {
			if probes, err = o.answerProbes(ctx, c, logger); err != nil {
				return err
			}
			defer probes.close() // once, and before the node opens the same ports
		}
		if probes.waitLongFor(why) {
			logger.Error(why)
		}
	}
}

// whyWait returns why an empty node must not start with no rooms, or "".
func (o *serveOptions) whyWait(ctx context.Context) string {
	if o.restore != "" {
		return ""
	}
	newest, err := o.backups.newest(ctx)
	if errors.Is(err, fs.ErrNotExist) && !backupfile.IsURL(o.backups.dir) { // the operator has moved the whole directory
		err = os.MkdirAll(o.backups.dir, 0o700)
	}
	if err != nil {
		return fmt.Sprintf("this node has no data, and waits until it can see whether it has backups: %v", err)
	} else if newest == nil {
		return ""
	}
	return fmt.Sprintf("this node started without data, but %s has backups that it made earlier, so it waits. %s. "+
		"To start with no rooms, move the backups away", o.backups.dir, o.backups.howToRestore(ctx, newest.Name))
}

// howToRestore names the node's newest backup, unless there are several clusters: the newest may then be a copy's. It
// reads the head of every backup, so it keeps its result until there is another newest one.
func (o *backupOptions) howToRestore(ctx context.Context, newest string) string {
	if advice, known := o.restoreAdvice[newest]; known {
		return advice
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := backupfile.Survey(ctx, o.dir, func(error) {}) // a restore reports those
	if err != nil {
		return fmt.Sprintf("They cannot be read: %v", err)
	}
	advice := fmt.Sprintf(`To restore the newest, add the line "restore: %s" to its settings and restart it`,
		o.Store.Locate(newest))
	if choices := backupfile.NewestOfEach(all); len(choices) > 1 {
		advice = fmt.Sprintf("There are backups of %d clusters, and these are the newest of each: %s. Choose one, add it "+
			"to the node's settings as restore, and restart it", len(choices), strings.Join(choices, "; "))
	}
	o.restoreAdvice = map[string]string{newest: advice}
	return advice
}
