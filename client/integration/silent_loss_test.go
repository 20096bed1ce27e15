package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestOptions_an_empty_guard_is_refused(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, ctx := startServers(t), patience(t)
		r, h := s.join("room"), s.http()
		held, err := h.Lock(ctx, "room", "job")
		if err := errors.Join(err, errorOf(r.Put(ctx, "k", 1))); err != nil {
			t.Fatal(err)
		}
		store, session := client.InStore(""), client.InSession("")
		read := func(tx *client.Tx) error { return errorOf(tx.Get(ctx, "k", store)) }
		for name, err := range map[string]error{
			"Room.Put": errorOf(r.Put(ctx, "k", 2, store)), "Room.Replace": errorOf(r.Replace(ctx, nil, store)),
			"Room.Get": errorOf(r.Get(ctx, "k", store)), "Room.TryLock": errorOf(r.TryLock(ctx, "k", store)),
			"Room.Tally": errorOf(r.Tally(ctx, "k", store)), "Tx.Get": errorOf(client.Transact(ctx, r, read)),
			"HTTP.Replace": errorOf(h.Replace(ctx, "room", nil, store)), "HTTP.List": errorOf(h.List(ctx, "room", store)),
			"HTTP.Break": h.Break(ctx, "room", "job", store), "HTTP.EndRoom": h.EndRoom(ctx, "room", session),
			"HTTP.Put": errorOf(h.Put(ctx, "room", "k", 2, session)), "HTTP.Get": errorOf(h.Get(ctx, "room", "k", session)),
			"HTTP.Lock": errorOf(h.Lock(ctx, "room", "k", session)), "HTTP.Send": errorOf(h.Send(ctx, "room", "t", 1, session)),
			"HTTP.Txn":      errorOf(h.Txn(ctx, "room", client.Txn{Then: []client.Op{client.DeleteOp("k")}}, session)),
			"HTTP.Transact": errorOf(h.Transact(ctx, "room", func(tx *client.Tx) error { return tx.Delete("k") }, session)),
			"HTTP.OpenRoom": errorOf(h.OpenRoom(ctx, "room", client.OnlySession(""))),
		} {
			if !errors.Is(err, client.ErrBadRequest) || !strings.Contains(err.Error(), "leave out the option") {
				t.Errorf("%s: %v", name, err)
			}
		}
		if e, err := r.Get(ctx, "k"); err != nil || e.Version != 1 {
			t.Errorf("got %+v, %v", e, err)
		}
		if err := held.Unlock(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestUpdate_and_MergePatch_never_destroy_a_value(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, ctx := startServers(t), patience(t)
		r, h := s.join("room"), s.http()
		type namedBytes []byte
		const object, list = `{"id":1234567890123456789,"n":1}`, `[1]`
		for _, c := range []struct {
			stored  string
			operand any
			refusal string
		}{
			{object, map[string]any(nil), ""},
			{object, (*struct{ N int })(nil), ""},
			{list, []int(nil), ""},
			{object, nil, "use Put"},
			{object, json.RawMessage(nil), "use Put"},
			{object, []byte(`{"n":2}`), "json.RawMessage"},
			{object, namedBytes(`{"n":2}`), "json.RawMessage"},
		} {
			if _, err := r.Put(ctx, "k", json.RawMessage(c.stored)); err != nil {
				t.Fatal(err)
			}
			for _, err := range []error{
				errorOf(r.Update(ctx, "k", c.operand)), errorOf(r.MergePatch(ctx, "k", c.operand)),
				errorOf(h.Update(ctx, "room", "k", c.operand)), errorOf(h.MergePatch(ctx, "room", "k", c.operand)),
			} {
				if errors.Is(err, client.ErrBadRequest) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
					t.Errorf("%T: got %v, want the refusal %q", c.operand, err, c.refusal)
				}
			}
			ops := []client.Op{client.UpdateOp("k", c.operand), client.MergePatchOp("k", c.operand)}
			if _, err := r.Txn(ctx, client.Txn{Then: ops}); errors.Is(err, client.ErrBadRequest) != (c.refusal != "") {
				t.Errorf("%T in a Txn: %v", c.operand, err)
			}
			value, _, err := client.GetAs[any](ctx, r, "k")
			if text, _ := json.Marshal(value); err != nil || string(text) != c.stored {
				t.Errorf("%T: got %s, %v, want %s", c.operand, text, err, c.stored)
			}
		}
	})
}

func TestAllEntries_shows_one_revision_beside_transactions(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, ctx := startServers(t), patience(t)
		r, writer, h := s.join("room"), s.join("room"), s.http()
		write := func(n int) error {
			all := map[string]any{"a": n, "k/0": n, "k/1": n, "k/2": n, "k/3": n, "k/4": n}
			return errorOf(writer.Merge(ctx, all, nil))
		}
		if err := write(0); err != nil {
			t.Fatal(err)
		}
		writing := make(chan error, 1)
		go func() {
			var err error
			for n := 1; n <= 40 && err == nil; n++ {
				err = write(n)
			}
			writing <- err
		}()
		opts := []client.ListOption{client.Prefix("k/"), client.After("k/0"), client.Limit(1)}
		for len(writing) == 0 {
			for _, all := range []iter.Seq2[client.Entry, error]{r.AllEntries(ctx, opts...), h.AllEntries(ctx, "room", opts...)} {
				keys, values := "", map[string]bool{}
				for e, err := range all {
					if err != nil {
						t.Fatal(err)
					}
					keys, values[string(e.Value)] = keys+e.Key, true
				}
				if keys != "k/1k/2k/3k/4" || len(values) != 1 {
					t.Errorf("got the keys %s with the values %v", keys, values)
				}
			}
		}
		if err := <-writing; err != nil {
			t.Error(err)
		}
	})
}
