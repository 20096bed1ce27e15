package declared

import (
	"context"
	"errors"
	"testing"

	"conclave/api"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/stack"
)

// startNode returns a client of a node that knows these rules, and every signing key.
func startNode(t *testing.T, rules int) (*client.HTTP, client.Config) {
	cfg := stack.Start(t, stack.Options{
		Sim: sim.Options{Nodes: 1, Configure: func(cfg *cluster.Config) { cfg.Rules = rules }},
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
		h, _ := startNode(t, fsm.NewestRules)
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

func TestSetWebhook_WorksBeforeTheUpgradeIsFinished(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		h, _ := startNode(t, fsm.EighthRules)
		hook, err := SetWebhook(t.Context(), h, "h", func(wire.WebhookSettings) (wire.WebhookSettings, error) {
			return settingsFor("mine"), nil
		})
		if err != nil || hook.Rooms != "mine" {
			t.Errorf("got %+v, %v", hook, err)
		}
	})
}

func TestApply_KeepsAWebhookThatChangesBeforeAnyOfItsRequests(t *testing.T) {
	for at := 2; at <= 3; at++ { // the first request compares
		memnet.Bubble(t, func(t *testing.T) {
			rival, cfg := startNode(t, fsm.NewestRules)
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
