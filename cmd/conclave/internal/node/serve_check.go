package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"conclave/api"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/errno"
	"conclave/internal/usertext"
)

// checkEffects looks for settings that would not do what they say. A node of a new cluster refuses them. A node that
// has data, or that joins an existing cluster, starts and warns: the cluster may have run with these settings for a
// long time, and neither an upgrade nor a replaced disk must stop a node.
func (o *serveOptions) checkEffects(ctx context.Context, flags *pflag.FlagSet, logger *slog.Logger) error {
	if err := o.checkBackupFlags(flags); err != nil {
		return err
	}
	onlyJoins := len(o.join) > 0 && (o.replica || o.bootstrapExpect == 0 && o.restore == "")
	findsCluster := sync.OnceValue(func() bool { return o.findsCluster(ctx) })
	for _, check := range []struct {
		err      error
		harmless bool // the node can run and join with this mistake
	}{
		{cli.CheckPath("data", o.data), false},
		{o.backups.checkPath(), false},
		{o.checkOrigins(), true},
		{o.checkUnused(flags), true},
		{o.checkFounding(), false},
	} {
		switch {
		case check.err == nil:
		case hasNode(o.data):
			logger.Warn("a setting is wrong; this node starts only because it has data", "error", check.err)
		case check.harmless && onlyJoins || findsCluster():
			logger.Warn("a setting is wrong; this node starts only because it joins an existing cluster",
				"error", check.err)
		default:
			return check.err
		}
	}
	if o.auth != cli.AuthTokens { // the line may be meant for dev, in a config file that both commands share
		o.files.policy = ""
	}
	if o.replica && (o.bootstrapExpect > 0 || o.restore != "") { // it may share its settings with the voters
		logger.Warn("--bootstrap-expect and --restore are ignored: a replica only joins a cluster")
		o.bootstrapExpect, o.restore = 0, ""
	}
	return nil
}

// findsCluster asks the nodes in --join once whether one of them belongs to a cluster.
func (o *serveOptions) findsCluster(ctx context.Context) bool {
	certificates, err := o.tls.open(o.id, slog.New(slog.DiscardHandler))
	if err != nil {
		return false
	}
	found, _ := o.askForCluster(ctx, certificates) // a node that does not answer shows no cluster
	return found != ""
}

// checkOrigins writes the origins as browsers send them.
func (o *serveOptions) checkOrigins() (wrong error) {
	for i, text := range o.origins {
		if origin, err := api.ParseOrigin(usertext.Unquote(text)); err != nil {
			wrong = cli.Usagef("--cors-origin %q: %w", usertext.URL(text), err)
		} else {
			o.origins[i] = origin
		}
	}
	return wrong
}

// checkBackupFlags refuses a schedule without a directory, with which the node would run without backups.
func (o *serveOptions) checkBackupFlags(flags *pflag.FlagSet) error {
	for _, flag := range []string{"backup-every", "backup-keep", "backup-keep-daily", "backup-keep-weekly"} {
		f := flags.Lookup(flag)
		listsDefaults := flags.Changed("backup-dir") && f.Value.String() == f.DefValue
		if f.Changed && o.backups.dir == "" && !listsDefaults {
			return cli.Usagef("--%s needs --backup-dir, the directory for the backups", flag)
		}
	}
	return nil
}

// checkUnused refuses values that nothing would use.
func (o *serveOptions) checkUnused(flags *pflag.FlagSet) error {
	for _, flag := range []string{"acme-url", "acme-email", "acme-ca", "acme-dir", "acme-eab-file"} {
		if f := flags.Lookup(flag); f.Value.String() != f.DefValue && o.tls.acme.domain == "" {
			return cli.Usagef("--%s needs --acme-domain, the host name of this node", flag)
		}
	}
	switch plain := o.tls.http == tlsOff; {
	case plain && o.tls.httpCert != "":
		return cli.Usagef("--tls-cert is not used with --tls off: leave one of them out")
	case plain && o.tls.peer == tlsOff && o.tls.cert != "":
		return cli.Usagef("--cert is not used with --tls off and --peer-tls off: leave one of them out")
	case plain && o.tls.minVersion == "1.2":
		return cli.Usagef("--tls-min needs TLS with clients: --cert or --tls-cert")
	case o.files.policy != "" && o.auth != cli.AuthTokens:
		return cli.Usagef("--policy needs --auth jwt; without it, every caller may do everything")
	case o.files.webhooks != "" && o.keys == "":
		return cli.Usagef("--webhooks needs --keys, the file with the keys that sign deliveries")
	case o.snapshotThreshold == 0:
		return cli.Usagef("--snapshot-threshold: want 1 or more, got 0")
	case o.trailingLog == 0:
		return cli.Usagef("--trailing-logs: want 1 or more, got 0")
	case o.deadline < time.Millisecond:
		return cli.Usagef("--deadline: want 1ms or more, got %v", o.deadline)
	}
	return nil
}

// checkFounding refuses settings with which the node would wait for ever, or vote although it is a replica.
func (o *serveOptions) checkFounding() error {
	others := 0
	for _, addr := range o.join {
		switch {
		case addr == o.http || addr == o.admin || strings.HasSuffix(addr, ":0"):
			return cli.Usagef("--join: %s is no peer address; want the --peer addresses of the nodes", addr)
		case addr != o.peer && addr != o.peerAdvertise:
			others++
		}
	}
	needed := others == 0 || others < len(o.join) && others < o.bootstrapExpect
	switch {
	case o.replica && o.bootstrapExpect > 0 && needed:
		return cli.Usagef("--replica cannot found a cluster, because founders vote: " +
			"leave out --bootstrap-expect, and name a member in --join")
	case o.replica && o.restore != "" && others == 0:
		return cli.Usagef("--replica cannot begin a cluster with --restore: restore on a node that votes")
	case o.bootstrapExpect > 1 && others == 0:
		return cli.Usagef("--bootstrap-expect %d needs the other nodes' addresses in --join", o.bootstrapExpect)
	}
	return nil
}

// checkPorts completes the advertised addresses, and refuses two listeners on one port.
func (o *serveOptions) checkPorts() (err error) {
	if o.httpAdvertise != "" {
		if o.httpAdvertise, err = advertised(o.httpAdvertise, nil, cli.DefaultHTTPPort); err != nil {
			return cli.Usagef("--http-advertise: %w", err)
		}
	}
	if o.peerAdvertise != "" {
		if o.peerAdvertise, err = advertised(o.peerAdvertise, nil, cli.DefaultPeerPort); err != nil {
			return cli.Usagef("--peer-advertise: %w", err)
		}
	}
	flags, addrs := []string{"http", "peer", "admin"}, []string{o.http, o.peer, o.admin}
	for i, a := range addrs {
		for j, b := range addrs[:i] {
			if a != "" && samePort(a, b) {
				return cli.Usagef("--%s %s and --%s %s have the same port: give each its own", flags[j], b, flags[i], a)
			}
		}
	}
	return nil
}

func samePort(a, b string) bool {
	port := a[strings.LastIndex(a, ":"):]
	numeric := strings.NewReplacer("localhost:", "127.0.0.1:").Replace
	return port != ":0" && strings.HasSuffix(b, port) && (numeric(a) == numeric(b) || unspecified(a) || unspecified(b))
}

// checkMachine tries what a new node needs of this machine, before its folder is created. For a node that has run, a
// missing address or a read-only disk is a failure, after which it is started again.
func (o *serveOptions) checkMachine(ctx context.Context) error {
	if hasNode(o.data) {
		return nil
	}
	if err := cli.CheckFolder("data", o.data); err != nil {
		return err
	}
	if o.restore != "" && !backupfile.IsURL(o.restore) && (backupfile.IsSingle(o.restore) || len(o.join) == 0) {
		if _, err := backupfile.Find(ctx, o.restore, func(error) {}); err != nil {
			return cli.Usagef("--restore: %w", err)
		}
	}
	ports, err := o.listen(ctx)
	ports.close()
	name, ofName := errors.AsType[*net.DNSError](err)
	switch {
	case errno.Is(err, syscall.EADDRNOTAVAIL), ofName && name.IsNotFound:
		return cli.Usagef("%w; want an address of this machine, or 0.0.0.0", err)
	case errors.Is(err, fs.ErrPermission), errno.Is(err, syscall.EACCES):
		return cli.Usagef("%w; want a port from 1024, or the capability CAP_NET_BIND_SERVICE", err)
	case ctx.Err() != nil:
		return nil
	}
	return err
}

// hasNode reports whether a node has used a data folder. If the disk fails, it may have: disk.Open then decides.
func hasNode(data string) bool {
	_, err := os.Lstat(filepath.Join(data, "raft.db"))
	return err == nil || errno.IsSystemFault(err)
}

// checkMonitorSecrets reads the secrets of serve.
func (o *serveOptions) checkMonitorSecrets() (err error) {
	switch {
	case o.monitorFile == "":
		return nil
	case o.auth != cli.AuthTokens:
		return cli.Usagef("--%s needs --auth jwt; without it, everybody may read the metrics", cli.MonitorSecretFlag)
	}
	o.monitorSecrets, err = cli.ReadMonitorSecrets(o.monitorFile)
	return err
}
