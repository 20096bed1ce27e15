package setup

import (
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

func TestUpdate_gives_clients_the_HTTP_addresses(t *testing.T) {
	for name, test := range map[string]struct{ peer, http, want string }{
		"a private network": {"10.0.0.1:7500", "a.example.com:443", "https://a.example.com"},
		"another port":      {"10.0.0.1:7500", "a.example.com:8443", "https://a.example.com:8443"},
		"behind a proxy":    {"10.0.0.1:7500", "127.0.0.1:7400", "https://proxy.example.com"},
		"just restored":     {"a-example-com.1f2e", "a.example.com:443", ""},
	} {
		f := files{
			settingsFile: []byte("id: a\npeer-advertise: 10.0.0.1\n"), appEnvFile: []byte("CONCLAVE_SERVER="),
			cli.OperatorFile: []byte("server: [https://proxy.example.com, https://localhost]"),
		}
		listed, _ := f.members()
		m, err := membersOf(&wire.Cluster{Members: []wire.Member{{PeerAddr: test.peer, HTTPAddr: test.http}}}, listed.urls)
		if err == nil {
			err = f.setMembers(m)
		}
		if got := string(f[appEnvFile]); got != "CONCLAVE_SERVER="+test.want || (err != nil) != (test.want == "") ||
			strings.Contains(string(f[settingsFile]), "join") {
			t.Errorf("%s: got %v, %s, %s", name, err, got, f[settingsFile])
		}
	}
}
