package web

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

// CheckHost refuses requests over loopback whose Host is not a name of this server.
//
// A web page can point its own name to 127.0.0.1 after it was loaded (DNS rebinding). Its browser then
// takes this server for the page's origin, so neither CORS nor a comparison of Origin and Host stops the
// page. But Host is still the page's name. Browsers always send Host; HTTP/1.0 clients without it are not
// browsers.
func (s *Front) CheckHost(c *gin.Context) {
	if host := c.Request.Host; host != "" && overLoopback(c.Request) && !s.hosts.contains(host) {
		c.Abort()
		s.Fail(c, wire.Errorf(wire.Forbidden, "the host %q is not known to be this server; use localhost, "+
			"or start the server with --http-advertise HOST or --cors-origin https://HOST", host).With("action", "host"))
	}
}

// overLoopback reports whether a request came from this machine to a loopback address.
func overLoopback(r *http.Request) bool {
	addr, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && addr.IP.IsLoopback()
}

// hostSet has the names and addresses of this server, besides localhost and loopback addresses.
type hostSet struct {
	all   bool
	names map[string]bool
}

// newHostSet has the configured hosts, and the hosts of the origins whose pages may call. If all pages may
// call, checking the host protects nothing.
func newHostSet(cfg *Config) hostSet {
	set := hostSet{all: slices.Contains(cfg.Origins, "*"), names: map[string]bool{}}
	for _, host := range cfg.Hosts {
		set.names[Hostname(host)] = true
	}
	for _, origin := range cfg.Origins {
		if u, err := url.Parse(origin); err == nil && u.Host != "" {
			set.names[Hostname(u.Host)] = true
		}
	}
	return set
}

func (s hostSet) contains(host string) bool {
	name := Hostname(host)
	return s.all || s.names[name] || isLoopbackName(name)
}

// isLoopbackName reports whether a result of hostname can only mean this machine.
func isLoopbackName(name string) bool {
	if name == "localhost" || strings.HasSuffix(name, ".localhost") {
		return true // nobody can register a name under localhost (RFC 6761)
	}
	ip, err := netip.ParseAddr(name)
	return err == nil && ip.IsLoopback()
}

// Hostname is the host of an address, with or without a port, in a uniform spelling.
func Hostname(addr string) string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil { // no port
		host = strings.TrimSuffix(strings.TrimPrefix(addr, "["), "]")
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().String()
	}
	return strings.ToLower(strings.TrimSuffix(host, "."))
}
