package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pgregory.net/rapid"
)

// This is the naive model of an app's rules: a policy is a list of lines, and every question is answered by looking at
// all lines and all keys. model_show_test.go compares the state machine with it.

const (
	showKeys  = 8 // keys_per_store
	showPeers = 4
)

// naiveLine is a line of the role guest.
type naiveLine struct {
	action  string // create, change, write, send or delete_message
	prefix  string // of keys, with $user
	maxKeys int
	exists  bool // q/*
	one     bool // the value must be 1
	open    bool // while poll is 1
	every   int  // seconds
	own     bool
}

type naivePolicy struct {
	lines   []naiveLine
	reserve int
}

func drawNaivePolicy(t *rapid.T) (p naivePolicy) {
	sometimes := func(label string) bool { return rapid.IntRange(0, 2).Draw(t, label) == 2 }
	p.reserve = rapid.SampledFrom([]int{0, 30, 50}).Draw(t, "reserve")
	for range rapid.IntRange(2, 4).Draw(t, "lines about keys") {
		l := naiveLine{
			action: rapid.SampledFrom([]string{"write", "write", "create", "change"}).Draw(t, "action"),
			prefix: rapid.SampledFrom([]string{"up/$user/", "up/$user/", "up/"}).Draw(t, "prefix"),
			exists: sometimes("exists"), one: sometimes("value"), open: sometimes("while"),
		}
		if l.action != "change" {
			l.maxKeys = rapid.SampledFrom([]int{1, 2, 0}).Draw(t, "max_keys")
		}
		p.lines = append(p.lines, l)
	}
	for range rapid.IntRange(1, 3).Draw(t, "lines about messages") {
		every := rapid.SampledFrom([]int{5, 2, 5, 0}).Draw(t, "every")
		p.lines = append(p.lines, naiveLine{action: "send", every: every, one: sometimes("value"), open: sometimes("while")})
	}
	p.lines = append(p.lines, naiveLine{action: "delete_message", own: true})
	if sometimes("moderation") {
		p.lines = append(p.lines, naiveLine{action: "delete_message", open: true})
	}
	return p
}

func (p naivePolicy) text() string {
	guest := map[string]any{"join": true, "read": true}
	for _, l := range p.lines {
		line := map[string]any{}
		set := func(when bool, member string, value any) {
			if when {
				line[member] = value
			}
		}
		set(l.prefix != "", "key", l.prefix+"*")
		set(l.prefix == "", "topic", "chat")
		set(l.maxKeys > 0, "max_keys", l.maxKeys)
		set(l.exists, "exists", "q/*")
		set(l.one, "value", 1)
		set(l.open, "while", map[string]int{"poll": 1})
		set(l.every > 0, "every", fmt.Sprint(l.every, "s"))
		set(l.own, "own", true)
		list, _ := guest[l.action].([]any)
		guest[l.action] = append(list, line)
	}
	policy := map[string]any{
		"profile": "show", "keep": map[string]int{"chat": 500},
		"roles": map[string]any{"guest": guest, "host": map[string]bool{"all": true}},
	}
	if p.reserve > 0 {
		policy["reserve"] = fmt.Sprint(p.reserve, "%")
	}
	return string(must(json.Marshal(policy)))
}

// share returns how much of a limit a user may take.
func (p naivePolicy) share(user string, most int) int {
	if user == "host" {
		return most
	}
	return most * (100 - p.reserve) / 100
}

// naiveShow is a room. Its webhook watches the key poll and the prefix up/ada/.
type naiveShow struct {
	entries  map[string]modelEntry
	lastSend map[string]int64 // by user
	authors  map[MessageID]string
}

func newNaiveShow() naiveShow {
	return naiveShow{map[string]modelEntry{}, map[string]int64{}, map[MessageID]string{}}
}

func (s naiveShow) clone() naiveShow {
	return naiveShow{maps.Clone(s.entries), maps.Clone(s.lastSend), maps.Clone(s.authors)}
}

// naiveRequest is one revision in the making.
type naiveRequest struct {
	policy        naivePolicy
	user          string
	now           int64
	before, after naiveShow
	ended         map[string]string // the first reason for each key
	several       bool              // operations, whose result alone must be within max_keys
	created       []naiveCreate
}

type naiveCreate struct {
	key   string
	lines []naiveLine
}

// overMaxKeys returns the refusal for the keys that were created, if the request leaves these entries.
func (r *naiveRequest) overMaxKeys(entries map[string]modelEntry) string {
	fits := func(l naiveLine) bool { return l.maxKeys == 0 || under(entries, l.prefix) <= l.maxKeys }
	for _, c := range r.created {
		if _, stays := entries[c.key]; stays && !slices.ContainsFunc(c.lines, fits) {
			return "max_keys"
		}
	}
	return ""
}

// lines returns those that match a request, whose conditions hold, and whose variables have a value.
func (r *naiveRequest) lines(action, key string) (matching []naiveLine) {
	if r.user == "host" {
		return []naiveLine{{}}
	}
	for _, l := range r.policy.lines {
		needsUser := strings.Contains(l.prefix, "$user") || l.every > 0 || l.own
		l.prefix = strings.Replace(l.prefix, "$user", r.user, 1)
		if (l.action == action || l.action == "write" && key != "") && strings.HasPrefix(key, l.prefix) &&
			(!l.open || r.before.entries["poll"].value == "1") && (r.user != "" || !needsUser) {
			matching = append(matching, l)
		}
	}
	return matching
}

// write applies the changes of one operation. It returns why they are refused, "" if they are not.
func (r *naiveRequest) write(op *Operation, by changes, deleted string) (refusal string) {
	next := maps.Clone(r.after.entries)
	for _, key := range slices.Sorted(maps.Keys(by)) {
		old, existed := next[key]
		if (by[key] == nil || op.TTL > 0 || op.Bind != "") && r.lines("delete", key) == nil {
			return "no line"
		}
		if by[key] == nil {
			delete(next, key)
			continue
		}
		lines, refusal := r.linesToStore(map[bool]string{false: "create", true: "change"}[existed], key, *by[key])
		if refusal != "" {
			return refusal
		}
		if !existed {
			r.created = append(r.created, naiveCreate{key, lines})
		}
		if op.Kind == OpPut {
			old = modelEntry{bound: op.Bind}
		}
		if op.TTL > 0 {
			old.expires = r.now + op.TTL
		}
		old.value = *by[key]
		next[key] = old
	}
	if !r.several && r.overMaxKeys(next) != "" {
		return "max_keys"
	}
	if len(next) > len(r.after.entries) && len(next) > r.policy.share(r.user, showKeys) {
		return "keys_per_store"
	}
	for key, value := range by {
		if _, existed := r.after.entries[key]; existed {
			r.ended[key] = cmp.Or(r.ended[key], map[bool]string{true: deleted, false: "changed"}[value == nil])
		}
	}
	r.after.entries = next
	return ""
}

func under(entries map[string]modelEntry, prefix string) (n int) {
	for key := range entries {
		if strings.HasPrefix(key, prefix) {
			n++
		}
	}
	return n
}

func (r *naiveRequest) linesToStore(action, key, value string) (lines []naiveLine, refusal string) {
	if lines = r.lines(action, key); lines == nil {
		return nil, "no line"
	}
	lines = slices.DeleteFunc(lines, func(l naiveLine) bool {
		_, exists := r.before.entries["q/"+strings.TrimPrefix(key, l.prefix)]
		return l.exists && !exists
	})
	if len(lines) == 0 {
		return nil, "exists"
	}
	if lines = slices.DeleteFunc(lines, func(l naiveLine) bool { return l.one && value != "1" }); len(lines) == 0 {
		return nil, "value"
	}
	return lines, ""
}

func (r *naiveRequest) send(data string) (refusal string) {
	lines := r.lines("send", "")
	if lines == nil {
		return "no line"
	}
	if lines = slices.DeleteFunc(lines, func(l naiveLine) bool { return l.one && data != "1" }); len(lines) == 0 {
		return "value"
	}
	every := slices.MinFunc(lines, func(a, b naiveLine) int { return a.every - b.every }).every
	if every == 0 {
		return ""
	}
	if last, sent := r.after.lastSend[r.user]; sent && r.now < last+int64(every)*1000 {
		return fmt.Sprint("every ", last+int64(every)*1000-r.now)
	}
	r.after.lastSend[r.user] = r.now
	return ""
}

func (r *naiveRequest) deleteMessage(id MessageID) (refusal string) {
	lines := r.lines("delete_message", "")
	if lines == nil {
		return "no line"
	}
	if author, kept := r.after.authors[id]; kept && author != r.user &&
		!slices.ContainsFunc(lines, func(l naiveLine) bool { return !l.own }) {
		return "own"
	}
	delete(r.after.authors, id)
	return ""
}

func (r *naiveRequest) operation(op *Operation) (refusal string) {
	by, deleted := changes{}, "deleted"
	switch op.Kind {
	case OpSend:
		return r.send(string(op.Message.Data))
	case OpDeleteMessage:
		return r.deleteMessage(op.Message.ID)
	case OpPut:
		by[op.Key] = new(string(op.Value))
	case OpAdd:
		n, _ := strconv.Atoi(r.after.entries[op.Key].value)
		by[op.Key] = new(strconv.Itoa(n + 1))
	case OpDelete:
		by[op.Key] = nil
	case OpReplace, OpDeletePrefix:
		for key := range r.after.entries {
			if strings.HasPrefix(key, op.Key) {
				by[key] = nil
			}
		}
	}
	for _, key := range op.Delete {
		by[key] = nil
	}
	for _, kv := range op.Set {
		if by[kv.Key] = new(string(kv.Value)); op.Kind == OpReplace && r.after.entries[kv.Key].value == string(kv.Value) {
			delete(by, kv.Key)
		}
	}
	if op.Kind == OpReplace {
		deleted = "replaced"
	}
	return r.write(op, by, deleted)
}

// notice returns what the webhook is told of the revision, "" if nothing.
func (r *naiveRequest) notice() string {
	var ended []EndedKey
	var state []string
	for _, key := range slices.Sorted(maps.Keys(r.before.entries)) {
		state = append(state, key+"="+r.before.entries[key].value)
		if r.ended[key] != "" && (key == "poll" || strings.HasPrefix(key, "up/ada/")) {
			ended = append(ended, EndedKey{DefaultStore, key, r.ended[key]})
		}
	}
	if ended == nil {
		return ""
	}
	return fmt.Sprint(ended, state)
}
