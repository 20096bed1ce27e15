package node

import (
	"math"
	"testing"
	"time"
)

func TestSnapshotInterval_FollowsTheThreshold(t *testing.T) {
	for threshold, seconds := range map[uint64]time.Duration{1: 3, 256: 3, 32768: 15, 65536: 30, math.MaxUint64: 30} {
		o := serveOptions{snapshotThreshold: threshold, timeout: time.Second}
		if got := o.snapshotInterval(); got != seconds*time.Second {
			t.Errorf("--snapshot-threshold %d: %v, want %v", threshold, got, seconds*time.Second)
		}
	}
}
