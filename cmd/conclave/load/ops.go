package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// putWork puts the worker's own key.
func putWork() *work {
	return &work{name: "put", rows: []string{"put"}, do: func(ctx context.Context, wk *worker) error {
		if _, err := wk.room.Put(ctx, wk.key, wk.value); err != nil {
			return err
		}
		wk.took("put")
		return nil
	}}
}

// getWork reads the worker's own key.
func getWork(name string, opts ...client.ReadOption) *work {
	return &work{name: name, rows: []string{name}, prepare: putOwn, do: func(ctx context.Context, wk *worker) error {
		if _, err := wk.room.Get(ctx, wk.key, opts...); err != nil {
			return err
		}
		wk.took(name)
		return nil
	}}
}

func putOwn(ctx context.Context, wk *worker) error {
	_, err := wk.room.Put(ctx, wk.key, wk.value)
	return err
}

// casWork compares and sets one of a few keys, for which all peers of a room compete. A refusal tells the key's current
// revision, for the next attempt.
func casWork(keys int) *work {
	return &work{name: "cas", rows: []string{"won", "lost"}, do: func(ctx context.Context, wk *worker) error {
		key := "hot-" + strconv.Itoa(wk.number%keys)
		done, err := wk.room.Put(ctx, key, wk.value, client.IfRev(wk.rev))
		var now *client.ConflictError
		if errors.As(err, &now) {
			wk.rev = now.Rev
			wk.took("lost")
			return nil
		}
		if err != nil {
			return err
		}
		wk.rev = done.Rev
		wk.took("won")
		return nil
	}}
}

// txnWork puts some keys of the worker in one transaction, on the condition that the first one exists.
func txnWork(puts int) *work {
	keys := func(wk *worker, i int) string { return fmt.Sprintf("%s-%d", wk.key, i) }
	return &work{
		name: "txn", rows: []string{"txn"},
		prepare: func(ctx context.Context, wk *worker) error {
			_, err := wk.room.Put(ctx, keys(wk, 0), wk.value)
			return err
		},
		do: func(ctx context.Context, wk *worker) error {
			t := wire.Txn{If: []wire.Cond{client.Exists(keys(wk, 0))}}
			for i := range puts {
				t.Then = append(t.Then, client.PutOp(keys(wk, i), wk.value))
			}
			done, err := wk.room.Txn(ctx, t)
			if err == nil && !done.Applied {
				err = wire.Errorf(wire.Internal, "the condition of a transaction failed, although key %q exists",
					keys(wk, 0))
			}
			if err != nil {
				return err
			}
			wk.took("txn")
			return nil
		},
	}
}

// lockWork takes and releases a lock: the worker's own, or one that all workers of a room want.
func lockWork(hot bool) *work {
	return &work{name: "lock", rows: []string{"lock", "unlock"}, do: func(ctx context.Context, wk *worker) error {
		key := "hot"
		if !hot {
			key = wk.key
		}
		held, err := wk.room.Lock(ctx, key)
		if err != nil {
			return err
		}
		wk.took("lock")
		if err := held.Unlock(ctx); err != nil {
			return err
		}
		wk.took("unlock")
		return nil
	}}
}

// mixedWorks returns what `bench mixed` can mix, in the order of its report.
func mixedWorks() []*work {
	return []*work{
		getWork("get"), getWork("get-stale", client.Stale()), putWork(), casWork(1), txnWork(defaultPuts),
		lockWork(false),
	}
}

// usualMix is mostly reads, as apps are.
var usualMix = map[string]int{"get": 40, "get-stale": 20, "put": 30, "cas": 4, "txn": 3, "lock": 3}

// maxWeight bounds a part of a mix.
const maxWeight = 1_000_000

// mixWork selects an operation at random each time, with the weights of the mix.
func mixWork(mix map[string]int) (*work, error) {
	var (
		names []string
		parts []*work
		upTo  []int // sums of the weights
		sum   int
	)
	all := &work{name: "mixed"}
	for _, w := range mixedWorks() {
		names = append(names, w.name)
		weight, ok := mix[w.name]
		if weight < 0 || weight > maxWeight {
			return nil, cli.Usagef("--mix: %s=%d, want 0 to %d", w.name, weight, maxWeight)
		}
		if !ok || weight == 0 {
			continue
		}
		sum += weight
		parts, upTo = append(parts, w), append(upTo, sum)
		all.rows = append(all.rows, w.rows...)
	}
	for name := range mix {
		if !slices.Contains(names, name) {
			return nil, cli.Usagef("--mix: there is no %q, want %s", name, strings.Join(names, ", "))
		}
	}
	if sum == 0 {
		return nil, cli.Usagef("--mix: want at least one weight above 0")
	}
	all.prepare = func(ctx context.Context, wk *worker) error {
		for _, w := range parts {
			if w.prepare == nil {
				continue
			}
			if err := w.prepare(ctx, wk); err != nil {
				return err
			}
		}
		return nil
	}
	all.do = func(ctx context.Context, wk *worker) error {
		w := parts[draw(wk.random, upTo)]
		wk.errRow = w.rows[0]
		return w.do(ctx, wk)
	}
	return all, nil
}

// draw selects the index of a part at random, by its weight.
func draw(random *rand.Rand, upTo []int) int {
	n := random.IntN(upTo[len(upTo)-1])
	return slices.IndexFunc(upTo, func(sum int) bool { return n < sum })
}

// newBenchPut makes `bench put`.
func newBenchPut(b *bench) *cobra.Command {
	var c loadFlags
	cmd := &cobra.Command{
		Use:   "put",
		Short: "Put keys: each request in flight has its own key",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return b.load(cmd, c, putWork()) },
	}
	c.flags(cmd, 256, 16)
	return cmd
}

// newBenchGet makes `bench get`.
func newBenchGet(b *bench) *cobra.Command {
	var c loadFlags
	var stale bool
	cmd := &cobra.Command{
		Use:   "get",
		Short: "Read keys: linearizable, or with --stale from the node's own state",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if stale {
				return b.load(cmd, c, getWork("get-stale", client.Stale()))
			}
			return b.load(cmd, c, getWork("get"))
		},
	}
	c.flags(cmd, 64, 16)
	cmd.Flags().BoolVar(&stale, "stale", false, "read the node's own state, which may lag")
	return cmd
}

// maxHotKeys bounds --keys of cas, maxPuts --puts of txn: what the protocol allows.
const (
	maxHotKeys = 10_000
	maxPuts    = 128
)

// defaultPuts is how many keys a transaction puts.
const defaultPuts = 4

// newBenchCAS makes `bench cas`.
func newBenchCAS(b *bench) *cobra.Command {
	var c loadFlags
	var keys int
	cmd := &cobra.Command{
		Use:   "cas",
		Short: "Compare and set keys that all connections change",
		Long: `Put a key on the condition that it has not changed since this connection last saw it.
All connections of a room use the same few keys. "won" are puts that were applied,
"lost" are those that came too late.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if keys < 1 || keys > maxHotKeys {
				return cli.Usagef("--keys is %d, want 1 to %d", keys, maxHotKeys)
			}
			return b.load(cmd, c, casWork(keys))
		},
	}
	c.flags(cmd, 16, 1)
	cmd.Flags().IntVar(&keys, "keys", 1, "keys in each room")
	return cmd
}

// newBenchTxn makes `bench txn`.
func newBenchTxn(b *bench) *cobra.Command {
	var c loadFlags
	var puts int
	cmd := &cobra.Command{
		Use:   "txn",
		Short: "Run transactions of one condition and some puts",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if puts < 1 || puts > maxPuts {
				return cli.Usagef("--puts is %d, want 1 to %d", puts, maxPuts)
			}
			return b.load(cmd, c, txnWork(puts))
		},
	}
	c.flags(cmd, 64, 16)
	cmd.Flags().IntVar(&puts, "puts", defaultPuts, "keys that a transaction puts")
	return cmd
}

// newBenchLock makes `bench lock`.
func newBenchLock(b *bench) *cobra.Command {
	var c loadFlags
	var hot bool
	cmd := &cobra.Command{
		Use:   "lock",
		Short: "Take and release locks: each connection its own, or all the same one",
		Long: `Take a lock and release it, again and again. "lock" is the time until the lock is held.
With --hot that is mostly the wait for the other connections of the room.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if hot && c.inFlight != 1 {
				return cli.Usagef("--in-flight is %d, want 1 with --hot: a connection does not wait for its own lock",
					c.inFlight)
			}
			if hot && !cmd.Flags().Changed("rooms") {
				c.rooms = 1
			}
			return b.load(cmd, c, lockWork(hot))
		},
	}
	c.flags(cmd, 64, 16)
	cmd.Flags().BoolVar(&hot, "hot", false,
		"all connections of a room want the same lock; the default of --rooms is 1 then")
	return cmd
}

// newBenchMixed makes `bench mixed`.
func newBenchMixed(b *bench) *cobra.Command {
	var c loadFlags
	var mix map[string]int
	cmd := &cobra.Command{
		Use:     "mixed",
		Short:   "Run several operations at random, with the weights of --mix",
		Example: `  conclave bench mixed --mix get-stale=70,put=25,lock=5 --rate 2000`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			w, err := mixWork(mix)
			if err != nil {
				return err
			}
			return b.load(cmd, c, w)
		},
	}
	c.flags(cmd, 64, 16)
	cmd.Flags().StringToIntVar(&mix, "mix", usualMix, "`weights` of get, get-stale, put, cas, txn and lock")
	return cmd
}
