package client

import (
	"context"
	"errors"
	"fmt"

	"conclave/internal/plainjson"
)

// Reader is what GetAs reads from: a Room, a Tx, or the result of HTTP.Reader.
type Reader interface {
	Get(ctx context.Context, key string, opts ...ReadOption) (*Entry, error)
}

// GetAs reads the value of a key and decodes it into a T. If the key does not exist, it returns the
// zero T and no error. rev is the revision of the entry, or 0 if the key does not exist: pass it to
// IfRev to write only if nobody has changed the key since.
//
// In an interface value, such as those of a map[string]any, a number is a float64. Only an integer
// that a float64 would round is a json.Number, so that it keeps its digits when it is written back.
// A struct drops the fields that it lacks, and a Put of it deletes them. Update keeps them.
func GetAs[T any](ctx context.Context, from Reader, key string, opts ...ReadOption) (value T, rev uint64, err error) {
	entry, err := from.Get(ctx, key, opts...)
	if errors.Is(err, ErrNotFound) {
		return value, 0, nil
	}
	if err != nil {
		return value, 0, err
	}
	if err := unmarshalExact(entry.Value, &value); err != nil {
		return value, 0, fmt.Errorf("value of %q: %w", key, err)
	}
	return value, entry.Rev, nil
}

// marshal encodes a value or a request. The store keeps the bytes that it is sent.
func marshal(v any) ([]byte, error) { return plainjson.Marshal(v) }
