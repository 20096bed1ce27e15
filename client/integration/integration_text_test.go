package integration

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// encoding/json turns "k\xff" and "k\xfe" into the same string, so both used to name one key.
func TestRegression_names_with_invalid_UTF8_are_refused(t *testing.T) {
	memnet.Bubble(t, testRegression_names_with_invalid_UTF8_are_refused)
}

func testRegression_names_with_invalid_UTF8_are_refused(t *testing.T) {
	s := startServers(t)
	ctx := patience(t)
	room, h := s.join("room", 0), s.http()
	const bad = "k\xff"
	entries := map[string]any{"good": 1, bad: 2}
	txn := func(op client.Op) client.Txn { return client.Txn{Then: []client.Op{op}} }
	for name, err := range map[string]error{
		"Put":          errorOf(room.Put(ctx, bad, 1)),
		"Get":          errorOf(room.Get(ctx, bad)),
		"Delete":       errorOf(room.Delete(ctx, bad)),
		"Add":          errorOf(room.Add(ctx, bad, 1)),
		"InStore":      errorOf(room.Put(ctx, "k", 1, client.InStore(bad))),
		"BoundTo":      errorOf(room.Put(ctx, "k", 1, client.BoundTo(bad))),
		"DeletePrefix": errorOf(room.DeletePrefix(ctx, bad)),
		"Prefix":       errorOf(room.List(ctx, client.Prefix(bad))),
		"Merge":        errorOf(room.Merge(ctx, entries, nil)),
		"Merge remove": errorOf(room.Merge(ctx, nil, []string{bad})),
		"Fences":       errorOf(room.Merge(ctx, nil, []string{"k"}, client.Fences(map[string]uint64{bad: 1}))),
		"Replace":      errorOf(room.Replace(ctx, entries)),
		"PutOp":        errorOf(room.Txn(ctx, txn(client.PutOp(bad, 1)))),
		"MergeOp":      errorOf(room.Txn(ctx, txn(client.MergeOp(entries)))),
		"Absent":       errorOf(room.Txn(ctx, client.Txn{If: []client.Cond{client.Absent(bad)}})),
		"Transact":     errorOf(client.Transact(ctx, room, func(tx *client.Tx) error { return tx.Put(bad, 1) })),
		"Lock":         errorOf(room.Lock(ctx, bad)),
		"Send":         errorOf(room.Send(ctx, bad, 1)),
		"Ephemeral":    errorOf(room.Send(ctx, bad, 1, client.Ephemeral())),
		"ToUsers":      errorOf(room.Send(ctx, "chat", 1, client.ToUsers(bad))),
		"Watch":        errorOf(room.Watch(ctx, client.Keys(bad))),
		"SetSelf":      room.SetSelf(ctx, client.Self{Name: new(bad)}),
		"Auth":         errorOf(room.Auth(ctx, "secret\xff")),
		"raw value":    errorOf(room.Put(ctx, "k", json.RawMessage(`"`+bad+`"`))),
		"Join":         errorOf(s.Dial(0).Join(ctx, "room", client.JoinOptions{Ref: bad})),
		"Join room":    errorOf(s.Dial(0).Join(ctx, bad, client.JoinOptions{})),
		"HTTP.Put":     errorOf(h.Put(ctx, "room", bad, 1)),
		"HTTP.Merge":   errorOf(h.Merge(ctx, "room", entries, nil)),
		"HTTP.Replace": errorOf(h.Replace(ctx, "room", entries)),
		"HTTP.Txn":     errorOf(h.Txn(ctx, "room", txn(client.ReplaceOp(entries)))),
		"HTTP.Send":    errorOf(h.Send(ctx, "room", bad, 1)),
		"LockOwner":    errorOf(h.Lock(ctx, "room", "k", client.LockOwner(bad), client.TTL(time.Minute))),
	} {
		if !errors.Is(err, client.ErrBadRequest) || !strings.Contains(err.Error(), "UTF-8") ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want ErrBadRequest that mentions UTF-8", name, err)
		}
	}
	if page, err := room.List(ctx); err != nil || len(page.Entries) != 0 {
		t.Errorf("after the refusals the store has %+v, %v; want it empty", page, err)
	}
	if _, err := room.Put(ctx, "k\ufffd", "cut \xf0\x9f"); err != nil {
		t.Errorf("a valid key with U+FFFD and a value that encoding/json repairs: %v", err)
	}
}

func TestRoom_refuses_a_request_that_would_end_it(t *testing.T) {
	memnet.Bubble(t, testRoom_refuses_a_request_that_would_end_it)
}

func testRoom_refuses_a_request_that_would_end_it(t *testing.T) {
	room, ctx := startServers(t).join("room", 0), patience(t)
	// The sizes cross the limit of a frame. Below it, the server refuses the value.
	for size := 2<<20 - 44; size <= 2<<20-36; size++ {
		_, err := room.Put(ctx, "k", strings.Repeat("x", size))
		if !errors.Is(err, client.ErrLimitExceeded) || client.MayHaveApplied(err) || room.Err() != nil {
			t.Fatalf("%d bytes: got %.200v and a Room with %v, want ErrLimitExceeded and no end", size, err, room.Err())
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }
