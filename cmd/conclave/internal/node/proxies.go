package node

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/balancer"
	"conclave/cmd/conclave/internal/cli"
)

// proxyOptions are the flags of serve about reverse proxies and load balancers.
type proxyOptions struct {
	trustedText, balancersText []string
	trusted, balancers         []netip.Prefix // set by check
	idleTimeout, pingInterval  time.Duration
}

func (o *proxyOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&o.trustedText, "trusted-proxies", nil,
		"networks (`CIDR`) of HTTP proxies whose X-Forwarded-For or Forwarded header names the client")
	f.StringSliceVar(&o.balancersText, "proxy-protocol", nil,
		"networks (`CIDR`) of TCP load balancers, whose connections to --http must begin with a PROXY protocol header")
	f.DurationVar(&o.idleTimeout, "idle-timeout", 2*time.Minute,
		"close an HTTP connection after this long without a request; must exceed the keep-alive time of a proxy")
	f.DurationVar(&o.pingInterval, "ping-interval", 20*time.Second,
		"the longest silence on a WebSocket or event stream (ping_ms); with less, idle clients leave a frozen node "+
			"sooner, but use more battery, and are disconnected after a stall of three intervals")
}

func (o *proxyOptions) check() (err error) {
	if o.idleTimeout <= 0 {
		return cli.Usagef("--idle-timeout: want more than 0, got %v", o.idleTimeout)
	}
	if o.pingInterval < time.Second || o.pingInterval > time.Minute {
		return cli.Usagef("--ping-interval: want 1s to 1m, got %v", o.pingInterval)
	}
	if o.trusted, err = parseNetworks("trusted-proxies", o.trustedText); err != nil {
		return err
	}
	o.balancers, err = parseNetworks("proxy-protocol", o.balancersText)
	return err
}

func parseNetworks(flag string, texts []string) (networks []netip.Prefix, err error) {
	for _, text := range texts {
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, cli.Usagef("--%s: want networks such as 10.0.0.0/8 or 192.0.2.7/32, got %q", flag, text)
		}
		networks = append(networks, p)
	}
	return networks, nil
}

// listener returns the listener of the client port, which reads the PROXY protocol if there are balancers.
func (o *proxyOptions) listener(l net.Listener, logger *slog.Logger) net.Listener {
	if o.balancers == nil {
		return l
	}
	return balancer.Listen(l, o.balancers, logger)
}

// adminListener returns the listener of the admin port. Some balancers put a PROXY header on their health checks too.
func (o *proxyOptions) adminListener(l net.Listener, logger *slog.Logger) net.Listener {
	if o.balancers == nil {
		return l
	}
	return balancer.SkipHeaders(l, o.balancers, logger)
}

// keepAliveHint is longer than the time between two renewals of a lock, and shorter than the timeouts of NAT gateways.
const keepAliveHint = 30 * time.Second

// withKeepAlive tells clients how long they may keep an idle connection. Without that header, Node's fetch closes it
// after 4 s, and so needs a new one for each renewal of a lock, which an overloaded node may not accept in time.
func (o *proxyOptions) withKeepAlive(next http.Handler) http.Handler {
	hint := []string{fmt.Sprintf("timeout=%d", min(o.idleTimeout, keepAliveHint)/time.Second)}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoAtLeast(1, 1) && !r.Close {
			w.Header()["Keep-Alive"] = hint
		}
		next.ServeHTTP(w, r)
	})
}
