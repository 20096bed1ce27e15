package e2e

import (
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

func TestClients_AddressUsers(t *testing.T) {
	tier.Long(t)
	keys := testKeys(t)
	c, n := one(t, "--auth", "jwt", "--keys", keys, "--policy", openPolicy(t))
	operator := signed(t, keys, "test", "operator", time.Hour)
	n.token = client.StaticToken(operator)
	n.start()
	n.logs("n1 ready")
	join := func(t *testing.T, user string) *client.Room {
		t.Helper()
		token := client.StaticToken(signed(t, keys, user, "host", time.Hour))
		room, err := n.dialAs(token).Join(t.Context(), "demo", client.JoinOptions{})
		if err != nil {
			t.Fatalf("join as %s: %v", user, err)
		}
		return room
	}
	ada := join(t, "ada")

	t.Run("a message reaches only the users that it names", func(t *testing.T) {
		watch, err := join(t, "bob").Watch(t.Context(), client.Messages())
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv("CONCLAVE_TOKEN", operator)
		for _, user := range []string{"eve", "bob"} {
			if _, err := ada.Send(t.Context(), "go/"+user, 1, client.ToUsers(user)); err != nil {
				t.Fatal(err)
			}
			_, errs, code := c.conclave(c.urls(0), "send", "demo", "cli/"+user, "1", "--to-user", user)
			if code != cli.ExitDone {
				t.Fatalf("exit code %d: %s", code, errs)
			}
		}
		want := []string{"go/bob", "cli/bob"}
		for update, err := range watch.All(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range update.Events {
				if e.Topic != want[0] {
					t.Fatalf("got a message on %s, want %s", e.Topic, want[0])
				}
				if want = want[1:]; len(want) == 0 {
					return
				}
			}
		}
		t.Errorf("no message arrived on %v", want)
	})

	t.Run("a disconnected user can join again", func(t *testing.T) {
		cfg := clientConfig(t, n.url())
		cfg.Token = n.token
		backend, err := client.NewHTTP(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := ada.DisconnectPeer(t.Context(), join(t, "tom").Peer()); err != nil {
			t.Fatal(err)
		}
		if err := backend.DisconnectPeer(t.Context(), "demo", join(t, "tom").Peer()); err != nil {
			t.Fatal(err)
		}
		last := join(t, "tom").Peer()
		peers, err := backend.Peers(t.Context(), "demo")
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range peers {
			if p.User == "tom" && p.Peer != last {
				t.Errorf("%s is still in the room", p.Peer)
			}
		}
	})
}
