package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"time"

	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/dialer"
)

const (
	// refreshNamesEvery keeps the members' IP addresses recent. Followers need each other's only for an election.
	refreshNamesEvery = 5 * time.Second
	// dnsOutageAfter is long enough that one lost query, or one dead name server of two, causes no warning.
	dnsOutageAfter = 15 * time.Second
)

// awaitOwnNames waits until the name servers have answered for the host names on which the node is to listen.
func (o *serveOptions) awaitOwnNames(ctx context.Context, stderr io.Writer) error {
	for _, flag := range []string{o.http, o.peer, o.admin} {
		addr, _ := cli.WithPort(flag, cli.DefaultPeerPort) // check reports a malformed one
		host, _, _ := net.SplitHostPort(addr)
		for told := false; host != ""; time.Sleep(time.Second) {
			brief, cancel := context.WithTimeout(ctx, 7*time.Second) // enough for one dead name server
			_, err := dialer.System.Resolve(brief, host, 0)
			cancel()
			if !errors.As(err, new(*dialer.LookupError)) {
				break
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if !told {
				told = true
				cli.PrintLine(stderr, "this node waits for DNS before it can listen: %v", err)
			}
		}
	}
	return nil
}

// watchMemberNames looks up the other members' host names until ctx ends, and warns while that fails.
func (o *serveOptions) watchMemberNames(ctx context.Context, node *cluster.Node, logger *slog.Logger) {
	for {
		warning := ""
		for _, m := range node.OwnStatus().Members {
			host, _, _ := net.SplitHostPort(m.PeerAddr) // a placeholder has no host
			if m.ID == node.ID() {
				continue
			}
			dialer.System.Refresh(host, refreshNamesEvery)
			if err := dialer.System.Outage(host, dnsOutageAfter); err != nil && warning == "" { // one name is enough
				warning = err.Error() + ". Running nodes use the IP addresses that they know, but a node " +
					"that starts has to wait for DNS: repair it before you restart one"
			}
		}
		o.warnings.set(logger, "dns", warning)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

// lookupFailure returns why the IP address for a HOST:PORT has never been found, or nil.
func lookupFailure(addr string) error {
	host, _, _ := net.SplitHostPort(addr)
	if err := dialer.System.Outage(host, dialer.AnyAge); err != nil {
		return err
	}
	return nil
}
