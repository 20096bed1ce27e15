package cli

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"conclave/internal/usertext"
)

// Ports used where an address names none.
const (
	DefaultHTTPPort  = 7400
	DefaultPeerPort  = 7500
	DefaultAdminPort = 7600
)

// WithPort completes an address that names no port.
func WithPort(addr string, port int) (string, error) {
	if addr = usertext.Unquote(addr); addr == "" {
		return "", fmt.Errorf("empty address; want HOST:PORT, such as 127.0.0.1:%d", port)
	}
	if _, rest, isURL := strings.Cut(usertext.URL(addr), "://"); isURL {
		if port == DefaultPeerPort { // a URL has the port for clients
			return "", fmt.Errorf("want a node's --peer address (HOST:PORT, port %d by default), not its URL", port)
		}
		rest, _, _ = strings.Cut(rest, "/")
		return "", fmt.Errorf("want HOST:PORT, not a URL: write %s", rest)
	}
	if n, err := strconv.Atoi(addr); err == nil && n > 0 {
		return "", fmt.Errorf("want HOST:PORT, not only a port: write 127.0.0.1:%d, for example", n)
	}
	host, given, err := net.SplitHostPort(addr)
	if err != nil { // a bare name, a bare IPv4 or IPv6 address
		host = strings.TrimSuffix(strings.TrimPrefix(addr, "["), "]")
	}
	if _, err := netip.ParseAddr(host); err != nil && !hostForm.MatchString(host) || strings.Contains(addr, "@") {
		return "", fmt.Errorf("address %q: want only HOST:PORT, such as n1:%d or [::1]:%[2]d, and commas in a list",
			usertext.URL(addr), port)
	}
	if given == "" {
		given = strconv.Itoa(port)
	}
	if n, err := strconv.ParseUint(given, 10, 16); err != nil {
		return "", fmt.Errorf("address %q: port %q is not a number from 0 to 65535", addr, given)
	} else if n == 0 {
		given = "0"
	}
	return net.JoinHostPort(host, given), nil
}

// hostForm is a name or an IPv4 address, or nothing for all interfaces.
var hostForm = regexp.MustCompile(`^(\w[\w.-]*)?$`)
