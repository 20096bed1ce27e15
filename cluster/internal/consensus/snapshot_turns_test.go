package consensus

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

func TestUntilTurn_VotersAreSpreadOverARound(t *testing.T) {
	servers := []raft.Server{{ID: "a"}, {ID: "replica", Suffrage: raft.Nonvoter}, {ID: "b"}, {ID: "c"}}
	const round = 45 * time.Second
	now := time.Now().Truncate(round).Add(15 * time.Second)
	for id, seconds := range map[raft.ServerID]time.Duration{"a": 30, "b": 45, "c": 15, "replica": 30} {
		if got := untilTurn(now, round, id, servers); got != seconds*time.Second {
			t.Errorf("%s waits %v, want %d s", id, got, seconds)
		}
	}
}

// sizedSnapshots lists one snapshot.
type sizedSnapshots struct {
	raft.SnapshotStore
	size int64
}

func (s sizedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	return []*raft.SnapshotMeta{{Size: s.size}}, nil
}

func TestWantsSnapshot_LessOftenForALargerState(t *testing.T) {
	for size, want := range map[int64]uint64{1000: 3, 2 * thresholdBytes: 6, 100 * thresholdBytes: 8} { // 8: by bytes
		r := &Raft{
			cfg: Config{Snapshots: sizedSnapshots{size: size}, SnapshotThreshold: 3, SnapshotBytes: 1000},
			log: testLog(raft.NewInmemStore(), nil, 0),
		}
		if long := r.round() >= 2*largeRound; long != (size > thresholdBytes) {
			t.Errorf("a state of %d bytes has rounds of %v", size, r.round())
		}
		for i := uint64(1); i <= want; i++ {
			fill(t, r.log, i, i)
			if got := r.wantsSnapshot(); got != (i == want) {
				t.Errorf("a state of %d bytes, after %d entries: got %v", size, i, got)
			}
		}
	}
}

func TestPacedSink_PausesUntilTheLogIsTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Raft{log: testLog(raft.NewInmemStore(), nil, 0), closing: t.Context()}
		sink := &pacedSink{SnapshotSink: new(raft.DiscardSnapshotSink), mayPause: r.mayPause, resumed: time.Now()}
		for _, want := range []time.Duration{paceFactor * time.Millisecond, 0} {
			time.Sleep(time.Millisecond)
			began := time.Now()
			if _, err := sink.Write(make([]byte, paceBytes+1)); err != nil || time.Since(began) != want {
				t.Errorf("it paused for %v, want %v: %v", time.Since(began), want, err)
			}
			fill(t, r.log, 1, 11)
		}
	})
}

func TestRestoreNewest_NeverFallsBackToAnOlderSnapshot(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	store, err := raft.NewFileSnapshotStoreWithLogger(t.TempDir(), 2, Logger(logger))
	if err != nil {
		t.Fatal(err)
	}
	machine := fsm.NewMachine(func(err error) { t.Error(err) })
	for index := range uint64(2) {
		sink, err := store.Create(1, index+1, 1, raft.Configuration{}, 1, PeerEncoder())
		if err == nil && index == 0 { // the newer one stays empty
			err = machine.View().WriteSnapshot(sink)
		}
		if err != nil || sink.Close() != nil {
			t.Fatal("cannot write a snapshot:", err)
		}
	}
	log := raft.NewInmemStore()
	r, err := Open(Config{
		Machine: machine, Log: log, Stable: log, Snapshots: store, Logger: logger,
		Timeout: time.Second, DiskLimit: time.Minute, SnapshotInterval: time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	_, network := raft.NewInmemTransport("")
	if err := r.Start("a", network); err == nil || !strings.Contains(err.Error(), "restore the snapshot 1-2-") {
		t.Errorf("got %v, want an error that names the newer snapshot", err)
	}
}
