package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// lockOptions are the flags of lock.
type lockOptions struct {
	store, owner     string
	ttl, wait, delay time.Duration
	shared, lasting  bool
	asJSON           bool
	permits          int
	open             time.Duration
	grace            time.Duration // between SIGTERM and SIGKILL
	busyCode         int           // negative unless --conflict-exit-code was given
	inherited        uint64        // the fence of an outer command's grant; not a flag
	instance         string        // tells this process from others with its --owner; not a flag
}

// newLock makes `conclave lock`, for jobs that must not run twice at the same time. A job that was suspended for
// longer than its lease may still write: with the fencing token, the store refuses that.
func newLock() *cobra.Command {
	var (
		conn cli.Connection
		o    lockOptions
	)
	cmd := &cobra.Command{
		Use:   "lock ROOM KEY [flags] -- COMMAND [ARG...]",
		Short: "Run a command while holding a lock",
		Long: `Acquire the lock on a key, run COMMAND, and release the lock. While COMMAND runs, the
lease is renewed through any node in --server. Inside COMMAND, put, update and delete
write the key as the lock's holder:

  conclave lock demo stage -- conclave put demo stage '"me"'

Other programs find the fencing token in CONCLAVE_LOCK_FENCE and the owner's name in
CONCLAVE_LOCK_OWNER. Two commands with the same --owner wait for each other, unless one
runs inside the other.

The lock is lost if somebody breaks it, or if no node confirms it within --ttl. When the
lock is lost or COMMAND exits, whatever remains of the job receives SIGTERM, and SIGKILL
after --grace. The lock is released once the job has ended. To keep a background process
running, start it with setsid; nohup is not enough.

On Linux, the job is COMMAND and all its descendants in the same session. On other Unix
systems, it is only COMMAND's process group, which timeout leaves unless it is given
--foreground. On Windows, a lost lock kills COMMAND's process tree at once, and processes
that outlive COMMAND keep running.

SIGTERM is forwarded to the job, and other signals to COMMAND's process group. The exit
code is that of COMMAND, or 128 + N if signal N ended it. It is 124 if the lock did not
become free within --wait, 1 if a node refused it or reported it lost, and 3 if no node
could be reached or the lease ran out without a renewal. With --wait 0, a busy lock is
refused; --conflict-exit-code tells that from a failure of COMMAND.`,
		Example: `  conclave lock cron backup --lasting --wait 0 --conflict-exit-code 0 -- ./backup.sh`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 2 || len(args) < 3 {
				return fmt.Errorf("want ROOM KEY -- COMMAND")
			}
			return nil
		},
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if !cmd.Flags().Changed("conflict-exit-code") {
				o.busyCode = -1
			} else if o.busyCode < 0 || o.busyCode > 255 {
				return cli.Usagef("--conflict-exit-code must be from 0 to 255")
			}
			if !cmd.Flags().Changed("delay") { // a job that is cut off gets SIGTERM only when its lease is over
				o.delay = min(max(o.grace, 0)+time.Second, time.Hour)
			}
			// Check this before the lock is taken: others should not wait for a misspelt command.
			path, err := exec.LookPath(args[2])
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			if err := checkScript(path); err != nil {
				return err
			}
			child := exec.Command(path, args[3:]...)
			child.Stdin, child.Stdout, child.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
			o.asJSON = conn.AsJSON
			return underLock(cmd.Context(), h, args[0], args[1], &o, child, cmd.ErrOrStderr())
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.store, "store", "default", "`name` of the store")
	f.StringVar(&o.owner, "owner", "", "`name` of the lock's owner; default: a random one")
	f.DurationVar(&o.ttl, "ttl", client.DefaultTTL,
		"length of the lease, 1s to 24h; others wait that long if this machine fails")
	f.DurationVar(&o.wait, "wait", time.Minute, "how long to wait for the lock; 0: do not wait")
	f.BoolVar(&o.shared, "shared", false, "share the lock with others that use --shared")
	f.IntVar(&o.permits, "permits", 1,
		"the `number` of owners that may hold the lock at once (a semaphore); all owners must use the same number")
	f.DurationVar(&o.delay, "delay", 0,
		"if the lease expires, keep the lock unavailable for this much longer, at most 1h; default: --grace plus 1s")
	f.DurationVar(&o.grace, "grace", 5*time.Second, "time between SIGTERM and SIGKILL")
	f.DurationVar(&o.open, "open", 5*time.Minute,
		"open a session with this idle timeout if the room has none; 0: never")
	f.IntVarP(&o.busyCode, "conflict-exit-code", "E", 0,
		"exit silently with this `code` if the lock is busy, instead of 1 or 124")
	lastingFlag(cmd, &o.lasting)
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	names := cmd.ValidArgsFunction
	cmd.ValidArgsFunction = func(
		cmd *cobra.Command, words []string, prefix string,
	) ([]string, cobra.ShellCompDirective) {
		if len(words) >= 2 {
			return nil, cobra.ShellCompDirectiveDefault // the shell completes COMMAND
		}
		return names(cmd, words, prefix)
	}
	return cmd
}

// underLock acquires the lock, runs the child, and then always releases the lock.
func underLock(
	ctx context.Context, h *client.HTTP, room, key string, o *lockOptions, child *exec.Cmd, stderr io.Writer,
) error {
	// A signal ends the wait for the lock. A later one goes to the child.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the command inherits that it is ignored
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)

	name := lockName(room, o.store, key)
	outer := inheritedGrant(name)
	if outer.fence != 0 && outer.owner == o.owner { // another TTL would change the lease that the outer command counts on
		o.instance, o.ttl, o.inherited = outer.instance, cmp.Or(outer.ttl, o.ttl), outer.fence
	} else if o.owner != "" {
		o.instance = rand.Text()
	}
	if outer.fence != 0 && o.inherited == 0 && o.wait > 0 && !o.shared && o.permits <= 1 {
		cli.PrintLine(stderr, `warning: this command waits for the lock under which it runs; `+
			`to share that lock, pass --owner "$CONCLAVE_LOCK_OWNER"`)
	}
	lock, err := acquire(ctx, h, room, key, o, signals, stderr)
	if o.busyCode >= 0 && (errors.Is(err, client.ErrLocked) || errors.Is(err, client.ErrLockTimeout)) {
		return &exitcode.Error{Code: o.busyCode}
	}
	if err != nil {
		return err
	}
	mark := newJobMark()
	child.Env = lockEnvironment(name, grant{lock.Fence(), lock.Owner(), o.instance, o.ttl}, mark)
	var lost error
	lose := func(why error) {
		if lost == nil && why != nil {
			lost = lossOf(key, why)
			report(stderr, lost, o.asJSON) // now, because the job may take long to end
		}
	}
	ctx = context.WithoutCancel(ctx)
	held, stop := o.whileHeld(ctx, h, room, lock)
	dog, err := startWatchdog(held, lock, o.grace)
	if err != nil {
		cli.PrintLine(stderr, "warning: if this process is stopped, its command outlives the lease: %v", err)
	}
	err = supervise(held, child, mark, dog, signals, o.grace, func() { lose(context.Cause(held)) })
	if dog.stop() { // also if a last renewal has succeeded, of which the watchdog heard too late
		lose(cmp.Or(context.Cause(held), lock.Err(), client.ErrExpired))
	}
	stop()

	// After the length of the lease, the lock has ended by itself.
	ctx, cancel := context.WithTimeout(ctx, o.ttl)
	defer cancel()
	inLease := lock.Err() == nil
	var lastErr error
	if lock.Fence() == outer.fence { // the outer command releases it
		_, lastErr = h.Renew(ctx, room, key, lock.Fence(), lock.Owner(), client.InStore(o.store))
	} else {
		lastErr = lock.Unlock(ctx)
	}
	if inLease && errors.Is(lastErr, errExpired) { // it expired after the job, while the release was on its way
		lastErr = nil
	}
	switch lose(o.lossIn(lastErr)); {
	case lost != nil:
		return &exitcode.Error{Code: exitcode.Of(lost)}
	case lastErr != nil:
		cli.PrintLine(stderr, "the lock on %s could not be released; it ends by itself within %v: %v", key, o.ttl, lastErr)
	}
	return err
}

// errNoInstances is the refusal of servers that do not know instances, or whose rules do not yet.
var errNoInstances error = &wire.Error{Code: wire.BadRequest, Details: map[string]any{"field": "instance"}}

// acquire waits for the lock, until a signal comes. If the node fails, it asks another one with the same owner. If the
// lock was granted before, the repeated request gets that grant.
func acquire(
	ctx context.Context, h *client.HTTP, room, key string, o *lockOptions, signals <-chan os.Signal, stderr io.Writer,
) (*client.Lock, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stopped := make(chan struct{})
	defer close(stopped)
	go func() {
		select {
		case sig := <-signals:
			cancel(&exitcode.Error{Code: 128 + int(sig.(syscall.Signal))})
		case <-stopped:
		}
	}()

	owner, wait, until := o.owner, o.wait, time.Now().Add(o.wait)
	if owner == "" {
		owner = "cli-" + rand.Text()
	}
	opts := []client.LockOption{
		client.InStore(o.store), client.LockOwner(owner), client.TTL(o.ttl), client.Permits(o.permits),
		client.LockDelay(o.delay), client.LockInherited(o.inherited), openOption(o.lasting, o.open),
	}
	if o.shared {
		opts = append(opts, client.Shared())
	}
	for {
		lock, err := h.Lock(ctx, room, key, append(opts, client.Wait(wait), client.LockInstance(o.instance))...)
		if err == nil {
			return lock, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		wait = max(time.Until(until).Truncate(time.Millisecond), min(o.wait, time.Millisecond))
		if o.instance != "" && errors.Is(err, errNoInstances) {
			cli.PrintLine(stderr, "warning: until the cluster's upgrade is finished, "+
				"commands with the same --owner do not wait for each other")
			o.instance = ""
			continue
		}
		if !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknownOutcome) || wait <= time.Millisecond {
			return nil, err
		}
	}
}

// supervise runs the child, and returns when none of its processes is left. If the lock is lost first, it calls lost
// and stops them. The error has the child's exit code.
func supervise(
	held context.Context, child *exec.Cmd, mark jobMark, dog *watchdog,
	signals <-chan os.Signal, grace time.Duration, lost func(),
) error {
	if held.Err() != nil {
		lost()
		return context.Cause(held)
	}
	job, err := startJob(child, mark, dog)
	if err != nil {
		return startError(child.Path, err)
	}
	var messages sync.WaitGroup // stderr may be a full pipe, and no signal may wait for that
	defer messages.Wait()
	var kill, settled <-chan time.Time
	terminated := false // many programs take a second SIGTERM to mean "at once"
	end := func() {
		if !terminated && dog.claimSIGTERM() {
			job.signal(syscall.SIGTERM)
		}
		if terminated = true; kill == nil {
			kill = time.After(grace)
		}
	}
	for done := held.Done(); ; {
		select {
		case sig := <-signals:
			job.signal(sig)
			if sig == syscall.SIGTERM {
				terminated = true
				dog.claimSIGTERM()
			}
		case <-done:
			done = nil
			messages.Go(lost)
			end()
		case err = <-job.exited:
			settled = time.After(settleTime)
		case <-settled:
			if !terminated {
				rest := job.rest()
				messages.Go(func() { warnOfRest(child.Stderr, rest) })
			}
			end()
		case <-kill:
			job.signal(syscall.SIGKILL)
			kill = time.After(time.Second) // in case a process was missed
		case <-job.gone:
			return err
		}
	}
}
