package api

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestServer_names_an_address_that_nears_its_share(t *testing.T) {
	s := newTestServer(t, Config{MaxSockets: 40}) // ten for each address
	balancer := netip.MustParseAddr("192.0.2.9")
	for taken := 1; taken <= 10; taken++ {
		s.hub.Places.Take(balancer)
		defer s.hub.Places.Free(balancer)
		if got := fmt.Sprint(s.ClientWarnings()); strings.Contains(got, "the address 192.0.2.9") != (taken >= 8) {
			t.Errorf("with %d sockets: got %s", taken, got)
		}
	}
}
