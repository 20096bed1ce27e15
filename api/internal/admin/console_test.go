package admin

import (
	"net"
	"testing"
)

func TestConsoleURL(t *testing.T) {
	for _, c := range []struct {
		admin string
		tls   bool
		want  string
	}{
		{"", false, "http://n1.internal:7400/console/"},
		{"", true, "https://n1.internal:7400/console/"},
		{"127.0.0.1:7600", true, "http://127.0.0.1:7600/console/"},
		{"10.0.0.1:7600", true, "https://10.0.0.1:7600/console/"},
		{"[::]:7600", false, "http://n1.internal:7600/console/"},
	} {
		var bound *net.TCPAddr
		if c.admin != "" {
			bound, _ = net.ResolveTCPAddr("tcp", c.admin)
		}
		if got := consoleURL("n1.internal:7400", bound, c.tls); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
