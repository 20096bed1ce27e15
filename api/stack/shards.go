package stack

import (
	"fmt"
	"time"

	"conclave/client"
)

// shards is how many locks two backends of a storm compete for. Each holds several, and renews them together.
const shards = 6

// ownShards lets two backends take each shard again and again, for longer than its lease. It returns a record for each.
func (w *world) ownShards() (records []*Record) {
	owners := []*backend{w.newBackend("owner0", 0), w.newBackend("owner1", 0)}
	for i := range shards {
		key, rec := fmt.Sprint("shard", i), new(Record)
		records = append(records, rec)
		for _, b := range owners {
			rng := w.rng(b.name + key)
			job := w.jobIn(rec, b.name, rng, 5*time.Second)
			w.working.Go(func() {
				for w.rest(upTo(rng, time.Second)) {
					ttl := oneOf(rng, time.Second, 2*time.Second, 2*time.Second)
					_ = b.WithLock(w.ctx, office, key, job, client.TTL(ttl), client.Wait(20*time.Second)) // checkHolders judges it
				}
			})
		}
	}
	return records
}
