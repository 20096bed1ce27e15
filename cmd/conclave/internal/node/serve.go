package node

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/logqueue"
)

// serveOptions are the flags of serve. check refuses what cannot work, and completes the addresses.
type serveOptions struct {
	id, data                       string
	http, peer, admin              string
	httpAdvertise, peerAdvertise   string
	bootstrapExpect                int
	join                           []string
	keepVoters                     int
	replica, acceptCopy            bool
	monitorFile                    string
	monitorSecrets                 []string // of monitorFile
	auth, keys                     string
	tls                            tlsOptions
	origins                        []string
	proxies                        proxyOptions
	files                          fileOptions
	warnings                       warnings
	dev, noSDK, noDocs             bool
	development                    bool // see cli.Development
	timeout, deadline, diskLimit   time.Duration
	compareInterval                time.Duration
	snapshotThreshold, trailingLog uint64
	logRefusals                    bool
	untilStdinEnds                 bool
	stopWait                       time.Duration
	stopTimeout, drainDelay        time.Duration
	restore                        string
	drill                          func() // set in a drill, and called when it is ready
	hadData                        bool   // so --restore was ignored
	backups                        backupOptions
	limits                         cli.LimitOptions
	logLevel, logFormat            string
	level                          slog.LevelVar   // of logLevel; operators can change it
	stderr                         *logqueue.Queue // set by logger
	recent                         recentLog
	next                           nextStart
	settings                       []byte    // for debug reports
	lastWords                      io.Writer // for why the node stops itself
}

// ServeCommand makes `conclave serve`. --id and --data have no default, because a node keeps both for ever. Nor has
// --auth, because a proxy can make any address public.
func ServeCommand() *cobra.Command { return new(serveOptions).command() }

// command makes the command whose flags set o.
func (o *serveOptions) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve --id NAME --data DIR --auth MODE",
		Short: "Run one node of a cluster",
		Long: `Run one node of a cluster, in the foreground.

To bootstrap a cluster, give each of its N nodes --bootstrap-expect N, and list all
their peer addresses in --join. The cluster starts when all N nodes respond and all are
empty. To add a node later, give it --join with the address of any member. It joins as a
non-voter, and is promoted once it has caught up. A node that has data never bootstraps
a second cluster, and uses --join only when the addresses that it knows do not respond.

The node prints "conclave NAME ready" on stdout when it is serving clients. SIGTERM and
SIGINT shut it down gracefully: it sends its clients to other nodes, transfers
leadership and closes its log. A second signal ends the process immediately, which is
safe: no acknowledged write is lost. The node ignores SIGPIPE, and also SIGHUP unless it
runs in a terminal. Keys and certificates reload by themselves.

Exit codes:
  0  a signal stopped the node, or it was removed from the cluster
  2  a setting is invalid, or --id is the name of another node
  3  the node could not start, or it stopped itself: its disk failed or took longer
     than --disk-limit, or its state differs from that of the majority
  4  the data directory is damaged, is a copy, or belongs to another node or to a
     second cluster
Restart the node after exit code 3. Codes 2 and 4 need an operator's attention first.
On Linux, a crash prints its stack and ends with SIGABRT, so restart after a signal too.
On other systems, or as process 1 of a container, a crash exits with code 2 instead.`,
		Example: `  conclave serve --id n1 --data n1 --auth none --bootstrap-expect 1
  conclave serve --id n2 --data n2 --auth none --http 127.0.0.1:7401 --peer 127.0.0.1:7501 --join 127.0.0.1:7500`,
		Args: cli.OnlyFlags,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.next.remember(cmd)
			if err := o.awaitOwnNames(cmd.Context(), AsLog(cmd, cmd.ErrOrStderr(), slog.LevelWarn)); err != nil {
				return err
			}
			if err := o.check(); err != nil {
				return err
			}
			logger, err := o.logger(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			cmd.SetErr(o.stderr) // for the error with which the command may end
			if err := o.checkEffects(cmd.Context(), cmd.Flags(), logger); err != nil {
				return err
			}
			o.next.membership = o.membership()
			if err := cli.CheckVariables(cmd, os.Environ(), token.SecretVariables(o.keys), logger); err != nil {
				return err
			}
			o.lastWords = AsLog(cmd, o.stderr, slog.LevelError)
			o.settings = describeSettings(cmd, os.Environ())
			// stop restores the default action of signals after the first one, so that the second one ends the process
			// at once.
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			go func() {
				logHangups(ctx.Done(), logger)
				stop()
			}()
			if o.untilStdinEnds {
				go func() {
					_, _ = io.Copy(io.Discard, cmd.InOrStdin())
					stop()
				}()
			}
			stdout := announcer{logqueue.New(cmd.OutOrStdout()), o.stderr}
			err = serve(ctx, o, logger, AsLog(cmd, stdout, slog.LevelInfo))
			if err != nil && exitcode.Of(err) != cli.ExitUsage { // an error of usage names the flag
				err = fmt.Errorf("node %s: %w", o.id, err)
			}
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.id, "id", "", "the node's permanent `name`: 1 to 64 characters from A-Z a-z 0-9 _ -")
	f.StringVar(&o.data, "data", "", "the node's data `directory`; created if it does not exist")
	f.StringVar(&o.http, "http", "127.0.0.1:7400", "`address` to listen on for clients")
	f.StringVar(&o.peer, "peer", "127.0.0.1:7500", "`address` to listen on for other nodes")
	f.StringVar(&o.admin, "admin", "",
		"separate `address` for the operator routes, which --http then no longer serves; the port defaults to 7600")
	f.StringVar(&o.httpAdvertise, "http-advertise", "", "the `address` that clients connect to; default: --http")
	f.StringVar(&o.peerAdvertise, "peer-advertise", "", "the `address` that other nodes connect to; default: --peer")
	f.IntVar(&o.bootstrapExpect, "bootstrap-expect", 0,
		"bootstrap a cluster when this `number` of empty nodes respond; 0: never")
	f.StringSliceVar(&o.join, "join", nil,
		"peer `addresses` of the other nodes; may include this node's own, and a DNS name may resolve to several")
	f.IntVar(&o.keepVoters, "keep-voters", 0,
		"while there are more voters than this, remove those that have been down for a minute; 0: never")
	f.BoolVar(&o.replica, "replica", false,
		"stay a non-voter, which serves clients but does not count towards a majority")
	f.BoolVar(&o.acceptCopy, "accept-copy", false,
		"start from a copied data directory; safe only if it is the newest copy and no other copy is ever used again")
	f.StringVar(&o.restore, "restore", "",
		"bootstrap from the backup in this `file`, or the newest in a directory or at an s3:// URL, if the data directory "+
			"is empty and no node in --join has a cluster")
	o.backups.flags(cmd)
	f.StringVar(&o.auth, "auth", "",
		"authentication `mode`: jwt (callers need tokens) or none (anyone may do anything); required")
	f.StringVar(&o.keys, "keys", "",
		"the `file` with the signing keys for tokens (--auth jwt) and webhooks; reloaded when it changes")
	f.StringVar(&o.monitorFile, cli.MonitorSecretFlag, "",
		"a `file` with a secret that grants access only to metrics, status and the details of /readyz")
	o.tls.flags(cmd)
	f.StringSliceVar(&o.origins, "cors-origin", nil, "web `origins` whose pages may connect")
	f.BoolVar(&o.dev, "cors-localhost", false, "let pages from any localhost origin connect")
	f.BoolVar(&o.noSDK, "no-sdk", false, "do not serve the browser client at /sdk/client.js")
	f.BoolVar(&o.noDocs, "no-docs", false, "do not serve the manual at /docs/")
	o.proxies.flags(cmd)
	o.files.flags(cmd)
	f.DurationVar(&o.timeout, "timeout", time.Second,
		"Raft heartbeat, election and lease timeout; all internal waits are multiples of it")
	f.DurationVar(&o.deadline, "deadline", 4*time.Second,
		"how long a write or a linearizable read may wait for its outcome")
	f.DurationVar(&o.compareInterval, "compare-interval", time.Minute,
		"how often the replicas compare some of their rooms to detect divergence, if anything has changed; 0: never")
	f.DurationVar(&o.diskLimit, "disk-limit", defaultDiskLimit,
		"stop the node when one write to its disk takes longer than this")
	f.Uint64Var(&o.snapshotThreshold, "snapshot-threshold", defaultSnapshotThreshold,
		"number of log entries between Raft snapshots, more if the state exceeds 256 MiB; "+
			"one is always taken after 256 MiB of log")
	f.Uint64Var(&o.trailingLog, "trailing-logs", 32768,
		"number of log entries to keep after a snapshot, for lagging nodes; at most 256 MiB are kept")
	o.limits.Flags(cmd)
	f.BoolVar(&o.logRefusals, "log-refusals", false,
		"log the requests that a policy refuses, with the closest rule; at most 20 in 5 s")
	f.BoolVar(&o.untilStdinEnds, cli.UntilStdinEnds, false,
		"stop when standard input closes, for programs that run a node as a child process")
	f.DurationVar(&o.stopTimeout, "stop-timeout", defaultStopTimeout,
		"how long a graceful shutdown may take after --stop-wait and --drain-delay; "+
			"a node with thousands of sockets needs 90s to hand them over")
	f.DurationVar(&o.stopWait, "stop-wait", 0,
		"after a signal, keep running for up to this long while the majority needs this node; 0: do not wait")
	f.DurationVar(&o.drainDelay, "drain-delay", 0,
		"after a signal, keep serving for this long while /readyz returns 503, so that a load balancer can drain the "+
			"node")
	f.BoolVar(&o.development, cli.Development, false, "for dev: see cli.Development")
	f.Lookup(cli.Development).Hidden = true
	f.StringVar(&o.logLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&o.logFormat, "log-format", "text", "text or json")
	return cmd
}

// check returns an error for options that cannot work, before anything is opened. It also completes the addresses.
func (o *serveOptions) check() (err error) {
	switch {
	case o.id == "":
		return cli.Usagef("--id is missing: every node needs a name of its own, such as n1")
	case o.data == "":
		return cli.Usagef("--data is missing: name the directory for the node's data")
	case o.bootstrapExpect < 0:
		return cli.Usagef("--bootstrap-expect: want 0 or more, got %d", o.bootstrapExpect)
	case o.bootstrapExpect > 1 && len(o.join) == 0:
		return cli.Usagef("--bootstrap-expect %d needs the other nodes' addresses in --join", o.bootstrapExpect)
	case o.auth != "" && o.auth != cli.AuthNone && o.auth != cli.AuthTokens:
		return cli.Usagef("--auth: want none or jwt, got %q", o.auth)
	case o.auth == cli.AuthTokens && o.keys == "":
		return cli.Usagef("--auth jwt needs --keys, the file with the keys that sign tokens")
	}
	if err := o.checkMonitorSecrets(); err != nil {
		return err
	}
	if err := o.checkID(); err != nil {
		return err
	}
	if o.stopWait < 0 {
		return cli.Usagef("--stop-wait: want 0 or more, got %v", o.stopWait)
	}
	if o.drainDelay < 0 {
		return cli.Usagef("--drain-delay: want 0 or more, got %v", o.drainDelay)
	}
	if o.keepVoters != 0 && o.keepVoters < 3 {
		return cli.Usagef("--keep-voters: want 0, or the cluster's size of at least 3, got %d", o.keepVoters)
	}
	for flag, d := range map[string]time.Duration{
		"timeout": o.timeout, "deadline": o.deadline, "disk-limit": o.diskLimit, "stop-timeout": o.stopTimeout,
	} {
		if d <= 0 {
			return cli.Usagef("--%s: want more than 0, got %v", flag, d)
		}
	}
	if err := cli.CheckTimeout(o.timeout); err != nil {
		return err
	}
	if o.compareInterval < 0 {
		return cli.Usagef("--compare-interval: want 0 or more, got %v", o.compareInterval)
	}
	if err := o.limits.Check(); err != nil {
		return err
	}
	if err := o.tls.check(); err != nil {
		return err
	}
	if o.http, err = cli.WithPort(o.http, cli.DefaultHTTPPort); err != nil {
		return cli.Usagef("--http: %w", err)
	}
	if o.peer, err = cli.WithPort(o.peer, cli.DefaultPeerPort); err != nil {
		return cli.Usagef("--peer: %w", err)
	}
	if o.admin != "" {
		if o.admin, err = cli.WithPort(o.admin, cli.DefaultAdminPort); err != nil {
			return cli.Usagef("--admin: %w", err)
		}
	}
	for i := range o.join {
		if o.join[i], err = cli.WithPort(o.join[i], cli.DefaultPeerPort); err != nil {
			return cli.Usagef("--join: %w", err)
		}
	}
	if err := o.proxies.check(); err != nil {
		return err
	}
	if o.development && (!loopback(o.http) || o.admin != "" && !loopback(o.admin)) {
		return cli.Usagef("--%s is only for nodes on loopback", cli.Development)
	}
	if o.auth == "" {
		return cli.Usagef("--auth is missing: write --auth jwt --keys FILE, or --auth none if everybody who can reach " +
			"this node, also through a proxy, may read and change all data")
	}
	var unnamed []string
	for _, e := range o.exposed() {
		if e.named {
			continue
		}
		unnamed = append(unnamed, fmt.Sprintf("%s (%s)", e.flag, e.means))
	}
	if len(unnamed) > 0 {
		return cli.Usagef("other machines can connect to this node, so say what it gives up: %s. "+
			"With --cert it has TLS: see conclave cert new", strings.Join(unnamed, ", "))
	}
	return o.checkPorts()
}

// exposure is something that a node gives up although other machines can connect to it.
type exposure struct {
	flag, means string
	named       bool // the flag was given
}

// exposed returns what this node gives up. The operator has to name all of it, and the log repeats it at each start.
func (o *serveOptions) exposed() (all []exposure) {
	if !loopback(o.http) || o.admin != "" && !loopback(o.admin) {
		if o.auth != cli.AuthTokens {
			all = append(all, exposure{"--auth none", "every caller may do everything", true})
		}
		switch o.tls.http {
		case tlsOff:
			all = append(all, exposure{"--tls off", "clients send and receive plain text", o.tls.httpNamed})
		case tlsOptional:
			all = append(all, exposure{"--tls optional", "clients may send and receive plain text", true})
		}
	}
	if !loopback(o.peer) {
		switch o.tls.peer {
		case tlsOff:
			all = append(all, exposure{
				"--peer-tls off", "whoever reaches the peer port may pose as a node",
				o.tls.peerNamed,
			})
		case tlsOptional:
			all = append(all, exposure{"--peer-tls optional", "whoever reaches the peer port may pose as a node", true})
		}
	}
	return all
}

// verifier opens the keys file. It returns nil if there is none.
func (o *serveOptions) verifier(logger *slog.Logger) (*token.Verifier, error) {
	if o.keys == "" {
		return nil, nil
	}
	v, err := token.Open(o.keys, token.Options{ShortSecrets: o.development, Log: logger})
	switch checksTokens := o.auth == cli.AuthTokens; {
	case err != nil:
		return nil, cli.Usagef("--keys: %w", err)
	case v.HasTokenKeys() == checksTokens:
		return v, nil
	case checksTokens:
		err = cli.Usagef("--auth jwt needs a key for tokens, and --keys has only keys for webhooks")
	default:
		err = cli.Usagef("--keys needs --auth jwt, unless all its keys are for webhooks; without it, nobody checks tokens")
	}
	v.Close()
	return nil, err
}

// comparing returns --compare-interval as cluster.Config wants it, where 0 means the default.
func (o *serveOptions) comparing() time.Duration {
	if o.compareInterval == 0 {
		return -1
	}
	return o.compareInterval
}

const defaultSnapshotThreshold = 65536

// snapshotInterval returns how often the node checks whether a snapshot is due. The long default leaves each voter time
// for its own. With a low --snapshot-threshold, the log would grow far beyond it meanwhile.
func (o *serveOptions) snapshotInterval() time.Duration {
	timeouts := 30 * min(o.snapshotThreshold, defaultSnapshotThreshold) / defaultSnapshotThreshold
	return time.Duration(max(timeouts, 3)) * o.timeout
}

// logger writes to stderr, and keeps the latest lines for debug reports. stdout is for the lines that scripts wait for,
// such as "ready".
func (o *serveOptions) logger(w io.Writer) (*slog.Logger, error) {
	if err := cli.SetLevel(&o.level, o.logLevel); err != nil {
		return nil, err
	}
	if o.logFormat != "text" && o.logFormat != "json" {
		return nil, cli.Usagef("--log-format: want text or json, got %q", o.logFormat)
	}
	options := &slog.HandlerOptions{Level: &o.level}
	o.stderr = logqueue.New(w)
	logger := slog.New(o.stderr.Handler(func(w io.Writer) slog.Handler {
		if w = io.MultiWriter(&o.recent, w); o.logFormat == "json" {
			return slog.NewJSONHandler(w, options)
		}
		return slog.NewTextHandler(w, options)
	})).With("node", o.id)
	o.stderr.Resumed = func(n uint64) { logger.Warn("the log could not be written: lines were dropped", "lines", n) }
	return logger, nil
}

// joinHint says how to add a node that neither founds a cluster nor asks to join one.
func (o *serveOptions) joinHint(peerAddr string) string {
	if o.bootstrapExpect == 0 && len(o.join) == 0 {
		return fmt.Sprintf("; if it is new, add it: conclave cluster join %s %s --server URL-OF-A-MEMBER"+
			"; or start it with --bootstrap-expect 1 for a cluster of one node", o.id, peerAddr)
	}
	return ""
}
