package watch

import "testing"

func TestTallyMemory_ALargeHolderLeavesSlackForASmallOne(t *testing.T) {
	var m tallyMemory
	m.pool.Max = 32 << 20
	tallyOf := func(caller string, bytes int) *sharedTally {
		held := &sharedTally{payer: &watchedTally{stream: &Stream{caller: caller}}}
		m.pool.Set(&held.memory, caller, bytes)
		return held
	}
	large, small := tallyOf("mallory", 31<<20), tallyOf("ada", 8<<10)
	for m.hasSlack(large, freeTallyBytes) { // its tallies displace each other, and their feeds are slow to free them
		m.unsettled += freeTallyBytes
	}
	if used := m.pool.Used() + m.unsettled; used > 40<<20 || !m.hasSlack(small, 100<<10) {
		t.Errorf("with %d MiB in use, the small tally may grow: %v", used>>20, m.hasSlack(small, 100<<10))
	}
	m.unsettled = m.pool.Max + 1<<20
	if m.hasSlack(small, freeTallyBytes) {
		t.Error("small tallies have no bound")
	}
}
