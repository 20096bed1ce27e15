package e2e

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// dnsMode is how a name server treats queries.
type dnsMode int

const (
	dnsAnswers dnsMode = iota
	dnsSilent
	dnsFails
)

// nameServers are two DNS servers in the hub of a netns. Only the processes that are started with within use them.
type nameServers struct {
	resolvConf string

	mu    sync.Mutex
	modes [2]dnsMode
	names map[string]netip.Addr
}

func startNameServers(n *netns) *nameServers {
	n.t.Helper()
	s := &nameServers{resolvConf: filepath.Join(n.t.TempDir(), "resolv.conf"), names: map[string]netip.Addr{}}
	settings := ""
	for i, ip := range []string{"10.77.0.252", "10.77.0.253"} {
		n.ip("-n", n.hub, "addr", "add", ip+"/24", "dev", "br0")
		settings += "nameserver " + ip + "\n"
		conn, err := n.listenUDP(ip + ":53")
		if err != nil {
			n.t.Fatal(err)
		}
		var serving sync.WaitGroup
		serving.Go(func() { s.serve(conn, i) })
		n.t.Cleanup(func() {
			conn.Close()
			serving.Wait()
		})
	}
	n.ip("-n", n.hub, "link", "set", "lo", "up")
	saveFile(n.t, s.resolvConf, settings)
	return s
}

// listenUDP opens a socket in the hub, on a thread that then ends with its goroutine.
func (n *netns) listenUDP(addr string) (conn net.PacketConn, err error) {
	hub, err := os.Open("/var/run/netns/" + n.hub)
	if err != nil {
		return nil, err
	}
	defer hub.Close()
	var opening sync.WaitGroup
	opening.Go(func() {
		runtime.LockOSThread()
		if err = unix.Setns(int(hub.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = new(net.ListenConfig).ListenPacket(n.t.Context(), "udp", addr)
		}
	})
	opening.Wait()
	return conn, err
}

// within returns the command that starts a program in a network namespace, with a resolv.conf of its own.
func (s *nameServers) within(namespace string) []string {
	return []string{
		"ip", "netns", "exec", namespace, "unshare", "--mount",
		"sh", "-c", `mount --bind "$0" /etc/resolv.conf && exec "$@"`, s.resolvConf,
	}
}

func (s *nameServers) set(first, second dnsMode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.modes = [2]dnsMode{first, second}
}

func (s *nameServers) point(name, ip string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.names[name] = netip.MustParseAddr(ip)
}

func (s *nameServers) serve(conn net.PacketConn, server int) {
	query := make([]byte, 1500)
	for {
		size, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		if response := s.respond(query[:size], server); response != nil {
			_, _ = conn.WriteTo(response, from) // the resolver asks again
		}
	}
}

// respond implements as much of RFC 1035 as a lookup of addresses needs. It returns nil for silence.
func (s *nameServers) respond(query []byte, server int) []byte {
	const header, typeA, serverFailure, noSuchName = 12, 1, 2, 3
	var labels []string
	end := header
	for ; query[end] != 0; end += 1 + int(query[end]) {
		labels = append(labels, string(query[end+1:][:query[end]]))
	}
	response := bytes.Clone(query[:end+5]) // the question ends with its type and class
	copy(response[2:], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0})
	s.mu.Lock()
	defer s.mu.Unlock()
	ip, known := s.names[strings.Join(labels, ".")]
	switch {
	case s.modes[server] == dnsSilent:
		return nil
	case s.modes[server] == dnsFails:
		response[3] |= serverFailure
	case !known:
		response[3] |= noSuchName
	case query[end+2] == typeA:
		response[7] = 1
		response = append(append(response, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), ip.AsSlice()...)
	}
	return response
}
