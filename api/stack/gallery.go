package stack

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"conclave/client"
)

// The gallery is a room for the fan-out. A painter changes one value in bursts, together with private ones. Spectators
// with equal options and different rights watch on one node, which therefore merges frames and shares them.
const (
	gallery         = "gallery"
	galleryInterval = 80 * time.Millisecond
	galleryPolicy   = `{"profile":"standard", "roles":{
		"guest":  {"observe":true, "read":["canvas", "own/$user"]},
		"member": {"observe":true, "join":true, "read":["canvas", "secret", "note"], "write":"note"}}}`
)

// mayRead decides as galleryPolicy does, without the server's code.
func (s *spectator) mayRead(key string) bool {
	if s.role == member {
		return key == "canvas" || key == "secret" || key == "note"
	}
	return key == "canvas" || key == "own/"+s.user
}

// openGallery opens the gallery, and starts its painter and spectators. Only the critic ever sends a request.
func (h *host) openGallery() {
	_, err := h.operator.SetPolicy(h.ctx, gallery, json.RawMessage(galleryPolicy), nil)
	if err == nil {
		_, err = h.backend.OpenRoom(h.ctx, gallery, client.Lasting(), client.Grace(time.Second))
	}
	if err == nil {
		_, err = h.backend.Put(h.ctx, gallery, "canvas", map[string]string{"ground": strings.Repeat("white ", 80)})
	}
	if err != nil {
		h.t.Fatalf("open the gallery: %v", err)
	}
	rng := h.rng("painter")
	node := rng.IntN(len(h.Servers()))
	for _, s := range []*spectator{
		{user: "ada", role: guest},
		{user: "bob", role: guest},
		{user: "cy", role: member},
		{user: "di", role: member},
		{user: "critic", role: member, writes: true},
	} {
		s.world, s.node, s.token = h.world, node, h.sign(s.user, s.role)
		h.rec.spectators = append(h.rec.spectators, s)
		h.watching.Go(s.live)
	}
	h.working.Go(func() {
		for h.rest(upTo(rng, 2*time.Second)) {
			for range 4 {
				h.paint(rng)
			}
		}
	})
}

// paint returns the revision of one stroke, or 0 if it has failed.
func (h *host) paint(rng *rand.Rand) uint64 {
	n := rng.IntN(1e6)
	res, err := h.backend.Txn(h.ctx, gallery, client.Txn{Then: []client.Op{
		client.UpdateOp("canvas", map[string]int{fmt.Sprint("spot", n%8): n}),
		client.PutOp(oneOf(rng, "secret", "own/ada", "own/bob"), n),
	}})
	if err != nil {
		if !client.MayHaveApplied(err) {
			h.failed(gallery, "paint", err)
		}
		return 0
	}
	return res.Rev
}

// closeGallery is the checker "prompt": an event arrives although nothing follows it, even if it was published while the
// node was in the middle of a write to the socket. The cluster must be healthy.
func (h *host) closeGallery() {
	rng := h.rng("last strokes")
	// A request that the storm has lost may still make the node step aside, and close its sockets.
	for range 5 {
		before := h.disconnects.Load()
		late := h.lastStrokes(rng)
		if h.disconnects.Load() == before {
			for _, complaint := range late {
				h.t.Errorf("prompt: %s", complaint)
			}
			return
		}
	}
	h.t.Errorf("prompt: the spectators keep losing their connections")
}

// lastStrokes paints while the spectators' sockets are blocked, and describes those who then miss a stroke.
func (h *host) lastStrokes(rng *rand.Rand) (late []string) {
	all := h.rec.spectators
	rev := h.paint(rng)
	behind := func(s *spectator) bool { return s.reached() < rev }
	h.Await("the spectators to connect", func() bool { return !slices.ContainsFunc(all, behind) })
	for _, s := range all {
		s.stall(true)
	}
	for range 2 { // the first stroke blocks the node's write
		rev = h.paint(rng)
		h.Settle()
		time.Sleep(2 * galleryInterval)
	}
	for _, s := range all {
		s.stall(false)
	}
	time.Sleep(2 * galleryInterval)
	for _, s := range all {
		if behind(s) {
			late = append(late, fmt.Sprintf("%s stays at rev %d, although its node has rev %d", s.user, s.reached(), rev))
		}
	}
	return late
}
