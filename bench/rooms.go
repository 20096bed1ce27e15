package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"conclave/cmd/conclave/load"
)

// idleReaders is how many readers follow the quiet rooms.
const idleReaders = 10

// roomsRun has the figures of one system with some number of rooms.
type roomsRun struct {
	System string `json:"system"`
	Rooms  int    `json:"rooms"`

	FirstCopyMs float64 `json:"first_copy_ms"` // the median
	Alone       figures `json:"puts_without_reader"`
	Delay       figures `json:"write_to_reader"` // its CPU is that of the puts with a reader

	// The CPU time of all nodes, in percent of one core, without readers and with idleReaders.
	Idle        float64 `json:"idle_percent"`
	IdleReaders float64 `json:"idle_readers_percent"`
}

// benchRooms compares the stream of all rooms with a prefix to etcd's watch of a prefix.
func benchRooms(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("rooms", flag.ExitOnError)
	sizes := flags.String("rooms", "1000,10000", "comma-separated `numbers` of rooms")
	against := flags.String("systems", "conclave,etcd",
		"comma-separated `systems`; NAME=PATH is another build of Conclave")
	measure := flags.Duration("duration", 9*time.Second, "how long each load is measured")
	raw := flags.String("raw", "results/rooms.json", "`file` for the results")
	page := flags.String("page", "", "Markdown `file` for the table, between the markers of this program; empty: stdout")
	if err := flags.Parse(args); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "conclave-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	systems, err := build(work, strings.Split(*against, ","), nil)
	if err != nil {
		return err
	}
	var runs []roomsRun
	for size := range strings.SplitSeq(*sizes, ",") {
		rooms, err := strconv.Atoi(size)
		if err != nil || rooms < 1 {
			return fmt.Errorf("-rooms: %q is no number of rooms", size)
		}
		for _, s := range systems {
			run := roomsRun{System: s.name, Rooms: rooms}
			err := once(ctx, work, s.defaults, 5*time.Minute, func(ctx context.Context, r *running) error {
				return run.measure(ctx, r, *measure)
			})
			if err != nil {
				return fmt.Errorf("%d rooms on %s: %w", rooms, s.name, err)
			}
			log.Printf("%+v", run)
			runs = append(runs, run)
		}
	}
	if err := save(runs, *raw); err != nil {
		return err
	}
	return writePage(*page, "<!-- rooms: begin -->", "<!-- rooms: end -->", roomsTable(runs, systems))
}

func (run *roomsRun) measure(ctx context.Context, r *running, d time.Duration) error {
	var apps []tenantApp // the writer, and a reader at each node
	for node := range 1 + nodes {
		a, err := r.dialApp(ctx, 0, appClient{node: node})
		if err != nil {
			return err
		}
		defer a.close()
		tenant, ok := a.(tenantApp)
		if !ok {
			return errUnsupported
		}
		apps = append(apps, tenant)
	}
	t := tenantRun{running: r, rooms: run.Rooms, writer: apps[0], readers: apps[1:]}
	_, err := appRun{}.each(t.rooms, func(room int) error { return t.writer.openRoom(ctx, room) })
	if err == nil {
		run.FirstCopyMs, err = t.firstCopy(ctx)
	}
	if err == nil {
		_, _, err = t.write(ctx, time.Second) // warms up
	}
	if err == nil {
		run.Alone, run.Delay, err = t.delays(ctx, d)
	}
	if err == nil {
		run.Idle, err = t.idle(ctx, 0, d)
	}
	if err == nil {
		run.IdleReaders, err = t.idle(ctx, idleReaders, d)
	}
	return err
}

// tenantRun is a cluster with the rooms of one tenant.
type tenantRun struct {
	*running
	rooms   int
	writer  tenantApp
	readers []tenantApp
}

// follow starts a reader, and returns when it has all rooms.
func (t tenantRun) follow(ctx context.Context, i int, changed func(value []byte)) (stop func() error, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	copied, ended := make(chan int, 1), make(chan error, 1)
	go func() { ended <- t.readers[i%nodes].followRooms(ctx, func(rooms int) { copied <- rooms }, changed) }()
	stop = func() error {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			return err
		}
		return nil
	}
	select {
	case err := <-ended:
		cancel()
		return nil, err
	case rooms := <-copied:
		if rooms != t.rooms {
			return nil, errors.Join(fmt.Errorf("the first copy has %d rooms, want %d", rooms, t.rooms), stop())
		}
		return stop, nil
	}
}

func (t tenantRun) firstCopy(ctx context.Context) (medianMs float64, _ error) {
	var times []float64
	for i := range 3 * nodes {
		begin := time.Now()
		stop, err := t.follow(ctx, i, func([]byte) {})
		if err != nil {
			return 0, err
		}
		times = append(times, 1000*time.Since(begin).Seconds())
		if err := stop(); err != nil {
			return 0, err
		}
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// write starts independent puts in all rooms in turn, and returns them with the nodes' CPU time.
func (t tenantRun) write(ctx context.Context, d time.Duration) ([]timed, time.Duration, error) {
	loop := openLoop{begin: time.Now(), end: time.Now().Add(d), every: time.Second / arrivals, random: true}
	var putting errgroup.Group
	putting.Go(func() error {
		return loop.run(ctx, arrivalLanes, func(_, n int) error {
			return t.writer.putInRoom(ctx, n%t.rooms, valueOf(time.Now().UnixNano()))
		})
	})
	spent, _, err := t.spent(ctx, loop.begin, loop.end)
	err = errors.Join(putting.Wait(), err)
	return loop.puts(), spent, err
}

// delays alternates between writes without a reader and with one at each node in turn, because a follower learns of a
// commit later than the leader.
func (t tenantRun) delays(ctx context.Context, d time.Duration) (alone, delay figures, _ error) {
	var unread []timed
	var spentAlone, spentRead time.Duration
	delays := new(load.Times)
	for node := range nodes {
		puts, spent, err := t.write(ctx, d/nodes)
		if err != nil {
			return alone, delay, err
		}
		unread, spentAlone = append(unread, puts...), spentAlone+spent
		if spent, err = t.writeAndRead(ctx, node, d/nodes, delays); err != nil {
			return alone, delay, err
		}
		spentRead += spent
	}
	_, alone = tellApart(unread, nil)
	delay = summarize(delays)
	return alone.costing(spentAlone, alone.Count), delay.costing(spentRead, delay.Count), nil
}

// writeAndRead notes the delay of each put, and fails unless the reader gets all of them.
func (t tenantRun) writeAndRead(
	ctx context.Context, node int, d time.Duration, delays *load.Times,
) (spent time.Duration, _ error) {
	before, _ := delays.Summary()
	stop, err := t.follow(ctx, node, func(value []byte) {
		if sent, ok := timeIn(value); ok {
			delays.Note(0, time.Since(time.Unix(0, sent)))
		}
	})
	if err != nil {
		return 0, err
	}
	puts, spent, err := t.write(ctx, d)
	if err == nil {
		err = eventually(ctx, "wait for the reader", func(context.Context) error {
			if count, _ := delays.Summary(); int(count-before) != len(puts) {
				return fmt.Errorf("it has %d of %d puts", count-before, len(puts))
			}
			return nil
		})
	}
	return spent, errors.Join(err, stop())
}

// idle returns the nodes' CPU time with some readers and no writes, in percent of one core.
func (t tenantRun) idle(ctx context.Context, readers int, d time.Duration) (percent float64, err error) {
	for i := range readers {
		stop, failed := t.follow(ctx, i, func([]byte) {})
		if failed != nil {
			return 0, failed
		}
		defer func() { err = errors.Join(err, stop()) }()
	}
	begin := time.Now().Add(time.Second)
	spent, _, err := t.spent(ctx, begin, begin.Add(d))
	return 100 * spent.Seconds() / d.Seconds(), err
}

func roomsTable(runs []roomsRun, systems []*system) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s with %s", time.Now().UTC().Format(time.DateOnly), machine())
	for _, s := range systems {
		fmt.Fprintf(&b, ", %s %s", s.name, s.version)
	}
	b.WriteString(".\n\n| rooms | system | first copy, ms | write to reader, p50 (p99) in ms " +
		"| put without a reader, p50 in ms | nodes' CPU time per put without → with a reader, µs " +
		"| idle nodes without → with ten readers, % of a core |\n| ---: | --- | ---: | ---: | ---: | ---: | ---: |\n")
	for _, r := range runs {
		fmt.Fprintf(&b, "| %d | %s | %.0f | %.1f (%.1f) | %.1f | %.0f → %.0f | %.1f → %.1f |\n", r.Rooms, r.System,
			r.FirstCopyMs, r.Delay.P50, r.Delay.P99, r.Alone.P50, r.Alone.CPU, r.Delay.CPU, r.Idle, r.IdleReaders)
	}
	return b.String()
}
