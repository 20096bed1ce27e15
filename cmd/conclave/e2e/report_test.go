package e2e

import (
	"strings"
	"testing"
)

func TestReport_a_refused_connection_names_its_address_once_and_gives_advice(t *testing.T) {
	nobody := freeAddr(t)
	for _, command := range []string{"get r k", "put r k 1", "room list", "cluster status", "health", "send r topic 1"} {
		out, _ := inProcess(t, append(strings.Fields(command), "--server", nobody, "--patience", "0")...)
		if strings.Count(out, nobody) != 1 || !strings.Contains(out, "or set --server") {
			t.Errorf("%s: %s", command, out)
		}
	}
}
