package client

import (
	"cmp"
	"encoding/json"
	"reflect"
	"strings"
	"unicode/utf8"

	"conclave/client/wire"
	"conclave/internal/jsontext"
)

// encoded is a request that has come from marshal, and need not be read again.
type encoded []byte

// marshalRequest encodes a request, and refuses it if one of its strings is not valid UTF-8. encoding/json would
// replace the invalid bytes with U+FFFD, so that different keys, topics or users would get the same name. Values are
// already encoded at this point, and are not looked at.
func marshalRequest(request any) ([]byte, error) {
	if data, ok := request.(encoded); ok {
		return data, nil
	}
	data, err := marshal(request) // first, because it detects cycles
	if err != nil {
		return nil, err
	}
	if err := checkStrings("text", reflect.ValueOf(request)); err != nil {
		return nil, err
	}
	return data, nil
}

// marshalPut is marshalRequest for a put without options, whose key is valid UTF-8. Without this shortcut, the
// benchmark of puts from 256 clients loses 15 %.
func marshalPut(key string, value json.RawMessage) []byte {
	b := append(make([]byte, 0, 32+len(key)+len(value)), `{"do":"put","key":`...)
	b = append(jsontext.AppendString(b, key), `,"value":`...)
	return append(append(b, value...), '}')
}

// checkStrings checks the strings that encoding/json writes for v. field is the JSON field that contains v.
func checkStrings(field string, v reflect.Value) (err error) {
	if !v.IsValid() || v.Type().Implements(reflect.TypeFor[json.Marshaler]()) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		return checkText(field, v.String())
	case reflect.Pointer, reflect.Interface:
		return checkStrings(field, v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = checkStrings(field, v.Index(i))
		}
	case reflect.Map:
		for pair := v.MapRange(); err == nil && pair.Next(); {
			err = cmp.Or(checkStrings(field, pair.Key()), checkStrings(field, pair.Value()))
		}
	case reflect.Struct:
		for i := 0; i < v.NumField() && err == nil; i++ {
			if v.Field(i).IsZero() {
				continue
			}
			f := v.Type().Field(i)
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "-" && (f.IsExported() || f.Anonymous) {
				err = checkStrings(cmp.Or(name, f.Name), v.Field(i))
			}
		}
	}
	return err
}

// checkText refuses a string that is not valid UTF-8.
func checkText(field, text string) error {
	switch {
	case utf8.ValidString(text):
		return nil
	case field == "token" || field == "secret": // errors end up in logs
		return wire.Errorf(wire.BadRequest, "%s: it is not valid UTF-8", field).With("field", field)
	}
	return wire.Errorf(wire.BadRequest, "%s: %.256q is not valid UTF-8", field, text).With("field", field)
}

// invalidKey returns a key of the entries that is not valid UTF-8, or "" if there is none.
func invalidKey(entries map[string]any) string {
	for key := range entries {
		if !utf8.ValidString(key) {
			return key
		}
	}
	return ""
}
