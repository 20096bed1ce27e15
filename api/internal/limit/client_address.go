package limit

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// ClientAddress returns the address that stands for a request's client wherever callers have shares. For IPv6 this is
// the network of 64 bits, because a client has all addresses of its own. It is the zero Addr if the connection has no
// IP address.
//
// A trusted proxy names the client in X-Forwarded-For, or in Forwarded if there is no X-Forwarded-For. Each proxy
// appends the address that connected to it, so the last address that is not a trusted proxy's is the client's. The
// client itself may have written those before it.
func (s *Limits) ClientAddress(r *http.Request) netip.Addr {
	addr, _ := parseAddress(r.RemoteAddr)
	if !s.isProxy(addr) {
		return network(addr)
	}
	named := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	if r.Header.Get("X-Forwarded-For") == "" {
		named = forwardedFor(r.Header.Values("Forwarded"))
	}
	for _, name := range slices.Backward(named) {
		if !s.isProxy(addr) {
			break
		}
		previous, ok := parseAddress(strings.TrimSpace(name))
		if !ok {
			break // the proxy did not know, or does not say
		}
		addr = previous
	}
	return network(addr)
}

// isProxy reports whether an address belongs to one of Config.TrustedProxies.
func (s *Limits) isProxy(addr netip.Addr) bool {
	return slices.ContainsFunc(s.cfg.TrustedProxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// forwardedFor returns the nodes that Forwarded (RFC 7239) names with "for", one for each proxy. The nodes of a
// trusted proxy have no commas, so what a client has put into quotes cannot hide them.
func forwardedFor(headers []string) []string {
	proxies := strings.Split(strings.Join(headers, ","), ",")
	for i, pairs := range proxies {
		proxies[i] = ""
		for pair := range strings.SplitSeq(pairs, ";") {
			if name, value, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.EqualFold(name, "for") {
				proxies[i] = strings.Trim(value, `"`)
			}
		}
	}
	return proxies
}

// parseAddress parses an IP address with or without a port.
func parseAddress(text string) (netip.Addr, bool) {
	both, err := netip.ParseAddrPort(text)
	addr := both.Addr()
	if err != nil {
		addr, err = netip.ParseAddr(strings.Trim(text, "[]"))
	}
	return addr.Unmap().WithZone(""), err == nil
}

// network returns an IPv4 address itself, and the first 64 bits of an IPv6 address.
func network(addr netip.Addr) netip.Addr {
	if addr.Is6() {
		addr = netip.PrefixFrom(addr, 64).Masked().Addr()
	}
	return addr
}
