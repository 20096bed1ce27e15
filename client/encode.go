package client

import (
	"encoding/binary"
	"reflect"
	"strings"

	"conclave/client/wire"
)

// Most requests are puts. This file encodes them without reflection, and without reading their values once more. The
// bytes are those of marshal.

// isPlain reports whether a string is printable ASCII that needs no escapes in JSON. It reads eight bytes at a time.
func isPlain(s string) bool {
	const eachByte = 0x0101010101010101
	var marks uint64 // a byte below ' ' or above '~' sets a highest bit
	rest := s
	for ; len(rest) >= 8; rest = rest[8:] {
		word := binary.LittleEndian.Uint64([]byte(rest[:8]))
		marks |= (word - eachByte*' ') | (word + eachByte)
	}
	for _, c := range []byte(rest) {
		marks |= uint64((c - ' ') | (c + 1))
	}
	return marks&(eachByte*0x80) == 0 && !strings.Contains(s, `"`) && !strings.Contains(s, `\`)
}

// appendPlain appends a string that needs no escapes. It returns nil for any other.
func appendPlain(b []byte, s string) []byte {
	if !isPlain(s) {
		return nil
	}
	return append(append(append(b, '"'), s...), '"')
}

// marshalPut encodes a put that has no member but key, value and perhaps a store. The value has come from marshal. It
// returns nil if a name needs escapes.
func marshalPut(store, key string, value []byte) []byte {
	b := append(make([]byte, 0, 48+len(store)+len(key)+len(value)), `{"do":"put"`...)
	if store != "" {
		b = appendPlain(append(b, `,"store":`...), store)
	}
	if b != nil && key != "" {
		if b = appendPlain(append(b, `,"key":`...), key); b != nil {
			return append(append(append(b, `,"value":`...), value...), '}')
		}
	}
	return nil
}

// marshalOp encodes an operation whose value has come from marshal.
func marshalOp(op *wire.Op) ([]byte, error) {
	rest := *op
	rest.Do, rest.Store, rest.Key, rest.Value = "", "", "", nil
	if op.Do == "put" && len(op.Value) > 0 && reflect.ValueOf(&rest).Elem().IsZero() {
		if b := marshalPut(op.Store, op.Key, op.Value); b != nil {
			return b, nil
		}
	}
	return marshalRequest(op)
}
