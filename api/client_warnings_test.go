package api

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestServer_warns_of_a_backup_job_with_an_old_binary(t *testing.T) {
	s := newTestServer(t, Config{})
	for agent, warns := range map[string]bool{
		"0.3.0": true, "dev": true, "41fff5e": true, "0.4.0": false, "0.10.1+abc": false, "1.0.0": false, "test": false,
	} {
		s.do("GET", "/v1/cluster/snapshot", "", "User-Agent", "conclave-cli/"+agent).want(200)
		if got := fmt.Sprint(s.ClientWarnings()); strings.Contains(got, "snapshot save at 127.0.0.1 is older") != warns {
			t.Errorf("%s: got %s", agent, got)
		}
	}
}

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
