// Package backups writes a node's scheduled backups, and deletes the outdated ones.
//
// It deletes a backup only if this node has made it for this cluster, and only after a newer one is complete. It reads
// a published view, so no write ever waits for it. Package node calls it, and it starts no goroutine that outlives a call.
package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/fsm"
)

// successFile, in the data directory, has the time of the last success, for a start at which the store is down.
const successFile = "last-backup"

// Schedule is the backups of one node. Their names have its id and the time, so several nodes can share a store. Only
// LastSuccess, Overdue and DiskProblem may be called while Run runs.
type Schedule struct {
	Store backupfile.Store
	Node  string
	Data  string // the node's data directory
	Every time.Duration
	Keep  Retention

	last     atomic.Int64                 // the time of the last success, in Unix ms
	attempt  atomic.Pointer[time.Time]    // when the present attempt began; nil between attempts
	size     atomic.Int64                 // of the newest backup
	clusters map[backupfile.Backup]string // of the backups that were last listed; "" for a damaged one
	future   string                       // the location of a backup whose time has not come
	crowded  bool                         // backups were deleted for space, and the full number does not fit yet
	short    shortage
	spaceAt  func(dir string) Space // nil means SpaceAt
}

// Made is a scheduled backup of this node.
type Made struct {
	backupfile.Backup
	At      time.Time
	Cluster string
}

// Run writes backups until ctx ends. current returns nil while the node's state may be old. Each second, report gets
// what has failed and what is worth knowing, or empty strings.
func (s *Schedule) Run(
	ctx context.Context, current func() *fsm.View, report func(failure string, advice ...string), log *slog.Logger,
) {
	s.recallSuccess()
	var due, pruneDue time.Time
	for failure, unpruned := "", ""; ctx.Err() == nil; {
		if view := current(); view != nil {
			s.attempt.Store(new(time.Now()))
			if !time.Now().Before(due) {
				var wrote bool
				if due, wrote, failure = s.step(ctx, view, due.IsZero(), log); wrote {
					pruneDue = time.Now()
				}
			}
			if !pruneDue.IsZero() && !time.Now().Before(pruneDue) {
				pruneDue, unpruned = s.prune(ctx, view.Cluster(), log)
			}
			s.attempt.Store(nil)
			// The data grows between backups too. The next one reports an error.
			_ = s.makeSpace(ctx, view.Cluster(), 0, patience, log)
		}
		if s.isLocal() { // they fill a disk
			report(cmp.Or(failure, unpruned), s.advice()...)
		} else {
			report(failure, append(s.advice(), unpruned)...)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// step writes a backup. The first one is due only when the last success is old enough, so a restart neither makes one
// too many nor puts one off.
func (s *Schedule) step(
	ctx context.Context, view *fsm.View, first bool, log *slog.Logger,
) (due time.Time, wrote bool, failure string) {
	if first {
		s.noteCluster(view.Cluster())
		if own, err := s.own(ctx, view.Cluster()); len(own) > 0 { // the write reports a store that fails
			newest := own[len(own)-1].At
			if s.noteSuccess(newest.UnixMilli()); time.Since(newest) < s.Every {
				return time.Now().Add(s.Every - max(0, time.Since(newest))), false, ""
			}
		} else if err == nil {
			s.noteSuccess(0)
		}
	}
	if err := s.write(ctx, view, log); ctx.Err() != nil {
		return time.Now(), false, ""
	} else if err != nil {
		log.Error("a scheduled backup failed", "error", err)
		remedy := "make " + s.Store.Locate("") + " writable, and free up space there or change --backup-dir"
		if !s.isLocal() {
			remedy = "the node tries again every minute"
		}
		failure = fmt.Sprintf("the last backup failed (%v): %s", withoutPath(err), remedy)
		return time.Now().Add(min(s.Every, time.Minute)), false, failure
	}
	return time.Now().Add(s.Every), true, ""
}

func (s *Schedule) write(ctx context.Context, view *fsm.View, log *slog.Logger) error {
	now, prefix := time.Now(), s.Store.PlaceOf(view.Cluster())+s.prefix()
	if err := s.Store.RemoveUnfinished(ctx, prefix); err != nil {
		return err
	}
	name := prefix + now.UTC().Format(backupfile.TimeLayout) + backupfile.Suffix
	info, err := s.Store.Write(ctx, name, func(to io.Writer) error {
		return view.WriteBackup(&spaceWriter{to: to, makeSpace: func(unfinished float64) error {
			return s.makeSpace(ctx, view.Cluster(), unfinished, patience, log)
		}})
	})
	if err == nil {
		s.noteSuccess(now.UnixMilli())
		log.Info("wrote a backup",
			"file", s.Store.Locate(name), "bytes", info.Bytes, "rev", info.Rev, "rooms", info.Rooms, "entries", info.Entries)
	}
	return err
}

// prune deletes the outdated backups. If it cannot, it returns when to try again, and why.
func (s *Schedule) prune(ctx context.Context, cluster string, log *slog.Logger) (retry time.Time, problem string) {
	own, err := s.own(ctx, cluster)
	s.crowded = s.crowded && len(own) < s.Keep.Latest
	for _, b := range s.Keep.outdated(own) {
		if err = s.Store.Remove(ctx, b.Name); err != nil {
			break
		}
		log.Info("deleted an outdated backup", "file", s.Store.Locate(b.Name))
	}
	if err == nil || ctx.Err() != nil {
		return time.Time{}, ""
	}
	return time.Now().Add(time.Minute), fmt.Sprintf("old backups cannot be deleted: %v", withoutPath(err))
}

func (s *Schedule) noteSuccess(unixMs int64) {
	s.last.Store(unixMs)
	_ = os.WriteFile(filepath.Join(s.Data, successFile), fmt.Append(nil, unixMs), 0o600) // the log reports a failing disk
}

func (s *Schedule) recallSuccess() {
	text, _ := os.ReadFile(filepath.Join(s.Data, successFile)) // there may have been none
	if unixMs, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		s.last.Store(unixMs)
	}
}

// LastSuccess returns when the newest backup was made, in Unix ms, or 0.
func (s *Schedule) LastSuccess() int64 { return s.last.Load() }

// Overdue returns a warning while one backup takes longer than the interval, and otherwise "".
func (s *Schedule) Overdue() string {
	limit := max(s.Every, time.Minute)
	if began := s.attempt.Load(); began == nil || time.Since(*began) < limit {
		return ""
	}
	return fmt.Sprintf("a backup has been running for more than %v: check the connection to %s", limit, s.Store.Locate(""))
}

func (s *Schedule) advice() (all []string) {
	if s.crowded {
		all = append(all, fmt.Sprintf("fewer than %d backups fit beside the data, so older ones were deleted: enlarge the "+
			"disk, move --backup-dir to another one, or lower --backup-keep", s.Keep.Latest))
	}
	if s.future != "" {
		all = append(all, s.future+" has a date in the future, so the schedule ignores it: check the clock, or rename it")
	}
	return all
}

func (s *Schedule) prefix() string { return "conclave-" + s.Node + "-" }

// List returns the readable backups that a node with this id has made for any cluster, the oldest first.
func (s *Schedule) List(ctx context.Context) (made []Made, err error) {
	all, err := s.Store.List(ctx)
	if err != nil {
		return nil, err
	}
	clusters := map[backupfile.Backup]string{}
	for _, b := range all {
		rest, ours := strings.CutPrefix(path.Base(b.Name), s.prefix())
		at, err := time.Parse(backupfile.TimeLayout, strings.TrimSuffix(rest, backupfile.Suffix))
		if !ours || err != nil {
			continue
		}
		cluster, known := s.clusters[b]
		if place := path.Dir(b.Name); place != "." {
			cluster = place
		} else if !known {
			head, err := backupfile.Head(ctx, s.Store, b.Name)
			if cluster = head.Cluster; err != nil && !backupfile.IsDamaged(err) {
				made = append(made, Made{b, at, ""}) // it may be another user's, and is read again next time
				continue
			}
		}
		if clusters[b] = cluster; cluster != "" {
			made = append(made, Made{b, at, cluster})
		}
	}
	s.clusters = clusters
	slices.SortFunc(made, func(a, b Made) int { return a.At.Compare(b.At) })
	return made, nil
}

// own returns the backups that this node may delete, the oldest first.
func (s *Schedule) own(ctx context.Context, cluster string) (own []Made, err error) {
	made, err := s.List(ctx)
	s.future = ""
	for _, b := range made {
		switch {
		case b.Cluster != cluster || cluster == "":
		case b.At.After(time.Now()):
			s.future = s.Store.Locate(b.Name)
		default:
			own = append(own, b)
			s.size.Store(b.Bytes)
		}
	}
	return own, err
}

// withoutPath leaves out the file of an error, whose name differs at each attempt.
func withoutPath(err error) error {
	if ofFile, ok := errors.AsType[*fs.PathError](err); ok {
		return ofFile.Err
	}
	return err
}
