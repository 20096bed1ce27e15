package backups

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

func backupOf(t *testing.T, cluster string) (*fsm.View, []byte) {
	t.Helper()
	var empty, backup bytes.Buffer
	if err := fsm.NewState().Publish().WriteBackup(&empty); err != nil {
		t.Fatal(err)
	}
	view, err := fsm.ReadBackup(&empty, fsm.Continuation{Cluster: cluster, Secret: []byte("secret")})
	if err != nil || view.WriteBackup(&backup) != nil {
		t.Fatal(err)
	}
	return view, backup.Bytes()
}

// Only the newest backups of this node and cluster are kept, nothing else is touched, and a wrong date stops nothing.
func TestScheduledBackups_delete_the_oldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it begins on 2000-01-01
		view, own := backupOf(t, "ours")
		_, foreign := backupOf(t, "theirs")
		dir := t.TempDir()
		want := []string{"conclave-n1-20000101T000020Z.backup", "conclave-n1-20000101T000030Z.backup"}
		const unfinished = "conclave-n1-19990101T000000Z.backup.part"
		for name, content := range map[string][]byte{
			unfinished: nil, "conclave-n1-b-19990101T000000Z.backup.part": nil, "conclave-n1-mine.backup": own,
			"conclave-n10-19990101T000000Z.backup": own, "conclave-n1-19990102T000000Z.backup": foreign,
			"conclave-n1-20990101T000000Z.backup": own,
		} {
			if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
				t.Fatal(err)
			} else if name != unfinished {
				want = append(want, name)
			}
		}
		store, _ := backupfile.OpenStore(dir)
		told := ""
		for _, runs := range []time.Duration{15, 20} { // the restart keeps the rhythm
			s := &Schedule{Store: store, Node: "n1", Data: t.TempDir(), Every: 10 * time.Second, Keep: Retention{Latest: 2}}
			ctx, cancel := context.WithTimeout(t.Context(), runs*time.Second)
			s.Run(ctx, func() *fsm.View { return view },
				func(failure string, advice ...string) { told = failure + strings.Join(advice, "") }, slog.New(slog.DiscardHandler))
			cancel()
			if age := time.Since(time.UnixMilli(s.LastSuccess())); age != 5*time.Second {
				t.Errorf("the last success is %v old", age)
			}
		}
		var got []string
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			got = append(got, f.Name())
		}
		if slices.Sort(want); !slices.Equal(got, want) || !strings.Contains(told, "20990101T000000Z.backup has a date in the future") {
			t.Errorf("got %v and %q, want %v", got, told, want)
		}
	})
}

func TestRetention_has_Friday_on_Monday(t *testing.T) {
	r, monday := Retention{Latest: 2, Daily: 5, Weekly: 3}, time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
	var kept []Made
	for at := monday.AddDate(0, -2, 0); !at.After(monday); at = at.Add(time.Hour) {
		kept = append(kept, Made{At: at})
		outdated := r.outdated(kept)
		kept = slices.DeleteFunc(kept, func(b Made) bool { return slices.Contains(outdated, b) })
	}
	got := ""
	for _, b := range r.expendable(kept) {
		got += b.At.Format("Mon 2 15h, ")
	}
	if want := "Mon 4 08h, Sun 27 23h, Thu 31 23h, Fri 1 23h, Sat 2 23h, Sun 3 23h, "; got != want {
		t.Errorf("besides the newest, got %s want %s", got, want)
	}
}

func TestSpace_deletes_only_if_it_helps(t *testing.T) {
	for name, test := range map[string]struct {
		free, each float64
		want       int
	}{
		"there is space":                      {50e9, 1e9, 0},
		"another program has filled the disk": {0, 4e3, 0},
		"the same with larger backups":        {0, 10e6, 0},
		"the backups have filled the disk":    {0, 1e9, 7},
	} {
		older := slices.Repeat([]Made{{Backup: backupfile.Backup{Bytes: int64(test.each)}}}, 23)
		if got := (Space{test.free, 100e9}).toDelete(older, 24*test.each, test.each); len(got) != test.want {
			t.Errorf("%s: %d are deleted, want %d", name, len(got), test.want)
		}
	}
	if data := (Space{5e9, 9e9}); !data.sharedWith(Space{5e9, 7e9}) || data.sharedWith(Space{5.1e9, 7e9}) {
		t.Error("two datasets of a pool are not told from two disks")
	}
}

// remoteStore is a directory that looks like a bucket, and can be made to fail.
type remoteStore struct {
	backupfile.Store
	down, readOnly bool
}

func (*remoteStore) Locate(name string) string { return "s3://bucket/" + name }

func (s *remoteStore) List(ctx context.Context) ([]backupfile.Backup, error) {
	if s.down {
		return nil, os.ErrDeadlineExceeded
	}
	return s.Store.List(ctx)
}

func (s *remoteStore) RemoveUnfinished(ctx context.Context, _ string) error {
	_, err := s.List(ctx)
	return err
}

func (s *remoteStore) Remove(ctx context.Context, name string) error {
	if s.readOnly {
		return os.ErrPermission
	}
	return s.Store.Remove(ctx, name)
}

func TestSchedule_with_a_failing_bucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view, _ := backupOf(t, "ours")
		dir, _ := backupfile.OpenStore(t.TempDir())
		store, data, began, told := &remoteStore{Store: dir, readOnly: true}, t.TempDir(), time.Now(), ""
		run := func(duration time.Duration, report func(string, ...string)) *Schedule {
			s := &Schedule{Store: store, Node: "n1", Data: data, Every: 10 * time.Minute, Keep: Retention{Latest: 1}}
			ctx, cancel := context.WithTimeout(t.Context(), duration)
			defer cancel()
			s.Run(ctx, func() *fsm.View { return view }, report, slog.New(slog.DiscardHandler))
			return s
		}
		run(12*time.Minute, func(failure string, advice ...string) {
			if told = strings.Join(advice, ""); failure != "" {
				t.Fatalf("no data is at risk, but got the failure %q", failure)
			} else if strings.Contains(told, "cannot be deleted") {
				store.readOnly = false
			}
		})
		if left, _ := dir.List(t.Context()); len(left) != 1 || told != "" {
			t.Errorf("two minutes after a failed deletion, got %v and %q", left, told)
		}
		store.down = true
		if got := run(time.Second, func(string, ...string) {}).LastSuccess(); got != began.Add(10*time.Minute).UnixMilli() {
			t.Errorf("after a restart without the store, the last success is at %v", time.UnixMilli(got))
		}
	})
}
