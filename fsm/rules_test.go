package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestRules_ALaterFormatIsNamed(t *testing.T) {
	later := map[int]any{1: NewestRules + 1, 99: "a new member"}
	var snapshot bytes.Buffer
	w := new(recordWriter)
	w.begin(&snapshot)
	w.record(recordHeader, later)
	w.end()
	for name, read := range map[string]func(m *Machine){
		"entry":    func(m *Machine) { m.Apply(&raft.Log{Index: 1, Data: must(encMode.Marshal(later))}) },
		"snapshot": func(m *Machine) { _ = m.Restore(io.NopCloser(&snapshot)) },
	} {
		var got error
		read(NewMachine(func(err error) { got = err }))
		if !errors.Is(got, ErrFormat) || !strings.Contains(got.Error(), fmt.Sprint("has rules ", NewestRules+1)) {
			t.Errorf("%s: the machine stops with %v", name, got)
		}
	}
}

func TestRules_ARepeatAcrossTheRaiseIsAppliedOnce(t *testing.T) {
	for rules := FirstRules; rules < NewestRules; rules++ {
		w := newWorldAt(t, rules)
		socket := single("a", w.joined("a"), Operation{Kind: OpAdd, Key: "n", Value: []byte("1")})
		http := socket
		socket.Client, socket.Request, http.Idem = "c", 1, "key"
		first, _ := w.do(socket, http)
		w.rules = NewestRules
		again, _ := w.do(socket, http)
		w.rules = rules
		w.do()
		v := w.s.Publish()
		if got := v.Session("a").Entry(DefaultStore, "n").Value; string(got) != "2" || v.Rules() != NewestRules ||
			again[0].Rev != first[0].Rev || again[1].Rev != first[1].Rev {
			t.Errorf("from %d to %d: the sum is %s; answered %+v, then %+v", rules, v.Rules(), got, first, again)
		}
	}
}

// storedTypes are all that the log and snapshots hold.
var storedTypes = []any{
	LogEntry{},
	headerRecord{},
	nodeRecord{},
	batchResults{},
	endingRecord{},
	sessionRecord{},
	Peer{},
	entryRecord{},
	lockRecord{},
	clientRecord{},
	idemRecord{},
	savedPolicy{},
	savedRevocation{},
	savedUser{},
}

// laterTypes are records that only the newest rules write.
var laterTypes = []any{
	Webhook{},
	noticeRecord{},
	KeptMessage{},
	lastSendRecord{},
	EndedKey{},
	goneRecord{},
	memoryRecord{},
	sequenceRecord{},
}

// TestRules_EveryMemberHasANumber: an earlier version stops at a member that it does not know. So a new one must be
// left out while it is empty, and whoever adds it must see to it that it stays empty until its rules begin.
func TestRules_EveryMemberHasANumber(t *testing.T) {
	listed := map[string]int{}
	for line := range strings.Lines(string(must(os.ReadFile("testdata/members.txt")))) {
		var name, key string
		var rules int
		if !strings.HasPrefix(line, "#") {
			must(fmt.Sscan(line, &rules, &name, &key))
			listed[name+" "+key] = rules
		}
	}
	seen := map[reflect.Type]bool{}
	var walk func(of reflect.Type, since int)
	walk = func(of reflect.Type, since int) {
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct || seen[of] {
			return
		}
		seen[of] = true
		for field := range of.Fields() {
			key, options, _ := strings.Cut(field.Tag.Get("cbor"), ",")
			if key == "-" || !field.IsExported() {
				continue
			}
			member := of.Name() + "." + field.Name + " " + key
			rules := listed[member]
			if rules == 0 {
				t.Errorf("testdata/members.txt lacks: %d %s", NewestRules, member)
			} else if rules > since && !strings.Contains(options, "omit") {
				t.Errorf("%s is written also under earlier rules: add omitempty", member)
			}
			delete(listed, member)
			walk(field.Type, max(since, rules))
		}
	}
	for _, v := range storedTypes {
		walk(reflect.TypeOf(v), SecondRules)
	}
	for _, v := range laterTypes {
		walk(reflect.TypeOf(v), NewestRules)
	}
	for member := range listed {
		t.Errorf("%s is gone, but stored data may have it", member)
	}
}

// Limits count the size of a peer's token. That size follows from the number of members, so one more changes a rule.
func TestRules_ATokenKeepsItsSize(t *testing.T) {
	if got := (&Peer{Token: new(Token)}).bytes(); got != 89 {
		t.Errorf("an empty token counts %d bytes, and counted 89 under earlier rules", got)
	}
}

func TestRules_APeerKnowsItsHello(t *testing.T) {
	for rules, want := range map[int]uint64{FourthRules: 0, peersKnowTheirHello: 7} {
		w := newWorldAt(t, rules)
		join := joinCommand("a")
		join.Client, join.Request = "c", 7
		peer := w.must(join).Peer
		if got := w.s.Publish().Session("a").Peer(peer).Hello; got != want {
			t.Errorf("under rules %d, the hello is %d, want %d", rules, got, want)
		}
	}
}
