package node

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
)

// Backups that share a disk with the data give way to it: a full disk stops the node.
const (
	logReserve       = 2 << 30 // for the log to grow, but at most a quarter of the disk
	snapshotsReserve = 4       // two are retained, while one arrives and one is written
)

var errNoSpace = errors.New("the data needs the space that is left on its disk")

// stateSize returns about how large a snapshot of the node is.
func (o *backupOptions) stateSize() (bytes float64) {
	snapshots, _ := os.ReadDir(filepath.Join(o.data, "snapshots")) // there may be none yet
	for _, s := range snapshots {
		bytes = max(bytes, sizeOnDisk(filepath.Join(o.data, "snapshots", s.Name())))
	}
	if made := o.made(); len(made) > 0 {
		bytes = max(bytes, sizeOnDisk(o.path(made[len(made)-1])))
	}
	return bytes
}

// makeSpace deletes the oldest backups while the data may need their space, but never the newest. unfinished is the
// size of a backup that is being written. It returns errNoSpace if that is not enough.
func (o *backupOptions) makeSpace(unfinished float64) error {
	free, total := diskSpace(o.data)
	// Subvolumes and the volumes of containers are different devices that share their space, so compare that.
	if theirFree, theirTotal := diskSpace(o.dir); total == 0 || theirTotal != total ||
		math.Abs(theirFree-free) > max(total/100, 256<<20) {
		return nil
	}
	made, held := o.made(), unfinished
	for _, at := range made {
		held += sizeOnDisk(o.path(at))
	}
	reserve := min(logReserve, total/4) + snapshotsReserve*max(o.stateSize(), unfinished)
	// If something else has used up the reserve, it would not help to delete backups that are small beside the rest.
	allowed := max(free+held-reserve, (free+held)/10)
	for ; held > allowed && len(made) > 1; made = made[1:] {
		held -= sizeOnDisk(o.path(made[0]))
		if err := os.Remove(o.path(made[0])); err != nil {
			return fmt.Errorf("delete an old backup: %w", err)
		}
		o.crowded = true
	}
	if held > allowed {
		return errNoSpace
	}
	return nil
}

// spaceWriter writes a backup, and makes space for each further MiB before it is written.
type spaceWriter struct {
	to               io.Writer
	backups          *backupOptions
	written, checked int
}

func (w *spaceWriter) Write(b []byte) (int, error) {
	if w.written == 0 || w.written+len(b) > w.checked+1<<20 {
		if err := w.backups.makeSpace(float64(w.written)); err != nil {
			return 0, err
		}
		w.checked = w.written
	}
	w.written += len(b)
	return w.to.Write(b)
}

// diskProblem returns a warning if the data's disk is nearly full, and otherwise "". Backups give way well before that.
func (o *backupOptions) diskProblem() string {
	free, total := diskSpace(o.data)
	if total == 0 || free >= min(logReserve/2, total/10)+2*o.stateSize() {
		return ""
	}
	return "the disk of " + o.data + " is nearly full, and the node stops when it is: free up space, or enlarge the disk"
}
