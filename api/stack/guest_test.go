package stack

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
)

// Each test here is something that a guest of a public room will try, to get around the policy.

func TestGuest_ComesBackAnotherWay(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		ada, once := w.http("ada", "guest"), client.IdempotencyKey("first")
		w.allowed(ada.Put(w.ctx, webinarRoom, "vote/ada/a", true))
		first, err := ada.Send(w.ctx, webinarRoom, "chat", "hi", once)
		must(w.t, err)
		w.underTwoLeaders(func() {
			for node := range w.Servers() {
				peer, web := w.peer("ada", "guest", node), w.http("ada", "guest", node)
				w.refused("max_keys")(peer.Put(w.ctx, "vote/ada/b", true))
				w.refused("max_keys")(web.Put(w.ctx, webinarRoom, "vote/ada/b", true))
				w.refused("every")(peer.Send(w.ctx, "chat", "again"))
				_, err := web.Send(w.ctx, webinarRoom, "chat", "again")
				if wait, _ := detailOf(err, "retry_after_ms").(float64); whyRefused(err) != "every" || wait <= 0 || wait > 60_000 {
					w.t.Errorf("got %v, and a wait of %v ms", err, wait)
				}
				if again, err := web.Send(w.ctx, webinarRoom, "chat", "hi", once); err != nil || again != first {
					w.t.Errorf("a repeated request got %d, %v, want its first answer %d", again, err, first)
				}
				must(w.t, peer.Leave(w.ctx))
			}
		})
		w.wantKeys("vote/", "[vote/ada/a]")
		time.Sleep(time.Minute)
		w.allowed(ada.Send(w.ctx, webinarRoom, "chat", "again"))
	})
}

func TestGuest_UsesOtherVerbs(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		ada, notes := w.peer("ada", "guest"), client.InStore("notes")
		w.allowed(ada.Put(w.ctx, "ask/ada/1", 1))
		txn := func(ops ...client.Op) (any, error) { return ada.Txn(w.ctx, client.Txn{Then: ops}) }
		w.underTwoLeaders(func() {
			for _, create := range []func(key string) client.Op{
				func(key string) client.Op { return client.PutOp(key, 1) },
				func(key string) client.Op { return client.AddOp(key, 1) },
				func(key string) client.Op { return client.AppendOp(key, []int{1}) },
				func(key string) client.Op { return client.UpdateOp(key, 1) },
				func(key string) client.Op { return client.MergePatchOp(key, 1) },
				func(key string) client.Op { return client.MergeOp(map[string]any{key: 1}) },
			} {
				w.refused("max_keys")(txn(create("ask/ada/2"), create("ask/ada/3")))
				w.refused("exists")(txn(create("up/ada/9")))
				w.refused("value")(txn(create("up/ada/1")))
			}
			three := map[string]any{"ask/ada/1": 1, "ask/ada/2": 1, "ask/ada/3": 1}
			w.refused("max_keys")(ada.Merge(w.ctx, three, nil))
			w.refused("max_keys")(ada.Replace(w.ctx, three, notes))
			w.allowed(ada.Replace(w.ctx, map[string]any{"a": 1, "b": 1}, notes))
			w.allowed(ada.Replace(w.ctx, map[string]any{"c": 1, "d": 1}, notes))
			w.refused("every")(txn(client.SendOp("chat", "a"), client.SendOp("chat", "b")))
		})
		w.wantKeys("ask/", "[ask/ada/1]")
		w.wantKeys("up/", "[]")
		w.allowed(ada.Send(w.ctx, "chat", "hi")) // the refused transactions have not started its wait
	})
}

func TestGuest_DeletesAndCreatesAgain(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		ada := w.peer("ada", "guest")
		w.allowed(w.peer("bob", "guest").Put(w.ctx, "up/bob/1", true))
		w.allowed(ada.Put(w.ctx, "up/ada/1", true))
		w.allowed(ada.Send(w.ctx, "chat", "mine"))
		w.allowed(w.host.Send(w.ctx, "chat", "the host's"))
		sent, err := w.http("host", "host").Messages(w.ctx, webinarRoom, "chat")
		must(w.t, err)
		w.underTwoLeaders(func() {
			tally, err := ada.Tally(w.ctx, "up/")
			must(w.t, err)
			defer tally.Close()
			for range 5 {
				w.allowed(ada.Put(w.ctx, "up/ada/2", true))
				w.refused("max_keys")(ada.Put(w.ctx, "up/ada/3", true))
				w.allowed(ada.DeletePrefix(w.ctx, "up/ada/"))
				w.allowed(ada.Put(w.ctx, "up/ada/1", true))
			}
			time.Sleep(time.Second)
			if got, err := tally.Next(w.ctx); err != nil || got.Total != 0 {
				w.t.Errorf("after the changes of one user, the tally is %+v, %v", got, err)
			}
			w.allowed(ada.DeleteMessage(w.ctx, "chat", sent.Messages[0].ID))
			w.refused("own")(ada.DeleteMessage(w.ctx, "chat", sent.Messages[1].ID))
			w.refused("every")(ada.Send(w.ctx, "chat", "again"))
		})
		w.wantKeys("up/", "[up/ada/1 up/bob/1]")
		w.allowed(w.host.Delete(w.ctx, "q/1"))
		w.allowed(ada.Delete(w.ctx, "up/ada/1")) // the upvote of a removed question can be taken back
	})
}

func TestGuest_LetsKeysEndByThemselves(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		ada := w.peer("ada", "guest")
		w.allowed(ada.Put(w.ctx, "up/ada/1", true, client.TTL(time.Minute)))
		w.allowed(ada.Put(w.ctx, "up/ada/2", true, client.Bound()))
		w.underTwoLeaders(func() {
			w.refused("forbidden")(ada.Put(w.ctx, "vote/ada/a", true, client.TTL(time.Second)))
			w.refused("forbidden")(ada.Put(w.ctx, "vote/ada/a", true, client.Bound()))
			w.refused("max_keys")(ada.Put(w.ctx, "up/ada/3", true))
		})
		time.Sleep(70 * time.Second)
		w.allowed(ada.Put(w.ctx, "up/ada/3", true))
		w.wantKeys("up/", "[up/ada/2 up/ada/3]")
	})
}

func TestGuest_SendsPastTheLog(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		ada, bob, toHost := w.peer("ada", "guest"), w.peer("bob", "guest"), client.ToUsers("host")
		w.allowed(ada.Send(w.ctx, "whisper", "psst", toHost))
		w.underTwoLeaders(func() {
			w.refused("every")(ada.Send(w.ctx, "whisper", "psst", toHost))
			w.refused("every")(ada.Send(w.ctx, "whisper", "hi"))
			w.refused("to")(bob.Send(w.ctx, "chat", "hi", client.ToRoles("guest"))) // no host could delete it
			w.refused("ephemeral")(w.http("bob", "guest").Send(w.ctx, webinarRoom, "whisper", "hi", client.Ephemeral()))
			w.refused("value")(bob.Send(w.ctx, "chat", "far too long", toHost))
			w.allowed(bob.Ping(w.ctx)) // an ephemeral message does not wait for a reconnect
			w.refused("value")(bob.Send(w.ctx, "chat", "far too long", client.Ephemeral()))
			w.refused("ephemeral")(bob.Send(w.ctx, "chat", "hi", client.Ephemeral()))
			w.refused("ephemeral")(w.http("bob", "guest").Send(w.ctx, webinarRoom, "chat", "hi", client.Ephemeral()))
		})
	})
}

func TestGuest_HasNoPlainUser(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		signed, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"iss": "APIcall", "exp": time.Now().Add(time.Hour).Unix(), "video": map[string]any{"room": webinarRoom},
		}).SignedString([]byte(liveKitSecret))
		must(w.t, err)
		cfg := w.Config()
		cfg.Token = client.StaticToken(signed)
		nobody, err := client.NewHTTP(cfg)
		must(w.t, err)
		defer nobody.Close()
		w.allowed(w.host.Send(w.ctx, "chat", "hi"))
		sent, err := w.http("host", "host").Messages(w.ctx, webinarRoom, "chat")
		must(w.t, err)
		w.underTwoLeaders(func() {
			for user, h := range map[string]*client.HTTP{"": nobody, "ada/1": w.http("ada/1", "guest")} {
				w.refused("forbidden")(h.Put(w.ctx, webinarRoom, "ask/"+user+"/1", 1))
				w.refused("forbidden")(h.Send(w.ctx, webinarRoom, "chat", "hi"))
			}
			w.refused("forbidden")(nobody.DeleteMessage(w.ctx, webinarRoom, "chat", sent.Messages[0].ID))
		})
	})
}

func TestGuest_HasManyAccounts(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		for i := range 8 { // with the host and its keys, these reach 75% of 12 peers and of 20 keys
			w.allowed(w.peer(fmt.Sprint("u", i), "guest").Put(w.ctx, fmt.Sprintf("ask/u%d/1", i), 1))
		}
		w.allowed(w.http("u0", "guest").Put(w.ctx, webinarRoom, "ask/u0/2", 1))
		round := 0
		w.underTwoLeaders(func() {
			round++
			w.refused("peers")(w.join(w.config("eve", "guest")))
			_, err := w.http("eve", "guest").Put(w.ctx, webinarRoom, "ask/eve/1", 1)
			if whyRefused(err) != "keys_per_store" || detailOf(err, "reason") != "reserve" {
				w.t.Errorf("one more account gets %v", err)
			}
			w.allowed(w.peer("cohost", "host").Put(w.ctx, fmt.Sprint("muted/u", round), true))
			w.allowed(w.http("app", "server").Put(w.ctx, webinarRoom, fmt.Sprint("q/new", round), "?"))
			w.refused("condition")(w.http(fmt.Sprint("u", round), "guest").Send(w.ctx, webinarRoom, "chat", "hi"))
		})
	})
}

func TestGuest_WritesAWatchedKeyOften(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		operator := w.http("operator", "operator")
		watch := func(keys ...string) (warning string) {
			hook, err := operator.SetWebhook(w.ctx, "results", wire.WebhookSettings{
				URL: "https://app.example/", Key: "results", Events: []string{"key.ended"}, Watch: keys,
				Stores: []string{fsm.DefaultStore}, MaxBytes: fsm.MinOutboxBytes,
			})
			must(w.t, err)
			return hook.Warning
		}
		if warning := watch("poll"); warning != "" {
			w.t.Errorf("only hosts may write the poll, but: %s", warning)
		}
		if warning := watch("poll", "ask/*"); !strings.Contains(warning, "roles.guest.write[0]") {
			w.t.Errorf("guests may write a watched key, but the warning is %q", warning)
		}
		other := w.http("another host", "host")
		w.allowed(other.OpenRoom(w.ctx, "other", client.Content(fsm.DefaultStore, map[string]any{"poll": 1})))
		w.allowed(other.Delete(w.ctx, "other", "poll"))

		ada := w.peer("ada", "guest")
		w.underTwoLeaders(func() {
			for range fsm.MinOutboxBytes/30_000 + 2 {
				w.allowed(ada.Put(w.ctx, "ask/ada/1", strings.Repeat("x", 30_000)))
			}
			hook := w.view().Webhook("results")
			oldest := ""
			hook.Waiting(0, func(n *fsm.Notice) bool {
				oldest = n.Room
				return false
			})
			if _, bytes := hook.Outbox(); bytes > fsm.MinOutboxBytes || hook.Counts.Full == 0 || oldest != "other" {
				w.t.Errorf("the outbox has %d bytes, has dropped %d, and begins with %q", bytes, hook.Counts.Full, oldest)
			}
		})
	})
}

// A node that has not yet applied the policy chooses another profile. The client's retry gets that of the policy.
func TestGuest_JoinsThroughANodeThatIsBehind(t *testing.T) {
	inWebinar(t, func(w *webinar) {
		w.underTwoLeaders(func() {
			behind, operator := w.Followers()[0], w.http("operator", "operator", w.Leader())
			for _, profile := range []string{"standard", "large"} {
				must(w.t, operator.EndRoom(w.ctx, webinarRoom))
				w.Lag(behind, 100*time.Millisecond)
				w.allowed(operator.SetPolicy(w.ctx, "*",
					json.RawMessage(`{"profile":"`+profile+`","roles":{"guest":{"join":true}}}`), nil))
				w.peer("ada", "guest", behind)
				if w.Lag(behind, 0); w.session().Profile != profile {
					w.t.Errorf("the session has the profile %q, want %q", w.session().Profile, profile)
				}
			}
			if _, err := operator.SetPolicy(w.ctx, "*", json.RawMessage(`{"profile":"huge","roles":{}}`), nil); detailOf(err, "field") != "profile" {
				w.t.Errorf("a profile that the node lacks: %v", err)
			}
		})
	})
}
