package integration

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// A server refuses the upgrade to a WebSocket when the room's name is bad. Join and
// Observe return that refusal instead of trying again until their context ends.
func TestClient_Join_returns_the_refusal_of_a_bad_name(t *testing.T) {
	memnet.Bubble(t, testClient_Join_returns_the_refusal_of_a_bad_name)
}

func testClient_Join_returns_the_refusal_of_a_bad_name(t *testing.T) {
	s := startServers(t)
	c := s.Dial()
	for _, name := range []string{"", ".", "..", "a*", "a\nb", strings.Repeat("x", 257), strings.Repeat("é*", 2000)} {
		for how, open := range map[string]func(context.Context) (*client.Room, error){
			"join":    func(ctx context.Context) (*client.Room, error) { return c.Join(ctx, name, client.JoinOptions{}) },
			"observe": func(ctx context.Context) (*client.Room, error) { return c.Observe(ctx, name, nil) },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			_, err := open(ctx)
			cancel()
			var refused *wire.Error
			if !errors.As(err, &refused) || refused.Code != wire.BadRequest || !strings.Contains(refused.Message, "room") {
				t.Errorf("%s %.20q: %v", how, name, err)
			}
		}
	}
}
