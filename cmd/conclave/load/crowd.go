package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// Crowd is the workload of `bench crowd`: a Poll in one room of Conclave.
type Crowd struct {
	Poll
	Load  string // a key of crowdLoads
	Plain bool   // the people ask for no deltas, counts or own locks
	// QuietRoom times writes to a second room. They add to the nodes' CPU time.
	QuietRoom bool
	// QuietCommand is a `conclave bench crowd` for the same cluster. If it is set, it writes to the quiet room.
	QuietCommand []string
	// Token returns the token of a person. If it is nil, all have that of the caller.
	Token func(person int) (string, error)
	// HostToken has the role host, and WebhookKey is in the nodes' keys file. The load "qa" needs them, and Token.
	HostToken, WebhookKey string
}

// crowdRun is a Crowd in its room.
type crowdRun struct {
	*Crowd
	cfg     client.Config
	room    string
	host    *client.Room
	clients []*client.Client // one for each person, so that its bytes can be counted
	result  map[string]int

	operator *client.HTTP
	judge    func(context.Context, *PollReport) error // more checks after the result; may be nil
	undo     []func(context.Context) error            // of what the load has set up, in that order
}

// crowdLoads prepare the room for each load, and set the functions of the Poll.
var crowdLoads = map[string]func(*crowdRun, context.Context) error{
	"tally": (*crowdRun).pollWithTally, "object": (*crowdRun).pollInOneObject, "lock": (*crowdRun).sharedLock,
	"qa": (*crowdRun).publicQA,
}

// newBenchCrowd makes `bench crowd`.
func newBenchCrowd(b *bench) *cobra.Command {
	var c Crowd
	var halfWay, quietWriter string
	cmd := &cobra.Command{
		Use:   "crowd",
		Short: "A poll in one large room: traffic per person, time to the result, and the nodes' CPU time",
		Long: `Let many people join one room and vote once each, and wait until all of them see the exact
result. The run fails if a vote is lost or counted twice. It reads the nodes' CPU time
and memory from /metrics.

  tally    everybody writes a key of their own, and watches a tally and the peer count
  object   everybody patches one object, and watches everything, with deltas
  lock     everybody waits for a shared lock, and watches everything but the others' locks

With --plain the people ask for none of this, and count the votes themselves. All
people connect from this machine, so start the nodes with --address-share 100. The flags
--size, --duration and --warm-up do not apply.

With --json, it prints {people, join_seconds, vote_seconds, result_seconds, join_bytes,
vote_bytes, most_bytes, quiet_p99_before_ms?, quiet_p99_joining_ms?, quiet_p99_voting_ms?,
nodes?: {cpu_seconds, memory_bytes}}.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := errors.Join(b.check(cmd), c.check()); err != nil {
				return err
			}
			if quietWriter != "" {
				return b.serveQuietRoom(cmd.Context(), quietWriter, cmd.InOrStdin(), cmd.OutOrStdout())
			}
			if program, err := os.Executable(); err == nil && canReadAgain(b.TokenFile) {
				c.QuietCommand = append([]string{program}, os.Args[1:]...)
			}
			if words := strings.Fields(halfWay); len(words) > 0 {
				c.HalfWay = func(ctx context.Context) error {
					return exec.CommandContext(ctx, words[0], words[1:]...).Run()
				}
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop)
			report, err := b.crowd(ctx, &c)
			if err != nil {
				return err
			}
			return b.Print(cmd.OutOrStdout(), report, func(w io.Writer) { report.table(w) })
		},
	}
	f := cmd.Flags()
	f.IntVar(&c.People, "people", 1000, "number of peers, each with its own socket")
	f.StringVar(&c.Load, "load", "tally", "tally, object or lock")
	f.BoolVar(&c.Plain, "plain", false, "watch everything, with whole values")
	f.BoolVar(&c.QuietRoom, "quiet-room", false, "also time 100 writes per second to another room")
	f.StringVar(&quietWriter, "quiet-writer", "", "only write to this quiet `room`, for the crowd's process")
	f.Lookup("quiet-writer").Hidden = true
	f.DurationVar(&c.Over, "over", 10*time.Second, "time over which the votes are spread; 0: all at once")
	f.StringVar(&halfWay, "half-way", "", "`command` to run half way through the votes, such as a kill of the leader")
	return cmd
}

func (c *Crowd) check() error {
	switch {
	case c.People < 1 || c.People > maxBenchConnections:
		return cli.Usagef("--people is %d, want 1 to %d", c.People, maxBenchConnections)
	case crowdLoads[c.Load] == nil, c.Load == "qa" && c.Token == nil: // the command has no tokens for people
		return cli.Usagef("--load is %q, want tally, object or lock", c.Load)
	case c.Over < 0 || c.Over > maxBenchTime:
		return cli.Usagef("--over is %v, want 0 to %v", c.Over, maxBenchTime)
	}
	return nil
}

// Run plays the crowd on a cluster. tokenFile has the caller's own token, and is "" for a cluster without tokens.
func (c Crowd) Run(ctx context.Context, servers []string, tokenFile string) (*PollReport, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	b := benchAt(servers, loadFlags{})
	b.TokenFile = tokenFile
	return b.crowd(ctx, &c)
}

func (b *bench) crowd(ctx context.Context, c *Crowd) (_ *PollReport, err error) {
	rooms, err := b.openRooms(ctx, 2)
	if err != nil {
		return nil, err
	}
	r := &crowdRun{Crowd: c, room: rooms.names[0], clients: make([]*client.Client, c.People), result: Result(c.People)}
	r.operator = rooms.http
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		err = errors.Join(err, r.undoAll(), rooms.close()) // first, so that the people need not leave one by one
		cancel()
		r.closeClients()
	}()
	if r.cfg, err = b.Config(); err != nil {
		return nil, err
	}
	own, err := client.Dial(ctx, r.cfg)
	if err != nil {
		return nil, err
	}
	rooms.clients = append(rooms.clients, own)
	if r.host, err = own.Join(ctx, r.room, client.JoinOptions{}); err != nil {
		return nil, err
	}
	c.Patience, c.Prepare = b.Patience, r.dial
	if c.QuietRoom && len(c.QuietCommand) > 0 {
		if c.quietWriter, err = startQuietWriter(ctx, c.QuietCommand, rooms.names[1]); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, c.quietWriter.close()) }()
	} else if c.QuietRoom {
		if c.Quiet, err = joinQuietRoom(ctx, own, rooms.names[1]); err != nil {
			return nil, err
		}
	}
	if c.Nodes == nil {
		c.Nodes = usageFromMetrics(ctx, r.cfg)
	}
	if err := crowdLoads[c.Load](r, ctx); err != nil {
		return nil, fmt.Errorf("prepare the room: %w", err)
	}
	report, err := c.Poll.Run(ctx)
	if err == nil && r.judge != nil {
		err = r.judge(ctx, report)
	}
	return report, err
}

// undoAll works also after Ctrl-C.
func (r *crowdRun) undoAll() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.Patience)
	defer cancel()
	for _, undo := range slices.Backward(r.undo) {
		err = errors.Join(err, undo(ctx))
	}
	return err
}

// dial makes the client of a person.
func (r *crowdRun) dial(ctx context.Context, p *Person) (err error) {
	cfg := r.cfg
	if cfg.DialContext = p.Dial; r.Token != nil {
		token, err := r.Token(p.Number)
		if err != nil {
			return err
		}
		cfg.Token = func(context.Context) (string, error) { return token, nil }
	}
	r.clients[p.Number], err = client.Dial(ctx, cfg)
	return err
}

func (r *crowdRun) closeClients() {
	_ = InParallel(len(r.clients), func(i int) error {
		if r.clients[i] != nil {
			r.clients[i].Close()
		}
		return nil
	})
}
