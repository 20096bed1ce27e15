package consensus

import "time"

// The store reads the entries that it deletes, and old ones have left the page cache. So a compaction can take minutes
// on a healthy disk, and the watchdog times its portions instead. Each portion also costs several fsyncs, so they are
// large while the disk is quick.
const (
	smallPortion = 128 // entries
	largePortion = 1024
	quickPortion = 100 * time.Millisecond
)

// isCompaction reports whether a range is a beginning of the log that a snapshot covers.
func (l *raftLog) isCompaction(first, last uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return last <= l.covered && l.after(first-1) == 0
}

// compact deletes the beginning of the log, the oldest entries first, so that a crash leaves no gap. A shutdown does
// not wait for the rest, which goes with the next snapshot.
func (l *raftLog) compact(first, last uint64) error {
	portion := smallPortion
	for l.stopped == nil || !l.stopped() {
		end := l.endOfPortion(portion, last)
		l.unlist(first, end)
		began := time.Now()
		err := l.dog.background("delete from the log", func() error { return l.store.DeleteRange(first, end) })
		if err != nil || end == last {
			return err
		}
		portion = smallPortion
		if time.Since(began) < quickPortion {
			portion = largePortion
		}
	}
	return nil
}

// endOfPortion returns the index at which the oldest n entries end, but at most last.
func (l *raftLog) endOfPortion(n int, last uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.after(last) <= n {
		return last
	}
	return l.entries[n-1].index
}
