package client

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"conclave/client/wire"
)

// The writes of HTTP do what the methods of Room with the same names do.

// Put sets the value of a key, as Room.Put does.
func (h *HTTP) Put(ctx context.Context, room, key string, value any, opts ...WriteOption) (*Written, error) {
	return asWritten(h.write(ctx, room, putOp(key, value), opts))
}

// Delete deletes a key, as Room.Delete does.
func (h *HTTP) Delete(ctx context.Context, room, key string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(h.write(ctx, room, operation{Op: DeleteOp(key)}, opts))
}

// Update adds to a value, as Room.Update does.
func (h *HTTP) Update(ctx context.Context, room, key string, value any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, updateOp(key, value), opts))
}

// Append adds items to an array, as Room.Append does.
func (h *HTTP) Append(ctx context.Context, room, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, itemsOp("append", key, items), opts))
}

// Remove removes items from an array, as Room.Remove does.
func (h *HTTP) Remove(ctx context.Context, room, key string, items any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, itemsOp("remove", key, items), opts))
}

// Add adds to a number, as Room.Add does.
func (h *HTTP) Add(ctx context.Context, room, key string, by any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, addOp(key, by), opts))
}

// MergePatch applies a JSON merge patch (RFC 7396), as Room.MergePatch does.
func (h *HTTP) MergePatch(ctx context.Context, room, key string, patch any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, mergePatchOp(key, patch), opts))
}

// JSONPatch applies a JSON patch (RFC 6902), as Room.JSONPatch does.
func (h *HTTP) JSONPatch(ctx context.Context, room, key string, ops any, opts ...WriteOption) (*Computed, error) {
	return asComputed(h.write(ctx, room, jsonPatchOp(key, ops), opts))
}

// Merge writes some keys of a store and deletes others, as Room.Merge does.
func (h *HTTP) Merge(
	ctx context.Context, room string, set map[string]any, remove []string, opts ...WriteOption,
) (rev uint64, err error) {
	return asRevision(h.write(ctx, room, mergeOp(set, remove), opts))
}

// Replace replaces the whole content of a store, as Room.Replace does.
func (h *HTTP) Replace(
	ctx context.Context, room string, data map[string]any, opts ...WriteOption,
) (rev uint64, err error) {
	return asRevision(h.write(ctx, room, replaceOp(data), opts))
}

// DeletePrefix deletes all keys that start with prefix, as Room.DeletePrefix does.
func (h *HTTP) DeletePrefix(ctx context.Context, room, prefix string, opts ...WriteOption) (*Deleted, error) {
	return asDeleted(h.write(ctx, room, operation{Op: DeletePrefixOp(prefix)}, opts))
}

// Txn runs a transaction, as Room.Txn does. Its locks are taken and released, and its fences count,
// in the name of LockOwner, or else of the lock whose Cond it has.
//
// Conditions and operations with a Room concern that room. Txn.Rooms has the options of those rooms, and
// Config.LastingRooms applies to each one that is written. If another room is written, each result has the revision of
// its own key.
func (h *HTTP) Txn(ctx context.Context, room string, t Txn, opts ...RequestOption) (*TxnResult, error) {
	return h.txn(ctx, room, t, newRequestOptions(opts))
}

func (h *HTTP) txn(ctx context.Context, room string, t Txn, o requestOptions) (*TxnResult, error) {
	t = withinRoom(room, t)
	o, err := h.completeRooms(room, &t, o)
	if err != nil {
		return nil, err
	}
	for _, c := range t.If {
		o.owner = cmp.Or(o.owner, c.Owner)
	}
	h.shortTimes.check(h.log, o.open, t.Then...)
	h.shortTimes.check(h.log, 0, t.Else...)
	ops := slices.Concat(t.Then, t.Else)
	for _, op := range ops {
		if op.Do != "release" || op.Fence == nil {
			continue
		}
		// A grant's only handle stays, because a condition may keep the release from being applied.
		of := ownedLock{roomPath(room, "locks", storeName(op.Store), op.Key), o.owner}
		if len(h.handles.ofGrant(of, *op.Fence)) > 1 {
			var done func()
			ctx, done = h.handles.beginRelease(ctx, of, *op.Fence, true)
			defer done()
		}
	}
	c := newCall(http.MethodPost, roomPath(room, "txn"), withThen(t))
	c.acquires = slices.ContainsFunc(ops, func(op Op) bool { return op.Do == "acquire" })
	c.releases = slices.ContainsFunc(ops, func(op Op) bool { return op.Do == "release" })
	c.onlyReads = !slices.ContainsFunc(ops, func(op Op) bool { return op.Do != "get" })
	h.asChange(c, o).writes = roomsWritten(room, ops)
	return answer[TxnResult](ctx, h, c)
}

// roomsWritten returns call.writes for the operations of a transaction in a room.
func roomsWritten(room string, ops []Op) (rooms []string) {
	for _, op := range ops {
		name := url.PathEscape(cmp.Or(op.Room, room))
		if op.Do != "get" && op.Do != "acquire" && op.Do != "release" && !slices.Contains(rooms, name) {
			rooms = append(rooms, name)
		}
	}
	return rooms
}

// write runs a write.
func (h *HTTP) write(ctx context.Context, room string, op operation, opts []WriteOption) (*outcome, error) {
	change, err := newChange(op, opts)
	if err == nil && change.under != nil {
		err = change.checkUnder(&httpRoom{name: room})
	}
	if err != nil {
		return nil, err
	}
	change.request = h.opening(room, change.request)
	if !change.hasRoute() {
		return h.writeAsTxn(ctx, room, change)
	}
	h.shortTimes.check(h.log, change.request.open, change.Op)
	c, err := change.call(room)
	if err != nil {
		return nil, err
	}
	return answer[outcome](ctx, h, h.asChange(c, change.request))
}

// hasRoute reports whether the interface has a route that says all of the change. The others are
// sent as a transaction, where the servers refuse what has no meaning for the verb.
func (c *change) hasRoute() bool {
	ofKey := c.Key != ""
	return c.Prefix == nil && c.Do != "delete_message" && (c.If == nil || c.If.Value == nil) && string(c.Bind) != "true" &&
		(!c.Unique || c.Do == "append") && (!ofKey || c.Fences == nil) &&
		(len(c.computeOptions()) == 0 || c.Do == "update" || c.By != nil || c.Values != nil)
}

// writeAsTxn makes a write the only one of a transaction. The entry, which is read in the same
// transaction, tells the revision of a value that the write left as it was.
func (h *HTTP) writeAsTxn(ctx context.Context, room string, change *change) (*outcome, error) {
	then := []Op{change.Op}
	if change.Key != "" {
		then = append(then, Op{Do: "get", Store: change.Store, Key: change.Key})
	}
	done, err := h.txn(ctx, room, Txn{Then: then}, change.request)
	if err != nil {
		return nil, err
	}
	o := &outcome{Rev: done.Rev}
	if first := done.Results[0]; first.Existed != nil {
		o.Existed = *first.Existed
	}
	if change.Do == "add" { // the sum may be that of a field, and a repeat has it too
		o.Value = done.Results[0].Value
	}
	if len(done.Results) > 1 {
		read := done.Results[1]
		if read.Entry == nil && read.Version != nil { // somebody has changed it since the first answer
			o.Version, o.Rev = *read.Version, read.Rev
			return o, nil
		}
		var entry *Entry
		if err := json.Unmarshal(read.Entry, &entry); err != nil {
			return nil, err
		}
		if entry != nil {
			if o.Version, o.Rev = entry.Version, entry.Rev; change.Do != "add" || o.Value == nil && change.Path == nil {
				o.Value = entry.Value
			}
		}
	}
	return o, nil
}

// The media types of patches.
const (
	mergePatchType = "application/merge-patch+json" // RFC 7396
	jsonPatchType  = "application/json-patch+json"  // RFC 6902
)

// call makes the request of a change that has a route, without its request options.
func (c *change) call(room string) (*call, error) {
	store := roomPath(room, "stores", storeName(c.Store))
	key := store + "/keys/" + url.PathEscape(c.Key)
	method, path, kind, body := http.MethodPatch, key, "application/json", any(nil)
	switch {
	case c.Do == "put":
		method, body = http.MethodPut, encoded(c.Value)
	case c.Do == "delete":
		method = http.MethodDelete
	case c.Do == "update":
		body = map[string]any{"update": c.Value}
	case c.Do == "add":
		body = map[string]any{"add": c.By}
	case c.Unique:
		body = map[string]any{"append": c.Values, "unique": true}
	case c.Values != nil:
		body = map[string]any{c.Do: c.Values}
	case c.Merge != nil:
		kind, body = mergePatchType, c.Merge
	case c.Ops != nil:
		kind, body = jsonPatchType, c.Ops
	case c.Do == "merge":
		path, body = store, struct {
			Set    json.RawMessage   `json:"set"`
			Delete []string          `json:"delete,omitempty"`
			Fences map[string]uint64 `json:"fences,omitempty"`
		}{c.Set, c.Delete, c.Fences}
	case c.Do == "replace":
		method, path, body = http.MethodPut, store, c.Data
	}
	if fields, ok := body.(map[string]any); ok {
		maps.Copy(fields, c.computeOptions())
	}
	call := newCall(method, path, body)
	if body != nil {
		call.header.Set("Content-Type", kind)
	}
	if c.Do == "replace" && c.Fences != nil { // the body has the entries alone
		fences, err := marshalRequest(c.Fences)
		if err != nil {
			return nil, err
		}
		call.query.Set("fences", string(fences))
	}
	if c.If != nil {
		setConditions(call, c.If)
	}
	if c.Fence != nil {
		call.query.Set("fence", strconv.FormatUint(*c.Fence, 10))
	}
	if c.TTLMs != nil {
		call.query.Set("ttl_ms", strconv.FormatInt(*c.TTLMs, 10))
	}
	if c.Bind != nil {
		var peer string
		if err := json.Unmarshal(c.Bind, &peer); err != nil {
			return nil, err
		}
		call.query.Set("bind", peer)
	}
	return call, nil
}

// setConditions adds the conditions of a write, in headers where HTTP has them.
func setConditions(c *call, i *wire.If) {
	switch {
	case i.Rev != nil && *i.Rev > 0:
		c.header.Set("If-Match", strconv.Quote(strconv.FormatUint(*i.Rev, 10)))
	case i.Exists:
		c.header.Set("If-Match", "*")
	}
	if i.Absent || i.Rev != nil && *i.Rev == 0 { // an entity tag names something that exists
		c.header.Set("If-None-Match", "*")
	}
	if i.Version != nil {
		c.query.Set("if_version", strconv.FormatUint(*i.Version, 10))
	}
}
