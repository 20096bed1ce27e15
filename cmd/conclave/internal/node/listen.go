package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/dialer"
	"conclave/internal/errno"
)

// ports are where a node listens, and how others reach it.
type ports struct {
	http, peer, admin  net.Listener // admin is nil without --admin
	httpAddr, peerAddr string
}

// listen opens the ports of a node. On an error it leaves none open.
func (o *serveOptions) listen(ctx context.Context) (p ports, err error) {
	defer func() {
		if err != nil {
			p.close()
		}
		if errno.Is(err, syscall.EADDRINUSE) {
			err = fmt.Errorf("%w; stop the program that listens there (on Linux, sudo ss -ltnp names it), "+
				"or choose another port", err)
		}
	}()
	var lc net.ListenConfig
	lc.SetMultipathTCP(false) // such a socket does not count the connections that overflow its queue
	if p.http, err = lc.Listen(ctx, "tcp", o.http); err != nil {
		return p, fmt.Errorf("listen for clients (--http): %w", err)
	}
	if p.peer, err = lc.Listen(ctx, "tcp", o.peer); err != nil {
		return p, fmt.Errorf("listen for other nodes (--peer): %w", err)
	}
	if o.admin != "" {
		if p.admin, err = lc.Listen(ctx, "tcp", o.admin); err != nil {
			return p, fmt.Errorf("listen for operators (--admin): %w", err)
		}
	}
	if p.httpAddr, err = advertised(o.httpAdvertise, p.http.Addr(), cli.DefaultHTTPPort); err != nil {
		return p, cli.Usagef("--http-advertise: %w", err)
	}
	if p.peerAddr, err = advertised(o.peerAdvertise, p.peer.Addr(), cli.DefaultPeerPort); err != nil {
		return p, cli.Usagef("--peer-advertise: %w", err)
	}
	return p, nil
}

func (p *ports) close() {
	for _, l := range []net.Listener{p.http, p.peer, p.admin} {
		if l != nil {
			l.Close()
		}
	}
}

// reservedFiles are the files that a node may open besides the connections of its clients: the connections to other
// nodes (cluster/tcp accepts up to 1,024) and the data folder.
const reservedFiles = 1_100

// withinFileLimit returns how many connections of clients fit into the limit of open files, at most the wanted number.
// It warns if there are fewer. Go has raised the soft limit to the hard one.
func withinFileLimit(wanted int, logger *slog.Logger) int {
	limit, err := maxOpenFiles()
	if err != nil {
		logger.Warn("read the limit of open files", "error", err)
		return wanted
	}
	files := int(min(limit, 1<<30))
	if files >= wanted+reservedFiles {
		return wanted
	}
	fit := files - min(reservedFiles, files/2) // the other nodes and the disk come first
	logger.Warn("this process may open too few files for --max-connections: raise its limit (ulimit -n, LimitNOFILE)",
		"open_files", files, "needed", wanted+reservedFiles, "connections", fit)
	return min(fit, wanted)
}

// loopback reports whether only this machine can connect to an address. All addresses of a name must be loopback.
func loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return false
	}
	ips, err := dialer.System.Resolve(context.Background(), host, 0)
	return err == nil && allLoopback(ips)
}

func allLoopback(ips []net.IPAddr) bool {
	return !slices.ContainsFunc(ips, func(a net.IPAddr) bool { return !a.IP.IsLoopback() })
}

// loopbackName returns a warning if the name in --peer stands for a loopback address only on this machine, and
// otherwise "". Debian's /etc/hosts maps the machine's own name to 127.0.1.1, and other systems to 127.0.0.1.
func (o *serveOptions) loopbackName(bound net.Addr) string {
	host, port, _ := net.SplitHostPort(o.peer)
	ip, _, _ := net.SplitHostPort(bound.String())
	if host == "localhost" || net.ParseIP(host) != nil || !net.ParseIP(ip).IsLoopback() {
		return ""
	}
	if ip != "127.0.1.1" && !slices.ContainsFunc(o.join, func(addr string) bool { return !loopback(addr) }) {
		return "" // all nodes are on this machine
	}
	return fmt.Sprintf("--peer %s listens on %s, which other machines cannot reach (see /etc/hosts): "+
		"use --peer 0.0.0.0:%s --peer-advertise %[1]s", o.peer, ip, port)
}

// unspecified reports whether an address stands for all interfaces, such as 0.0.0.0:7500.
func unspecified(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// lookupAll returns an address for each machine that a name stands for, as the name of a headless service in Kubernetes
// stands for all its pods. Names with one address, and those that cannot be looked up, stay as they are.
func lookupAll(ctx context.Context, addrs []string) (all []string) {
	for _, addr := range addrs {
		host, port, err := net.SplitHostPort(addr)
		if err != nil {
			all = append(all, addr)
			continue
		}
		ips, err := dialer.System.Resolve(ctx, host, 0)
		if err != nil || len(ips) < 2 || allLoopback(ips) {
			all = append(all, addr)
			continue
		}
		for _, ip := range ips {
			all = append(all, net.JoinHostPort(ip.String(), port))
		}
	}
	return all
}

// lookupBriefly is lookupAll for a caller that repeats its search, and then gets the answers of slower lookups.
func lookupBriefly(ctx context.Context, addrs []string) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return lookupAll(ctx, addrs)
}

// advertised returns the address that others connect to: the given one, or the one that is listened on.
func advertised(given string, listening net.Addr, port int) (string, error) {
	if given != "" {
		addr, err := cli.WithPort(given, port)
		if err == nil && (unspecified(addr) || strings.HasSuffix(addr, ":0")) {
			err = fmt.Errorf("nobody can connect to %s: name the address of this machine", addr)
		}
		return addr, err
	}
	addr, ok := listening.(*net.TCPAddr)
	if !ok || addr.IP.IsUnspecified() {
		return "", fmt.Errorf("%s listens on all interfaces: name the address that others connect to", listening)
	}
	return addr.String(), nil
}
