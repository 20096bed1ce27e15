package cli

import (
	"os"
	"testing"
)

func TestIsTerminal_not_the_null_device(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	if IsTerminal(null) {
		t.Error("it counts as a terminal")
	}
}
