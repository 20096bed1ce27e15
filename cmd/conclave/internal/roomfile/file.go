package roomfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/jsontext"
	"conclave/internal/plainjson"
	"conclave/internal/usertext"
)

const (
	// maxRoomFile holds the largest room of any profile without indentation: 64 MiB of the shortest keys, all with a TTL.
	maxRoomFile = 512 << 20
	// maxIndented leaves room for an editor that saves the file as UTF-16.
	maxIndented = maxRoomFile / 4
)

// The servers' bounds, which an import checks before its first change.
const (
	maxDepth = 128 // of a request
	MaxTTLMs = 365 * 24 * 3_600_000

	minSilenceMs = 1000
	maxSilenceMs = 3650 * 24 * 3_600_000
)

var (
	storeForm = regexp.MustCompile(`^[\w.~-]{1,64}$`)
	keyForm   = regexp.MustCompile(`^[^*\p{Cc}]+$`)
)

// File is what `room export` writes and `room import` reads. It has no revisions or times, so that it changes only
// with the room's content.
type File struct {
	Profile   string                                `json:"profile,omitempty"`
	Lasting   bool                                  `json:"lasting,omitempty"`
	SilenceMs int64                                 `json:"silence_ms,omitempty"` // only one that somebody has chosen
	Stores    map[string]map[string]json.RawMessage `json:"stores"`               // as in `room open --stores`
	TTLMs     map[string]map[string]int64           `json:"ttl_ms,omitempty"`     // the time left, by store and key
}

// New returns a file without entries.
func New(profile string, lasting bool, silenceMs int64) *File {
	return &File{profile, lasting, silenceMs, map[string]map[string]json.RawMessage{}, map[string]map[string]int64{}}
}

// Len counts the entries of all stores.
func (f *File) Len() (n int) {
	for _, entries := range f.Stores {
		n += len(entries)
	}
	return n
}

// keys yields the stores and keys of the file in order.
func (f *File) keys() iter.Seq2[string, string] {
	return func(yield func(store, key string) bool) {
		for _, store := range slices.Sorted(maps.Keys(f.Stores)) {
			for _, key := range slices.Sorted(maps.Keys(f.Stores[store])) {
				if !yield(store, key) {
					return
				}
			}
		}
	}
}

// Set adds an entry. ttlMs is the time that it has left, 0 if it has no TTL.
func (f *File) Set(store, key string, value json.RawMessage, ttlMs int64) {
	setIn(f.Stores, store, key, value)
	if ttlMs != 0 {
		setIn(f.TTLMs, store, key, min(ttlMs, MaxTTLMs))
	}
}

// Write indents the file, unless that could make it too large: each item of a deeply nested array grows by 260 bytes.
func (f *File) Write(w io.Writer) error {
	var size int64
	for store, key := range f.keys() {
		value := f.Stores[store][key]
		lines := 2 + bytes.Count(value, []byte(",")) + 2*bytes.Count(value, []byte("[")) + 2*bytes.Count(value, []byte("{"))
		depth, _ := jsontext.Depth(value)
		size += int64(4*len(key) + len(value) + lines*(2*depth+18))
	}
	if size <= maxIndented {
		return plainjson.WriteIndented(w, f)
	}
	return plainjson.WriteLine(w, f)
}

// Read decodes the file at path, or stdin if path is "-".
func Read(path string, stdin io.Reader) (*File, error) {
	text, err := readLargeText(path, stdin)
	if err != nil {
		return nil, err
	}
	const want = `want JSON like {"stores": {"default": {"key": "value"}}}`
	if wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, fmt.Errorf("line %d: %w; %s", 1+bytes.Count(text[:wrong.Offset], []byte("\n")), wrong, want)
	}
	if at, name := findDuplicate(text, true); name != nil {
		return nil, fmt.Errorf("line %d: %s occurs twice in its object", 1+bytes.Count(text[:at], []byte("\n")), name)
	}
	var file File
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	if err := strict.Decode(&file); err != nil {
		return nil, fmt.Errorf("%w; %s", ExplainDecoding(err), want)
	}
	if file.Stores == nil {
		return nil, errors.New(want)
	}
	for store, entries := range file.Stores {
		if entries == nil { // as from a wrong path in jq; --prune would empty the store
			return nil, fmt.Errorf("the store %q is null; write {} for an empty one", store)
		}
	}
	for store, ttls := range file.TTLMs {
		for key, ms := range ttls {
			if file.Stores[store][key] == nil || ms < 1 {
				return nil, fmt.Errorf(`ttl_ms of %q in %q: want at least 1, for a key that "stores" has`, key, store)
			}
		}
	}
	return &file, nil
}

// readLargeText is like usertext.ReadFile, with a higher bound.
func readLargeText(path string, from io.Reader) ([]byte, error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, errors.Join(err, usertext.CheckPath(path))
		}
		defer file.Close()
		from = file
	}
	raw, err := io.ReadAll(io.LimitReader(from, maxRoomFile+1))
	if err != nil || len(raw) > maxRoomFile {
		return nil, cmp.Or(err, fmt.Errorf("the text has more than %d MiB", maxRoomFile>>20))
	}
	return usertext.Decode(raw)
}

// findDuplicate returns the offset of the first name that an object repeats, or a nil name. encoding/json would keep only
// the last one. At the top it also ignores case.
func findDuplicate(text []byte, top bool) (at int, name []byte) {
	seen := map[string]bool{}
	start := len(text) - len(bytes.TrimLeft(text, " \t\r\n"))
	text = text[start:]
	jsontext.EachPart(text, func(quoted, value jsontext.Span, _ bool) {
		plain, isField := jsontext.String(text[quoted.From:quoted.To])
		if top {
			plain = strings.ToLower(plain)
		}
		switch part := text[value.From:value.To]; {
		case name != nil:
		case isField && seen[plain]:
			at, name = quoted.From, text[quoted.From:quoted.To]
		default:
			seen[plain] = true
			if _, err := jsontext.Compact(part, maxDepth+2); err != nil {
				at, name = findDuplicate(part, false)
				at += value.From
			}
		}
	})
	return start + at, name
}

// Check refuses, with the servers' code, what no room accepts.
func (f *File) Check() error {
	if f.SilenceMs != 0 && (f.SilenceMs < minSilenceMs || f.SilenceMs > maxSilenceMs) {
		return wire.Errorf(wire.BadRequest, "silence_ms must be from %d to %d", minSilenceMs, int64(maxSilenceMs))
	}
	for store, key := range f.keys() {
		var wrong string
		switch depth, ok := jsontext.Depth(f.Stores[store][key]); {
		case store == "." || store == ".." || key == "." || key == "..":
			wrong = `a name must not be "." or ".."`
		case !storeForm.MatchString(store):
			wrong = "the name of a store must have 1 to 64 letters, digits and ._~-"
		case len(key) > fsm.MaxKeyBytes || !keyForm.MatchString(key):
			wrong = "a key must have 1 to 256 bytes, without * and control characters"
		case !ok || depth > maxDepth:
			wrong = fmt.Sprintf("a value must not be nested more than %d deep", maxDepth)
		case f.TTLMs[store][key] > MaxTTLMs:
			wrong = fmt.Sprintf("ttl_ms must be at most %d", int64(MaxTTLMs))
		default:
			continue
		}
		return wire.Errorf(wire.BadRequest, "%.300q in %.80q: %s", key, store, wrong)
	}
	return nil
}

func setIn[T any](stores map[string]map[string]T, store, key string, value T) {
	if stores[store] == nil {
		stores[store] = map[string]T{}
	}
	stores[store][key] = value
}

func compactJSON(value json.RawMessage) []byte {
	var b bytes.Buffer
	_ = json.Compact(&b, value) // it was decoded from JSON
	return b.Bytes()
}
