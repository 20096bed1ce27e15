package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Poll is a load in which many people join, each acts once, and all wait for the result. It knows no particular system,
// so that the module bench can measure others with it.
type Poll struct {
	People     int
	Over       time.Duration // the votes are spread evenly over this time
	Patience   time.Duration // for a vote, and for the result
	JoinAtOnce int           // how many people are joining at any time; at least 64

	// Prepare is called for each person before the measurement begins. It may be nil.
	Prepare func(ctx context.Context, p *Person) error
	// Join connects a person through p.Dial, and returns how it votes. From then until ctx ends, it calls p.HasResult
	// when the person sees the exact result.
	Join func(ctx context.Context, p *Person) (vote func(context.Context) error, _ error)
	// HalfWay is called when half of the votes are due, and Close after the last one. Either may be nil.
	HalfWay, Close func(context.Context) error
	// Quiet is a write that has nothing to do with the poll. It is timed before and during the poll, unless it is nil.
	Quiet func(context.Context) error
	// Nodes has a function for each node that reads its use of resources.
	Nodes []func() (Usage, error)

	quietWriter *quietWriter // in place of Quiet
}

// Person is one participant of a Poll.
type Person struct {
	Number   int
	received atomic.Int64
	once     sync.Once
	doneAt   time.Time
	waiting  *sync.WaitGroup
}

// The quiet room gets quietRate writes per second, and has the cluster to itself for quietTime.
const (
	quietRate = 100
	quietTime = 2 * time.Second
)

// Choice returns what the person votes for.
func (p *Person) Choice() string { return [...]string{"pizza", "soup", "pizza"}[p.Number%3] }

// Result returns the exact counts of a poll.
func Result(people int) map[string]int {
	counts := map[string]int{}
	for i := range people {
		counts[(&Person{Number: i}).Choice()]++
	}
	return counts
}

// Dial opens a connection whose received bytes count for the person.
func (p *Person) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return countedConn{conn, &p.received}, nil
}

type countedConn struct {
	net.Conn
	received *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

// HasResult notes that the person sees the exact result. Only the first call has an effect.
func (p *Person) HasResult() {
	p.once.Do(func() {
		p.doneAt = time.Now()
		p.waiting.Done()
	})
}

// Run plays the poll. It fails if a vote fails, or if somebody does not get the result.
func (p *Poll) Run(ctx context.Context) (*PollReport, error) {
	var waiting sync.WaitGroup
	waiting.Add(p.People)
	people := make([]*Person, p.People)
	for i := range people {
		people[i] = &Person{Number: i, waiting: &waiting}
	}
	if p.Prepare != nil {
		if err := InParallel(p.People, func(i int) error { return p.Prepare(ctx, people[i]) }); err != nil {
			return nil, err
		}
	}
	takeReceived(people)
	report := &PollReport{People: p.People}
	stopQuiet := p.timeQuietRoom(ctx)
	if p.Quiet != nil || p.quietWriter != nil {
		wait(ctx, time.Now().Add(quietTime))
	}
	report.QuietP99BeforeMs = stopQuiet()

	stopUsage := watchUsage(p.Nodes)
	err := p.play(ctx, people, &waiting, report)
	report.Nodes = stopUsage()
	return report, err
}

func (p *Poll) play(ctx context.Context, people []*Person, waiting *sync.WaitGroup, report *PollReport) error {
	begun, stopQuiet := time.Now(), p.timeQuietRoom(ctx)
	votes := make([]func(context.Context) error, p.People)
	err := inParallel(p.People, max(p.JoinAtOnce, setUpAtOnce), func(i int) (err error) {
		votes[i], err = p.Join(ctx, people[i])
		return err
	})
	report.JoinSeconds = time.Since(begun).Seconds()
	report.QuietP99JoiningMs = stopQuiet()
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	joining := takeReceived(people)

	begun, stopQuiet = time.Now(), p.timeQuietRoom(ctx)
	defer func() { report.QuietP99VotingMs = stopQuiet() }()
	if err := p.vote(ctx, votes); err != nil {
		return err
	}
	lastVote := time.Now()
	report.VoteSeconds = lastVote.Sub(begun).Seconds()
	if p.Close != nil {
		if err := p.Close(ctx); err != nil {
			return err
		}
	}
	if err := p.awaitResult(ctx, people, waiting); err != nil {
		return err
	}
	for i, voting := range takeReceived(people) {
		report.ResultSeconds = max(report.ResultSeconds, people[i].doneAt.Sub(lastVote).Seconds())
		report.JoinBytes, report.VoteBytes = report.JoinBytes+joining[i], report.VoteBytes+voting
		report.MostBytes = max(report.MostBytes, joining[i]+voting)
		report.mostVoteBytes = max(report.mostVoteBytes, voting)
	}
	report.JoinBytes, report.VoteBytes = report.JoinBytes/int64(p.People), report.VoteBytes/int64(p.People)
	return nil
}

// vote sends each vote when it is due, however slow the earlier ones are.
func (p *Poll) vote(ctx context.Context, votes []func(context.Context) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	limited, cancel := context.WithTimeout(ctx, p.Over+p.Patience)
	defer cancel()
	var all sync.WaitGroup
	start := func(what string, f func(context.Context) error) {
		all.Go(func() {
			if err := f(limited); err != nil {
				fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	begun := time.Now()
	for i, vote := range votes {
		if !wait(ctx, begun.Add(p.Over/time.Duration(len(votes))*time.Duration(i))) {
			break
		}
		if i == len(votes)/2 && p.HalfWay != nil {
			start("half way", p.HalfWay)
		}
		start("vote", vote)
	}
	all.Wait()
	return context.Cause(ctx)
}

func (p *Poll) awaitResult(ctx context.Context, people []*Person, waiting *sync.WaitGroup) error {
	ctx, cancel := context.WithTimeout(ctx, p.Patience)
	defer cancel()
	var missing atomic.Int64
	stop := context.AfterFunc(ctx, func() {
		for _, person := range people {
			person.once.Do(func() { missing.Add(1); waiting.Done() })
		}
	})
	defer stop()
	if waiting.Wait(); missing.Load() > 0 {
		return errors.Join(fmt.Errorf("%d people have not got the exact result", missing.Load()), ctx.Err())
	}
	return nil
}

// takeReceived returns how many bytes each person has received since the last call.
func takeReceived(people []*Person) []int64 {
	bytes := make([]int64, len(people))
	for i, p := range people {
		bytes[i] = p.received.Swap(0)
	}
	return bytes
}

// timeQuietRoom writes to the quiet room until stop is called, which returns the p99 in ms.
func (p *Poll) timeQuietRoom(ctx context.Context) (stop func() float64) {
	if p.quietWriter != nil {
		return p.quietWriter.measure()
	}
	if p.Quiet == nil {
		return func() float64 { return 0 }
	}
	pacing, cancel := context.WithCancel(ctx)
	var times Times
	var running sync.WaitGroup
	running.Go(func() {
		pacer := Pacer{Start: time.Now(), Rate: quietRate}
		_ = pacer.Run(pacing, quietRate, time.Now().Add(maxBenchTime), func(lane int, due time.Time) error {
			limited, cancel := context.WithTimeout(ctx, p.Patience)
			defer cancel()
			took := p.Patience // what a failed write counts
			if p.Quiet(limited) == nil {
				took = time.Since(due)
			}
			times.Note(lane, took)
			return nil
		})
	})
	return func() float64 {
		cancel()
		running.Wait()
		_, latency := times.Summary()
		return latency.P99 / 1000
	}
}
