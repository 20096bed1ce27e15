package consensus

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cluster/disk"

	"github.com/hashicorp/raft"
)

// slowStore takes its time, and may fail.
type slowStore struct {
	*raft.InmemStore
	takes time.Duration
	err   error
}

func (s *slowStore) do() error {
	time.Sleep(s.takes) // virtual time
	return s.err
}

func (s *slowStore) StoreLogs([]*raft.Log) error    { return s.do() }
func (s *slowStore) StoreLog(*raft.Log) error       { return s.do() }
func (s *slowStore) DeleteRange(_, _ uint64) error  { return s.do() }
func (s *slowStore) Set(_, _ []byte) error          { return s.do() }
func (s *slowStore) SetUint64([]byte, uint64) error { return s.do() }

// writes are all the ways to write through a watchdog.
func writes(w *watchdog, s *slowStore) map[string]func() error {
	log, stable := testLog(s, w, 0), w.stableStore(s)
	return map[string]func() error{
		"append to the log":   func() error { return log.StoreLogs([]*raft.Log{{Index: 1}}) },
		"append to the log 1": func() error { return log.StoreLog(&raft.Log{Index: 1}) },
		"delete from the log": func() error { return log.DeleteRange(1, 2) },
		"set CurrentTerm":     func() error { return stable.SetUint64([]byte("CurrentTerm"), 1) },
		"set Identity":        func() error { return stable.Set([]byte("Identity"), nil) },
	}
}

func TestWatchdog_TheFirstErrorIsFatalAndFinal(t *testing.T) {
	for name := range writes(newWatchdog(time.Second, nil), &slowStore{InmemStore: raft.NewInmemStore()}) {
		t.Run(name, func(t *testing.T) {
			var fatal []error
			w := newWatchdog(time.Minute, func(err error) { fatal = append(fatal, err) })
			s := &slowStore{InmemStore: raft.NewInmemStore()}
			write := writes(w, s)
			if err := write[name](); err != nil || len(fatal) > 0 {
				t.Fatalf("a good write: %v %v", err, fatal)
			}
			s.err = errors.New("input/output error")
			if err := write[name](); !errors.Is(err, s.err) {
				t.Errorf("got %v, want the store's error", err)
			}
			if len(fatal) != 1 || !errors.Is(fatal[0], s.err) ||
				!strings.Contains(fatal[0].Error(), strings.TrimSuffix(name, " 1")) {
				t.Fatalf("fatal %v, want one naming %q", fatal, name)
			}
			s.err = nil
			for other, f := range write {
				if err := f(); err == nil {
					t.Errorf("%s succeeds after the failure", other)
				}
			}
			if len(fatal) != 1 {
				t.Errorf("fatal again: %v", fatal)
			}
		})
	}
}

// A leader whose disk hangs must not go on leading (hashicorp/raft#503).
func TestWatchdog_AHangingWriteIsFatalWhileItHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		fatal := make(chan error, 2)
		w := newWatchdog(10*time.Second, func(err error) { fatal <- err })
		s := &slowStore{InmemStore: raft.NewInmemStore(), takes: time.Hour}
		result := make(chan error)
		go func() { result <- testLog(s, w, 0).StoreLogs(nil) }()
		err := <-fatal
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("fatal after %s, want 10s", took)
		}
		if !strings.Contains(err.Error(), "append to the log") || !strings.Contains(err.Error(), "10s") {
			t.Errorf("fatal %q names neither the operation nor the time", err)
		}
		if got := w.writeTime(); got != 10*time.Second {
			t.Errorf("latency %s while the write hangs, want 10s", got)
		}
		if err := w.stableStore(s).Set(nil, nil); err == nil || time.Since(start) != 10*time.Second {
			t.Errorf("another write: %v after %s, want an error at once", err, time.Since(start))
		}
		if err := <-result; err == nil {
			t.Error("the write that hung counts as done")
		}
		if len(fatal) > 0 {
			t.Errorf("fatal again: %v", <-fatal)
		}
	})
}

func TestWatchdog_SlowWritesWithinTheLimitAreFine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchdog(10*time.Second, func(err error) { t.Errorf("fatal: %v", err) })
		s := &slowStore{InmemStore: raft.NewInmemStore(), takes: 8 * time.Second}
		log := testLog(s, w, 0)
		if err := log.StoreLogs(nil); err != nil {
			t.Fatal(err)
		}
		if got := w.writeTime(); got != 8*time.Second {
			t.Errorf("latency %s after the first write, want its 8s", got)
		}
		s.takes = 0
		for range 100 {
			if err := log.StoreLogs(nil); err != nil {
				t.Fatal(err)
			}
		}
		if got := w.writeTime(); got > time.Millisecond {
			t.Errorf("latency %s after a hundred quick writes", got)
		}
		time.Sleep(time.Hour) // no timer is left behind to go off
	})
}

// backgroundStore writes on after its methods have returned.
type backgroundStore struct {
	slowStore
	run func(what string, write func() error) error
}

func (s *backgroundStore) WatchBackground(run func(string, func() error) error) { s.run = run }

// The node serves while a write in the background hangs, so it does not count as slow. After the limit it stops.
func TestWatchdog_AHangingBackgroundWriteIsFatal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		fatal := make(chan error, 2)
		w := newWatchdog(10*time.Second, func(err error) { fatal <- err })
		kinds := make(chan string, 2)
		w.wrote = func(kind string, _ time.Duration) { kinds <- kind }
		s := &backgroundStore{slowStore: slowStore{InmemStore: raft.NewInmemStore(), takes: time.Millisecond}}
		log := testLog(s, w, 0)
		ended := make(chan error)
		go func() {
			ended <- s.run("move the journal", func() error { time.Sleep(time.Hour); return nil })
		}()
		time.Sleep(9 * time.Second)
		if err := log.StoreLogs(nil); err != nil || w.writeTime() != time.Millisecond {
			t.Errorf("the node seems slow: %v, %v", w.writeTime(), err)
		}
		if err := <-fatal; !strings.Contains(err.Error(), "move the journal has not returned for 10s") || time.Since(start) != 10*time.Second {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
		if err := <-ended; err == nil {
			t.Error("the write that hung counts as done")
		}
		if got := <-kinds + " " + <-kinds; got != "append move" {
			t.Errorf("it reports %q", got)
		}
	})
}

func TestWatchdog_ReadsPass(t *testing.T) {
	w := newWatchdog(time.Second, func(err error) { t.Errorf("fatal: %v", err) })
	inner := raft.NewInmemStore()
	if err := testLog(inner, w, 0).StoreLogs([]*raft.Log{{Index: 3, Data: []byte("x")}}); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := testLog(inner, w, 0).GetLog(3, &got); err != nil || string(got.Data) != "x" {
		t.Errorf("got %v %v", got, err)
	}
	if _, err := w.stableStore(inner).Get([]byte("absent")); err == nil || err.Error() != "not found" {
		t.Errorf("got %v, want that it is not found", err)
	}
}

// Raft panics when it cannot write its term; the node has said by then why it stops.
func TestTermStore_ATermThatCannotBeWrittenEndsRaftQuietly(t *testing.T) {
	v := termStore{brokenStable{raft.NewInmemStore()}, make(chan struct{})}
	returned, ended := false, make(chan struct{})
	go func() {
		defer close(ended)
		v.SetUint64([]byte("CurrentTerm"), 7)
		returned = true
	}()
	<-ended
	if returned {
		t.Error("raft was told, and would have panicked")
	}
	select {
	case <-v.stopped:
	default:
		t.Error("nobody learns that raft has ended")
	}
}

// brokenStable cannot be written.
type brokenStable struct{ raft.StableStore }

func (brokenStable) SetUint64([]byte, uint64) error { return errors.New("input/output error") }

// damagedStore is a store whose file the disk has changed.
type damagedStore struct{ raft.LogStore }

func (damagedStore) GetLog(uint64, *raft.Log) error {
	return &disk.DamagedError{Path: "raft.db", Err: errors.New("another checksum")}
}

func TestG1_DamageOfTheLogWhileRunningIsFatal(t *testing.T) {
	var fatal []error
	w := newWatchdog(time.Minute, func(err error) { fatal = append(fatal, err) })
	err := testLog(damagedStore{raft.NewInmemStore()}, w, 0).GetLog(1, new(raft.Log))
	if err == nil || len(fatal) != 1 || !strings.Contains(fatal[0].Error(), "raft.db") {
		t.Errorf("read %v, fatal %v, want one that names the file", err, fatal)
	}
}

// unreadableStore is a store whose disk fails reads.
type unreadableStore struct{ *raft.InmemStore }

var errUnreadable = &fs.PathError{Op: "read", Path: "raft.db", Err: syscall.EIO}

func (unreadableStore) GetLog(uint64, *raft.Log) error   { return errUnreadable }
func (unreadableStore) FirstIndex() (uint64, error)      { return 0, errUnreadable }
func (unreadableStore) LastIndex() (uint64, error)       { return 0, errUnreadable }
func (unreadableStore) Get([]byte) ([]byte, error)       { return nil, errUnreadable }
func (unreadableStore) GetUint64([]byte) (uint64, error) { return 0, errUnreadable }

func TestG1_AFailedReadWhileRunningIsFatal(t *testing.T) {
	second := func(_ any, err error) error { return err }
	for name, read := range map[string]func(raft.LogStore, raft.StableStore) error{
		"GetLog":     func(l raft.LogStore, _ raft.StableStore) error { return l.GetLog(1, new(raft.Log)) },
		"FirstIndex": func(l raft.LogStore, _ raft.StableStore) error { return second(l.FirstIndex()) },
		"LastIndex":  func(l raft.LogStore, _ raft.StableStore) error { return second(l.LastIndex()) },
		"Get":        func(_ raft.LogStore, s raft.StableStore) error { return second(s.Get(nil)) },
		"GetUint64":  func(_ raft.LogStore, s raft.StableStore) error { return second(s.GetUint64(nil)) },
	} {
		var fatal []error
		w := newWatchdog(time.Minute, func(err error) { fatal = append(fatal, err) })
		store := unreadableStore{raft.NewInmemStore()}
		log := testLog(store.InmemStore, w, 0)
		log.store = store
		if err := read(log, w.stableStore(store)); err == nil || len(fatal) != 1 || !errors.Is(fatal[0], syscall.EIO) {
			t.Errorf("%s: got %v and fatal %v, want one with the system's error", name, err, fatal)
		}
	}
}
