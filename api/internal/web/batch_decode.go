package web

import (
	"bytes"
	"strconv"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/jsontext"
)

const partForm = `{"method":…,"path":…,"headers":{…},"body":…}`

// decodeParts decodes the body of a batch. It checks only the syntax of the parts' bodies, so that a value which the
// server refuses affects no other part.
func decodeParts(body []byte) (requests []wire.BatchRequest, bad *wire.Error) {
	var list []byte
	ok := eachField(bytes.TrimLeft(body, " \t\r\n"), func(name string, value []byte) bool {
		first := list == nil
		list = value
		return name == "requests" && first
	})
	if !ok || jsontext.Type(list) != "array" {
		return nil, protocol.BadRequest("body", `must be {"requests":[%s,…]}`, partForm)
	}
	jsontext.EachPart(list, func(_, item jsontext.Span, _ bool) {
		if bad != nil {
			return
		}
		r, ok := decodePart(item.Of(list))
		switch {
		case len(requests) == maxParts:
			bad = protocol.OverLimit("batch_parts", maxParts, maxParts+1)
		case !ok:
			bad = protocol.BadRequest("requests["+strconv.Itoa(len(requests))+"]", "must be %s", partForm)
		default:
			requests = append(requests, r)
		}
	})
	if bad == nil && len(requests) == 0 {
		bad = protocol.BadRequest("requests", "must have at least one item")
	}
	return requests, bad
}

func decodePart(text []byte) (wire.BatchRequest, bool) {
	var r wire.BatchRequest
	ok := eachField(text, func(name string, value []byte) (valid bool) {
		switch name {
		case "method":
			r.Method, valid = jsontext.String(value)
		case "path":
			r.Path, valid = jsontext.String(value)
		case "headers":
			r.Headers, valid = decodeHeaders(value)
		case "body":
			r.Body, valid = bytes.Clone(value), true // a stored value must not keep the whole batch in memory
		}
		return valid
	})
	return r, ok
}

func decodeHeaders(text []byte) (map[string]string, bool) {
	headers := map[string]string{}
	ok := eachField(text, func(name string, value []byte) (valid bool) {
		headers[name], valid = jsontext.String(value)
		return valid
	})
	return headers, ok || string(text) == "null"
}

// eachField reports whether text is an object, and accept returns true for all of its fields.
func eachField(text []byte, accept func(name string, value []byte) bool) bool {
	accepted := true
	return jsontext.Type(text) == "object" && jsontext.EachPart(text, func(quoted, value jsontext.Span, _ bool) {
		name, _ := jsontext.String(quoted.Of(text))
		accepted = accepted && accept(name, value.Of(text))
	}) && accepted
}
