package node

import (
	"math"
	"os"
	"runtime/debug"
	"testing"
	"testing/fstest"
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

func TestGroupsLimit_AGroupHasTheLimitsOfThoseAboveIt(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{
		"a/memory.max":                     {Data: []byte("200\n")},
		"a/b/memory.max":                   {Data: []byte("max\n")},
		"memory/a/memory.limit_in_bytes":   {Data: []byte("100\n")},
		"memory/a/b/memory.limit_in_bytes": {Data: []byte("9223372036854771712\n")},
	}); err != nil {
		t.Fatal(err)
	}
	for groups, want := range map[string]int64{
		"0::/a/b\n":                    200,
		"4:memory:/a/b\n0::/\n":        100,
		"4:memory:/\n1:cpu:/a\n0::/\n": math.MaxInt64,
		"":                             math.MaxInt64,
	} {
		if got := groupsLimit(root, groups); got != want {
			t.Errorf("%q: got %d, want %d", groups, got, want)
		}
	}
}

func TestMemTotal(t *testing.T) {
	for info, want := range map[string]int64{
		"MemTotal:         524288 kB\nMemFree:  1024 kB\n": 512 << 20,
		"MemTotal: 0 kB\n": math.MaxInt64,
		"":                 math.MaxInt64,
	} {
		if got := memTotal(info); got != want {
			t.Errorf("%q: got %d, want %d", info, got, want)
		}
	}
}
