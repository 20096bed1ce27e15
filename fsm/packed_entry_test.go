package fsm

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Fields are set by reflection, so the test also sets those that are added later.
func TestPack_KeepsEveryField(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := &Entry{Value: make([]byte, rapid.SampledFrom([]int{1, maxPackedBytes, 1 << 16}).Draw(t, "size"))}
		store := strings.Repeat("s", rapid.SampledFrom([]int{0, 7, maxPackedNames, 256}).Draw(t, "store"))
		for range 30 {
			p := pack(store, e)
			got := p.entry()
			peeked, in := p.peek()
			if !reflect.DeepEqual([]any{got, &peeked, in, p.key(), p.rev()}, []any{e, e, store, e.Key, e.Rev}) {
				t.Fatalf("got %+v in %q, want %+v in %q", got, in, e, store)
			}
			if !p.gave(got) || pack(store, e).gave(got) {
				t.Fatal("an equal entry is not told apart from the same one")
			}
			setAMember(t, reflect.ValueOf(rapid.SampledFrom([]any{e, &e.By}).Draw(t, "part")).Elem())
		}
	})
}

func TestPack_AnEntryAndItsUnreadEventTakeLessThanIsCounted(t *testing.T) {
	const rooms, keys = 20, 900
	d := newDriven(t)
	before := heapBytes()
	for room := range rooms {
		op := Operation{Kind: OpMerge}
		for key := range keys {
			op.Set = append(op.Set, KeyValue{fmt.Sprintf("key/%06d", key), fmt.Appendf(nil, `"%254d"`, key)})
		}
		name := fmt.Sprint("r", room)
		d.m.Apply(d.commands(openRoom(name), single(name, Caller{Kind: CallerServer, Address: "10.0.0.1"}, op)))
		d.published = nil
	}
	held, _ := d.m.View().Totals()
	if heap := int(heapBytes()) - int(before); heap > held.Bytes || held.Bytes < rooms*keys*256 {
		t.Errorf("%d bytes of memory for %d that are counted", heap, held.Bytes)
	}
	runtime.KeepAlive(d)
}

func TestCost_ARefusedDeleteByPrefixPaysForItsEntries(t *testing.T) {
	w := newWorld(t)
	w.must(openRoom("r")) // with ten entries
	r := w.one(single("r", Caller{Owner: "o"}, Operation{Kind: OpDeletePrefix, Fences: []KeyFence{{"key-0", 1}}}))
	if r.Refusal == nil || r.Cost < 10*entryCost {
		t.Errorf("it costs %d: %+v", r.Cost, r.Refusal)
	}
}
