package client

import (
	"reflect"

	"conclave/client/wire"
)

// Most requests are puts. This file encodes them without reflection, and without reading their values once more. The
// bytes are those of marshal.

// plain is 1 for the bytes that stand for themselves in a JSON string.
var plain = func() (table [256]byte) {
	for c := ' '; c <= '~'; c++ {
		table[c] = 1
	}
	table['"'], table['\\'] = 0, 0
	return table
}()

// appendPlain appends a string that needs no escapes. It returns nil for any other.
func appendPlain(b []byte, s string) []byte {
	all := byte(1)
	for i := range len(s) {
		all &= plain[s[i]]
	}
	if all == 0 {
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
