package stack

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

// The show is a room whose policy states an app's rules. Its fans keep trying to break them. See show_check.go.
const (
	show        = "show"
	showWebhook = "polls"
	showUpvotes = 2           // max_keys
	showStores  = 16          // what the reserve leaves of the standard profile's
	showPace    = time.Second // every
)

const showPolicy = `{"profile":"standard", "reserve":"50%", "keep":{"chat":5}, "roles":{"guest":{
	"join": true,
	"read": "q/*",
	"receive": "chat",
	"tally": {"key":"up/*", "by":"item", "min_users":2},
	"write": [{"key":"up/$user/*", "max_keys":2, "exists":"q/*"}, {"store":"s*"}],
	"send": {"topic":"chat", "every":"1s", "value":{"max_length":3}},
	"delete_message": {"topic":"chat", "own":true}}}}`

// showRecord is what the show adds to a Record, whose mutex guards it.
type showRecord struct {
	sends    []call   // that were acknowledged
	refusals []string // see whyRefused
	tallies  []client.TallyResult
	pages    []page
	chats    []chat
	profile  string
	notices  []string // that wait in the outbox at the end
}

func anyWebhookKey(string) ([]byte, error) { return []byte("a secret of webhooks, with 32 bytes"), nil }

// startShow opens the show, and starts its producer and fans. One user has two devices.
func (h *host) startShow() {
	_, err := h.operator.SetPolicy(h.ctx, show, json.RawMessage(showPolicy), nil)
	if err == nil { // nothing delivers webhooks here, so their notices stay in the outbox
		_, err = h.operator.SetWebhook(h.ctx, showWebhook, wire.WebhookSettings{
			URL: "https://app.example/", Key: "results", Rooms: show, Stores: []string{fsm.DefaultStore},
			Events: []string{string(fsm.NoticeKeyEnded)}, Watch: []string{"poll"},
		})
	}
	if err == nil {
		_, err = h.backend.OpenRoom(h.ctx, show, client.Lasting())
	}
	if err != nil {
		h.t.Fatalf("open the show: %v", err)
	}
	h.working.Go(h.newDevice("producer", "server").produce)
	for i, user := range []string{"fan0", "fan0", "fan1"} {
		d := h.newDevice(user, guest)
		d.rand = h.rng(fmt.Sprint("device ", i))
		h.working.Go(d.cheer)
	}
	h.watching.Go(h.newDevice("screen", guest).followUpvotes)
	h.working.Go(h.newDevice("reader", guest).readChat)
}

// followUpvotes records the results of a tally by item, until the show ends.
func (d *device) followUpvotes() {
	c, err := client.Dial(d.ctx, d.config())
	if err != nil {
		return // Dial tries only for a few seconds
	}
	defer c.Close()
	var t *client.Tally
	room, err := c.Join(d.ctx, show, client.JoinOptions{})
	if err == nil {
		t, err = room.TallyItems(d.ctx, "up/")
	}
	for err == nil {
		var result client.TallyResult
		if result, err = t.Next(d.ctx); err == nil && result.Total > 0 {
			add(d.rec, &d.rec.show.tallies, result)
		}
	}
	if whyRefused(err) != "" {
		d.failed(show, "tally", err)
	}
}

// produce adds and removes questions and timed polls. The reserve leaves room for a store of its own.
func (d *device) produce() {
	for h := d.http(); d.rest(upTo(d.rand, 800*time.Millisecond)); {
		question := fmt.Sprint("q/", d.rand.IntN(4))
		_, err := h.Txn(d.ctx, show, client.Txn{Then: oneOf(d.rand,
			[]client.Op{client.PutOp(question, true), putIn("producer")},
			[]client.Op{client.PutOp(question, true)},
			[]client.Op{client.DeleteOp(question)},
			[]client.Op{client.DeletePrefixOp("up/"), client.PutOp("poll", d.rand.Int32())},
		)})
		if err == nil && d.rand.IntN(3) == 0 {
			_, err = h.Put(d.ctx, show, "poll", d.rand.Int32(), client.TTL(time.Second))
		}
		if !client.MayHaveApplied(err) {
			d.failed(show, "produce", err)
		}
	}
}

func (d *device) cheer() {
	for h := d.http(); d.rest(upTo(d.rand, 500*time.Millisecond)); {
		switch err := d.try(h); whyRefused(err) {
		case "":
			if !client.MayHaveApplied(err) {
				d.failed(show, "cheer", err)
			}
		case "max_keys", "exists", "every", "value", "own", "stores":
			add(d.rec, &d.rec.show.refusals, whyRefused(err))
		default:
			d.failed(show, "cheer", err)
		}
	}
}

// try makes one request that the policy may refuse.
func (d *device) try(h *client.HTTP) (err error) {
	upvote := func() string { return fmt.Sprintf("up/%s/%d", d.user, d.rand.IntN(4)) }
	switch n := d.rand.IntN(10); {
	case n < 3:
		_, err = h.Put(d.ctx, show, upvote(), true)
	case n < 4:
		_, err = h.Txn(d.ctx, show, client.Txn{Then: []client.Op{
			client.DeleteOp(upvote()), client.PutOp(upvote(), true), client.PutOp(upvote(), true),
		}})
	case n < 7:
		c := call{user: d.user, began: d.rec.now()}
		if c.rev, err = h.Send(d.ctx, show, "chat", oneOf(d.rand, "yes", "no", "too long")); err == nil {
			c.ended = d.rec.now()
			add(d.rec, &d.rec.show.sends, c)
		}
	case n < 8:
		if id := d.someMessage(); id != 0 {
			_, err = h.DeleteMessage(d.ctx, show, "chat", id.String())
		}
	default:
		var ops []client.Op
		for range 4 {
			ops = append(ops, putIn(fmt.Sprint("s", d.rand.IntN(40))))
		}
		_, err = h.Txn(d.ctx, show, client.Txn{Then: ops})
	}
	return err
}

func putIn(store string) client.Op {
	op := client.PutOp("k", true)
	op.Store = store
	return op
}

// someMessage returns a message of the show that some node keeps, or 0.
func (d *device) someMessage() fsm.MessageID {
	ids := []fsm.MessageID{0}
	if node := oneOf(d.rand, d.Servers()...).Node(); node != nil {
		if s := node.View().Session(show); s != nil {
			s.KeptMessages("chat", 0, func(m *fsm.KeptMessage) bool { ids = append(ids, m.ID); return true })
		}
	}
	return oneOf(d.rand, ids...)
}

// whyRefused returns the limit of a refusal, or else its reason, or else its code. It is "" for other errors.
func whyRefused(err error) string {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok || e.Code != wire.Forbidden && e.Code != wire.LimitExceeded {
		return ""
	}
	limit, _ := e.Details["limit"].(string)
	reason, _ := e.Details["reason"].(string)
	return cmp.Or(limit, reason, string(e.Code))
}

// endShow ends the session, so that no timer fires any more, and records what the webhook has been told.
func (h *host) endShow() {
	h.Settle()
	h.rec.show.profile = h.Node(0).View().Session(show).Profile
	if err := h.backend.EndRoom(h.ctx, show); err != nil {
		h.t.Fatalf("end the show: %v", err)
	}
	h.Settle()
	h.Node(0).View().Webhook(showWebhook).Waiting(0, func(n *fsm.Notice) bool {
		entries := map[string]uint64{}
		n.Entries(func(_ string, e *fsm.Entry) bool { entries[e.Key] = e.Rev; return true })
		add(h.rec, &h.rec.show.notices, noticeText(n.Rev(), n.EndedKeys()[0].Reason, entries))
		return true
	})
}
