package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api"
	"conclave/client"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

const (
	webinarRoom   = "webinar"
	liveKitSecret = "the secret of LiveKit, which is long enough"
)

// webinarPolicy is that of a public Q&A, with small numbers. Its slow mode outlasts a change of leader.
const webinarPolicy = `{"profile":"small", "reserve":"25%", "keep":{"chat":100}, "roles":{"host":{"all":true}, "guest":{
	"join": true,
	"read": ["q/*", "poll", "choice/*", "ask/$user/*", "up/$user/*", "vote/$user/*"],
	"write": [
		{"key":"ask/$user/*", "max_keys":2},
		{"key":"up/$user/*", "max_keys":2, "exists":"q/*", "value":true},
		{"store":"notes", "max_keys":2}],
	"create": {"key":"vote/$user/*", "max_keys":1, "exists":"choice/*", "value":true, "while":{"poll":"single"}},
	"tally": {"key":"up/*", "min_users":3},
	"send": [
		{"topic":"chat", "every":"60s", "value":{"max_length":5}, "while":{"muted/$user":null}},
		{"topic":"whisper", "every":"60s"}],
	"receive": "chat",
	"delete_message": {"topic":"chat", "own":true}}}}`

// webinar is a room with webinarPolicy on three nodes. It has the questions 1 to 3, and a poll with the choices a and b.
type webinar struct {
	*Stack
	t    *testing.T
	ctx  context.Context
	keys string
	host *client.Room
}

// inWebinar runs a test in virtual time.
func inWebinar(t *testing.T, test func(w *webinar)) {
	memnet.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		w := &webinar{t: t, ctx: ctx, keys: filepath.Join(t.TempDir(), "keys.yaml")}
		for name, text := range map[string]string{
			"secret": "the secret of an app, which is long enough", "livekit": liveKitSecret,
			"keys.yaml": "keys: [{id: app, secret_file: secret, roles: [guest, host, server, operator]},\n" +
				"  {id: APIcall, secret_file: livekit, format: livekit}]",
		} {
			must(t, os.WriteFile(filepath.Join(filepath.Dir(w.keys), name), []byte(text), 0o600))
		}
		verifier, err := token.Open(w.keys, token.Options{})
		must(t, err)
		t.Cleanup(verifier.Close)
		small, _ := api.BuiltinProfile("standard")
		small.Limits.KeysPerStore, small.Limits.Peers = 20, 12
		w.Stack = Start(t, Options{API: api.Config{
			Auth: verifier, Profiles: map[string]api.Profile{"small": small}, WebhookSecret: anyWebhookKey,
		}})
		_, err = w.http("operator", "operator").SetPolicy(ctx, "*", json.RawMessage(webinarPolicy), nil)
		must(t, err)
		w.host = w.peer("host", "host")
		w.allowed(w.host.Merge(ctx, map[string]any{
			"q/1": "?", "q/2": "?", "q/3": "?", "poll": "single", "choice/a": "A", "choice/b": "B",
		}, nil))
		test(w)
	})
}

func (w *webinar) config(user, role string, nodes ...int) client.Config {
	claims := token.Claims{User: user, Role: role, Rooms: []string{"*"}, Lifetime: time.Hour}
	signed, err := token.Sign(w.keys, "app", "", claims, token.Options{})
	must(w.t, err)
	cfg := w.Config(nodes...)
	cfg.Token = client.StaticToken(signed)
	return cfg
}

func (w *webinar) join(cfg client.Config) (*client.Room, error) {
	c, err := client.Dial(w.ctx, cfg)
	must(w.t, err)
	w.t.Cleanup(func() { c.Close() })
	return c.Join(w.ctx, webinarRoom, client.JoinOptions{})
}

func (w *webinar) peer(user, role string, nodes ...int) *client.Room {
	w.t.Helper()
	room, err := w.join(w.config(user, role, nodes...))
	must(w.t, err)
	return room
}

func (w *webinar) http(user, role string, nodes ...int) *client.HTTP {
	h, err := client.NewHTTP(w.config(user, role, nodes...))
	must(w.t, err)
	w.t.Cleanup(func() { h.Close() })
	return h
}

// changeLeader kills the leader, and restarts it when another node leads.
func (w *webinar) changeLeader() {
	old := w.Leader()
	w.Kill(old)
	w.Leader()
	w.Restart(old)
	w.AwaitReady()
	w.Settle()
}

// underTwoLeaders calls f before and after a change of leader.
func (w *webinar) underTwoLeaders(f func()) {
	f()
	w.changeLeader()
	f()
}

func (w *webinar) allowed(_ any, err error) {
	w.t.Helper()
	must(w.t, err)
}

// refused returns a check that a call has failed with this limit, or else with this reason. "forbidden" stands for a
// refusal without either.
func (w *webinar) refused(want string) func(any, error) {
	return func(_ any, err error) {
		w.t.Helper()
		if got := whyRefused(err); got != want {
			w.t.Errorf("got %q (%v), want %q", got, err, want)
		}
	}
}

// view has every acknowledged write. The leader's own view may not: a follower can respond before the leader applies.
func (w *webinar) view() *fsm.View {
	w.t.Helper()
	view, err := w.Node(w.Leader()).Read(w.ctx)
	must(w.t, err)
	return view
}

func (w *webinar) session() *fsm.Session { return w.view().Session(webinarRoom) }

func (w *webinar) wantKeys(prefix, want string) {
	w.t.Helper()
	var keys []string
	w.session().Entries(fsm.DefaultStore, prefix, "", func(e *fsm.Entry) bool {
		keys = append(keys, e.Key)
		return true
	})
	if got := fmt.Sprint(keys); got != want {
		w.t.Errorf("the room has %s, want %s", got, want)
	}
}

func detailOf(err error, name string) any {
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Details[name]
	}
	return nil
}
