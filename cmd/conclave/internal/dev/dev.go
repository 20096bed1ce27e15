package dev

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
)

// Nodes is the size of dev's cluster, the smallest that survives the loss of a node.
const Nodes = 3

// singleNodeTimeout is the default of --timeout with one node. That node waits for an election timeout before it elects
// itself, and has nobody to lose its leadership to.
const singleNodeTimeout = 150 * time.Millisecond

// options are the flags of dev.
type options struct {
	nodes                 int
	httpPort, peerPort    int
	data                  string
	restart, timeout      time.Duration
	logs                  bool
	logLevel              string
	limits                cli.LimitOptions
	auth, livekit         bool
	policy, static        string
	webhook, webhookFile  string
	readyJSON             bool
	lan                   bool
	lanAddress            string
	quiet, untilStdinEnds bool
}

// Command makes `conclave dev`. Most people run it first, so it must work without flags and say what to do next.
func Command() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-node cluster for development and tests",
		Long: `Run a three-node cluster on loopback until Ctrl-C, with one process for each node.
Clients need no tokens, and pages from any localhost origin may connect. With --auth,
clients need tokens, and dev prints two of them. It then also prints each request that
the policy refuses, with the closest rule and the reason.

The built-in demo is a page on which two people share a room and can kill the leader.
--static serves your own pages instead, and --lan lets phones and emulators connect.

To see a failover, kill a node (dev prints the command) and keep using the cluster. dev
prints the new leader, and restarts the dead node after --restart.

For tests, --nodes 1 --http-port 0 --peer-port 0 --ready-json starts one node on free
ports within a second, and prints its address as a line of JSON. Log lines can precede it,
so look for the line that starts with {"ready":. It has servers, nodes (each with id, url
and pid), data, page if dev serves one, and with --auth also auth (key, operator_key and
secret_file).`,
		Example: `  conclave dev
  conclave dev --data my-data --static my-page`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := context.WithCancel(cmd.Context())
			defer stop()
			if o.untilStdinEnds || o.readyJSON {
				signal.Ignore(syscall.SIGPIPE) // the parent may be gone, or have read only the line that it needs
			}
			if o.untilStdinEnds {
				go func() {
					_, _ = io.Copy(io.Discard, cmd.InOrStdin())
					stop()
				}()
			}
			if o.nodes == 1 && !cmd.Flags().Changed("timeout") {
				o.timeout = singleNodeTimeout
			}
			return runNodes(ctx, &o, cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.nodes, "nodes", Nodes, "`number` of nodes: 3, or 1 for a quick start")
	f.IntVar(&o.httpPort, "http-port", cli.DefaultHTTPPort,
		"client `port` of the first node; the other nodes use the next two, and the demo the one after; 0: free ports")
	f.IntVar(&o.peerPort, "peer-port", cli.DefaultPeerPort,
		"peer `port` of the first node; the other nodes use the next two; 0: free ports")
	f.StringVar(&o.data, "data", "",
		"keep the data in this `directory`; default: a temporary one that is removed on exit")
	f.DurationVar(&o.restart, "restart", 5*time.Second, "restart a dead node after this long; 0: never")
	f.DurationVar(&o.timeout, "timeout", time.Second, "raft heartbeat, election and lease timeout of the nodes")
	f.BoolVar(&o.auth, "auth", false,
		"require tokens: generate a key, and print tokens for a host and a guest; disables the demo")
	f.BoolVar(&o.livekit, "livekit", false,
		"with --auth: also accept LiveKit's tokens, using LIVEKIT_API_KEY and LIVEKIT_API_SECRET")
	f.StringVar(&o.policy, "policy", "", "with --auth: the policy for all rooms; the `file` is reloaded when it changes")
	f.StringVar(&o.webhook, "webhook", "",
		"send the events of all sessions to this `URL`, signed with the variable "+webhookSecret)
	f.StringVar(&o.webhookFile, "webhook-file", "",
		"take the webhook's events, rooms and stores from this `file` of 'webhook set'; --webhook replaces its URL")
	f.BoolVar(&o.readyJSON, "ready-json", false, "print one line of JSON when the cluster is ready, instead of the guide")
	f.StringVar(&o.static, "static", "", "serve the static files in this `directory` on the demo's port")
	f.BoolVar(&o.lan, "lan", false, "let phones, emulators and everybody else on your network connect")
	f.StringVar(&o.lanAddress, "lan-address", "", "like --lan, at this `address` of the machine")
	f.BoolVar(&o.quiet, "quiet", false, "print the nodes' addresses without the example commands")
	f.BoolVar(&o.untilStdinEnds, cli.UntilStdinEnds, false,
		"stop when standard input closes, for programs that run dev as a child process")
	o.limits.Flags(cmd)
	f.BoolVar(&o.logs, "logs", false,
		"also print the nodes' logs, which are always written to n1.log, n2.log and n3.log next to the data")
	f.StringVar(&o.logLevel, "log-level", "info", "log level of the nodes: debug, info, warn or error")
	return cmd
}

// runNodes runs the nodes until a signal comes or ctx ends. It leaves no process and no temporary folder behind.
func runNodes(ctx context.Context, o *options, stdout io.Writer) (err error) {
	lan, err := o.check()
	if err != nil {
		return err
	}
	hook, err := o.webhookSettings()
	if err != nil {
		return err
	}
	nodes, pageAddr, err := o.addresses()
	if err != nil {
		return err
	}
	data := o.data
	if data == "" {
		if data, err = os.MkdirTemp("", "conclave-dev-"); err != nil {
			return err
		}
		defer os.RemoveAll(data)
	} else if err := os.MkdirAll(data, 0o700); err != nil {
		return err
	}
	// The nodes are processes of this binary, so that they behave as in production, also after kill -9.
	self, err := os.Executable()
	if err != nil {
		return err
	}

	// The first signal stops the nodes in order, the second one kills them. dev waits for their end in both cases, to
	// remove their data.
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	run, stopNodes := context.WithCancel(ctx)
	defer stopNodes()
	kill, killNodes := context.WithCancel(context.Background())
	defer killNodes()

	auth, err := o.tokens(data)
	if err != nil {
		return err
	}
	keys, err := keysFile(data, auth, hook != nil)
	if err != nil {
		return err
	}
	if err := savePeers(data, nodes); err != nil {
		return err
	}
	page := &devDemo{addr: pageAddr, nodes: nodes, off: o.auth, static: o.static, lan: lan}
	defer page.stop()
	if err := page.start(); err != nil {
		return err
	}

	out := &lineWriter{w: stdout}
	var running sync.WaitGroup
	watcher := &devWatcher{
		nodes: nodes, out: out, data: data, kept: o.data != "", restart: o.restart, timeout: o.timeout, demo: page,
		auth: auth, policy: devPolicy{path: o.policy}, webhook: devWebhook{settings: hook}, quiet: o.quiet,
		json: o.readyJSON,
	}
	failed := make(chan error, len(nodes))
	for _, node := range nodes {
		node.path, node.args, node.out, node.logs, node.restart = self, o.serveArgs(node, nodes, data), out, o.logs, o.restart
		for _, host := range lan.hosts() { // a node knows the hosts of its origins as its own
			node.args = append(node.args, "--cors-origin", "http://"+withHost(page.addr, host))
		}
		if auth != nil {
			node.args = append(node.args, "--auth", "jwt", "--log-refusals")
		}
		if keys != "" {
			node.args = append(node.args, "--keys", keys)
		}
		node.logFile = filepath.Join(data, node.id+".log")
		running.Go(func() {
			// The cluster is announced only when all nodes respond, so without this one dev would wait forever.
			if node.supervise(run, kill); run.Err() == nil && !watcher.guided.Load() {
				failed <- fmt.Errorf("%s did not start: %s", node.id, node.last)
			}
		})
	}
	running.Go(func() { watcher.watch(run) })

	select {
	case <-ctx.Done():
	case <-signals:
	case err = <-failed:
	}
	out.print("stopping the nodes")
	stopNodes()
	go func() {
		select {
		case <-signals:
			killNodes()
		case <-kill.Done():
		}
	}()
	running.Wait()
	return err
}

// check refuses options that cannot work, and finds the address for --lan.
func (o *options) check() (devLAN, error) {
	err := cmp.Or(o.limits.Check(), cli.CheckTimeout(o.timeout), cli.SetLevel(new(slog.LevelVar), o.logLevel))
	if err != nil {
		return "", err
	}
	if !o.auth && (o.policy != "" || o.livekit) {
		return "", cli.Usagef("--policy and --livekit need --auth; without it, every caller may do everything")
	}
	if o.nodes != 1 && o.nodes != Nodes {
		return "", cli.Usagef("--nodes: want 1 or %d, got %d", Nodes, o.nodes)
	}
	if o.policy != "" {
		if _, err := (&devPolicy{path: o.policy}).read(io.Discard); err != nil {
			return "", cli.Usagef("--policy: %w", err)
		}
	}
	if err := checkStatic(o.static, cmp.Or(o.data, os.TempDir())); err != nil {
		return "", err
	}
	if !o.lan && o.lanAddress == "" {
		return "", nil
	}
	return findLAN(o.lanAddress)
}

// serveArgs returns the arguments of one node's process.
func (o *options) serveArgs(node *devNode, nodes []*devNode, data string) []string {
	return append([]string{
		"serve", "--id", node.id, "--data", filepath.Join(data, node.id),
		"--http", node.http, "--peer", node.peer,
		"--bootstrap-expect", strconv.Itoa(len(nodes)), "--join", strings.Join(peerAddrs(nodes), ","),
		"--accept-copy=" + strconv.FormatBool(exists(filepath.Join(data, node.id))), // see formerPeers
		"--timeout", o.timeout.String(), "--log-level", o.logLevel, "--cors-localhost",
		"--" + cli.Development, "--auth", cli.AuthNone, // the last --auth applies
		// The environment may have these for one node of another cluster.
		"--replica=false", "--peer-advertise=", "--admin=", "--cert=",
	}, o.limits.Args()...)
}

// lineWriter prints lines from several goroutines.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (p *lineWriter) print(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.w, format+"\n", args...)
}
