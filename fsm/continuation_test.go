package fsm

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"conclave/lock"
)

// backupOf is a backup of a state.
func backupOf(t *testing.T, s *State) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := s.Publish().WriteBackup(&file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// october is a moment in 2026, when these tests restore.
const october = 1_790_000_000_000

func restoredFrom(t *testing.T, backup []byte) *View {
	t.Helper()
	v, err := ReadBackup(bytes.NewReader(backup), Continuation{
		Cluster: "cnew", Former: []string{"cold", "n1.d"}, Wall: october, Secret: []byte("secret"),
	})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestReadBackup_GoesOnAboveAll: what clients, watchers, lock holders and nodes of the old cluster remember means
// nothing else after a restore.
func TestReadBackup_GoesOnAboveAll(t *testing.T) {
	s := goldenState(t)
	s.cluster = "cold"
	old := s.Publish()
	v := restoredFrom(t, backupOf(t, s))
	if want := uint64(october/1000) << 21; v.Rev() != want {
		t.Errorf("revision %d, want %d", v.Rev(), want)
	}
	if v.Cluster() != "cnew" || len(v.Nodes()) != 0 || v.Replica("n7") || v.Now() != old.Now() {
		t.Errorf("cluster %s, nodes %v, time %d", v.Cluster(), v.Nodes(), v.Now())
	}
	peers := 0
	old.Rooms("", "", func(before *Session) bool {
		after := v.Session(before.Room)
		if after == nil || after.ID != before.ID || after.LastEventRev != v.Rev() {
			t.Fatalf("room %s has the session %+v", before.Room, after)
		}
		for _, info := range before.Stores() {
			before.Entries(info.Store, "", "", func(e *Entry) bool {
				recomputed := cmpopts.IgnoreFields(Entry{}, "ExpiresAt")
				if d := cmp.Diff(e, after.Entry(info.Store, e.Key), recomputed); d != "" {
					t.Errorf("entry %s (-before +after):\n%s", e.Key, d)
				}
				return true
			})
		}
		after.Locks(func(store, key string, l *lock.Lock) bool {
			t.Errorf("the lock on %s/%s is still there", store, key)
			return true
		})
		before.Peers(func(p *Peer) bool {
			peers++
			q := after.Peer(p.ID)
			switch {
			case q == nil || q.Key != p.Key || q.Gen != v.Rev() || q.Node != "":
				t.Errorf("peer %+v became %+v", p, q)
			case q.Attached != (p.TTL > 0) || q.Deadline < v.Now()+returnGrace:
				t.Errorf("peer %s has until %d to come back, attached %t", q.ID, q.Deadline, q.Attached)
			}
			return true
		})
		return true
	})
	if peers == 0 {
		t.Fatal("no peers")
	}
	// The restored state is a state like any other.
	var file bytes.Buffer
	if err := v.WriteSnapshot(&file); err != nil {
		t.Fatal(err)
	}
	again, err := ReadSnapshot(&file)
	if err != nil {
		t.Fatal(err)
	}
	if got := again.Publish(); got.Hash() != v.Hash() || !cmp.Equal(again.former, []string{"cold", "n1.d"}) {
		t.Error("the restored state differs after a snapshot")
	}
}

// TestReadBackup_ALockIsFenced: a holder from before the restore cannot write under the lock that another one gets.
func TestReadBackup_ALockIsFenced(t *testing.T) {
	w := newWorld(t)
	peer := w.joined("r")
	before := w.must(acquireCommand("r", peer, 0, 0)).Fence
	restored := restoredFrom(t, backupOf(t, w.s)).Rev()
	w.s, w.seq = restoredFrom(t, backupOf(t, w.s)).s, 0
	w.propose(&LogEntry{Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{Version: "test"}}}})
	other := w.joined("r")
	if after := w.must(acquireCommand("r", other, 0, 0)).Fence; after <= restored || before >= restored {
		t.Errorf("fence %d before, %d after, restored at %d", before, after, restored)
	}
	late := putOp("k", "1")
	late.Fence = before
	if r := w.one(single("r", Caller{Kind: CallerPeer, Peer: peer.Peer}, late)); code(r) != CodeStaleFence {
		t.Errorf("a write with the old fence: %+v", r.Refusal)
	}
}

// TestReadBackup_ARepeatIsNotAppliedAgain: a client that got no answer before the restore asks again afterwards.
func TestReadBackup_ARepeatIsNotAppliedAgain(t *testing.T) {
	w := newWorld(t)
	peer := w.joined("r")
	add := single("r", Caller{Kind: CallerPeer, Peer: peer.Peer}, Operation{Kind: OpAdd, Store: DefaultStore, Key: "n", Value: []byte("1")})
	add.Client, add.Request, add.Hello = "c", 5, 1
	w.must(add)
	w.s, w.seq = restoredFrom(t, backupOf(t, w.s)).s, 0
	w.propose(&LogEntry{Batches: []Batch{{Node: "n1", Incarnation: 1, Register: &Register{Version: "test"}}}})
	if r := w.must(add); !r.Repeated {
		t.Errorf("the repeat was applied: %+v", r)
	}
	if e := w.s.Publish().Session("r").Entry(DefaultStore, "n"); string(e.Value) != "1" {
		t.Errorf("the value is %s", e.Value)
	}
}

func TestRevAfter(t *testing.T) {
	now := uint64(october/1000) << 21
	for _, x := range []struct {
		what  string
		known uint64
		wall  int64
		want  uint64
	}{
		{"a first restore", 5000, october, now},
		{"a second one at once", now + 1, october, now + 1 + 1<<32},
		{"a second one after an hour", now + 1_000_000, october + 3_600_000, now + 3600<<21},
		{"a clock that begins at 1970", 5000, 7_000, 5000 + 1<<32},
		{"a clock of the year 2200", 5000, 7_258_118_400_000, 5000 + 1<<32},
	} {
		if got, err := revAfter(x.known, x.wall); got != x.want || err != nil {
			t.Errorf("%s: %d (%v), want %d", x.what, got, err, x.want)
		}
	}
	if rev, err := revAfter(maxRev-5, october); err == nil {
		t.Errorf("after the last revision comes %d", rev)
	}
}

// TestBackup_OneWrongByte: a backup that was cut or changed anywhere is refused.
func TestBackup_OneWrongByte(t *testing.T) {
	w := newWorld(t)
	w.must(single("r", w.joined("r"), putOp("k", "1")))
	data := backupOf(t, w.s)
	check := func(what string, data []byte, want bool) {
		t.Helper()
		_, err := CheckBackup(bytes.NewReader(data))
		_, err2 := ReadBackup(bytes.NewReader(data), Continuation{Wall: october})
		if (err == nil) != want || (err2 == nil) != want {
			t.Fatalf("%s: CheckBackup says %v, ReadBackup %v", what, err, err2)
		}
	}
	check("the backup", data, true)
	check("one byte more", append(bytes.Clone(data), 0), false)
	for at := range data {
		check("a truncation", data[:at], false)
		broken := bytes.Clone(data)
		broken[at] ^= 1 << (at % 8)
		check("a wrong byte", broken, false)
	}
}

// TestBackup_HasNoSecrets: who reads a backup cannot act as a holder of a lock.
func TestBackup_HasNoSecrets(t *testing.T) {
	w := newWorld(t)
	w.joined("r")
	w.must(acquireCommand("r", Caller{User: "u", Owner: "a-secret-name"}, 60_000, 0))
	if data := backupOf(t, w.s); bytes.Contains(data, []byte("a-secret-name")) {
		t.Error("the backup has the name of a lock's owner")
	}
}
