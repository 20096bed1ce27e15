package backups

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
)

func TestSchedule_prune_keeps_daily_and_weekly_backups(t *testing.T) {
	_, backup := backupOf(t, "ours")
	dir, monday := t.TempDir(), time.Date(2020, 1, 20, 18, 0, 0, 0, time.UTC)
	for at := monday.AddDate(0, 0, -18); !at.After(monday); at = at.Add(12 * time.Hour) {
		name := "conclave-n1-" + at.Format(backupfile.TimeLayout) + backupfile.Suffix
		if err := os.WriteFile(filepath.Join(dir, name), backup, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	store, _ := backupfile.OpenStore(dir)
	s := &Schedule{Store: store, Node: "n1", Keep: Retention{Latest: 2, Daily: 4, Weekly: 3}}
	_, problem := s.prune(t.Context(), "ours", slog.New(slog.DiscardHandler))
	left, err := s.List(t.Context())
	var got []string
	for _, b := range left {
		got = append(got, b.At.Format("Mon 2 15h"))
	}
	const want = "Sun 12 18h, Fri 17 18h, Sat 18 18h, Sun 19 18h, Mon 20 06h, Mon 20 18h"
	if strings.Join(got, ", ") != want || problem != "" || err != nil {
		t.Errorf("got %v, %q and %v; want %s", got, problem, err, want)
	}
}
