package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"conclave/cluster"
)

// openDataFiles are the files of a data directory that a node keeps open. If one is deleted, writes to it still
// succeed, so nothing else notices before the next start. Snapshots are not listed, because a node writes them again.
var openDataFiles = []string{"raft.db", "journal-0", "journal-1"}

// dataFiles identifies those files as they were when the node started.
type dataFiles struct {
	dir    string
	opened map[string]fs.FileInfo // lacks a file that was gone already
}

func findDataFiles(dir string) dataFiles {
	files := dataFiles{dir, map[string]fs.FileInfo{}}
	for _, name := range openDataFiles {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			files.opened[name] = info
		}
	}
	return files
}

// isOnlyVoter reports whether no other member could admit the node again. Replicas cannot.
func isOnlyVoter(s cluster.Status) bool {
	otherVoter := func(m cluster.Member) bool { return m.Voter && m.ID != s.ID }
	return len(s.Members) > 0 && !slices.ContainsFunc(s.Members, otherVoter)
}

// problem returns a warning if a file was deleted or replaced, and otherwise "". alone says that the cluster has no
// other voter.
func (f dataFiles) problem(alone bool) string {
	var gone []string
	for _, name := range openDataFiles {
		now, err := os.Stat(filepath.Join(f.dir, name))
		opened, known := f.opened[name]
		if errors.Is(err, fs.ErrNotExist) || err == nil && known && !os.SameFile(opened, now) {
			gone = append(gone, name)
		}
	}
	if gone == nil {
		return ""
	}
	next := "Then stop the node once conclave cluster can-stop allows it, empty the directory, and start it to join " +
		"again. If the cluster has only two voters, add a third first"
	if alone {
		next = "It takes no more writes. Stop the node, empty the directory, and start it with --restore FILE"
	}
	return fmt.Sprintf("files in the data directory %s were deleted or replaced (%s), so this node loses its data when "+
		"it stops. Save the data while it runs: conclave snapshot save FILE. %s", f.dir, strings.Join(gone, ", "), next)
}
