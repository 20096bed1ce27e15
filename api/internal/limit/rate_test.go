package limit

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A level is compared with a bucket that counts its tokens, in exact steps.
func TestLevel_IsATokenBucket(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		q := Quota{PerS: []int{1, 20, 100, 1000}[random.IntN(4)], Burst: 1 + random.IntN(300)}
		every := time.Second / time.Duration(q.PerS)
		var l Level
		now, filled, tokens := time.Duration(0), time.Duration(0), q.Burst
		for step := range 2_000 {
			if random.IntN(4) == 0 {
				now += time.Duration(random.Int64N(int64(3 * every)))
			}
			for tokens < q.Burst && now-filled >= every {
				filled += every
				tokens++
			}
			if tokens == q.Burst {
				filled = now // what a full bucket is given is lost
			}
			next, wait := l.Take(now, q, 0)
			switch {
			case (wait == 0) != (tokens > 0):
				t.Fatalf("seed %d, step %d: wait %v with %d tokens", seed, step, wait, tokens)
			case wait == 0:
				tokens--
			case wait != filled+every-now || next != l:
				t.Fatalf("seed %d, step %d: wait %v, the next token comes after %v", seed, step, wait, filled+every-now)
			}
			l = next
		}
	}
}
