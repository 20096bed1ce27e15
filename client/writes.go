package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"conclave/client/wire"
)

// outcome is the answer to any write; which members are set depends on the verb.
type outcome struct {
	Value   json.RawMessage `json:"value"`
	Version uint64          `json:"version"`
	Existed bool            `json:"existed"`
	Rev     uint64          `json:"rev"`
	Key     string          `json:"key"` // only the response to a read has it
}

func asWritten(o *outcome, err error) (*Written, error) {
	if err != nil {
		return nil, err
	}
	return &Written{Version: o.Version, Rev: o.Rev}, nil
}

func asDeleted(o *outcome, err error) (*Deleted, error) {
	if err != nil {
		return nil, err
	}
	return &Deleted{Existed: o.Existed, Rev: o.Rev}, nil
}

func asComputed(o *outcome, err error) (*Computed, error) {
	if err != nil {
		return nil, err
	}
	return &Computed{Value: o.Value, Version: o.Version, Rev: o.Rev}, nil
}

// write runs a write.
func (r *Room) write(ctx context.Context, op operation, opts []WriteOption) (*outcome, error) {
	if op.Do == "put" && op.err == nil && len(opts) == 0 && op.Key != "" && utf8.ValidString(op.Key) {
		return r.askWrite(ctx, op.Do, marshalPut(op.Key, op.Value))
	}
	c, err := newChange(op, opts)
	if err != nil {
		return nil, err
	}
	return r.apply(ctx, c)
}

// apply runs a write or sends a message.
func (r *Room) apply(ctx context.Context, c *change) (*outcome, error) {
	if err := cmp.Or(c.request.refuseInRoom(), c.checkUnder(r)); err != nil {
		return nil, err
	}
	r.c.shortTimes.check(r.log, 0, c.Op)
	body, err := marshalRequest(&c.Op)
	if err != nil {
		return nil, fmt.Errorf("encode %s: %w", c.Do, err)
	}
	return r.askWrite(ctx, c.Do, body)
}

// askWrite sends an encoded write, and waits for its outcome.
func (r *Room) askWrite(ctx context.Context, do string, body []byte) (*outcome, error) {
	o := new(outcome)
	if err := r.ask(ctx, &request{do: do, body: body}, o); err != nil {
		return nil, err
	}
	r.saw(o.Rev)
	return o, nil
}

// Put sets the value of a key and returns its new version and revision. The value is encoded as
// JSON; a json.RawMessage is sent as it is, and nil is the JSON value null. An end that the entry
// had (TTL, Bound, BoundTo) is removed unless the options give one again.
func (r *Room) Put(ctx context.Context, key string, value any, opts ...WriteOption) (*Written, error) {
	return asWritten(r.write(ctx, putOp(key, value), opts))
}

// Delete deletes a key. If the key does not exist, that is no error.
func (r *Room) Delete(ctx context.Context, key string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(r.write(ctx, operation{Op: DeleteOp(key)}, opts))
}

// The following writes compute the new value from the current one, on the servers, at the moment
// when the write takes effect. So callers need not read first, and if two of them write at the same
// time, both changes count. The entry keeps its TTL and the peer to which it is bound, unless the
// options change them. If the current value has the wrong type, the error is ErrWrongType.

// Update adds value to the current one: the items of an array are appended to an array, the members
// of an object are set in an object (not in objects inside it). Any other value replaces the
// current one. If the key does not exist, it is created.
//
// A nil map or slice counts as an empty one. A plain nil and a []byte are refused with ErrBadRequest.
func (r *Room) Update(ctx context.Context, key string, value any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, updateOp(key, value), opts))
}

// Append adds items, a slice, at the end of an array. With Unique it adds only items that the array
// does not have yet. If the key does not exist, it counts as an empty array.
func (r *Room) Append(ctx context.Context, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, itemsOp("append", key, items), opts))
}

// Remove removes all items from an array that are equal, as JSON, to one of items, a slice.
func (r *Room) Remove(ctx context.Context, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, itemsOp("remove", key, items), opts))
}

// Add adds by, a Go number or a json.Number, to a number. If the key does not exist, it counts as
// 0. The servers compute exactly, in decimals. A program that decodes the sum into a float64 gets
// integers above 2^53 rounded.
func (r *Room) Add(ctx context.Context, key string, by any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, addOp(key, by), opts))
}

// MergePatch applies a JSON merge patch (RFC 7396): it sets members of objects at any depth, and
// removes those that are null in the patch. A nil map or slice changes nothing. Pass JSON text as a
// json.RawMessage: a []byte is refused with ErrBadRequest.
func (r *Room) MergePatch(ctx context.Context, key string, patch any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, mergePatchOp(key, patch), opts))
}

// JSONPatch applies a JSON patch (RFC 6902), a slice of operations, all of them or none. If a test
// fails or a location does not exist, the error is ErrConflict.
func (r *Room) JSONPatch(ctx context.Context, key string, ops any, opts ...WriteOption) (*Computed, error) {
	return asComputed(r.write(ctx, jsonPatchOp(key, ops), opts))
}

// The following writes change several keys of one store, all of them or none, at one revision. If
// one of the keys is locked, the write needs Under or Fences; otherwise nothing is written and the
// error is ErrLocked.

// Merge writes the keys of set and deletes the keys in remove, which need not exist. A key cannot
// be in both. It returns the revision of the change.
func (r *Room) Merge(
	ctx context.Context, set map[string]any, remove []string, opts ...WriteOption,
) (rev uint64, err error) {
	return asRevision(r.write(ctx, mergeOp(set, remove), opts))
}

// Replace replaces the whole content of a store by data. Keys whose values are equal already are
// not written, and keep their versions. A nil map empties the store. It returns the revision of the
// change.
func (r *Room) Replace(ctx context.Context, data map[string]any, opts ...WriteOption) (rev uint64, err error) {
	return asRevision(r.write(ctx, replaceOp(data), opts))
}

// DeletePrefix deletes all keys that start with prefix. If there are none, that is no error.
func (r *Room) DeletePrefix(ctx context.Context, prefix string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(r.write(ctx, operation{Op: DeletePrefixOp(prefix)}, opts))
}

func asRevision(o *outcome, err error) (uint64, error) {
	if err != nil {
		return 0, err
	}
	return o.Rev, nil
}

// Txn runs a transaction: if all conditions hold, the operations of Then, otherwise those of Else.
// All operations of the branch are applied at one revision, or none is. Conditions that do not hold
// are not an error: look at TxnResult.Applied.
//
// RevIs, Absent and others make conditions; PutOp, DeleteOp and others make operations. Use
// Transact if what is written depends on what is read.
func (r *Room) Txn(ctx context.Context, t Txn) (*TxnResult, error) {
	t = withinRoom(r.name, t)
	if err := r.checkTxn(t); err != nil {
		return nil, err
	}
	r.c.shortTimes.check(r.log, 0, t.Then...)
	r.c.shortTimes.check(r.log, 0, t.Else...)
	r.noteReleases(t.Then)
	r.noteReleases(t.Else)
	req, err := newRequest("txn", struct {
		Do string `json:"do"`
		wire.Txn
	}{"txn", withThen(t)})
	if err != nil {
		return nil, err
	}
	req.unlocks = slices.ContainsFunc(t.Then, func(op Op) bool { return op.Do == "release" })
	result := new(TxnResult)
	if err := r.ask(ctx, req, result); err != nil {
		return nil, err
	}
	r.saw(result.Rev)
	return result, nil
}

// withThen makes an empty branch of a nil one, which the servers would take for a mistake.
func withThen(t Txn) Txn {
	if t.Then == nil {
		t.Then = []Op{}
	}
	return t
}
