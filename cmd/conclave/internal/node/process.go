package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"conclave"
	"conclave/api"
	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/cli"
	"conclave/docs/site"
	"conclave/fsm"
)

// serve runs one node until ctx ends. It opens the data folder, the ports, the node and the HTTP server in this
// order, and closes them in the opposite one. Before it creates anything, it reads all that a setting names.
func serve(ctx context.Context, o *serveOptions, logger *slog.Logger, stdout io.Writer) (err error) {
	runtime.SetMutexProfileFraction(100) // one of a hundred waits is in the profile of mutexes, which costs little
	certificates, err := o.tls.open(o.id, logger)
	if err != nil {
		return err
	}

	issued, err := o.tls.acme.open(o.data, &o.warnings, logger)
	if err != nil {
		return err
	}

	verifier, err := o.verifier(logger)
	if err != nil {
		return err
	}
	if verifier != nil {
		defer verifier.Close()
	}

	hadNode := hasNode(o.data)
	if err := o.files.check(hadNode, logger); err != nil {
		return err
	}

	traces, err := newTracer(o.id, logger)
	if err != nil {
		return err
	}
	var traced func(cluster.Step)
	if traces != nil {
		defer traces.close()
		traced = traces.Step
	}

	if err := o.checkMachine(ctx); err != nil {
		return err
	}
	if err := o.backups.check(o.id, o.data); err != nil {
		return err
	}
	if hadNode && o.restore == "" {
		o.backups.beforeStart(ctx, logger)
	}
	if err := o.beforeBootstrap(ctx, certificates, logger); err != nil || ctx.Err() != nil {
		return err
	}
	probes, err := o.restoreBackup(ctx, logger)
	defer probes.close()
	if err != nil || ctx.Err() != nil {
		return err
	}
	// The data folder comes first: its lock stops a second process of this node before that takes the ports.
	dir, err := disk.Open(o.data, disk.Options{Logger: cluster.RaftLogger(logger), DiskLimit: o.diskLimit})
	if err != nil {
		return err // it names the folder
	}
	defer closing(&err, "close data directory", dir.Close)
	if err := dir.RefuseCopy(o.acceptCopy); err != nil {
		return err
	}

	// The ports come before raft: a node that cannot be reached must not take part in elections.
	probes.release()
	ports, err := o.listen(ctx)
	if err != nil {
		return err
	}
	defer ports.close() // the servers close them too, which is harmless
	peers := tcp.Options{Timeout: o.timeout, Logger: logger}
	if o.drill != nil {
		peers.Dialer = noPeers{}
	}
	network := tcp.New(ports.peer, certificates.forPeers(&o.tls, peers))
	defer closing(&err, "close network", network.Close)
	defer InBackground(func(ctx context.Context) { certificates.watch(ctx, network) })()

	writes := diskWrites()
	probes.borrow(ports, o)
	node, err := cluster.Open(cluster.Config{
		ID: o.id, PeerAddr: ports.peerAddr, HTTPAddr: ports.httpAddr, Version: cli.Version, Memory: usableMemory(),
		Log: dir.Log, Stable: dir.Stable, Snapshots: dir.Snapshots, Incoming: dir.Incoming, Network: network,
		BootstrapExpect: o.bootstrapExpect, Join: o.join, Replica: o.replica, KeepVoters: o.keepVoters,
		Timeout: o.timeout, Deadline: o.deadline, DiskLimit: o.diskLimit, CompareInterval: o.comparing(),
		SnapshotThreshold: o.snapshotThreshold, SnapshotInterval: o.snapshotInterval(), TrailingLogs: o.trailingLog,
		Lookup: lookupBriefly, LookupFailure: lookupFailure,
		Settings:  o.sharedSettings(verifier),
		NotReady:  o.whyNotReady,
		Traced:    traced,
		DiskWrote: func(kind string, took time.Duration) { writes.WithLabelValues(kind).Observe(took.Seconds()) },
		Fatal:     o.exitNow, Logger: logger,
	})
	probes.close()
	if err != nil {
		return fmt.Errorf("open node: %w", err)
	}
	keepHeadroom() // not before: loading a snapshot leaves little to collect

	// Until the node is ready, the HTTP server refuses clients with an error that says to try again.
	config := api.Config{
		Pace:    api.Pace{Ping: o.proxies.pingInterval},
		Version: cli.Version, Origins: o.origins, Dev: o.dev, Hosts: []string{ports.httpAddr},
		TrustedProxies: o.proxies.trusted, NeedsPolicy: o.needsPolicy(),
		NotReady: o.whyNotReady,
		Admin:    o.admin != "", Logger: logger, LogLevel: &o.level, NoClientJS: o.noSDK,
		Exposed: node.Exposed, MonitorSecrets: o.monitorSecrets, LogRefusals: o.logRefusals,
		DebugFiles: func() map[string][]byte {
			return map[string][]byte{"settings.txt": o.settings, "log.txt": o.recent.text()}
		},
		Metrics: append(folderMetrics(o.data, &o.backups), writes, droppedLines(o.stderr)),
	}
	if !o.noDocs {
		config.Manual = site.Handler(conclave.Manual(), conclave.Version())
	}
	if verifier != nil {
		config.WebhookSecret = verifier.WebhookSecret
	}
	if o.auth == cli.AuthTokens {
		config.Auth = verifier
	}
	if traces != nil { // otherwise the interface would not be nil
		config.Tracer = traces
	}
	certificates.forClients(&o.tls, &config)
	if issued != nil {
		serveACME(issued, &o.tls, &config)
	}
	if config.URL = "http://" + ports.httpAddr; config.TLS != nil {
		config.URL = "https://" + ports.httpAddr
	}
	o.limits.Apply(&config)
	config.MaxConnections = withinFileLimit(config.MaxConnections, logger)
	o.files.data = o.data
	front := api.New(config, api.NodeOf(node))
	server := o.newHTTPServer(front, front.Handler(), logger)
	closeUnusedOnShutdown(server)
	served := make(chan error, 2)
	clients := front.WrappedListener(ports.http, func(l net.Listener) net.Listener { return o.proxies.listener(l, logger) })
	go func() { served <- server.Serve(clients) }()
	if issued != nil {
		o.tls.acme.warnUntilIssued(issued, &o.warnings)
		defer InBackground(issued.Run)()
	}
	admin := ""
	if ports.admin != nil {
		operators := o.newHTTPServer(front, front.AdminHandler(), logger)
		defer operators.Close() // later than the other: operators see how the node stops
		go func() { served <- operators.Serve(front.AdminListener(o.proxies.adminListener(ports.admin, logger))) }()
		admin = fmt.Sprintf(" admin=%s", ports.admin.Addr())
	}

	if o.development && o.drill == nil {
		logger.Warn("this node is for development only: it accepts short secrets, and users "+
			"without a policy", "flag", "--"+cli.Development)
	}
	for _, e := range o.exposed() {
		logger.Warn(e.means, "flag", e.flag)
	}
	fmt.Fprintf(stdout, "conclave %s listening http=%s tls=%s peer=%s peer-tls=%s%s%s\n",
		o.id, ports.httpAddr, o.tls.http, ports.peerAddr, o.tls.peer, admin, o.joinHint(ports.peerAddr))
	go o.announce(ctx, node, stdout)
	defer InBackground(func(ctx context.Context) { o.files.run(ctx, front, node, &o.warnings, logger) })()
	defer InBackground(func(ctx context.Context) { o.tellSystemd(ctx, node) })()
	defer InBackground(func(ctx context.Context) { o.backups.run(ctx, node, &o.warnings, logger) })()
	if o.drill == nil {
		defer InBackground(func(ctx context.Context) { o.watchMemberNames(ctx, node, logger) })()
	}
	checks := &checker{
		o: o, node: node, peerAddr: ports.peerAddr, front: front, certificates: certificates, keys: verifier, log: logger,
		peerBound: ports.peer.Addr(),
	}
	defer InBackground(checks.run)()
	if o.drill == nil {
		defer InBackground(func(ctx context.Context) { front.DeliverWebhooks(ctx, node, o.timeout/2) })()
	}

	within, forClients := o.stopTimeout, o.timeForClients(o.stopTimeout)
	select {
	case <-ctx.Done():
		o.awaitTurn(node, logger)
		logger.Info("stopping after a signal", "drain_delay", o.drainDelay)
		systemd("STOPPING=1")
		node.WillStop()
		within -= o.leaveService(front, node, logger)
		forClients = o.timeForClients(within)
	case <-node.Removed():
		// This node cannot answer its clients any more. Send them to other nodes soon.
		forClients = min(forClients, removedGrace)
		if err = node.Excluded(); err != nil {
			err = excludedError(o, err)
			break
		}
		fmt.Fprintf(stdout, "conclave %s was removed from the cluster and stops\n", o.id)
	case err = <-served:
		err = fmt.Errorf("serve HTTP: %w", err)
	}
	o.stderr.Release()
	return errors.Join(err, stop(within, forClients, front, server, node))
}

func (o *serveOptions) newHTTPServer(front *api.Server, handler http.Handler, logger *slog.Logger) *http.Server {
	return &http.Server{
		Handler:           o.proxies.withKeepAlive(handler),
		ConnState:         front.ConnState,
		ReadHeaderTimeout: 10 * time.Second,
		// also for the handshake of TLS. Answers have no limit: waits for locks are long
		IdleTimeout:    o.proxies.idleTimeout,
		MaxHeaderBytes: 32 << 10, // a token, and the cookies of a shared domain
		ConnContext:    api.ConnContext,
		ErrorLog:       log.New(httpErrors{logger, &rate.Sometimes{Interval: time.Hour}}, "", 0),
	}
}

// excludedError names the flag that keeps the node out of the cluster. A restart does not help.
func excludedError(o *serveOptions, why error) error {
	if errors.As(why, new(*cluster.FolderError)) {
		return why
	}
	if former := new(cluster.FormerMemberError); errors.As(why, &former) {
		return cli.Usagef("--data %s: %w", o.data, why)
	}
	return cli.Usagef("--id %s: %w", o.id, why)
}

// timeForClients returns how long running requests may take once the node accepts no new ones. They get at most half of
// the time that is left, so that leadership can be handed over. A --stop-timeout that is long for the sake of many
// sockets gives them no more than two deadlines, or one stalled upload would prolong the outage of a single server.
func (o *serveOptions) timeForClients(left time.Duration) time.Duration {
	return min(left/2, max(2*o.deadline, defaultStopTimeout/2))
}

const (
	defaultStopTimeout = 15 * time.Second
	defaultDiskLimit   = 10 * time.Second
)

// removedGrace is how long a removed node waits for its clients to disconnect.
const removedGrace = time.Second

// stop stops a node in order: it sends the clients away while their requests can still be answered, then hands
// leadership over and stops raft.
func stop(within, forClients time.Duration, front *api.Server, server *http.Server, node *cluster.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	clients, cancelClients := context.WithTimeout(ctx, forClients)
	defer cancelClients()
	frontErr := front.Close(clients)
	if err := server.Shutdown(clients); err != nil {
		server.Close()
	}
	if err := node.Close(ctx); err != nil {
		return fmt.Errorf("close node: %w", err)
	}
	if frontErr != nil && !errors.Is(frontErr, context.DeadlineExceeded) {
		return fmt.Errorf("drain clients: %w", frontErr)
	}
	return nil
}

// announce prints a line when the node is ready.
func (o *serveOptions) announce(ctx context.Context, node *cluster.Node, stdout io.Writer) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for len(node.WhyNotReady()) > 0 || len(o.whyNotReady()) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	fmt.Fprintf(stdout, "conclave %s ready\n", o.id)
	if o.drill != nil {
		o.drill()
	}
}

// exitNow ends the process at once, because the disk, the log or the state of the node cannot be trusted. It closes
// nothing: that could hang on the same disk.
func (o *serveOptions) exitNow(err error) {
	fmt.Fprintf(o.lastWords, "conclave %s has stopped itself: %v\n"+
		"Before you start it again, see \"When a node stops itself\" in docs/troubleshooting.md.\n", o.id, err)
	o.stderr.Flush(logPatience)
	if errors.Is(err, fsm.ErrFormat) { // another start of this program cannot help
		os.Exit(cli.ExitFolder)
	}
	os.Exit(cli.ExitUnavailable)
}

// InBackground runs f until stop is called.
func InBackground(f func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// closing closes something at the end of a function. Its error counts if there is none yet.
func closing(err *error, what string, close func() error) {
	if e := close(); e != nil && *err == nil {
		*err = fmt.Errorf("%s: %w", what, e)
	}
}
