package load

import (
	"context"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
)

// bench has the flags of a benchmark. Every connection is a peer with its own socket. They are spread over the servers.
type bench struct {
	cli.Connection
	loadFlags // of the workload that runs
	size      int
	duration  time.Duration
	warmUp    time.Duration
	profile   string
	prefix    string
	progress  bool
}

// loadFlags are the flags whose names and defaults depend on the workload.
type loadFlags struct {
	connections int
	inFlight    int // requests of a connection at the same time; 0 if the workload has no such flag
	rooms       int
	rate        float64 // operations per second of all connections together; 0: as fast as they are answered
}

// The defaults of --size, --profile and --prefix.
const (
	defaultSize    = 256
	defaultProfile = "large"
	defaultPrefix  = "bench"
)

// benchAt returns a benchmark for a caller without a command line.
func benchAt(servers []string, c loadFlags) *bench {
	return &bench{
		Connection: cli.Connection{Servers: servers, Patience: time.Minute}, loadFlags: c,
		size: defaultSize, profile: defaultProfile, prefix: defaultPrefix,
	}
}

// Command makes `conclave bench`, with a subcommand for each workload.
func Command() *cobra.Command {
	var b bench
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure a running cluster",
		Long: `Put a load on a running cluster. Print the operations per second, and the quantiles of
the time from a request to its response. The run opens its own rooms and ends them
afterwards. Ctrl-C ends a run early, and prints what was measured until then.

Errors are counted after safe retries, and "no_answer" means no response within --patience.
"not begun" are operations that were due but had not started at the end: use more connections.

Without --rate each connection sends the next request when the last one has its response,
so a slow cluster gets fewer requests. With --rate operations are due at that rate,
however fast the cluster responds, and the time of each counts from when it was due. So
a pause of the cluster is in the time of every operation that had to wait, as it would
be for users.

The rooms have the limits of --profile. With "large" one connection may write 1,000
times a second, after a burst of 2,000, and then has to wait. So a few connections to a
fast cluster measure this limit. Use more connections, or your own profile (serve
--profiles).

With --json, it prints {workload, settings, seconds, interrupted, operations, counts?}. An
operation is {operation, count, per_second, latency_us: {mean, p50, p90, p99, p999, max},
errors?: {code: n}}.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of put, get, cas, txn, lock, mixed, watch, join, ephemeral, crowd, calls")
		},
	}
	b.Connection.Flags(cmd)
	f := cmd.PersistentFlags()
	f.IntVar(&b.size, "size", defaultSize, "size of a value in bytes")
	f.StringVar(&b.profile, "profile", defaultProfile, "`name` of the profile with the limits of the rooms")
	f.StringVar(&b.prefix, "prefix", defaultPrefix, "`prefix` of the rooms' names")
	f.DurationVar(&b.duration, "duration", 10*time.Second, "how long to measure")
	f.DurationVar(&b.warmUp, "warm-up", 2*time.Second, "how long to run before the measurement")
	f.BoolVar(&b.progress, "progress", false, "print the progress every second; on a terminal always")
	cmd.AddCommand(
		newBenchPut(&b), newBenchGet(&b), newBenchCAS(&b), newBenchTxn(&b), newBenchLock(&b), newBenchMixed(&b),
		newBenchWatch(&b), newBenchJoin(&b), newBenchEphemeral(&b), newBenchCrowd(&b), newBenchCalls(&b),
	)
	for _, sub := range cmd.Commands() {
		b.Completes(sub)
	}
	return cmd
}

// flags adds the flags of the workloads whose connections repeat one operation.
func (c *loadFlags) flags(cmd *cobra.Command, connections, rooms int) {
	f := cmd.Flags()
	f.IntVar(&c.connections, "connections", connections, "number of peers, each with its own socket")
	f.IntVar(&c.inFlight, "in-flight", 1, "requests of each connection at the same time")
	f.IntVar(&c.rooms, "rooms", rooms, "number of rooms that the connections share")
	f.Float64Var(&c.rate, "rate", 0,
		"operations per second of all connections together; 0: as fast as they complete")
}

// The bounds of a benchmark. They protect this machine from a mistyped number.
const (
	maxBenchConnections = 50_000
	maxBenchInFlight    = 1024
	maxBenchRooms       = 100_000
	maxBenchSize        = 1 << 20
	maxBenchRate        = 10_000_000
	maxBenchTime        = 24 * time.Hour
)

// check checks the flags that all workloads have.
func (b *bench) check(cmd *cobra.Command) error {
	for _, n := range []struct {
		flag       string
		value, max int
	}{
		{"connections", b.connections, maxBenchConnections},
		{"subscribers", b.connections, maxBenchConnections},
		{"clients", b.connections, maxBenchConnections},
		{"in-flight", b.inFlight, maxBenchInFlight},
		{"rooms", b.rooms, maxBenchRooms},
	} {
		if cmd.Flags().Lookup(n.flag) != nil && (n.value < 1 || n.value > n.max) {
			return cli.Usagef("--%s is %d, want 1 to %d", n.flag, n.value, n.max)
		}
	}
	switch {
	case !(b.rate >= 0 && b.rate <= maxBenchRate):
		return cli.Usagef("--rate is %g, want 0 to %d", b.rate, maxBenchRate)
	case b.duration <= 0 || b.duration > maxBenchTime:
		return cli.Usagef("--duration is %v, want more than 0 and at most %v", b.duration, maxBenchTime)
	case b.warmUp < 0 || b.warmUp > maxBenchTime:
		return cli.Usagef("--warm-up is %v, want 0 to %v", b.warmUp, maxBenchTime)
	case b.Patience <= 0:
		return cli.Usagef("--patience is %v, want more than 0", b.Patience)
	case b.size < 2 || b.size > maxBenchSize:
		return cli.Usagef("--size is %d, want 2 to %d", b.size, maxBenchSize)
	case b.profile == "":
		return cli.Usagef("--profile is empty, want the name of a profile")
	}
	return nil
}

// run checks the flags, runs a workload until it is done or Ctrl-C is pressed, and prints its report. A second Ctrl-C
// ends the process.
func (b *bench) run(
	cmd *cobra.Command, c loadFlags, workload func(ctx context.Context, t *tally) (*Report, error),
) error {
	b.loadFlags = c
	if err := b.check(cmd); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	t := newTally()
	stopProgress := b.printProgress(cmd.ErrOrStderr(), t)
	report, err := workload(ctx, t)
	stopProgress()
	if err != nil {
		return err
	}
	report.Interrupted = ctx.Err() != nil
	return b.Print(cmd.OutOrStdout(), report, func(w io.Writer) { report.table(w) })
}

// attempt returns the context of one operation. It ends after --patience. It does not end with Ctrl-C, so that the
// outcome of the operation is known.
func (b *bench) attempt(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), b.Patience)
}

// value returns a text of --size bytes, with its quotes. It begins with begin.
func (b *bench) value(begin string) string {
	return begin + strings.Repeat("x", max(0, b.size-2-len(begin)))
}
