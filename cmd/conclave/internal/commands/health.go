package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/dialer"
	"conclave/internal/errno"
)

// newHealth makes `conclave health`.
func newHealth() *cobra.Command {
	var conn cli.Connection
	var live bool
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether a node is ready, for probes and scripts",
		Long: `Check whether one node is ready for clients, and print the reason if it is not. The exit
code is 0 or 3. The command makes a single attempt, so it can serve as a container's
health check. With --patience, it waits until the node is ready. The warnings of a ready
node go to stderr, and do not change the exit code.`,
		Example: `  conclave health
  conclave health --server n1.internal --ca ca.crt --patience 2m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(conn.Servers) != 1 {
				return cli.Usagef("--server: want one node, got %d", len(conn.Servers))
			}
			node, err := newProber(&conn)
			if err != nil {
				return err
			}
			ready, err := node.await(cmd.Context(), live, conn.Patience)
			if err != nil {
				return err
			}
			if !live {
				node.warn(cmd.Context(), cmd.ErrOrStderr())
			}
			return conn.Print(cmd.OutOrStdout(), ready, func(w io.Writer) { io.WriteString(w, "ready\n") })
		},
	}
	conn.Flags(cmd)
	conn.TakesMonitorSecret(cmd)
	patience := cmd.PersistentFlags().Lookup("patience")
	patience.DefValue, patience.Usage = "0s", "how long to wait until the node is ready; 0: ask once"
	conn.Patience = 0
	cmd.Flags().BoolVar(&live, "live", false, "check liveness only: whether the process responds")
	return cmd
}

// prober asks a node for its health.
type prober struct {
	url    string
	token  client.TokenSource // nil: none. Some servers tell only operators why they are not ready
	http   *http.Client
	dialer *dialer.Servers
}

func newProber(c *cli.Connection) (*prober, error) {
	cfg, err := c.Config()
	if err != nil {
		return nil, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = cfg.TLS.Clone()
	servers := dialer.NewServers(cfg.Servers, cfg.TLS, 0)
	transport.DialContext = servers.DialContext
	probe := &http.Client{Transport: transport, Timeout: 5 * time.Second}
	return &prober{strings.TrimSuffix(cfg.Servers[0], "/"), cfg.Token, probe, servers}, nil
}

// await asks until the node is ready, at least once.
func (p *prober) await(ctx context.Context, live bool, patience time.Duration) (*wire.Ready, error) {
	p.dialer.Await(ctx) // the time for the request begins after the lookup
	for begun := time.Now(); ; {
		ready, err := p.ask(ctx, live)
		if err == nil || time.Since(begun) >= patience {
			return ready, err
		}
		select {
		case <-ctx.Done():
			return nil, err
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// warn prints what needs an operator. It prints nothing for a node without /statusz, or one that is slow to tell.
func (p *prober) warn(ctx context.Context, stderr io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond) // probes of containers have little time
	defer cancel()
	response, err := p.get(ctx, "/statusz")
	if err != nil {
		return
	}
	defer response.Body.Close()
	var status wire.Ready
	if response.StatusCode != http.StatusServiceUnavailable ||
		json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(&status) != nil {
		return
	}
	if len(status.Reasons) == 0 {
		status.Reasons = []string{"the cluster needs an operator: see conclave cluster status"}
	}
	for _, reason := range status.Reasons {
		cli.PrintLine(stderr, "warning: %s", reason)
	}
}

func (p *prober) get(ctx context.Context, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.url+path, nil)
	if err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	if p.token != nil {
		token, err := p.token(ctx)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return p.http.Do(request)
}

// ask asks once. The error says why the node is not ready.
func (p *prober) ask(ctx context.Context, live bool) (*wire.Ready, error) {
	path := "/readyz"
	if live {
		path = "/livez"
	}
	response, err := p.get(ctx, path)
	if errno.Is(err, syscall.ECONNREFUSED) {
		return nil, fmt.Errorf("%s: %s", p.url, connectionRefused)
	} else if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	ready := &wire.Ready{Ready: live && response.StatusCode == http.StatusOK, Reasons: []string{}}
	if !live {
		if err := json.NewDecoder(io.LimitReader(response.Body, 1<<20)).Decode(ready); err != nil {
			return nil, fmt.Errorf("%s responds with %s, not as a node does", p.url+path, response.Status)
		}
	}
	if !ready.Ready && len(ready.Reasons) == 0 {
		return nil, errors.New("not ready. To learn why, pass --operator-key or --monitor-secret-file, or read its log")
	}
	if !ready.Ready {
		return nil, errors.New("not ready: " + strings.Join(ready.Reasons, "; "))
	}
	return ready, nil
}
