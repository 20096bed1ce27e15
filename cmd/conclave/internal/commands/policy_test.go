package commands

import (
	"bytes"
	"io"
	"testing"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

func TestReadPolicy_takes_what_get_prints(t *testing.T) {
	for _, name := range []string{"yes", "007", "12", "*", "“a”"} {
		policy := `{"roles":{"g":{"read":"` + name + `"}}}`
		var shown bytes.Buffer
		if err := printPolicies(&cli.Connection{}, &shown, nil, wire.Policy{Policy: []byte(policy)}); err != nil {
			t.Fatal(err)
		}
		if got, err := cli.ReadPolicy("-", &shown, io.Discard); string(got) != policy {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}
