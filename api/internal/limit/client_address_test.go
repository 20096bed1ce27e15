package limit

import (
	"net/http"
	"net/netip"
	"testing"
)

func TestClientAddress(t *testing.T) {
	s := &Limits{cfg: Config{TrustedProxies: []netip.Prefix{
		netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("fd00::/8"),
	}}}
	for _, c := range []struct {
		name, remote, want string
		headers            http.Header
	}{
		{"no proxy", "192.0.2.1:5000", "192.0.2.1", nil},
		{"IPv4 within IPv6", "[::ffff:192.0.2.1]:5000", "192.0.2.1", nil},
		{"IPv6: its network", "[2001:db8:1:2:3:4:5:6]:5000", "2001:db8:1:2::", nil},
		{"IPv6 with a zone", "[fe80::1%eth0]:5000", "fe80::", nil},
		{"a stranger's header", "192.0.2.1:5000", "192.0.2.1", http.Header{"X-Forwarded-For": {"198.51.100.7"}}},
		{"a proxy without a header", "10.0.0.1:5000", "10.0.0.1", nil},
		{"one proxy", "10.0.0.1:5000", "198.51.100.7", http.Header{"X-Forwarded-For": {"198.51.100.7"}}},
		{"with a port", "10.0.0.1:5000", "198.51.100.7", http.Header{"X-Forwarded-For": {"198.51.100.7:81"}}},
		{"IPv6 behind a proxy", "[fd00::1]:5000", "2001:db8::", http.Header{"X-Forwarded-For": {"2001:db8::7"}}},
		{
			"the client wrote the first addresses", "10.0.0.1:5000", "198.51.100.7",
			http.Header{"X-Forwarded-For": {"203.0.113.9, 10.9.9.9", "198.51.100.7 , 10.0.0.2"}},
		},
		{
			"the proxy does not know", "10.0.0.1:5000", "10.0.0.2",
			http.Header{"X-Forwarded-For": {"203.0.113.9, unknown, 10.0.0.2"}},
		},
		{"a client within the proxies' network", "10.0.0.1:5000", "10.0.0.3", http.Header{"X-Forwarded-For": {"10.0.0.3"}}},
		{
			"Forwarded", "10.0.0.1:5000", "2001:db8:cafe::",
			http.Header{"Forwarded": {`for=203.0.113.9`, `proto=https; For="[2001:db8:cafe::17]:4711";by=10.0.0.9`}},
		},
		{
			"a quote that the client has opened", "10.0.0.1:5000", "198.51.100.7",
			http.Header{"Forwarded": {`for="203.0.113.9, for=198.51.100.7`}},
		},
		{
			"a client's Forwarded that the proxy passes on", "10.0.0.1:5000", "198.51.100.7",
			http.Header{"Forwarded": {"for=203.0.113.9"}, "X-Forwarded-For": {"198.51.100.7"}},
		},
	} {
		if got := s.ClientAddress(&http.Request{RemoteAddr: c.remote, Header: c.headers}); got.String() != c.want {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
	if got := s.ClientAddress(&http.Request{RemoteAddr: "@"}); got.IsValid() {
		t.Errorf("a Unix socket has the address %s", got)
	}
}
