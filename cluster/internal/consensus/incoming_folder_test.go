package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestPrepareIncoming_InAFolderWithABracket(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data[")
	err := errors.Join(prepareIncoming(dir), os.WriteFile(filepath.Join(dir, "snapshot-1"), nil, 0o600), prepareIncoming(dir))
	if left, _ := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got %v, and %v are left", err, left)
	}
}
