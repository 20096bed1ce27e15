package main

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strconv"
	"time"

	"conclave/client"
)

// publicMethods lists what ../../changes.json must classify.
func publicMethods() (names []string) {
	for _, t := range []reflect.Type{reflect.TypeFor[*client.HTTP](), reflect.TypeFor[*client.Fenced]()} {
		for method := range t.Methods() {
			names = append(names, method.Name)
		}
	}
	return names
}

// argumentsOf returns those that follow the room. With them, a method has the effect that changes.json states.
func argumentsOf(ctx context.Context, method, target string) []any {
	fence, _ := strconv.ParseUint(target, 10, 64) // other methods have other targets
	return map[string][]any{
		"Put": {"n", 2}, "Add": {"n", 1}, "Delete": {"n"}, "DeletePrefix": {"n"},
		"Merge": {map[string]any{"n": 2}, []string{}}, "Replace": {map[string]any{"n": 2}},
		"Append": {"list", []int{2}}, "Update": {"list", []int{2}}, "Remove": {"list", []int{1}},
		"MergePatch": {"list", []int{2}},
		"JSONPatch":  {"list", []fields{{"op": "add", "path": "", "value": []int{2}}}},
		"Txn":        {client.Txn{Then: []client.Op{client.AddOp("n", 1)}}},
		"Transact":   {func(tx *client.Tx) error { return increment(ctx, tx) }},
		"Send":       {"chat", 1}, "DeleteMessage": {"chat", target},
		"SetPeer": {target, client.Self{Name: new("Eve")}}, "SetRole": {target, "host"},
		"RemovePeer": {target}, "DisconnectPeer": {target}, "Bar": {"eve"}, "Unbar": {"eve"},
		"Lock": {"job"}, "TryLock": {"job"}, "Acquire": {"job"}, "Break": {"job"}, "BreakFence": {"job", fence},
		"WithLock":       {"job", func(context.Context, *client.Lock) error { return nil }},
		"WithFencedLock": {"job", func(context.Context, *client.Fenced) error { return nil }},
	}[method]
}

func increment(ctx context.Context, tx *client.Tx) error {
	n, _, err := client.GetAs[int](ctx, tx, "n")
	return cmp.Or(err, tx.Put("n", n+1))
}

// perform calls a method for the other room, which it declares persistent.
func (b *backend) perform(ctx context.Context, c call) (err error) {
	other := b.room + "-other"
	var session []client.RequestOption
	if c.Session != "" {
		session = append(session, client.InSession(c.Session))
	}
	declared := append([]client.RequestOption{client.OpenLasting()}, session...)
	inOther := func(opts []client.RequestOption) func(*client.Tx) error {
		return func(tx *client.Tx) error { return increment(ctx, tx.Room(other, opts...)) }
	}
	switch {
	case c.Method == "Tx.Room" && c.Handle == "room":
		_, err = b.declaring.Transact(ctx, b.room, inOther(session))
		return err
	case c.Method == "Tx.Room":
		_, err = b.http.Fenced(b.held).Transact(ctx, inOther(declared))
		return err
	case c.Handle != "room":
		handle := b.http.Fenced(b.held)
		if c.Handle == "fenced" {
			handle = handle.Room(other, declared...)
		}
		name := cmp.Or(map[string]string{"Lock": "TakeLock"}[c.Method], c.Method)
		return invoke(handle, name, append([]any{ctx}, argumentsOf(ctx, c.Method, c.Target)...))
	}
	args := append([]any{ctx, other}, argumentsOf(ctx, c.Method, c.Target)...)
	if c.Session != "" && (c.Method == "OpenRoom" || c.Method == "EnsureRoom") {
		args = append(args, client.OnlySession(c.Session))
	} else if c.Session != "" {
		args = append(args, session[0])
	}
	return invoke(b.declaring, c.Method, args)
}

// invoke calls a method whose last result is an error.
func invoke(receiver any, name string, args []any) error {
	method := reflect.ValueOf(receiver).MethodByName(name)
	if !method.IsValid() {
		return fmt.Errorf("%T has no method %s", receiver, name)
	}
	values := make([]reflect.Value, len(args))
	for i, arg := range args {
		values[i] = reflect.ValueOf(arg)
	}
	results := method.Call(values)
	err, _ := reflect.TypeAssert[error](results[len(results)-1])
	return err
}

func (b *backend) survey(ctx context.Context, c call, ok fields) error {
	runs := 0
	_, err := b.http.Transact(ctx, b.room, func(tx *client.Tx) (err error) {
		runs++
		for i := 0; i < c.Count && err == nil; i++ {
			_, _, err = client.GetAs[int](ctx, tx, fmt.Sprint(c.Key, i))
		}
		if err == nil && runs <= c.Disturb {
			time.Sleep(millis(c.PauseMs))
			_, err = b.http.Add(ctx, b.room, c.Key+"0", 1)
		}
		for range c.Writes {
			err = cmp.Or(err, tx.Add(c.Key, 1))
		}
		return err
	})
	ok["runs"] = runs
	return err
}

// gather copies a key of the other room to the same key of this one.
func (b *backend) gather(ctx context.Context, c call) error {
	_, err := b.http.Transact(ctx, b.room, func(tx *client.Tx) error {
		from := tx.Room(b.room+"-other", client.InSession(c.Session))
		if c.Count != 0 {
			return tx.Put(c.Key, c.Count)
		}
		n, _, err := client.GetAs[int](ctx, from, c.Key)
		return cmp.Or(err, tx.Put(c.Key, n))
	})
	return err
}
