package consensus

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// changingSnapshots hides its snapshot from one call of List.
type changingSnapshots struct {
	raft.SnapshotStore
	calls  atomic.Int64
	hidden int64
}

func (s *changingSnapshots) List() ([]*raft.SnapshotMeta, error) {
	if s.calls.Add(1) == s.hidden {
		return nil, nil
	}
	return s.SnapshotStore.List()
}

// The second call of List chooses the snapshot to load, and the fourth is that of raft.
func TestG1_RaftContinuesOnlyFromTheLoadedSnapshot(t *testing.T) {
	for hidden, refused := range map[int64]bool{1: false, 2: true, 4: true} {
		t.Run(fmt.Sprint("hidden from call ", hidden), func(t *testing.T) {
			fatal := func(err error) { t.Error(err) }
			machine, snapshots, store := fsm.NewMachine(fatal), raft.NewInmemSnapshotStore(), raft.NewInmemStore()
			_, network := raft.NewInmemTransport("")
			// The state's index is 0, and so trails that of its snapshot.
			sink, err := snapshots.Create(raft.SnapshotVersionMax, 7, 1, raft.Configuration{}, 1, network)
			if err != nil {
				t.Fatal(err)
			}
			if err := machine.View().WriteRaftSnapshot(sink); err != nil {
				t.Fatal(err)
			}
			changing := &changingSnapshots{SnapshotStore: snapshots, hidden: hidden}
			r, err := Open(Config{
				Machine: machine, Log: store, Stable: store, Snapshots: changing,
				Timeout: time.Minute, DiskLimit: time.Minute, SnapshotInterval: time.Hour, SnapshotBytes: 1 << 20,
				SnapshotThreshold: 100, Fatal: fatal, Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			err = r.Start("a.1", network)
			if err == nil {
				defer r.Close()
			}
			if (err != nil) != refused || refused && !strings.Contains(err.Error(), "has changed during the start") {
				t.Errorf("got %v, want a refusal: %v", err, refused)
			}
		})
	}
}
