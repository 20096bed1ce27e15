package dev

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"strings"

	"rsc.io/qr"

	"conclave/cmd/conclave/internal/cli"
)

// emulatorHost is the address under which Android's emulator reaches the loopback of its machine.
const emulatorHost = "10.0.2.2"

// devLAN is the address of this machine at which `dev --lan` lets other devices in; "" without --lan. The nodes stay on
// loopback, and dev passes requests on to them. So the ports between nodes, and other interfaces, stay closed. Nodes
// that listen on all interfaces would also skip the check of Host.
type devLAN string

// virtualInterface fits the networks of containers and virtual machines, in which no phone is.
var virtualInterface = regexp.MustCompile(`^(docker|br-|virbr|vmnet|vboxnet|bridge|lxc|lxd|podman|cni|vEthernet)`)

// findLAN returns the given address, or the first private IPv4 address of this machine.
func findLAN(given string) (devLAN, error) {
	if given != "" {
		ip, err := netip.ParseAddr(strings.TrimSpace(given))
		if err != nil || !ip.Is4() || ip.IsUnspecified() {
			return "", cli.Usagef("--lan-address: want an IPv4 address of this machine, such as 192.168.1.20, got %q",
				given)
		}
		return devLAN(ip.String()), nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return "", fmt.Errorf("--lan: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagRunning == 0 || i.Flags&net.FlagBroadcast == 0 || virtualInterface.MatchString(i.Name) {
			continue
		}
		addrs, _ := i.Addrs() // an interface that has just gone has none
		for _, addr := range addrs {
			if n, ok := addr.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsPrivate() {
				return devLAN(n.IP.String()), nil
			}
		}
	}
	return "", cli.Usagef("--lan: this machine is in no private network; name its address with --lan-address " +
		"(127.0.0.1 is enough for an emulator)")
}

// hosts are the addresses under which devices ask for this machine.
func (l devLAN) hosts() []string {
	if l == "" {
		return nil
	}
	return []string{string(l), emulatorHost}
}

// addr returns where devices reach a loopback address.
func (l devLAN) addr(local string) string {
	if l == "" {
		return local
	}
	return withHost(local, string(l))
}

func withHost(addr, host string) string {
	_, port, _ := net.SplitHostPort(addr) // dev has made the address
	return net.JoinHostPort(host, port)
}

// open lets devices reach a loopback address until the returned function is called.
func (l devLAN) open(local string) (stop func() error, err error) {
	if l.addr(local) == local {
		return func() error { return nil }, nil
	}
	return serveAt(l.addr(local), forwardTo(func() string { return local }))
}

// serveAt serves at an address until the returned function is called.
func serveAt(addr string, h http.Handler) (stop func() error, err error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := &http.Server{Handler: h, ReadHeaderTimeout: stopLimit}
	go s.Serve(l) // ends with stop
	return s.Close, nil
}

// describeLAN says what --lan opens, and how a phone gets there.
func (d *devWatcher) describeLAN(b *strings.Builder) {
	lan, first := d.demo.lan, d.nodes[0].http
	if lan == "" {
		return
	}
	b.WriteString("\n--lan opens the nodes to everybody in your network, without encryption.\n")
	if d.auth == nil {
		b.WriteString("They need no token to read and change all rooms, and to stop or remove nodes.\n")
	}
	if d.demo.static != "" {
		fmt.Fprintf(b, "They can read the files in %q, except hidden ones.\n", d.demo.static)
	}
	if d.quiet || d.json {
		return
	}
	url := "http://" + lan.addr(first)
	fmt.Fprintf(b, "\n  servers, on a phone:             %s\n", url)
	fmt.Fprintf(b, "  servers, in Android's emulator:  http://%s\n", withHost(first, emulatorHost))
	if d.demo.exists() {
		url = "http://" + lan.addr(d.demo.addr) + d.demo.path()
		fmt.Fprintf(b, "  the page, on a phone:            %s\n", url)
	}
	b.WriteString("\n")
	drawQR(b, url, cli.IsTerminal(d.out.w))
}

// drawQR draws a QR code with two rows in a line. The blocks are its light parts, so it needs a dark background; with
// colours it sets one.
func drawQR(b *strings.Builder, text string, colours bool) {
	code, err := qr.Encode(text, qr.L)
	if err != nil {
		return // only for thousands of bytes
	}
	const margin = 4
	blocks := map[[2]bool]string{{false, false}: "█", {false, true}: "▀", {true, false}: "▄", {true, true}: " "}
	begin, end := "  ", "\n"
	if colours {
		begin, end = "  \x1b[97;40m", "\x1b[0m\n"
	}
	for y := -margin; y < code.Size+margin; y += 2 {
		b.WriteString(begin)
		for x := -margin; x < code.Size+margin; x++ {
			b.WriteString(blocks[[2]bool{code.Black(x, y), code.Black(x, y+1)}])
		}
		b.WriteString(end)
	}
}
