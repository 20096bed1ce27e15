package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// httpLine is a lock that "holder" has, and whose waiters come over HTTP.
type httpLine struct {
	*world
	requests int
}

func newHTTPLine(t *testing.T, rules int) *httpLine {
	l := &httpLine{world: newWorldAt(t, rules)}
	l.must(Command{Kind: CommandOpen, Room: "r", Open: &Open{Limits: standardLimits, Idle: 3_600_000}})
	l.ask("holder", 0)
	return l
}

// ask sends a new request of an owner, and returns its name.
func (l *httpLine) ask(owner string, wait int64) (string, Result) {
	l.requests++
	name := fmt.Sprint("w", l.requests)
	return name, l.must(Command{Kind: CommandAcquire, Room: "r", Caller: Caller{Owner: owner}, Acquire: &Acquire{
		Store: DefaultStore, Key: "k", Lock: LockRequest{TTL: 3_600_000}, Wait: wait, Node: "n1", Incarnation: 1, Name: name,
	}})
}

// cut ends a request whose client has gone.
func (l *httpLine) cut(owner, name string) {
	l.one(Command{
		Kind: CommandCancel, Room: "r", Caller: Caller{Owner: owner}, Cancel: &Cancel{Store: DefaultStore, Key: "k", Name: name},
	})
}

func (l *httpLine) release(owner string) {
	held := l.s.Publish().Session("r").Lock(DefaultStore, "k").Oldest()
	l.must(single("r", Caller{Owner: owner}, Operation{Kind: OpRelease, Key: "k", Fence: held.Fence}))
}

// String has the holder and then the queue, after a trip through a snapshot.
func (l *httpLine) String() string {
	lock := l.restartAfter(0).Lock(DefaultStore, "k")
	names := []string{lock.Oldest().Owner.Name}
	for w := range lock.Queue() {
		if names = append(names, w.Owner.Name); lock.Position(w.ID) != len(names)-1 {
			l.t.Fatalf("%s has the position %d in %v", w.Owner.Name, lock.Position(w.ID), names)
		}
	}
	return strings.Join(names, " ")
}

func TestG6_AWaiterOverHTTPKeepsItsPlaceAcrossAShortGap(t *testing.T) {
	const long = 600_000
	for name, test := range map[string]struct {
		then        func(l *httpLine, first string)
		want, third string
	}{
		"a proxy ends the request": {func(l *httpLine, first string) {
			l.cut("ada", first)
			l.restartAfter(keepPlaceFor - 1)
			if _, r := l.ask("ada", long); l.rules == NewestRules && r.Waiting != 1 {
				l.t.Fatalf("ada is told the position %d", r.Waiting)
			}
		}, "holder ada bob cy", "holder bob cy ada"},
		"again and again": {func(l *httpLine, request string) {
			for range 3 {
				l.cut("ada", request)
				request, _ = l.ask("ada", long)
			}
		}, "holder ada bob cy", "holder bob cy ada"},
		"the new request comes before the node notices": {func(l *httpLine, first string) {
			l.ask("ada", long)
			l.cut("ada", first)
		}, "holder ada bob cy", "holder bob cy ada"},
		"wait_ms ends": {func(l *httpLine, _ string) {
			l.restartAfter(50_000)
			l.ask("ada", long)
		}, "holder ada bob cy", "holder bob cy ada"},
		"the gap is too long": {func(l *httpLine, first string) {
			l.cut("ada", first)
			l.restartAfter(keepPlaceFor)
			l.ask("ada", long)
		}, "holder bob cy ada", "holder bob cy ada"},
		"another owner": {func(l *httpLine, first string) {
			l.cut("ada", first)
			l.ask("dan", long)
		}, "holder bob cy dan", "holder bob cy dan"},
		"the lock is released in the gap": {func(l *httpLine, first string) {
			l.cut("ada", first)
			l.release("holder")
			l.ask("ada", long)
		}, "bob ada cy", "bob cy ada"},
		"a place is used once": {func(l *httpLine, first string) {
			l.cut("ada", first)
			l.ask("ada", long)
			l.release("holder")
			l.release(l.s.Publish().Session("r").Lock(DefaultStore, "k").Oldest().Owner.Name)
			if l.rules == NewestRules {
				l.ask("ada", long)
			}
		}, "bob cy ada", "cy ada"},
	} {
		for rules, want := range map[int]string{ThirdRules: test.third, NewestRules: test.want} {
			l := newHTTPLine(t, rules)
			first, _ := l.ask("ada", 50_000)
			l.ask("bob", long)
			l.ask("cy", long)
			if test.then(l, first); l.String() != want {
				t.Errorf("%s, rules %d: got %s, want %s", name, rules, l, want)
			}
		}
	}
}
