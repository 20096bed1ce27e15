package commands

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/job"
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
lease is renewed through any node in --server. Each change that COMMAND's conclave
commands make to any room of the cluster is applied only while the lock is held:

  conclave lock demo stage --lasting -- conclave put demo stage '"me"'

Like put, it needs --lasting or --open if the room has no session.

COMMAND does not inherit --server, --ca or --token-file, so set their variables, such as
CONCLAVE_SERVER. It needs a token of the same user as this command, and a conclave of the
same release. To change rooms regardless of the lock, as a daemon or with another token,
unset CONCLAVE_LOCK_HELD.

COMMAND finds the fencing token in CONCLAVE_LOCK_FENCE and the owner in CONCLAVE_LOCK_OWNER.
Two commands with the same --owner wait for each other, unless one runs inside the other.

It differs from flock(1) in three ways:
  - The lock is lost if somebody breaks it, or if no node confirms it within --ttl. The
    job then receives SIGTERM, and SIGKILL after --grace.
  - What COMMAND leaves running may finish under the lock for --grace (250ms to 5s), and
    is then stopped likewise. Start a daemon with setsid; nohup is not enough.
  - Signals are forwarded: SIGTERM to the job, SIGUSR1 and SIGUSR2 to COMMAND, and others
    to its process group.

On Linux, the job is COMMAND and its descendants in the same session or under a running
su. To stop other users' processes, put sudo before conclave lock. On other Unix systems,
the job is COMMAND's process group, which timeout leaves unless given --foreground. On
Windows, a lost lock kills the process tree at once, and what outlives COMMAND runs on.
The job there also outlives a killed conclave lock.

The exit code is COMMAND's, or 128 + N after signal N. It is 124 if the lock did not
become free within --wait, 1 if a node refused it or reported it lost, and 3 if no node
could be reached or the lease ran out without a renewal. With --wait 0, a busy lock is
refused; --conflict-exit-code tells that from a failure of COMMAND.`,
		Example: `  conclave lock cron backup --lasting --wait 0 --conflict-exit-code 0 -- ./backup.sh`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 2 || len(args) < 3 {
				return errors.New("want ROOM KEY -- COMMAND, as in: conclave lock cron backup --lasting -- ./backup.sh")
			}
			return nil
		},
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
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
			if err != nil && len(args) == 3 && strings.Contains(args[2], " ") {
				return cli.Usagef("%w; a shell line needs a shell: -- sh -c %s", err, cli.ShellWords(args[2]))
			}
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			if err := checkScript(path); err != nil {
				return err
			}
			//nolint:noctx // package job stops it, with a grace period
			child := exec.Command(path, args[3:]...)
			if runtime.GOOS != "windows" { // there, cmd.exe finds a batch file by it
				child.Args[0] = args[2] // programs name themselves by it
			}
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
	f.IntVarP(&o.busyCode, "conflict-exit-code", "E", 0,
		"exit silently with this `code` if the lock is busy, instead of 1 or 124")
	openFlag(cmd, &o.open)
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
	ctx context.Context, h *roomClient, room, key string, o *lockOptions, child *exec.Cmd, stderr io.Writer,
) error {
	// A signal ends the wait for the lock. A later one goes to the child.
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGQUIT)
	if !signal.Ignored(syscall.SIGHUP) { // under nohup, the command inherits that it is ignored
		signal.Notify(signals, syscall.SIGHUP)
	}
	defer signal.Stop(signals)
	var interrupt job.Interrupt
	defer func() {
		if len(signals) > 0 && <-signals == os.Interrupt { // it came before or after the job
			interrupt = job.InterruptedHere
		}
		interrupt.Raise()
	}()

	waiting, stop := untilSignal(ctx, signals)
	lock, err := o.inheritOrAcquire(waiting, h, room, key, stderr)
	stop()
	if o.busyCode >= 0 && (errors.Is(err, client.ErrLocked) || errors.Is(err, client.ErrLockTimeout)) {
		return &exitcode.Error{Code: o.busyCode}
	}
	if err != nil {
		return explainNoSession(err)
	}
	var lost error
	lose := func(why error) {
		if lost == nil && why != nil {
			lost = lossOf(key, why)
			report(stderr, lost, o.asJSON) // now, because the job may take long to end
		}
	}
	ctx = context.WithoutCancel(ctx)
	cfg := job.Config{Command: child, Signals: signals, Warnings: stderr}
	interrupt, err = o.runJob(ctx, h.HTTP, room, lock, cfg, lose)

	// After the length of the lease, the lock has ended by itself.
	ctx, cancel := context.WithTimeout(ctx, o.ttl)
	defer cancel()
	inLease := lock.Err() == nil
	var lastErr error
	if lock.Fence() == o.inherited { // the outer command releases it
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

// runJob runs the child while the lock is held, and calls lose if it is lost.
func (o *lockOptions) runJob(
	ctx context.Context, h *client.HTTP, room string, lock *client.Lock, cfg job.Config, lose func(error),
) (job.Interrupt, error) {
	held, stop := o.whileHeld(ctx, h, room, lock)
	defer stop()
	cfg.Mark, cfg.Grace, cfg.Nested = job.NewMark(), o.grace, len(heldLocks()) > 0
	cfg.Left = func() time.Duration { return lock.Status().Left }
	cfg.OnCancel = func() { lose(context.Cause(held)) }
	granted := grant{
		room: room, store: cmp.Or(o.store, "default"), key: lock.Key(),
		fence: lock.Fence(), owner: lock.Owner(), instance: o.instance, ttl: o.ttl,
	}
	if info, err := h.Info(held); err == nil {
		granted.cluster = info.Cluster
	}
	cfg.Command.Env = lockEnvironment(granted, cfg.Mark)
	result, err := job.Run(held, cfg)
	if result.Expired { // also if a last renewal has succeeded, of which the watchdog heard too late
		lose(cmp.Or(context.Cause(held), lock.Err(), client.ErrExpired))
	}
	if errors.As(err, new(job.StartError)) {
		err = startError(cfg.Command.Path, err)
	} else if err == nil && result.Code != 0 {
		err = &exitcode.Error{Code: result.Code}
	}
	return result.Interrupt, err
}
