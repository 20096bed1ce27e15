package web

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"strconv"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	exact "conclave/internal/jsontext"
)

const partForm = `{"method":…,"path":…,"headers":{…},"body":…}`

// partOptions check only the syntax of a part's body, so that a value which the server refuses affects no other part.
var partOptions = json.JoinOptions(
	jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true),
	json.RejectUnknownMembers(true), json.WithUnmarshalers(json.UnmarshalFunc(decodeExactly)),
)

// decodeExactly decodes a string without putting U+FFFD in the place of what is invalid, which would name another key.
func decodeExactly(text []byte, s *string) error {
	decoded, ok := exact.String(text)
	if !ok {
		return errors.New("not a string")
	}
	*s = decoded
	return nil
}

// decodeParts decodes the body of a batch. It stops at the first part that is malformed, or one too many.
func decodeParts(body []byte) (requests []wire.BatchRequest, bad *wire.Error) {
	dec := jsontext.NewDecoder(bytes.NewBuffer(body), partOptions)
	if !takeToken(dec, '{', "{") || !takeToken(dec, '"', "requests") || !takeToken(dec, '[', "[") {
		return nil, notABatch()
	}
	for dec.PeekKind() != ']' {
		var r wire.BatchRequest
		isObject := dec.PeekKind() == '{'
		err := json.UnmarshalDecode(dec, &r)
		switch {
		case errors.As(err, new(*jsontext.SyntacticError)):
			return nil, notABatch()
		case len(requests) == maxParts:
			return nil, protocol.OverLimit("batch_parts", maxParts, maxParts+1)
		case err != nil || !isObject:
			return nil, protocol.BadRequest("requests["+strconv.Itoa(len(requests))+"]", "must be %s", partForm)
		}
		requests = append(requests, r)
	}
	closed := takeToken(dec, ']', "]") && takeToken(dec, '}', "}")
	if _, err := dec.ReadToken(); !closed || !errors.Is(err, io.EOF) {
		return nil, notABatch()
	}
	if len(requests) == 0 {
		return nil, protocol.BadRequest("requests", "must have at least one item")
	}
	return requests, nil
}

// takeToken reports whether the next token is the given one.
func takeToken(dec *jsontext.Decoder, kind jsontext.Kind, text string) bool {
	token, err := dec.ReadToken()
	return err == nil && token.Kind() == kind && token.String() == text
}

func notABatch() *wire.Error {
	return protocol.BadRequest("body", `must be {"requests":[%s,…]}`, partForm)
}
