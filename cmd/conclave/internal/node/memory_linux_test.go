package node

import (
	"runtime/debug"
	"testing"
)

func TestUsableMemory(t *testing.T) {
	if n := usableMemory(); n < 64<<20 {
		t.Errorf("this machine has %d bytes", n)
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(50 << 20))
	if n := usableMemory(); n != 50<<20 {
		t.Errorf("%d bytes with a limit of 50 MiB", n)
	}
}
