package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAFailedReadOfARunningNodeIsNotBlamedOnTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file.yaml")
	if err := os.Symlink("/proc/self/mem", path); err != nil { // reading at address 0 fails with EIO
		t.Fatal(err)
	}
	_, warnings := (&fileOptions{policy: path, webhooks: filepath.Dir(path)}).read()
	warnings = append(warnings, (&nextStart{config: path}).problem(new(serveOptions)))
	if len(warnings) != 3 {
		t.Fatalf("got %q, want a warning for each file", warnings)
	}
	for _, w := range warnings {
		if !strings.Contains(w, "input/output error") || strings.Contains(w, "until you fix") {
			t.Errorf("got %q, want only the system's error", w)
		}
	}
}
