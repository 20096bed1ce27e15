package declared

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"conclave/api"
	"conclave/api/stack"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

// startNode returns a client of a node that knows every signing key.
func startNode(t *testing.T) (*client.HTTP, client.Config) {
	cfg := stack.Start(t, stack.Options{
		Sim: sim.Options{Nodes: 1},
		API: api.Config{WebhookSecret: func(string) ([]byte, error) { return make([]byte, 32), nil }},
	}).Config()
	return connect(t, cfg), cfg
}

func connect(t *testing.T, cfg client.Config) *client.HTTP {
	h, err := client.NewHTTP(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

func settingsFor(rooms string) wire.WebhookSettings {
	return wire.WebhookSettings{URL: "https://app.example/hook", Key: "k", Rooms: rooms}
}

func TestSetWebhook_DecidesAgainAfterARivalsChange(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, _ := startNode(t)
		rivals := []string{"created", "changed"}
		hook, err := SetWebhook(t.Context(), h, "h", func(now wire.WebhookSettings) (_ wire.WebhookSettings, err error) {
			if len(rivals) > 0 {
				_, err = h.SetWebhook(t.Context(), "h", settingsFor(rivals[0]))
				rivals = rivals[1:]
			}
			return settingsFor(now.Rooms + "*"), err
		})
		if err != nil || hook.Rooms != "changed*" {
			t.Errorf("got %+v, %v", hook, err)
		}
	})
}

func TestApply_KeepsAWebhookThatChangesBeforeAnyOfItsRequests(t *testing.T) {
	for at := 2; at <= 3; at++ { // the first request compares
		memnet.Bubble(t, func(t *testing.T) {
			rival, cfg := startNode(t)
			requests := 0
			cfg.Token = func(ctx context.Context) (_ string, err error) {
				requests++
				if requests == at {
					_, err = rival.SetWebhook(ctx, "h", settingsFor("theirs"))
				}
				return "", err
			}
			changes, err := Webhook{Name: "h", Settings: settingsFor("mine")}.compare(t.Context(), connect(t, cfg))
			if err == nil {
				err = changes[0].Apply(t.Context())
			}
			if hook, _ := rival.Webhook(t.Context(), "h"); !errors.Is(err, client.ErrConflict) || hook.Rooms != "theirs" {
				t.Errorf("before request %d: got %v, and %+v", at, err, hook)
			}
		})
	}
}

// lossyConn loses the response to a PUT, and calls afterPut in its place.
type lossyConn struct {
	net.Conn
	sentPut  atomic.Bool
	afterPut func()
}

func (c *lossyConn) Write(b []byte) (int, error) {
	c.sentPut.Store(bytes.HasPrefix(b, []byte("PUT ")) || c.sentPut.Load())
	return c.Conn.Write(b)
}

func (c *lossyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.sentPut.Load() {
		c.afterPut()
		return 0, net.ErrClosed
	}
	return n, err
}

func TestSetWebhook_AfterALostResponseARivalsChangeStands(t *testing.T) {
	for _, want := range []string{"mine", "theirs", ""} {
		memnet.Run(t, "the rooms are "+want, func(t *testing.T) {
			rival, cfg := startNode(t)
			_, rivalErr := rival.SetWebhook(t.Context(), "h", settingsFor("first"))
			afterPut := func() {
				switch want {
				case "theirs":
					_, rivalErr = rival.SetWebhook(t.Context(), "h", settingsFor(want))
				case "":
					rivalErr = rival.DeleteWebhook(t.Context(), "h")
				}
			}
			dial := cfg.DialContext
			cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := dial(ctx, network, addr)
				return &lossyConn{Conn: conn, afterPut: afterPut}, err
			}
			_, err := SetWebhook(t.Context(), connect(t, cfg), "h", func(wire.WebhookSettings) (wire.WebhookSettings, error) {
				return settingsFor("mine"), nil
			})
			hook, _ := currentWebhook(t.Context(), rival, "h")
			if rivalErr != nil || hook.Rooms != want || (err == nil) != (want == "mine") ||
				err != nil && !client.MayHaveApplied(err) {
				t.Errorf("got %v and %v, and the rooms are %q", err, rivalErr, hook.Rooms)
			}
		})
	}
}

func TestSetWebhook_DoesNotBringBackADeletedWebhook(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, _ := startNode(t)
		_, err := h.SetWebhook(t.Context(), "h", settingsFor("few"))
		if err == nil {
			_, err = SetWebhook(t.Context(), h, "h", func(now wire.WebhookSettings) (wire.WebhookSettings, error) {
				return now, h.DeleteWebhook(t.Context(), "h")
			})
		}
		if !errors.Is(err, client.ErrConflict) {
			t.Errorf("got %v", err)
		}
	})
}
