package load

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// calls is the workload of `bench calls`: a product with many small calls, and one backend for all of them.
type calls struct {
	*bench
	atOnce, onTheHour, updates int
	perSecond                  float64
	writes, presence           float64 // of each person, in a second
	over                       time.Duration
	role                       string
	from                       []net.IP

	config  client.Config
	backend *client.HTTP
	tally   *tally
	rows    map[string]*tallyRow
	name    string       // identifies this run, and is the prefix of its rooms' names
	begun   atomic.Int64 // the number of calls so far
	slots   []callSlot
	dialing chan struct{}  // has dialsAtOnce slots
	watches sync.WaitGroup // the goroutines that read the people's watches

	handshakes               handshakes
	brokenSockets, lostPeers atomic.Int64
}

// callSlot holds one running call, which is replaced when it ends.
type callSlot struct {
	mu      sync.RWMutex // scheduled requests share it, so a call ends only after them
	call    *call        // nil before the first, and after a failure
	devices [peoplePerCall]device
}

// newBenchCalls makes `bench calls`.
func newBenchCalls(b *bench) *cobra.Command {
	c := calls{bench: b, dialing: make(chan struct{}, dialsAtOnce)}
	cmd := &cobra.Command{
		Use:   "calls",
		Short: "Many small calls that begin and end, with one backend: whether they fit, and how long requests take",
		Long: `Simulate an app with many calls of four people. A backend opens each room and writes a value
of --size bytes. Each person joins, watches, writes, takes a lock, and leaves when the
call is over. The room then lingers, as its --profile says (here "standard" by default).

The run starts all calls, and replaces some each second for --duration. Then the backend
writes to every room --updates times. Next it simulates the top of the hour, when many
calls are replaced at once. Finally it ends all rooms. The run fails if a request is
refused or an event is missing.

With --writes and --presence, the people stay busy during --duration, on a schedule that
does not slow down with the cluster. They put small values and add to a counter. The rows
"change" and "presence" have the latency from when each request was due, and count those
that failed, which do not stop the run. As in an app, they fail after 10 s, even with a
longer --patience. The report also counts broken sockets and lost peers. A person who has
lost its peer continues from a snapshot. At most 24 handshakes with each server are in
progress at once.

If CONCLAVE_KEY and CONCLAVE_SECRET are set, the backend and each person get their own
tokens. Otherwise they all use your token. If that is an operator's, the report also shows
the cluster's usage of bytes after the top of the hour, and a node's CPU time and peak
memory.

By default a node accepts 2,500 sockets from one address, so for more, list several source
addresses in --from. Here --patience defaults to a minute, and --warm-up does not apply.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("profile") {
				b.profile = "standard"
			}
			if !cmd.Flags().Changed("patience") {
				b.Patience = time.Minute
			}
			if !cmd.Flags().Changed("on-the-hour") {
				c.onTheHour = c.atOnce
			}
			if err := c.checkFlags(); err != nil {
				return err
			}
			b.warmUp = 0
			return b.run(cmd, loadFlags{connections: c.atOnce * peoplePerCall, rate: c.perSecond}, c.play)
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.atOnce, "calls", 500, "number of calls at the same time")
	f.Float64Var(&c.perSecond, "rate", 10, "calls that are replaced each second, for --duration")
	f.Float64Var(&c.writes, "writes", 0, "writes of each person per second, for --duration")
	f.Float64Var(&c.presence, "presence", 0, "presence messages of each person per second, for --duration")
	f.IntVar(&c.updates, "updates", 3, "how often the backend writes to every room")
	f.IntVar(&c.onTheHour, "on-the-hour", 0, "calls that are replaced at the top of the hour; default: all")
	f.DurationVar(&c.over, "over", time.Minute, "time within which those calls are replaced")
	f.StringVar(&c.role, "role", "host", "the people's `role`; it must be allowed to watch, write and lock")
	f.IPSliceVar(&c.from, "from", nil, "`addresses` of this machine from which the people connect, in turn")
	return cmd
}

func (c *calls) checkFlags() error {
	switch most := maxBenchConnections / peoplePerCall; {
	case c.atOnce < 1 || c.atOnce > most:
		return cli.Usagef("--calls is %d, want 1 to %d", c.atOnce, most)
	case c.onTheHour < 0 || c.onTheHour > c.atOnce:
		return cli.Usagef("--on-the-hour is %d, want 0 to --calls", c.onTheHour)
	case !(c.writes >= 0 && c.writes <= maxPersonRate):
		return cli.Usagef("--writes is %g, want 0 to %d", c.writes, maxPersonRate)
	case !(c.presence >= 0 && c.presence <= maxPersonRate):
		return cli.Usagef("--presence is %g, want 0 to %d", c.presence, maxPersonRate)
	case c.updates < 0:
		return cli.Usagef("--updates is %d, want 0 or more", c.updates)
	case c.over < 0 || c.over > maxBenchTime:
		return cli.Usagef("--over is %v, want 0 to %v", c.over, maxBenchTime)
	}
	return nil
}

// play runs the workload. After Ctrl-C it only ends its rooms.
func (c *calls) play(ctx context.Context, t *tally) (_ *Report, err error) {
	if c.config, err = c.Config(); err != nil {
		return nil, err
	}
	asBackend := c.config
	if key := c.AppKey(); key.ID != "" {
		asBackend.Token = client.ServerToken(key)
	}
	if c.backend, err = client.NewHTTP(asBackend); err != nil {
		return nil, &cli.UsageError{Err: err}
	}
	defer c.backend.Close()
	c.name, c.slots = c.prefix+"-"+strings.ToLower(rand.Text()[:8]), make([]callSlot, c.atOnce)
	c.tally, c.rows = t, map[string]*tallyRow{}
	for _, name := range []string{"open", "update", "join", "write", "lock", "see", "leave"} {
		c.rows[name] = t.row(name)
	}
	if c.writes > 0 {
		c.rows["change"] = t.row("change")
	}
	if c.presence > 0 {
		c.rows["presence"] = t.row("presence")
	}
	t.begins(c.bench)
	t.end = t.begin.Add(maxBenchTime)
	usage := watchUsage(usageFromMetrics(context.WithoutCancel(ctx), c.config))
	counts := map[string]int64{}
	err = c.playDay(ctx, counts)
	if ctx.Err() != nil {
		err = nil
	}
	err = errors.Join(err, c.endAll(context.WithoutCancel(ctx), err == nil))
	counts["calls"] = c.begun.Load()
	counts["broken_sockets"], counts["lost_peers"] = c.brokenSockets.Load(), c.lostPeers.Load()
	if used := usage(); used != nil {
		counts["node_cpu_us_per_call"] = int64(used.CPUSeconds*1e6) / int64(len(c.Servers)) / max(1, counts["calls"])
		counts["node_memory_bytes"] = int64(used.MemoryBytes)
	}
	report := c.report("calls", c.atOnce, t)
	report.Counts = counts
	return report, err
}

// playDay runs the phases of the workload, and records the duration of the top-of-the-hour burst and the cluster's
// usage after it.
func (c *calls) playDay(ctx context.Context, counts map[string]int64) error {
	if err := InParallel(c.atOnce, func(i int) error { return c.replace(ctx, i) }); err != nil {
		return err
	}
	if err := c.playDuration(ctx); err != nil {
		return err
	}
	err := InParallel(c.updates*c.atOnce, func(i int) error { return c.slots[i%c.atOnce].call.update(ctx, "tick", i) })
	if err != nil {
		return err
	}
	began := time.Now()
	if err := c.replaceOver(ctx, c.onTheHour, c.over); err != nil {
		return err
	}
	counts["top_of_the_hour_ms"] = time.Since(began).Milliseconds()
	own, err := c.Open()
	if err != nil {
		return err
	}
	defer own.Close()
	limits, err := own.ClusterLimits(ctx)
	// Only operators may ask, and a node with --admin has this route only on its admin port.
	if errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrNotFound) {
		return nil
	}
	if err == nil {
		counts["counted_bytes"], counts["limit_of_bytes"] = int64(limits.Used.Bytes), int64(limits.Bytes)
	}
	return err
}

// playDuration replaces some calls each second, while the others are in use.
func (c *calls) playDuration(ctx context.Context) error {
	using, stop := context.WithCancel(ctx)
	defer stop()
	var people sync.WaitGroup
	defer people.Wait()
	people.Go(func() { c.use(using) })
	err := c.replaceOver(ctx, int(c.perSecond*c.duration.Seconds()), c.duration)
	if err != nil {
		stop()
	}
	return err
}

// replaceOver replaces n calls at even intervals, however slow the cluster is.
func (c *calls) replaceOver(ctx context.Context, n int, over time.Duration) error {
	start := time.Now()
	return inParallel(n, c.atOnce, func(i int) error {
		wait(ctx, start.Add(over/time.Duration(n)*time.Duration(i)))
		return c.replace(ctx, i%c.atOnce)
	})
}

// replace lets the people of a slot's call leave, and then begins the next call.
func (c *calls) replace(ctx context.Context, slot int) error {
	s := &c.slots[slot]
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	old := s.call
	s.call = nil
	if err := old.finish(ctx); err != nil {
		return err
	}
	next := &call{calls: c, number: int(c.begun.Add(1)) - 1, devices: &s.devices}
	if err := next.begin(ctx); err != nil {
		return err
	}
	s.call = next
	return nil
}

// endAll ends the rooms of all calls, running or lingering. If the run has had no errors so far, the people leave first.
func (c *calls) endAll(ctx context.Context, sound bool) (err error) {
	if sound {
		err = InParallel(c.atOnce, func(i int) error { return c.slots[i].call.finish(ctx) })
	}
	ended := InParallel(int(c.begun.Load()), func(i int) error {
		if err := c.backend.EndRoom(ctx, c.roomOf(i)); !errors.Is(err, client.ErrNoSession) {
			return err
		}
		return nil
	})
	_ = InParallel(c.atOnce*peoplePerCall, func(i int) error {
		if d := &c.slots[i/peoplePerCall].devices[i%peoplePerCall]; d.client != nil {
			d.client.Close()
		}
		return nil
	})
	c.watches.Wait()
	return errors.Join(err, ended)
}

func (c *calls) roomOf(number int) string { return fmt.Sprintf("%s-%d", c.name, number) }
