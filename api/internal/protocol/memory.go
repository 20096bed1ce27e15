package protocol

import (
	"iter"

	"conclave/fsm"
	"conclave/internal/jsontext"
)

// A decoded request takes much more memory than its text if it has long lists of short items. That memory is computed
// from the text, so that it can be charged before it is allocated.
const (
	itemBytes = 512 // of an operation, a condition or a filter
	nameBytes = 64  // of a key, a recipient or a field, besides its text

	// decodedWrites is the memory after which a request `writes` leaves its other items to a later request.
	decodedWrites = 1 << 20
	// mostDecoded is more than any command takes. A request that seems to need more is refused while it is decoded.
	mostDecoded = 4*fsm.MaxStoreKeys*nameBytes + fsm.MaxCommandBytes
)

// DecodedBytes returns about how much memory the request will take when it is decoded, besides its text.
func (o *Object) DecodedBytes() (bytes int) {
	replaces := false
	for i := range o.Members {
		replaces = replaces || isReplace(o.Members[i].Name, o.Members[i].Raw)
	}
	for i := range o.Members {
		bytes += fieldBytes(o.Members[i].Name, o.Members[i].Raw, replaces)
	}
	if len(o.Members) > len(ObjectSpace{}.few) { // over HTTP, they may be keys
		bytes += 2 * nameBytes * len(o.Members)
	}
	return min(bytes, mostDecoded)
}

func isReplace(name, raw []byte) bool {
	if string(name) != "do" || raw[0] != '"' {
		return false
	}
	do, _ := jsontext.Unquote(raw)
	return string(do) == "replace"
}

// objectBytes is DecodedBytes for an item of a list.
func objectBytes(raw []byte) int {
	bytes, data, replaces := itemBytes, []byte(nil), false
	for name, value := range parts(raw) {
		bytes, replaces = bytes+fieldBytes(name, value, false), replaces || isReplace(name, value)
		if string(name) == "data" {
			data = value
		}
	}
	if replaces && data != nil {
		bytes += namesBytes(data)
	}
	return bytes
}

// fieldBytes knows the fields whose lists are decoded. All others stay JSON text.
func fieldBytes(name, raw []byte, replaces bool) (bytes int) {
	switch string(name) {
	case "data":
		if replaces {
			return namesBytes(raw)
		}
	case "set", "delete", "fences", "path", "keep", "keys", "topics", "types":
		return namesBytes(raw)
	case "to", "stores":
		for _, list := range parts(raw) {
			bytes += nameBytes + namesBytes(list)
		}
	case "if", "then", "else", "watch":
		for _, item := range parts(raw) {
			if raw[0] == '[' {
				bytes += objectBytes(item)
			}
		}
	case "writes":
		for _, item := range parts(raw) {
			if bytes < decodedWrites {
				bytes += objectBytes(item)
			}
		}
	}
	return bytes
}

// namesBytes returns the memory of the names in an array, or of the members of an object.
func namesBytes(raw []byte) (bytes int) {
	for name, value := range parts(raw) {
		if name == nil {
			name = value
		}
		bytes += nameBytes + len(name)
	}
	return bytes
}

// parts yields the unescaped names and the values of a compact object, or nil and the items of an array. Other values
// have no parts.
func parts(raw []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		if raw[0] != '{' && raw[0] != '[' {
			return
		}
		for i := 1; i < len(raw)-1; i++ { // each round ends before a comma or the last byte
			var name []byte
			if raw[0] == '{' {
				end := jsontext.End(raw, i)
				name, _ = jsontext.Unquote(raw[i:end])
				i = end + 1
			}
			start := i
			i = jsontext.End(raw, i)
			if !yield(name, raw[start:i:i]) {
				return
			}
		}
	}
}
