package protocol

import (
	"strings"
	"testing"

	"conclave/client/wire"
	"conclave/fsm"
)

// parseFilters reads the items of a watch.
func parseFilters(t testing.TB, items string) (Filters, *wire.Error) {
	t.Helper()
	o, err := ParseObject([]byte(`{"watch":`+items+`}`), "message")
	if err != nil {
		t.Fatal(err)
	}
	fs := o.Filters(1)
	return fs, o.Done()
}

func TestFilters_Passes(t *testing.T) {
	events := map[string]*fsm.Event{
		"put a":       {Type: fsm.EventPut, Store: "default", Key: "a"},
		"put p/1":     {Type: fsm.EventPut, Store: "default", Key: "p/1"},
		"delete a":    {Type: fsm.EventDelete, Store: "default", Key: "a"},
		"lock a":      {Type: fsm.EventLock, Store: "default", Key: "a"},
		"put notes a": {Type: fsm.EventPut, Store: "notes", Key: "a"},
		"peer":        {Type: fsm.EventPeer, Peer: &fsm.Peer{ID: "p1"}},
		"chat":        {Type: fsm.EventMessage, Topic: "chat"},
		"news":        {Type: fsm.EventMessage, Topic: "news/1"},
		"session":     {Type: fsm.EventSession, State: "ended"},
	}
	for _, test := range []struct{ items, want string }{
		{`[]`, ""},
		{`[{}]`, "put a,put p/1,delete a,lock a,put notes a,peer,chat,news,session"},
		{`[{"keys":["a"]}]`, "put a,delete a,lock a,session"},
		{`[{"keys":["p/*"]}]`, "put p/1,session"},
		{`[{"keys":["*"]}]`, "put a,put p/1,delete a,lock a,session"},
		{`[{"store":"notes"}]`, "put notes a,session"},
		{`[{"store":"notes","keys":["b"]}]`, "session"},
		{`[{"types":["put"]}]`, "put a,put p/1,put notes a,session"},
		{`[{"types":["put"],"keys":["a"]}]`, "put a,session"},
		{`[{"types":["put"],"store":"notes"}]`, "put notes a,session"},
		{`[{"types":["peer","lock"]}]`, "lock a,peer,session"},
		{`[{"types":["message"],"topics":["chat"]}]`, "chat,session"},
		{`[{"topics":["news/*"]}]`, "news,session"},
		{`[{"topics":["chat"],"keys":["a"],"types":["put","message"]}]`, "put a,chat,session"},
		{`[{"keys":["a"]},{"types":["peer"]}]`, "put a,delete a,lock a,peer,session"},
		{`[{"types":["session"]}]`, "session"},
	} {
		fs, err := parseFilters(t, test.items)
		if err != nil {
			t.Errorf("%s: %v", test.items, err)
			continue
		}
		m := fs.Matcher()
		for name, e := range events {
			want := strings.Contains(","+test.want+",", ","+name+",")
			if got := m.Passes(e); got != want {
				t.Errorf("%s: %s passes: %v, want %v", test.items, name, got, want)
			}
		}
	}
}

func TestFilters_Refused(t *testing.T) {
	many := `[` + strings.Repeat(`{},`, MaxFilters) + `{}]`
	patterns := `[{"keys":["a` + strings.Repeat(`","a`, MaxPatterns/2) + `"]},{"keys":["a` + strings.Repeat(`","a`, MaxPatterns/2) + `"]}]`
	for _, items := range []string{
		`{}`, `[1]`, `[{"keys":"a"}]`, `[{"keys":[1]}]`, `[{"keys":[""]}]`, `[{"keys":["a*b"]}]`, `[{"keys":["**"]}]`, `[{"keys":[".."]}]`,
		`[{"keys":["` + strings.Repeat("k", 257) + `"]}]`, `[{"store":""}]`, `[{"types":["rain"]}]`, `[{"types":[{}]}]`,
		`[{"snapshot":"yes"}]`, `[{"colour":1}]`, `[{"keys":[]}]`, `[{"store":"notes","keys":[]}]`, `[{"types":[]}]`, `[{"topics":[]}]`,
		`[{"types":["message"],"keys":["a"]}]`, `[{"types":["peer"],"store":"notes"}]`, `[{"types":["put"],"topics":["a"]}]`,
	} {
		if _, err := parseFilters(t, items); err == nil || err.Code != wire.BadRequest {
			t.Errorf("%.80s: got %v, want bad_request", items, err)
		}
	}
	alone := `[{"keys":["a` + strings.Repeat(`","a`, MaxPatterns) + `"]}]`
	for items, limit := range map[string]string{many: "filters", alone: "filter_patterns"} {
		if _, err := parseFilters(t, items); err == nil || err.Code != wire.LimitExceeded || err.Details["limit"] != limit {
			t.Errorf("%.80s: got %v, want limit_exceeded of %s", items, err, limit)
		}
	}
	long := `[{"keys":["` + strings.Repeat(strings.Repeat("k", 255)+`","`, maxPatternBytes/255) + strings.Repeat("k", 255) + `"]}]`
	for items, limit := range map[string]string{patterns: "filter_patterns", long: "filter_bytes"} {
		fs, err := parseFilters(t, items)
		if err != nil {
			t.Fatal(err)
		}
		if err := fs.Fits(); err == nil || err.Code != wire.LimitExceeded || err.Details["limit"] != limit {
			t.Errorf("%.80s: got %v, want limit_exceeded of %s", items, err, limit)
		}
	}
}
