package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/internal/dialer"
	"conclave/internal/usertext"
)

const (
	censusLimit = 5 * time.Second // for each server, after the lookup of its name

	// lookupWait is how long a change waits for the lookups of servers that it does not use. That is enough for one dead
	// name server, and leaves time for the request.
	lookupWait = 8 * time.Second

	// silentAfter is how long one step of a request may take before its server counts as silent. A step is one round
	// trip, and those between continents are shorter.
	silentAfter = 400 * time.Millisecond

	// silentForReads is shorter, because a command that only reads would miss no more than a warning.
	silentForReads = 100 * time.Millisecond
)

// census asks all servers of a list for their cluster at once. A command waits for the server that it is about to use,
// and for the others while their requests make progress.
type census struct {
	inquiries []*inquiry
	first     chan struct{} // closed when one server has named its cluster, or all have failed

	mu       sync.Mutex
	clusters map[string][]string // their servers
}

// inquiry is the request to one server.
type inquiry struct {
	addr     string        // host and port
	resolved chan struct{} // closed when the lookup has ended, or has taken lookupWait
	done     chan struct{}
	step     atomic.Pointer[time.Time] // when its current step began

	named bool // the server has named its cluster; guarded by census.mu
}

func (q *inquiry) advance() { q.step.Store(new(time.Now())) }

// lookUp waits for the address of the server, so that slow name servers do not make it seem silent.
func (q *inquiry) lookUp(ctx context.Context, server *dialer.Servers) {
	resolved := sync.OnceFunc(func() { close(q.resolved) })
	defer time.AfterFunc(lookupWait, resolved).Stop()
	server.Await(ctx)
	q.advance()
	resolved()
}

// begin returns a context whose requests report their progress.
func (q *inquiry) begin(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectDone:       func(string, string, error) { q.advance() },
		TLSHandshakeStart: q.advance,
		WroteHeaders:      q.advance,
	})
}

// settle waits until the server has responded, has failed or is silent.
func (q *inquiry) settle(ctx context.Context, silence time.Duration) {
	if silence != silentForReads {
		select {
		case <-q.resolved:
		case <-ctx.Done():
		}
	}
	for left := silence - time.Since(*q.step.Load()); left > 0; left = silence - time.Since(*q.step.Load()) {
		select {
		case <-time.After(left):
		case <-q.done:
			return
		case <-ctx.Done():
			return
		}
	}
}

// takeCensus begins to ask. The servers are those of cfg, in the same order.
func takeCensus(ctx context.Context, cfg client.Config, servers []*client.HTTP) (_ *census, stop func()) {
	c := &census{first: make(chan struct{}), clusters: map[string][]string{}}
	begun := sync.OnceFunc(func() { close(c.first) })
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	for i, h := range servers {
		q := &inquiry{addr: hostAndPort(cfg.Servers[i]), resolved: make(chan struct{}), done: make(chan struct{})}
		c.inquiries = append(c.inquiries, q)
		q.advance()
		asking.Go(func() {
			defer h.Close()
			defer close(q.done)
			q.lookUp(ctx, dialer.NewServers(cfg.Servers[i:i+1], cfg.TLS, 0))
			if cluster := clusterOf(q.begin(ctx), h); cluster != "" {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.clusters[cluster] = append(c.clusters[cluster], usertext.URL(cfg.Servers[i]))
				q.named = true
				begun()
			}
		})
	}
	go func() { asking.Wait(); begun() }()
	return c, func() { cancel(); asking.Wait() }
}

func clusterOf(ctx context.Context, h *client.HTTP) string {
	ctx, cancel := context.WithTimeout(ctx, censusLimit)
	defer cancel()
	info, err := h.Info(ctx)
	if err != nil {
		return ""
	}
	return info.Cluster
}

func hostAndPort(server string) string {
	u, _ := url.Parse(server) // Config has checked it
	return dialer.Address(u)
}

// await waits until the server at an address has been asked, and all others have settled. If the address is not in the
// list, as that of a proxy, any server will do.
func (c *census) await(ctx context.Context, addr string, silence time.Duration) {
	asked := c.first
	if i := slices.IndexFunc(c.inquiries, func(q *inquiry) bool { return q.addr == addr }); i >= 0 {
		asked = c.inquiries[i].done
	}
	select {
	case <-asked:
	case <-ctx.Done():
	}
	for _, q := range c.inquiries {
		q.settle(ctx, silence)
	}
}

// mixture describes the clusters if there are several so far, and is "" otherwise.
func (c *census) mixture() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.clusters) < 2 {
		return ""
	}
	var parts []string
	for cluster, servers := range c.clusters {
		parts = append(parts, fmt.Sprintf("%s in %s", strings.Join(slices.Sorted(slices.Values(servers)), ", "), cluster))
	}
	slices.Sort(parts)
	return "these servers belong to different clusters: " + strings.Join(parts, "; ")
}

func refuseMixture(mixture string) error {
	return Usagef("%s. Name the servers of one with --server", mixture)
}

// CheckOneCluster refuses servers of several clusters, for a command that does not use Connection.Call.
func CheckOneCluster(ctx context.Context, cfg client.Config) error {
	if len(cfg.Servers) < 2 {
		return nil
	}
	servers, err := openEach(cfg)
	if err != nil {
		return err
	}
	count, stop := takeCensus(ctx, cfg, servers)
	defer stop()
	count.await(ctx, "", silentAfter)
	if mixture := count.mixture(); mixture != "" {
		return refuseMixture(mixture)
	}
	return nil
}

// inOneCluster runs f with the configuration for its clients. If the servers belong to several clusters, a command that
// changes something is refused, and any other gets a warning.
func inOneCluster(cmd *cobra.Command, cfg client.Config, f func(client.Config) error) error {
	servers, err := openEach(cfg)
	if err != nil {
		return err
	}
	ctx, refuse := context.WithCancelCause(cmd.Context())
	defer refuse(nil)
	defer cmd.SetContext(cmd.Context())
	cmd.SetContext(ctx)
	count, stop := takeCensus(ctx, cfg, servers)
	defer stop()
	var warning sync.Once
	reads, silence, local := onlyReads(cmd), silentAfter, restoringNode(cmd)
	if reads {
		silence = silentForReads
	}
	direct := dialer.NewServers(cfg.Servers, cfg.TLS, 3*time.Second)
	go keepResolved(ctx, direct)
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		count.await(ctx, addr, silence)
		if !reads && count.onlyOthersRespond(ctx, local) {
			err := refuseOthers()
			refuse(err)
			return nil, err
		}
		if mixture := count.mixture(); mixture != "" && reads {
			warning.Do(func() { PrintLine(cmd.ErrOrStderr(), "warning: %s. Only one of them is shown", mixture) })
		} else if mixture != "" {
			err := refuseMixture(mixture)
			refuse(err)
			return nil, err
		}
		return direct.DialContext(ctx, network, addr)
	}
	if err := f(cfg); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// keepResolved does for a long command what the client does for its own dialer, until ctx ends.
func keepResolved(ctx context.Context, servers *dialer.Servers) {
	for {
		select {
		case <-time.After(time.Second):
			servers.Refresh()
		case <-ctx.Done():
			return
		}
	}
}

// onlyReads reports whether a command leaves the cluster as it is. One that is not known here counts as a change.
func onlyReads(cmd *cobra.Command) bool {
	switch cmd.Name() {
	case "get", "watch", "history", "top", "list", "show", "find", "ended", "refusals", "status", "debug", "health":
		return true
	case "test":
		return cmd.Parent().Name() == "policy"
	case "locks":
		breaks, _ := cmd.Flags().GetBool("break")
		return !breaks
	case "peers":
		return cmd.Flags().NArg() < 2
	}
	return false
}
