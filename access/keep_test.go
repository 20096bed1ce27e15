package access_test

import (
	"strings"
	"testing"

	"conclave/access"
)

func TestKeepFor_ChoosesTheMostSpecificRule(t *testing.T) {
	p, err := access.Parse([]byte(`{"roles":{},"keep":{"*":1,"chat/*":{"messages":2,"bytes":"64KiB"},"chat/a":"3"}}`))
	if err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]access.Keep{
		"x": {Topics: "*", Messages: 1}, "chat/b": {Topics: "chat/*", Messages: 2, Bytes: 64 << 10},
		"chat/a": {Topics: "chat/a", Messages: 3},
	} {
		if got, _ := access.KeepFor(p.Keeps(), topic); got != want {
			t.Errorf("%s: got %+v, want %+v", topic, got, want)
		}
	}
}

func TestParse_NamesTheMistakeInKeep(t *testing.T) {
	for keep, want := range map[string]string{
		`["chat"]`:                       "keep: want an object",
		`{"chat":true}`:                  "keep.chat: want a number of messages",
		`{"chat":0}`:                     "keep.chat: want a number of messages",
		`{"chat":10001}`:                 "keep.chat: want a number of messages",
		`{"dm/$user":1}`:                 "without variables",
		`{"a*b":1}`:                      "a prefix followed by *",
		`{"chat":{"bytes":2048}}`:        "keep.chat.messages: missing",
		`{"chat":{"message":1}}`:         "keep.chat.message: no such field",
		`{"c":{"bytes":64}}`:             "keep.c.bytes: want a size",
		`{"c":{"bytes":"16777217TiB"}}`:  "keep.c.bytes: want a size",
		`{"c":{"bytes":"-16777215TiB"}}`: "keep.c.bytes: want a size",
	} {
		if _, err := access.Parse([]byte(`{"roles":{},"keep":` + keep + `}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keep, err, want)
		}
	}
}
