package client

import (
	"bytes"
	"encoding/json"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// manyDigits matches wherever a text may have an integer that a float64 rounds. The least of them has 16 digits.
var manyDigits = regexp.MustCompile(`[0-9]{16}`)

// unmarshalExact is json.Unmarshal, except that an interface value gets a json.Number for an integer that a float64
// would round.
func unmarshalExact(data []byte, into any) error {
	if !manyDigits.Match(data) {
		return json.Unmarshal(data, into)
	}
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(into); err != nil {
		return err
	}
	restoreFloats(reflect.ValueOf(into))
	return nil
}

// restoreFloats replaces each json.Number in the interface values of v with what floatOrDigits returns.
func restoreFloats(v reflect.Value) {
	if reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return // it has decoded itself
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return
		}
		if v.Kind() == reflect.Interface && v.Elem().Type() == reflect.TypeFor[json.Number]() {
			v.Set(reflect.ValueOf(floatOrDigits(json.Number(v.Elem().String()))))
			return
		}
		restoreFloats(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				restoreFloats(value)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			restoreFloats(v.Index(i))
		}
	case reflect.Map:
		item := reflect.New(v.Type().Elem()).Elem() // the values of a map cannot be changed in place
		for key, value := range v.Seq2() {
			item.Set(value)
			restoreFloats(item)
			v.SetMapIndex(key, item)
		}
	}
}

// floatOrDigits returns a float64, unless n is an integer that would then be encoded with other digits.
func floatOrDigits(n json.Number) any {
	f, err := n.Float64()
	isInteger := !strings.ContainsAny(string(n), ".eE")
	if err != nil || isInteger && strconv.FormatFloat(f, 'f', -1, 64) != string(n) {
		return n
	}
	return f
}
