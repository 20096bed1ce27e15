package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client"
)

// handle is one client of the runner.
type handle struct {
	name   string
	joined atomic.Pointer[membership] // nil until join has returned
	locks  sync.Map                   // by key: the *client.Lock that is held
	fenced sync.Map                   // by key: the *client.Fenced of the last lock
	waits  sync.Map                   // by key: the context.CancelFunc of the last call of lock
}

type membership struct {
	*client.Room
	mirror *client.Mirror
}

func (h *handle) notify(event string, f fields) {
	f["client"], f["event"] = h.name, event
	write(f)
}

// run executes a call, and adds its results to ok.
func (h *handle) run(ctx context.Context, c call, ok fields) (err error) {
	room := h.joined.Load()
	switch c.Do {
	case "join":
		begun := time.Now()
		err = h.join(ctx, c)
		ok["took_us"] = time.Since(begun).Microseconds()
	case "leave":
		return h.leave(ctx)
	case "read":
		return room.readAnyKey(ctx, c, ok)
	case "read_float":
		return room.readFloat(c, ok)
	case "peer_count":
		ok["count"], err = room.PeerCount(ctx)
	case "tally":
		return h.tally(ctx, room, c)
	case "peers":
		names := []string{}
		for _, p := range room.mirror.Peers() {
			names = append(names, p.Name)
		}
		slices.Sort(names)
		ok["names"] = names
	case "subscribe":
		return h.subscribe(ctx, room, c)
	case "set", "delete", "change", "scale", "update", "append", "remove", "add":
		return h.write(ctx, room, c, ok)
	case "listen":
		room.mirror.OnChange(func(u client.Update) { h.notifyMessages(u, c.Topic) })
	case "send":
		var opts []client.SendOption
		if c.Ephemeral {
			opts = append(opts, client.Ephemeral())
		}
		_, err = room.Send(ctx, c.Topic, json.RawMessage(c.Value), opts...)
	case "kept":
		ok["value"] = room.keptValues(c.Topic)
		ok["has_older"] = room.mirror.HasOlder(c.Topic)
	case "load_older":
		return room.mirror.LoadOlder(ctx, c.Topic, c.Count)
	case "delete_message":
		return room.deleteMessage(ctx, c)
	case "buy":
		return room.buy(ctx, c)
	case "spend":
		return room.spend(ctx, c, ok)
	case "check":
		return h.check(ctx, room, c, ok)
	case "ticket":
		return room.ticket(ctx, c)
	case "set_self":
		return room.SetSelf(ctx, client.Self{Data: json.RawMessage(c.Value)})
	case "survey":
		return room.survey(ctx, c)
	case "count":
		return room.countAndClear(ctx, c)
	case "lock":
		return h.lock(ctx, room, c, ok)
	case "work":
		err = room.WithLock(ctx, c.Key, func(context.Context, *client.Lock) error { return nil })
		if errors.Is(err, client.ErrStaleFence) { // the error also wraps the release's refusal
			return client.ErrStaleFence
		}
	case "change_to_nothing":
		_, err = room.Update(ctx, c.Key, map[string]any(nil))
	case "unlock":
		if l, held := h.locks.LoadAndDelete(c.Key); held {
			_ = l.(*client.Lock).Unlock(ctx) // a loss is reported as a notification
		}
	case "cancel":
		if cancel, waits := h.waits.Load(c.Key); waits {
			cancel.(context.CancelFunc)()
		}
	case "claim":
		_, err = room.Put(ctx, c.Key, json.RawMessage(cmp.Or(c.Value, "true")), client.IfAbsent(), client.Bound())
		if ok["mine"] = err == nil; errors.Is(err, client.ErrConflict) {
			return nil
		}
	case "unclaim":
		_, err = room.Delete(ctx, c.Key)
	case "time_writes":
		var p50 time.Duration
		p50, err = room.timeWrites(ctx, c)
		ok["p50_us"] = p50.Microseconds()
	case "time_prefix":
		err = room.timePrefix(ctx, c, ok)
	case "memory":
		ok["bytes"] = liveHeap()
	default:
		log.Fatalf("the Go client has no call %q", c.Do)
	}
	return err
}

func (h *handle) join(ctx context.Context, c call) error {
	var dialed atomic.Bool // Dial asks for a token too, which the other clients have no equivalent of
	var calls atomic.Int64
	token := func(context.Context) (string, error) {
		if !dialed.Load() {
			return "", nil
		}
		h.notify("token", fields{})
		switch token := c.Tokens[min(int(calls.Add(1)), len(c.Tokens))-1]; token {
		case "":
			return "", errors.New("the token function fails on purpose")
		case "stop":
			return "", client.ErrForbidden
		default:
			return token, nil
		}
	}
	conn, err := client.Dial(ctx, client.Config{Servers: c.Servers, Token: token})
	if err != nil {
		return err
	}
	dialed.Store(true)
	var attached bool // the protocol leaves out the statuses of the first connection
	stream, filter := streamOptions(c)
	room, err := conn.Join(ctx, c.Room, client.JoinOptions{
		Name: c.Name, NextSession: c.NextSession, Stream: stream,
		OnStatus: func(s client.Status) {
			if attached {
				h.notifyStatus(s)
			}
			attached = attached || s.State == client.Attached
		},
	})
	if err != nil {
		return err
	}
	mirror, err := room.Mirror(ctx, filter)
	if err != nil {
		room.Close()
		return err
	}
	h.joined.Store(&membership{room, mirror})
	return nil
}

func (h *handle) leave(ctx context.Context) error {
	room := h.joined.Load()
	if room == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return room.Leave(ctx)
}

func (h *handle) notifyStatus(s client.Status) {
	names := map[client.State]string{
		client.Attached: "connected", client.Backoff: "reconnecting", client.Ended: "closed",
	}
	if names[s.State] == "" {
		return
	}
	f := fields{"status": names[s.State], "new_peer": s.Rejoined, "new_session": s.NewSession}
	if s.Err != nil {
		f["code"] = describe(s.Err)["code"]
	}
	h.notify("status", f)
}

func (h *handle) notifyMessages(u client.Update, topic string) {
	for _, e := range u.Events {
		if e.Type == client.EventMessage && e.Topic == topic {
			h.notify("message", fields{"topic": topic, "value": string(e.Data)})
		}
	}
	for _, m := range u.Ephemeral {
		if m.Topic == topic {
			h.notify("message", fields{"topic": topic, "value": string(m.Data)})
		}
	}
}

// read sets a field to the value that the local copy has, unless the key is absent.
func (m *membership) read(into fields, field, store, key string) {
	if e, ok := m.mirror.Get(key, client.InStore(store)); ok {
		into[field] = string(e.Value)
	}
}

func (h *handle) subscribe(ctx context.Context, room *membership, c call) error {
	if c.Listener != "" { // a consumer that has failed or stalls is a Watch that nobody reads
		_, err := room.Watch(ctx, client.Keys(c.Key))
		h.notify("value", fields{"key": c.Key})
		return err
	}
	var last any = "nothing was reported yet"
	room.mirror.OnChange(func(client.Update) {
		f := fields{"key": c.Key}
		if room.read(f, "value", "default", c.Key); f["value"] != last {
			last = f["value"]
			room.read(f, "other", "default", c.Other)
			h.notify("value", f)
		}
	})
	return nil
}

func (h *handle) lock(ctx context.Context, room *membership, c call, ok fields) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h.waits.Store(c.Key, cancel)
	var opts []client.LockOption
	if c.WaitMs != nil {
		opts = append(opts, client.Wait(time.Duration(*c.WaitMs)*time.Millisecond))
	}
	l, err := room.Lock(ctx, c.Key, opts...)
	if err != nil {
		return err
	}
	h.locks.Store(c.Key, l)
	h.fenced.Store(c.Key, room.Fenced(l))
	go func() {
		if <-l.Done(); !errors.Is(l.Err(), client.ErrReleased) {
			h.locks.CompareAndDelete(c.Key, l)
			h.notify("lost", fields{"key": c.Key})
		}
	}()
	ok["fence"] = l.Fence()
	return nil
}
