package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// failingStarts is a single server whose data, settings and certificate are on a bad disk.
type failingStarts struct {
	*testNode
	disk   *badDisk
	keys   int
	copies int // how many snapshots each start finds
}

// startFault says which operations of a start fail, and how.
type startFault struct {
	ops     string // a regular expression for an operation and its path, such as "open data/lock"
	errno   syscall.Errno
	lasting bool // the operation fails each time that the start repeats it
}

// Each open, stat and read of a start fails once, in turn.
func TestG1_faults_of_a_start(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	for name, test := range map[string]struct {
		copies int
		fault  startFault
	}{
		"one snapshot":   {1, startFault{"^(open|stat|read)", syscall.EIO, false}},
		"two snapshots":  {2, startFault{"^(open|stat|read)", syscall.EIO, false}},
		"bad files":      {1, startFault{"^(open|stat|read)", syscall.EIO, true}},
		"no permissions": {1, startFault{"^open", syscall.EACCES, true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			prepareStarts(t, test.copies).failEach(test.fault)
		})
	}
}

// This is the sample for CI. It covers the settings, every list of the snapshots, and loading the newest.
func TestG1_faults_of_a_start_that_lists_snapshots(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := prepareStarts(t, 1)
	s.failEach(startFault{"^open .*(meta.json|yaml)$|^read .*state.bin$", syscall.ENFILE, false})
	s.refusesDamage()
}

// Bolt reads raft.db through a memory map, where a failed read is a signal and not an error. The disk dies at each of
// those reads in turn, which includes the ones that bolt makes while it holds its locks.
func TestG1_faults_of_a_start_that_maps_the_log(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := prepareStarts(t, 1)
	for nth := 1; ; nth++ {
		met := false
		serves := s.startWith(func(op startOp) syscall.Errno {
			if op.name == "read data/raft.db" && op.nth >= nth {
				met = true
				time.Sleep(30 * time.Millisecond) // like a real disk; meanwhile Go tries to preempt the reader
				return syscall.EIO
			}
			return 0
		})
		when := fmt.Sprint("from read ", nth, " of raft.db on")
		if !serves {
			s.checkExit(when, syscall.EIO)
			s.start()
		}
		s.hasAllData(when)
		s.kill()
		if !met {
			t.Logf("a start has %d reads", nth-1)
			if nth < 5 {
				t.Error("the memory map does not read from the disk")
			}
			return
		}
	}
}

// prepareStarts leaves a server with a held lock, and with keys in each snapshot and in the log after them.
func prepareStarts(t *testing.T, copies int) *failingStarts {
	c, mount := prepareCluster(t, 0), filepath.Join(t.TempDir(), "disk")
	config := filepath.Join(mount, "conclave.yaml")
	node := c.add("n1", "--cert", filepath.Join(mount, "n1.pem"), "--config", config)
	s := &failingStarts{testNode: node, copies: copies}
	s.disk, s.data = mountBad(t, mount, s.testNode), filepath.Join(mount, "data")
	certificates := t.TempDir()
	if code, _, errs := certNew(t, certificates, "--nodes", "n1"); code != cli.ExitDone {
		t.Fatal(errs)
	}
	noError(t, os.CopyFS(mount, os.DirFS(certificates)))
	noError(t, os.Chmod(filepath.Join(mount, "n1.pem"), 0o600))
	s.ca = filepath.Join(certificates, trustedFile)

	noError(t, os.WriteFile(config, []byte("snapshot-threshold: 20\ntrailing-logs: 5\ntimeout: 100ms\n"), 0o600))
	c.found()
	c.holdLock()
	eventually(t, "two snapshots", func() bool {
		s.putKeys(10)
		complete, _ := s.snapshots()
		return len(complete) >= 2
	})
	s.stop()
	noError(t, os.WriteFile(config, []byte("timeout: 100ms\n"), 0o600))
	s.start()
	s.ready()
	s.putKeys(10)
	s.kill()
	return s
}

func (s *failingStarts) putKeys(n int) {
	h := s.http1()
	defer h.Close()
	for range n {
		_, err := h.Put(s.t.Context(), "r", fmt.Sprint("key-", s.keys), s.keys)
		noError(s.t, err)
		s.keys++
	}
}

// failEach records the operations of a start, and then fails each one that matches in a start of its own.
func (s *failingStarts) failEach(f startFault) {
	var ops []startOp
	matches := regexp.MustCompile(f.ops)
	s.startWith(func(op startOp) syscall.Errno {
		if matches.MatchString(op.name) && (op.nth == 1 || !f.lasting) {
			ops = append(ops, op)
		}
		return 0
	})
	s.hasAllData("without a fault")
	// These count names. How often a start repeats an operation depends on the machine's speed.
	tried, refused := map[string]bool{}, map[string]bool{}
	for _, target := range ops {
		tried[target.name] = true
		s.kill() // so that each start reads the journal
		when := fmt.Sprint(target)
		serves := s.startWith(func(op startOp) syscall.Errno {
			if op == target || f.lasting && op.name == target.name {
				return f.errno
			}
			return 0
		})
		if !serves {
			refused[target.name] = true
			s.checkExit(when, f.errno)
			s.start()
			when = "the start after " + when
		}
		s.hasAllData(when)
	}
	s.kill()
	s.t.Logf("in %d starts, faults of %d of %d operations have ended a start", len(ops), len(refused), len(tried))
	if len(refused) < len(tried)/3 || len(refused) == 0 {
		s.t.Error("too few starts have met their fault")
	}
}

// startOp is one operation of a start.
type startOp struct {
	name string // such as "open data/lock"
	nth  int    // among those with that name, from 1
}

// startWith starts the server, and reports whether it serves. Until then, fail decides each operation's outcome.
func (s *failingStarts) startWith(fail func(startOp) syscall.Errno) (serves bool) {
	s.dropOldSnapshots()
	counts, last := map[string]int{}, ""
	s.observe(func(what, path string) syscall.Errno {
		if strings.HasPrefix(path, "data/start-") {
			path = "data/start-N"
		}
		name := what + " " + path
		if name == last && strings.HasPrefix(name, "read data/journal") { // the kernel splits one large read
			return 0
		}
		last = name
		counts[name]++
		return fail(startOp{name, counts[name]})
	})
	defer s.observe(nil)
	return s.tryStart()
}

// checkExit checks that a supervisor retries a start that has failed, unless a permission is missing.
func (s *failingStarts) checkExit(when string, errno syscall.Errno) {
	code, said := s.wait(), s.since()
	right := code == cli.ExitUnavailable
	if errno == syscall.EACCES {
		right = code == cli.ExitUsage || code == cli.ExitFolder
	}
	if !right || strings.Contains(said, "is damaged") || !strings.Contains(said, errno.Error()) {
		s.t.Errorf("%s: %v gives exit code %d:\n%s", when, errno, code, said)
	}
}

func (s *failingStarts) observe(f func(what, path string) syscall.Errno) {
	s.disk.set(func() { s.disk.observe = f })
}

// dropOldSnapshots leaves the wanted number. A node that serves replaces a snapshot that it cannot read.
func (s *failingStarts) dropOldSnapshots() {
	complete, _ := s.snapshots()
	if len(complete) < s.copies {
		s.t.Fatalf("the snapshots are %v, want %d", complete, s.copies)
	}
	for _, dir := range byIndex(complete)[:len(complete)-s.copies] {
		noError(s.t, os.RemoveAll(dir))
	}
}

// byIndex sorts the directories of snapshots, whose names are term-index-time.
func byIndex(dirs []string) []string {
	numbers := func(dir string) []int64 {
		n := make([]int64, 3)
		_, _ = fmt.Sscanf(filepath.Base(dir), "%d-%d-%d", &n[0], &n[1], &n[2]) // raft has made the name
		return n
	}
	slices.SortFunc(dirs, func(a, b string) int { return slices.Compare(numbers(a), numbers(b)) })
	return dirs
}

// tryStart starts the server, and reports whether it becomes ready or ends.
func (s *failingStarts) tryStart() (serves bool) {
	s.start()
	eventually(s.t, "the server is ready or ends", func() bool {
		select {
		case <-s.ended:
			return true
		default:
			serves = strings.Contains(s.since(), "conclave n1 ready")
			return serves
		}
	})
	return serves
}

func (s *failingStarts) hasAllData(when string) {
	s.ready()
	h := s.http1()
	defer h.Close()
	list, err := h.List(s.t.Context(), "r", client.Prefix("key-"), client.Limit(1000))
	if err != nil {
		s.t.Fatalf("%s: %v", when, err)
	}
	if len(list.Entries) != s.keys {
		s.t.Fatalf("%s: the server has %d of its %d keys", when, len(list.Entries), s.keys)
	}
	_, err = h.TryLock(s.t.Context(), "r", "lock")
	if !errors.Is(err, client.ErrLocked) {
		s.t.Fatalf("%s: acquiring the held lock: %v", when, err)
	}
}

// refusesDamage flips a bit of the newest snapshot.
func (s *failingStarts) refusesDamage() {
	complete, _ := s.snapshots()
	path := filepath.Join(byIndex(complete)[len(complete)-1], "state.bin")
	state, err := os.ReadFile(path)
	noError(s.t, err)
	state[len(state)/2] ^= 1
	noError(s.t, os.WriteFile(path, state, 0o600))
	s.start()
	if code := s.wait(); code != cli.ExitFolder || !strings.Contains(s.since(), "is damaged") {
		s.t.Errorf("with real damage: exit code %d, want 4:\n%s", code, s.since())
	}
}
