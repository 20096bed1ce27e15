package stack

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"conclave/client"
	"conclave/fsm"
)

// lastKey is written when everything else is done. Every mirror has to get it.
const lastKey = "open/last"

// host is the app's backend and the operator. Both use HTTP.
type host struct {
	*device
	backend, operator *client.HTTP
}

func (w *world) newHost() *host {
	d := w.newDevice("backend", "server")
	return &host{d, d.http(), w.newDevice("operator", "operator").http()}
}

// prepare sets the first policy, and opens the hall with a value that is large enough for deltas.
func (h *host) prepare() {
	h.setPolicy()
	doc := map[string]any{"text": strings.Repeat("long ", 100)}
	_, err := h.backend.OpenRoom(h.ctx, hall, client.Lasting(), client.Grace(hallGrace))
	if err == nil {
		_, err = h.backend.Put(h.ctx, hall, "doc/plan", doc)
	}
	if err != nil {
		h.t.Fatalf("open the hall: %v", err)
	}
}

// manage writes secrets, changes roles, removes visitors and ends their sessions.
func (h *host) manage() {
	for h.rest(upTo(h.rand, 300*time.Millisecond)) {
		var err error
		switch n := h.rand.IntN(12); {
		case n < 4:
			key := fmt.Sprint("secret/", h.rand.IntN(2))
			_ = h.write(key, func(ctx context.Context, value string) (uint64, error) {
				return revOf(h.backend.Put(ctx, hall, key, value))
			})
		case n < 6: // G9 does not hold from one session to the next, so only checkSight looks at this
			_, err = h.backend.Put(h.ctx, lobby, oneOf(h.rand, "secret/0", "doc/0"), true)
		case n < 10:
			if peer := h.somePeer(hall); peer != "" {
				err = h.backend.SetRole(h.ctx, hall, peer, oneOf(h.rand, guest, member, member))
			}
		case n < 11:
			if peer := h.somePeer(lobby); peer != "" {
				err = h.backend.DisconnectPeer(h.ctx, lobby, peer)
			}
		default:
			err = h.backend.EndRoom(h.ctx, lobby)
		}
		// The peer or the session may be gone.
		if !errors.Is(err, client.ErrNotFound) && !errors.Is(err, client.ErrNoSession) &&
			!errors.Is(err, client.ErrSessionEnded) && !client.MayHaveApplied(err) {
			h.failed(hall, "manage", err)
		}
	}
}

// somePeer returns a peer that some node knows, or "".
func (h *host) somePeer(room string) string {
	ids := []string{""}
	if node := oneOf(h.rand, h.Servers()...).Node(); node != nil {
		if s := node.View().Session(room); s != nil {
			s.Peers(func(p *fsm.Peer) bool { ids = append(ids, p.ID); return true })
		}
	}
	return oneOf(h.rand, ids...)
}

func (h *host) changePolicies() {
	for rng := h.rng("policies"); h.rest(upTo(rng, 3*time.Second)); {
		h.setPolicy()
	}
}

// setPolicy sets the next policy, and records its revision. The condition makes every copy of the request but one fail.
func (h *host) setPolicy() {
	revs, last := h.rec.policyRevs, uint64(0) // only this function changes them
	if len(revs) > 0 {
		last = revs[len(revs)-1]
	}
	for h.ctx.Err() == nil {
		p, err := h.operator.SetPolicy(h.ctx, "*", policyJSON(len(revs)%len(policies)), &last)
		if errors.Is(err, client.ErrConflict) {
			p, err = h.operator.Policy(h.ctx, "*")
		}
		if err == nil {
			add(h.rec, &h.rec.policyRevs, p.Rev)
		}
		if !client.MayHaveApplied(err) {
			h.failed(hall, "set a policy", err)
			return
		}
	}
}

func (h *host) finish() {
	if _, err := h.backend.Put(h.ctx, hall, lastKey, true); err != nil {
		h.t.Fatalf("write after the storm: %v", err)
	}
}
