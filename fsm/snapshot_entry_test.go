package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Fields are set by reflection, so the test also sets those that are added later.
func TestSnapshot_EntriesAreCodedAsByTheLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := &Entry{Key: "k", Value: []byte("1")}
		for range 30 {
			var got, want recordWriter
			got.entry(recordEntry, pack("s", e))
			want.record(recordEntry, &entryRecord{"s", *e})
			if !bytes.Equal(got.pending, want.pending) {
				t.Fatalf("got  %x\nwant %x", got.pending, want.pending)
			}
			data := want.body.Bytes()
			var read entryRecord
			if got.byHand.out != nil && (!new(decoder).entryRecord(data, &read) || !reflect.DeepEqual(&read.Entry, e)) {
				t.Fatalf("read %+v, want %+v", read, e)
			}
			data[rapid.IntRange(0, len(data)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "damage")
			var x, y entryRecord
			if new(decoder).entryRecord(data, &y) && (decMode.Unmarshal(data, &x) != nil || !reflect.DeepEqual(x, y)) {
				t.Fatalf("%x: read %+v, and the library %+v", data, y, x)
			}
			setAMember(t, reflect.ValueOf(rapid.SampledFrom([]any{e, &e.By}).Draw(t, "part")).Elem())
		}
	})
}

func TestSnapshot_OfRaftHasACRCOnlyUnderRules7(t *testing.T) {
	for _, rules := range []int{SixthRules, snapshotsHaveACRC} {
		w := newWorldAt(t, rules)
		w.must(single("r", w.joined("r"), putOp("k", "1")))
		var file bytes.Buffer
		must(0, w.s.Publish().WriteRaftSnapshot(&file))
		data, hash := file.Bytes(), w.hash()
		if sha := bytes.HasSuffix(data, hash[:]); sha != (rules == SixthRules) {
			t.Errorf("rules %d: it ends with a SHA-256: %v", rules, sha)
		}
		if must(ReadSnapshot(bytes.NewReader(data))).Publish().Hash() != hash {
			t.Errorf("rules %d: another state was read", rules)
		}
		for i := range data {
			data[i] ^= 1
			if _, err := ReadSnapshot(bytes.NewReader(data)); err == nil {
				t.Errorf("rules %d: damage at byte %d is not noticed", rules, i)
			}
			data[i] ^= 1
		}
	}
}

func TestView_IsReadFromMoreChunksThanFitInMemory(t *testing.T) {
	w := newWorld(t)
	for room := range 8 * maxChunks {
		name := fmt.Sprint("r", room)
		w.must(openRoom(name))
		for key := range 8 {
			value := fmt.Sprintf(`"%d %d %s"`, room, key, strings.Repeat("x", chunkBytes/32))
			w.must(single(name, Caller{Kind: CallerServer}, putOp(fmt.Sprint("key", key), value)))
		}
	}
	var file bytes.Buffer
	must(0, w.s.Publish().WriteRaftSnapshot(&file))
	if must(ReadSnapshot(bytes.NewReader(file.Bytes()))).Publish().Hash() != w.hash() {
		t.Error("another state was read")
	}
	twice := bytes.NewReader(bytes.Replace(file.Bytes(), []byte("key1"), []byte("key0"), 1))
	if _, err := ReadSnapshot(twice); !errors.Is(err, errOrder) || twice.Len() == 0 {
		t.Errorf("an early record that comes twice: got %v, with %d bytes unread", err, twice.Len())
	}
}
