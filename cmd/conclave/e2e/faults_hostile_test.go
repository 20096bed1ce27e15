package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// Hostile clients do the worst that the limits allow, in a room of their own, and
// honest ones write, watch and join in another. None of them may be refused anything.
// How much longer their writes take than on the quiet cluster is printed. FACTOR=3 makes
// a greater ratio a failure, which `make faults` does. The suite judges only what is
// counted, since times depend on the machine. The memory of each node must stay below mostMemory.

// hostileLoad works until its context ends.
type hostileLoad struct {
	name string
	load func(h *hostility)
}

var hostile = []hostileLoad{
	{"computed lists", (*hostility).lists},
	{"computed objects", (*hostility).objects},
	{"a lock that many wait to share", (*hostility).sharers},
	{"wide transactions", (*hostility).wideTransactions},
	{"keys that expire together", (*hostility).expiries},
	{"bodies that stop before their last byte", (*hostility).stalledBodies},
	{"frames that stop before their last byte", (*hostility).stalledFrames},
	{"answers that nobody reads", (*hostility).unreadAnswers},
	{"heads of requests that never end", (*hostility).endlessHeads},
	{"reads and metrics as fast as possible", (*hostility).reads},
	{"hundreds of requests in a row", (*hostility).pipelines},
	{"peers that come and go", (*hostility).visits},
	{"rooms with thousands of stores", (*hostility).emptyStores},
	{"appends that are to be remembered", (*hostility).appends},
	{"keys that expire in a year, and are deleted", (*hostility).lateExpiries},
	{"messages to a thousand names", (*hostility).recipients},
	{"rooms full of data", (*hostility).rooms}, // the last one: it uses up what the address may hold
}

// requestMemory is the nodes' --request-memory, in MiB, and stateBytes what all rooms may
// hold together. mostMemory is what a node may have resident: four times stateBytes for
// the rooms and their recent events, twice requestMemory for requests and answers, 128
// KiB for each of its hostile connections, and 75 MB for the rest. All of it counts
// one and a half times, for uncollected garbage.
const (
	requestMemory = 32
	stateBytes    = 96 << 20
	mostMemory    = (4*stateBytes + 2*requestMemory<<20 + crowdSize/3*128<<10 + 75_000_000) * 3 / 2
)

// Clients do the worst that the limits allow. Clients of another room must not be refused or wait long, and the memory
// of each node must stay within its bound.
func TestG12_faults_of_hostile_clients(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	if raceEnabled {
		t.Skip("the race detector makes the nodes ten times slower: make test-hostile runs this one without it")
	}
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has all addresses of 127.0.0.0/8: the hostile clients need one of their own")
	}
	c := startCluster(t, 3, "--request-memory", fmt.Sprint(requestMemory), "--bytes-out-per-s", fmt.Sprint(8<<20))
	if _, stderr, code := c.conclave(c.urls(0), "cluster", "limits", "--bytes", fmt.Sprint(stateBytes)); code != 0 {
		t.Fatal(stderr)
	}
	honest := c.join("honest", 0)
	watching, err := c.join("honest", 1).Mirror(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	length := time.Duration(rounds(t, 3)) * time.Second
	loads := hostile
	if os.Getenv("ROUNDS") == "" {
		seed, _ := strconv.ParseUint(os.Getenv("SEED"), 10, 64)
		some := rand.New(rand.NewPCG(seed, 0)).Perm(len(hostile) - 1)
		loads = append(hostile[:0:0], hostile[some[0]], hostile[some[1]], hostile[len(hostile)-1])
		t.Logf("three of %d loads: make test-hostile runs them all", len(hostile))
	}
	for i, kind := range loads {
		t.Run(kind.name, func(t *testing.T) {
			quiet := writesOf(t, honest, length, func() bool { return true })

			room := fmt.Sprint("hostile-", i)
			h := attack(t, c, kind.name, room)
			defer func() {
				h.end()
				_ = c.http(0).EndRoom(t.Context(), room) // what it holds counts for the next load; some have ended it
			}()
			if !within(patience, func() bool { return h.rounds.Load() > 0 || h.over() }) || h.over() {
				t.Fatal("the load does not begin")
			}
			before := h.rounds.Load()
			ctx, stop := context.WithCancel(t.Context())
			guests := &hostility{t: t, c: c, ctx: ctx, from: "127.0.0.1", room: "honest"}
			guests.done.Go(guests.visitOften)
			loaded := writesOf(t, honest, length,
				func() bool { return h.rounds.Load() > before && guests.rounds.Load() > 0 })
			for _, n := range c.nodes {
				resident := n.gauge("process_resident_memory_bytes")
				t.Logf("%s has %.0f MiB resident", n.id, resident/(1<<20))
				if resident > mostMemory {
					t.Errorf("that is more than %d MiB", mostMemory>>20)
				}
			}
			stop()
			guests.close()
			h.end()
			refusal := "as it should"
			if other := guests.other.Load(); other != nil {
				refusal = *other
			}
			if guests.other.Load() != nil || guests.limited.Load() > 0 {
				t.Errorf("honest guests: %d requests were rate_limited, and one was answered %v", guests.limited.Load(), refusal)
			}
			last, err := honest.Get(t.Context(), "k")
			if err != nil {
				t.Fatal(err)
			}
			eventually(t, "the watcher has the last write", func() bool {
				e, ok := watching.Get("k")
				return ok && e.Rev >= last.Rev
			})

			ratio := float64(loaded.p(99)) / float64(quiet.p(99))
			t.Logf("%s: p99 is %.1f times that of the quiet cluster\n  quiet:  %v\n  loaded: %v\n  hostile clients: %s",
				kind.name, ratio, quiet, loaded, h.summary)
			if most := factor(t); most > 0 && ratio > most {
				t.Errorf("p99 is %v, more than %v times the quiet one", loaded.p(99), most)
			}
		})
	}
}

// factor is the ratio of p99 that is allowed beside a hostile load, 0 if times are not judged.
func factor(t *testing.T) float64 {
	text := os.Getenv("FACTOR")
	if text == "" {
		return 0
	}
	factor, err := strconv.ParseFloat(text, 64)
	if err != nil || factor < 1 {
		t.Fatalf("FACTOR: want a number of 1 or more, got %q", text)
	}
	return factor
}

// latencies are sorted.
type latencies []time.Duration

func (l latencies) p(percent int) time.Duration {
	if len(l) == 0 { // the test has failed already
		return 0
	}
	return l[(len(l)*percent+99)/100-1]
}

func (l latencies) String() string {
	return fmt.Sprintf("%d writes, p50 %.1f ms, p99 %.1f ms, longest %.1f ms", len(l), ms(l.p(50)), ms(l.p(99)), ms(l.p(100)))
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// writesOf has a client write 21 times a second, whether or not it was answered, for some time and until enough returns
// true, and measures from when each write was due. A load that begins anew each second meets it at any moment.
func writesOf(t *testing.T, r *client.Room, length time.Duration, enough func() bool) latencies {
	t.Helper()
	const every = 47 * time.Millisecond
	var mu sync.Mutex
	var all latencies
	var done sync.WaitGroup
	begun := time.Now()
	for due := begun; !t.Failed() && (time.Since(begun) < length || !enough()); due = due.Add(every) {
		if time.Since(begun) > length+patience {
			t.Fatal("the hostile clients have come to a halt")
		}
		time.Sleep(time.Until(due))
		done.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), patience/3)
			defer cancel()
			_, err := r.Put(ctx, "k", due.UnixMilli())
			took := time.Since(due)
			mu.Lock()
			defer mu.Unlock()
			if all = append(all, took); err != nil {
				t.Errorf("a write of the honest client failed after %v: %v", took, err)
			}
		})
	}
	done.Wait()
	slices.Sort(all)
	return all
}

// txn is a transaction of n operations.
func txn(n int, op func(i int) string) string {
	var b strings.Builder
	b.WriteString(`"do":"txn","then":[`)
	for i := range n {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(op(i))
	}
	return b.String() + `]}`
}

// lists: a peer sends 30 transactions a second, which append 40 items one by one to a
// list of 45 kB, as far as they are not there, and take them out again.
func (h *hostility) lists() {
	p := h.peer(0)
	var list []string
	for i := range 4500 {
		list = append(list, fmt.Sprintf(`"i%06d"`, i))
	}
	p.ask(`"do":"put","key":"list","value":[` + strings.Join(list, ",") + `]}`)
	more := txn(40, func(i int) string {
		return fmt.Sprintf(`{"do":"append","key":"list","values":["n%02d"],"unique":true}`, i)
	})
	fewer := txn(40, func(i int) string { return fmt.Sprintf(`{"do":"remove","key":"list","values":["n%02d"]}`, i) })
	h.each(time.Second, func() {
		for range 15 {
			p.say(more)
			p.say(fewer)
		}
	})
}

// objects: three peers send 100 updates a second each to an object with 6,500 members.
func (h *hostility) objects() {
	var members []string
	for i := range 6500 {
		members = append(members, fmt.Sprintf(`"m%04d":0`, i%10_000))
	}
	object := `{` + strings.Join(members, ",") + `}`
	var all sync.WaitGroup
	for i := range 3 {
		all.Go(func() {
			p := h.peer(i)
			p.ask(`"do":"put","key":"object","value":` + object + `}`)
			n := 0
			h.each(10*time.Millisecond, func() {
				n++
				p.say(fmt.Sprintf(`"do":"update","key":"object","value":{"m%04d":%d}}`, n*37%6500, n%10))
			})
		})
	}
	all.Wait()
}

// sharers: 950 peers wait to share a lock that another holds alone, get it at once, and
// queue again.
func (h *hostility) sharers() {
	const many = 950
	keeper := h.peer(0)
	peers := make([]*rawPeer, many)
	for i := range peers {
		if peers[i] = h.peer(i); h.ctx.Err() != nil {
			return
		}
	}
	released := func(n int64) bool {
		return within(patience, func() bool { return h.ctx.Err() != nil || h.ok.Load() >= n }) && h.ctx.Err() == nil
	}
	h.each(time.Second, func() {
		held := keeper.ask(`"do":"acquire","key":"stage"}`)
		_, fence, _ := strings.Cut(held, `"fence":`)
		fence, _, _ = strings.Cut(fence, `}`)
		queued := h.waiting.Load()
		for _, p := range peers {
			p.say(`"do":"acquire","key":"stage","mode":"shared","wait_ms":60000}`)
		}
		if !within(patience, func() bool { return h.ctx.Err() != nil || h.waiting.Load() >= queued+many }) ||
			h.ctx.Err() != nil {
			return
		}
		before := h.ok.Load()
		keeper.say(`"do":"release","key":"stage","fence":` + fence + `}`)
		if released(before + 1 + many) {
			h.breakLock("stage")
		}
	})
}

// breakLock takes a lock from all who hold it.
func (h *hostility) breakLock(key string) {
	url := h.c.nodes[0].url() + "/v1/rooms/" + h.room + "/locks/default/" + key + "?break=true"
	r, err := http.NewRequestWithContext(h.ctx, http.MethodDelete, url, nil)
	if err == nil {
		var answer *http.Response
		if answer, err = http.DefaultClient.Do(r); err == nil {
			answer.Body.Close()
			if answer.StatusCode != http.StatusOK {
				err = fmt.Errorf("%s", answer.Status)
			}
		}
	}
	if err != nil {
		h.fail("break the lock: %v", err)
	}
}

// wideTransactions: a peer sends 100 transactions a second that put 128 keys each.
func (h *hostility) wideTransactions() {
	p := h.peer(0)
	var wide []string
	for i := range 7 {
		wide = append(wide, txn(128, func(j int) string { return fmt.Sprintf(`{"do":"put","key":"k%d","value":"%0100d"}`, i*128+j, i) }))
	}
	n := 0
	h.each(10*time.Millisecond, func() { p.say(wide[n%len(wide)]); n++ })
}

// expiries: 8,000 keys of eight stores end at the same time, again and again.
func (h *hostility) expiries() {
	p := h.peer(0)
	h.each(time.Second, func() {
		end := time.Now().Add(2 * time.Second)
		for at := 0; at < 8000 && h.ctx.Err() == nil; at += 125 {
			left := max(time.Until(end).Milliseconds(), 1000) // the least TTL
			p.say(txn(125, func(i int) string {
				return fmt.Sprintf(`{"do":"put","store":"s%d","key":"k%d","value":1,"ttl_ms":%d}`, at/1000, at+i, left)
			}))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Until(end))
	})
}
