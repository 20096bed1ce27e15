package api

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"conclave/internal/memnet"
)

// Any follower may be the first to merge a frame, so these tests have several, and repeat themselves.
const mergingWatch = `"deltas":true,"interval_ms":10,"watch":[{"keys":["*"]},{"topics":["t"]}]`

func TestG8_AResumedWatcherSharesNoDeltaToAValueFromBefore(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		writer := s.join(sampleRoom, "")
		writer.must(nil, "put", `"key":"k","value":`+largeObject)
		var c *localCopy
		for range 4 {
			c = s.localCopy(sampleRoom, mergingWatch)
			c.catchUp()
		}
		resume := c.resume
		for n := range 20 {
			s.drop(c.wsClient)
			c = s.localCopy(sampleRoom, mergingWatch+","+resume(c.rev))
			c.catchUp()
			time.Sleep(50 * time.Millisecond)
			writer.must(nil, "patch", fmt.Sprintf(`"key":"k","merge":{"n":%d}`, n))
			time.Sleep(50 * time.Millisecond)
			if c.catchUp(); !c.hello.StreamResumed || c.deltas > 0 || !maps.Equal(c.values, valuesOf(s.session(sampleRoom), "")) {
				t.Fatalf("got %d deltas and %v, want the whole value", c.deltas, c.values)
			}
		}
	})
}

func TestG13_AMergedFrameWithAPrivateMessageIsNotShared(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		writer, ada, bob := s.join(sampleRoom, ""), s.localCopy(sampleRoom, mergingWatch), s.localCopy(sampleRoom, mergingWatch)
		for range 20 {
			time.Sleep(50 * time.Millisecond)
			writer.must(nil, "send", fmt.Sprintf(`"topic":"t","data":1,"to":{"peers":[%q]}`, ada.hello.Peer))
			writer.must(nil, "send", fmt.Sprintf(`"topic":"t","data":1,"to":{"peers":[%q]}`, ada.hello.Peer))
			writer.must(nil, "put", `"key":"k","value":1`)
		}
		ada.catchUp()
		if bob.catchUp(); len(ada.messages) != 40 || len(bob.messages) > 0 {
			t.Errorf("the recipient got %d messages, and somebody else %d", len(ada.messages), len(bob.messages))
		}
	})
}

func TestG7_MergingKeepsEqualKeysOfTwoStores(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newSocketServer(t, unhurried())
		writer, c := s.join(sampleRoom, ""), s.localCopy(sampleRoom, `"interval_ms":10,"watch":[{}]`)
		c.catchUp()
		writer.must(nil, "txn", `"then":[{"do":"put","store":"a","key":"k","value":1},{"do":"put","store":"b","key":"k","value":2}]`)
		if f := c.nextEvents(); len(f.Events) != 2 {
			t.Errorf("got %s, want both puts", f.raw)
		}
	})
}
