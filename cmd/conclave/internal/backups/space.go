package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
)

// Backups that share a disk with the data give way to it: a full disk stops the node.
const (
	logReserve       = 2 << 30 // for the log to grow, but at most a quarter of the disk
	snapshotsReserve = 4       // two are retained, while one arrives and one is written
)

// A shortage that the node has not caused costs one backup after each of these periods, because it may pass.
const (
	patience      = time.Minute
	startPatience = 3 * time.Second
)

// slack is how much the node's files may grow during a shortage before that costs a backup.
const slack = 1 << 20

// clusterFile, in the data directory, tells BeforeStart whose backups are the node's own.
const clusterFile = "backups-of"

// roomFile keeps shortage.room for roomMemory. A full disk makes a node start again and again, and each start would
// otherwise give another backup to the program that has filled it.
const (
	roomFile   = "backups-room"
	roomMemory = time.Hour
)

var errNoSpace = errors.New("the data needs the space that is left on its disk")

// Space is how much a process that is not root may still write to a file system, and its size.
type Space struct{ Free, Total float64 }

// sharedWith compares the space, because subvolumes and the volumes of containers are different devices. The datasets
// of a ZFS pool even have different sizes.
func (d Space) sharedWith(other Space) bool {
	tolerance := float64(1 << 20)
	if d.Total == other.Total {
		tolerance = max(d.Total/100, 256<<20)
	}
	return d.Total > 0 && other.Total > 0 && math.Abs(d.Free-other.Free) <= tolerance
}

// least is the free space below which the disk is nearly full, whatever the size of the state.
func (d Space) least() float64 { return min(logReserve/2, d.Total/10) }

// reserve is the free space that the data should have.
func (d Space) reserve(state float64) float64 {
	return min(logReserve, d.Total/4) + snapshotsReserve*state
}

// allowance is how much all backups may take. held is their present size.
func (d Space) allowance(held, state float64) float64 {
	return max(d.Free+held-d.reserve(state), (d.Free+held)/10)
}

// toDelete returns the first of some expendable backups that have to go for the rest to fit. held is the size of all
// backups. None goes if something else has filled the disk, so that it would stay nearly full without them.
func (d Space) toDelete(expendable []Made, held, state float64) (doomed []Made) {
	allowed := d.allowance(held, state)
	if d.Free+sizeOf(expendable) >= d.least() {
		for _, b := range expendable {
			if held > allowed {
				doomed, held = append(doomed, b), held-float64(b.Bytes)
			}
		}
	}
	return doomed
}

// shortage tells the node's own growth from that of other programs. A node's claim is its data, its backups and the
// reserve. Its room is its data, its backups and the free space, so only others change that.
type shortage struct {
	claim float64   // before the shortage; 0 until the first look
	due   time.Time // when a lasting shortage costs the next backup; zero if none is to go
	room  float64   // with less than this, others have taken the space of the backup that was last deleted
}

func (s *Schedule) isLocal() bool { return !backupfile.IsURL(s.Store.Locate("")) }

func (s *Schedule) space(dir string) Space {
	if s.spaceAt != nil {
		return s.spaceAt(dir)
	}
	return SpaceAt(dir)
}

// makeSpace deletes backups while the data may need their space, but never the newest. The node's own growth gets space
// at once. Any other shortage costs one backup after each wait, as long as the space that this frees stays free.
// unfinished is the size of a backup that is being written. It returns errNoSpace if there is no space for that.
func (s *Schedule) makeSpace(
	ctx context.Context, cluster string, unfinished float64, wait time.Duration, log *slog.Logger,
) error {
	disk := s.space(s.Data)
	if !s.isLocal() || !disk.sharedWith(s.space(s.Store.Locate(""))) {
		return nil
	}
	own, err := s.own(ctx, cluster)
	if err != nil {
		return err
	}
	held, state, data := sizeOf(own)+unfinished, max(s.stateSize(), unfinished), SizeOnDisk(s.Data)
	allowed, claim, room := disk.allowance(held, state), data+held+disk.reserve(state), data+held+disk.Free
	s.crowded = s.crowded && held+float64(s.size.Load())*float64(max(0, s.Keep.Latest-len(own))) > allowed
	if s.short.claim == 0 {
		s.short.claim = claim
	}
	doomed := disk.toDelete(s.Keep.expendable(own), held, state)
	if len(doomed) == 0 {
		s.short.due = time.Time{}
	} else if s.short.due.IsZero() {
		s.short.due = time.Now().Add(wait)
	}
	for _, b := range doomed {
		size, grown := float64(b.Bytes), claim > s.short.claim+slack
		if !grown && (time.Now().Before(s.short.due) || room < s.short.room) {
			break
		}
		if err := s.Store.Remove(ctx, b.Name); err != nil {
			return fmt.Errorf("delete an old backup: %w", err)
		}
		log.Warn("deleted a backup to make space for the data", "file", s.Store.Locate(b.Name), "bytes", b.Bytes)
		s.crowded, held, claim, disk.Free = true, held-size, claim-size, disk.Free+size
		if !grown {
			s.short = shortage{claim: claim, due: time.Now().Add(wait), room: room - size/2}
			s.noteRoom()
		}
	}
	if held <= allowed {
		if s.short.room != 0 {
			_ = os.Remove(filepath.Join(s.Data, roomFile)) // it expires in any case
		}
		s.short = shortage{claim: claim}
	} else if claim > s.short.claim+slack || disk.Free < disk.least() {
		return errNoSpace
	}
	return nil
}

// BeforeStart frees the space that a node with data needs to start. Its backups may have filled the disk.
func (s *Schedule) BeforeStart(ctx context.Context, log *slog.Logger) error {
	if !s.isLocal() {
		return nil
	}
	cluster, err := os.ReadFile(filepath.Join(s.Data, clusterFile))
	if made, _ := s.List(ctx); err != nil && len(made) > 0 { // earlier releases do not write that file
		cluster = []byte(made[len(made)-1].Cluster)
	}
	unfinished := s.Store.RemoveUnfinished(ctx, s.prefix())
	s.short.room = s.recallRoom()
	defer func() { s.short.due = time.Time{} }() // the running node has more patience
	for {
		err := s.makeSpace(ctx, string(cluster), 0, startPatience, log)
		if s.DiskProblem() == "" || !time.Now().Before(s.short.due) {
			return errors.Join(unfinished, err)
		}
		select {
		case <-ctx.Done():
			return unfinished
		case <-time.After(time.Until(s.short.due)):
		}
	}
}

func (s *Schedule) noteCluster(cluster string) {
	_ = os.WriteFile(filepath.Join(s.Data, clusterFile), []byte(cluster), 0o600) // the log reports a failing disk
}

func (s *Schedule) noteRoom() {
	note := fmt.Appendf(nil, "%d %.0f\n", time.Now().Unix(), s.short.room)
	_ = os.WriteFile(filepath.Join(s.Data, roomFile), note, 0o600) // a backup has just made space for it
}

// recallRoom returns 0 unless a backup has recently been deleted for another program.
func (s *Schedule) recallRoom() (room float64) {
	var at int64
	note, _ := os.ReadFile(filepath.Join(s.Data, roomFile)) // usually there is none
	if _, err := fmt.Sscan(string(note), &at, &room); err != nil || time.Since(time.Unix(at, 0)).Abs() > roomMemory {
		return 0
	}
	return room
}

// DiskProblem returns a warning if the data's disk is nearly full, and otherwise "". Backups give way well before that.
func (s *Schedule) DiskProblem() string {
	if disk := s.space(s.Data); disk.Total == 0 || disk.Free >= disk.least()+2*s.stateSize() {
		return ""
	}
	return "the disk of " + s.Data + " is nearly full, and the node stops when it is: free up space, or enlarge the disk"
}

// stateSize returns about how large a snapshot of the node is.
func (s *Schedule) stateSize() float64 {
	bytes := float64(s.size.Load())
	snapshots, _ := os.ReadDir(filepath.Join(s.Data, "snapshots")) // there may be none yet
	for _, snapshot := range snapshots {
		bytes = max(bytes, SizeOnDisk(filepath.Join(s.Data, "snapshots", snapshot.Name())))
	}
	return bytes
}

func sizeOf(backups []Made) (bytes float64) {
	for _, b := range backups {
		bytes += float64(b.Bytes)
	}
	return bytes
}

// spaceWriter writes a backup, and makes space for each further MiB before it is written.
type spaceWriter struct {
	to               io.Writer
	makeSpace        func(unfinished float64) error
	written, checked int
}

func (w *spaceWriter) Write(b []byte) (int, error) {
	if w.written == 0 || w.written+len(b) > w.checked+1<<20 {
		if err := w.makeSpace(float64(w.written)); err != nil {
			return 0, err
		}
		w.checked = w.written
	}
	w.written += len(b)
	return w.to.Write(b)
}

// SizeOnDisk returns the size of a file, or of all files in a folder. What goes away meanwhile counts nothing.
func SizeOnDisk(path string) (bytes float64) {
	_ = filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		if info, err := e.Info(); err == nil {
			bytes += float64(info.Size())
		}
		return nil
	})
	return bytes
}
