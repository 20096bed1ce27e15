package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"conclave/client"
)

const (
	// claimTTL is how long it takes until another worker gets the job of a worker that has died.
	claimTTL = 2 * time.Second
	// maxAttempts is how often a job is tried before it counts as failed.
	maxAttempts = 3
)

// Job is a job in the queue. Its key is job/<id>.
type Job struct {
	Task     string `json:"task"`
	Attempts int    `json:"attempts"` // started so far, with this one
}

// Claimed is a job that this worker has taken. It keeps the job as long as it holds the lock.
type Claimed struct {
	Job
	ID   string
	Lock *client.Lock
}

// JoinQueue joins the room of a queue. It is persistent, so that jobs and results stay while no worker is there.
func JoinQueue(ctx context.Context, c *client.Client, room, name string) (*client.Room, error) {
	return c.Join(ctx, room, client.JoinOptions{Name: name, Lasting: true})
}

// Enqueue adds a job at the end of the queue. If there was ever a job with this id, nothing changes. So it is safe to
// repeat.
func Enqueue(ctx context.Context, room *client.Room, id, task string) error {
	_, err := room.Txn(ctx, client.Txn{
		If:   []client.Cond{client.Absent("job/" + id), client.Absent("result/" + id), client.Absent("failed/" + id)},
		Then: []client.Op{client.PutOp("job/"+id, Job{Task: task})},
	})
	return err
}

// Claim takes the first job that no other worker has, nil if there is none. rev is the revision of the queue that it
// has seen.
func Claim(ctx context.Context, room *client.Room) (job *Claimed, rev uint64, err error) {
	page, err := room.List(ctx, client.Prefix("job/"))
	if err != nil {
		return nil, 0, err
	}
	slices.SortFunc(page.Entries, func(a, b client.Entry) int { return cmp.Compare(a.CreatedRev, b.CreatedRev) })
	for _, entry := range page.Entries {
		lock, err := room.TryLock(ctx, entry.Key, client.TTL(claimTTL))
		if errors.Is(err, client.ErrLocked) {
			continue
		}
		if err != nil {
			return nil, 0, err
		}
		// Count the attempt before it begins. Otherwise a job that kills its workers would be tried for ever.
		job := &Claimed{*decode[Job](entry.Value), strings.TrimPrefix(entry.Key, "job/"), lock}
		job.Attempts++
		_, err = room.Fenced(lock).Update(ctx, entry.Key, map[string]int{"attempts": job.Attempts},
			client.IfRev(entry.Rev))
		if err == nil {
			return job, page.Rev, nil
		}
		_ = lock.Unlock(ctx)
		// Otherwise another worker has done the job, or tried it, since it was listed.
		if !errors.Is(err, client.ErrConflict) && !errors.Is(err, client.ErrStaleFence) {
			return nil, 0, err
		}
	}
	return nil, page.Rev, nil
}

// Finish deletes the job and stores its result under prefix (result/ or failed/), in one step. If the worker has lost
// the job, nothing changes and the error is ErrStaleFence.
func (job *Claimed) Finish(ctx context.Context, room *client.Room, prefix string, result any) error {
	ops := []client.Op{client.DeleteOp("job/" + job.ID), client.PutOp(prefix+job.ID, result)}
	_, err := room.Fenced(job.Lock).Txn(ctx, client.Txn{Then: ops})
	return err
}

// Try does a job that this worker has taken, and then unlocks it. The context of do ends when the worker loses the job.
// A job that fails keeps its place in the queue, until it has failed maxAttempts times.
func (job *Claimed) Try(
	ctx context.Context, room *client.Room, do func(ctx context.Context, job *Claimed) (result any, err error),
) error {
	mine, cancel := job.Lock.Context(ctx)
	defer cancel()
	var err error
	if job.Attempts > maxAttempts {
		err = job.Finish(mine, room, "failed/", "its workers have died")
	} else if result, failed := do(mine, job); failed == nil {
		err = job.Finish(mine, room, "result/", result)
	} else if job.Attempts == maxAttempts {
		err = job.Finish(mine, room, "failed/", failed.Error())
	}
	lost := job.Lock.Unlock(ctx)
	if errors.Is(err, client.ErrStaleFence) || errors.Is(lost, client.ErrStaleFence) {
		return nil // another worker has the job now
	}
	return cmp.Or(err, lost)
}

// Work does one job after the other, until ctx or the room ends.
func Work(
	ctx context.Context, room *client.Room, do func(ctx context.Context, job *Claimed) (result any, err error),
) error {
	watch, err := room.Watch(ctx, client.Keys("job/*"))
	if err != nil {
		return err
	}
	defer watch.Close()
	for {
		job, rev, err := Claim(ctx, room)
		if err != nil {
			return err
		}
		if job != nil {
			if err := job.Try(ctx, room, do); err != nil {
				return err
			}
			continue
		}
		// Wait until a job is added or becomes free.
		for seen := uint64(0); seen <= rev; {
			update, err := watch.Next(ctx)
			if err != nil {
				return err
			}
			seen = update.Rev
		}
	}
}

func playQueue(ctx context.Context, peers []*client.Room, say func(string, ...any)) error {
	ada := peers[0]
	// The room still has the results of an earlier run, which would keep these jobs from being added.
	for _, prefix := range []string{"result/", "failed/"} {
		if _, err := ada.DeletePrefix(ctx, prefix); err != nil {
			return err
		}
	}
	for _, task := range []string{"fold", "fail", "iron"} {
		if err := Enqueue(ctx, ada, task, task+" the shirts"); err != nil {
			return err
		}
	}
	working, stop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for i, worker := range peers[1:] {
		workers.Go(func() {
			err := Work(working, worker, func(_ context.Context, job *Claimed) (any, error) {
				say("worker %d: %s, attempt %d", i+1, job.Task, job.Attempts)
				if job.ID == "fail" {
					return nil, errors.New("it is torn")
				}
				return "done by worker " + fmt.Sprint(i+1), nil
			})
			if working.Err() == nil {
				say("worker %d: %v", i+1, err)
			}
		})
	}
	results, err := ada.Mirror(ctx, client.Keys("result/*", "failed/*"))
	if err != nil {
		return err
	}
	defer results.Close()
	if err := results.Until(ctx, func() bool { return len(results.Entries("")) == 3 }); err != nil {
		return err
	}
	say("all is done, or set aside")
	return nil
}
