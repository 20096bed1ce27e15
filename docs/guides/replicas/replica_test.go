package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"conclave/client"
	"conclave/conclavetest"
)

// A handler may return before its replica has noticed the loss of the lock, for example when it wakes up from a pause
// and finds that its caller has moved on to the successor.
func TestOwn_OnlyTheOwnerEndsARoom(t *testing.T) {
	h, err := client.NewHTTP(conclavetest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	for name, isReplaced := range map[string]bool{"owner": false, "former owner": true} {
		t.Run(name, func(t *testing.T) {
			info, err := h.OpenRoom(t.Context(), "call")
			if err != nil {
				t.Fatal(err)
			}
			r := &replica{http: h, joinTimeout: time.Hour}
			r.handle = func(ctx context.Context, room string, _ *client.Fenced) error {
				if isReplaced {
					return h.Break(ctx, room, "owner")
				}
				return nil
			}
			err = r.own(t.Context(), "call", info.Session, func() {})
			if isReplaced && !errors.Is(err, client.ErrStaleFence) || !isReplaced && err != nil {
				t.Errorf("own: got %v", err)
			}
			if _, err := h.Peers(t.Context(), "call"); (err == nil) != isReplaced {
				t.Errorf("the room: got %v, want it to be live only after a takeover", err)
			}
		})
	}
}
