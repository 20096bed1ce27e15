package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"conclave/access/usertext"
	"conclave/client"
)

const (
	censusLimit = 5 * time.Second        // for each server
	censusGrace = 100 * time.Millisecond // for the other servers, once the one that is to be used has responded
)

// census asks all servers of a list for their cluster at once. A command connects to a server only after that one has
// been asked, so a server that it does not need cannot hold it up.
type census struct {
	asked map[string]chan struct{} // by host and port; closed after the response and the grace
	all   chan struct{}            // closed when all servers have responded or failed

	mu       sync.Mutex
	clusters map[string][]string // their servers
}

// takeCensus begins to ask. The servers are those of cfg, in the same order.
func takeCensus(ctx context.Context, cfg client.Config, servers []*client.HTTP) (_ *census, stop func()) {
	c := &census{asked: map[string]chan struct{}{}, all: make(chan struct{}), clusters: map[string][]string{}}
	ctx, cancel := context.WithTimeout(ctx, censusLimit)
	var asking sync.WaitGroup
	for i, h := range servers {
		done := make(chan struct{})
		c.asked[hostAndPort(cfg.Servers[i])] = done
		asking.Go(func() {
			defer h.Close()
			cluster := clusterOf(ctx, h)
			if cluster == "" {
				close(done)
				return
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			c.clusters[cluster] = append(c.clusters[cluster], usertext.URL(cfg.Servers[i]))
			time.AfterFunc(censusGrace, func() { close(done) })
		})
	}
	go func() { asking.Wait(); close(c.all) }()
	return c, func() { cancel(); <-c.all }
}

func clusterOf(ctx context.Context, h *client.HTTP) string {
	info, err := h.Info(ctx)
	if err != nil {
		return ""
	}
	if info.Cluster == "" { // earlier releases tell only operators
		if status, err := h.Cluster(ctx); err == nil {
			return status.Cluster
		}
	}
	return info.Cluster
}

func hostAndPort(server string) string {
	u, _ := url.Parse(server) // Config has checked it
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
}

// await waits until the server at an address has been asked, or all of them if the address is a proxy's.
func (c *census) await(ctx context.Context, addr string) {
	select {
	case <-c.asked[addr]:
	case <-c.all:
	case <-ctx.Done():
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

// inOneCluster runs f with a client. If the servers belong to several clusters, a command that changes something is
// refused, and any other gets a warning.
func inOneCluster(cmd *cobra.Command, cfg client.Config, f func(*client.HTTP) error) error {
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
	reads := onlyReads(cmd)
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		count.await(ctx, addr)
		if mixture := count.mixture(); mixture != "" && reads {
			warning.Do(func() { PrintLine(cmd.ErrOrStderr(), "warning: %s. Only one of them is shown", mixture) })
		} else if mixture != "" {
			err := Usagef("%s. Name the servers of one with --server", mixture)
			refuse(err)
			return nil, err
		}
		return (&net.Dialer{Timeout: 3 * time.Second, KeepAlive: 10 * time.Second}).DialContext(ctx, network, addr)
	}
	h, err := openHTTP(cfg)
	if err != nil {
		return err
	}
	defer h.Close()
	if err := f(h); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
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
