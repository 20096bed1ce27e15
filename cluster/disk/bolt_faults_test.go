package disk

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// hangingBolt is a store whose writes return when a channel is closed.
type hangingBolt struct {
	boltStore
	until chan struct{}
}

func (b hangingBolt) Set([]byte, []byte) error {
	<-b.until
	return nil
}

func TestG1_AWriteOfBoltThatNeverReturnsFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := hangingBolt{until: make(chan struct{})}
		defer close(db.until)
		s := &checksummedStore{db: db, path: dbName, limit: timeLimit(10*time.Second, 5_000_000)}
		began := time.Now()
		for range 2 {
			err := s.SetUint64(keyStart, 1)
			if err == nil || !strings.Contains(err.Error(), "raft.db has not returned for 25s") ||
				!strings.Contains(err.Error(), "--disk-limit") {
				t.Errorf("got %v", err)
			}
		}
		if took := time.Since(began); took != 25*time.Second {
			t.Errorf("it took %v, want 25 s for the first call and none for the second", took)
		}
	})
}

func TestTimeLimit_AHugeLimitDoesNotOverflow(t *testing.T) {
	for _, limit := range []time.Duration{2_000_000 * time.Hour, math.MaxInt64} {
		if got := timeLimit(limit, 1<<40); got < 1_000_000*time.Hour {
			t.Errorf("a --disk-limit of %v gives %v", limit, got)
		}
	}
}
