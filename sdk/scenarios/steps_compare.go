//go:build unix

package scenarios

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/gorilla/websocket"
)

// compare makes ada and bob write the same random sequence, each under its own name. Ada awaits each call. Bob awaits
// none, and loses responses. The step's subject says what must be the same besides the outcomes and the final state:
//
//	events    also every event, each with its own revision, and so the order of the entries
//	merged    nothing; a refused value is never overwritten, because the client may merge the two writes
//	unordered nothing; no two calls change the same key, because the client's calls have no order
func (r *run) compare(ctx context.Context, s *step) error {
	if !slices.Contains([]string{"events", "merged", "unordered"}, s.subject) {
		return errors.New("compare takes events, merged or unordered")
	}
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(os.Getenv("SEED")))))
	calls := randomWrites(random, s.Times, s.subject)
	ada, bob := r.clients["ada"][0], r.clients["bob"][0]
	want, err := r.play(ctx, ada, calls, true)
	if err != nil {
		return err
	}
	var faults []fault
	for range 6 {
		next := []string{"pass", "lose_and_cut"}[random.IntN(2)]
		faults = append(faults, fault{name: "lose_response_and_cut"}, fault{name: next}, fault{name: "pass"})
	}
	bob.proxy.setFaults("write", faults)
	got, err := r.play(ctx, bob, calls, false)
	if bob.proxy.setFaults("write", nil); err != nil {
		return err
	}
	for i, call := range calls {
		a, b := want.outcomes[i], got.outcomes[i]
		if summary(a) != summary(b) && !lostWithResponse(a, b) {
			return fmt.Errorf("call %d, %.200s: awaited %.300s, otherwise %.300s", i, call.text, encode(a), encode(b))
		}
	}
	switch {
	case len(want.state) == 0 || !maps.Equal(want.state, got.state):
		return fmt.Errorf("the final state: awaited %v, otherwise %v", want.state, got.state)
	case s.subject == "events" && !slices.Equal(want.revisions, got.revisions):
		return fmt.Errorf("the events: awaited %q, otherwise %q", want.revisions, got.revisions)
	}
	return nil
}

// lostWithResponse reports whether a repeat has admitted that it does not know what the awaited call was told.
func lostWithResponse(awaited, repeated outcome) bool {
	code := repeated.Error.text("code")
	return awaited.OK != nil && code == "unknown_result" ||
		awaited.Error.text("code") == "bad_request" && code == "unknown_outcome"
}

// summary leaves out the value in the local copy, which may include later writes.
func summary(o outcome) string {
	return fmt.Sprintf("%s %s %s %s", o.Error["code"], o.Error["retry"], o.OK["sum"], o.OK["result"])
}

func randomWrites(random *rand.Rand, count int, mode string) []*step {
	forms := []string{
		`"set","key":"$name/n$key","value":$index`,
		`"set","key":"$name/new$random","value":$index`,
		`"set","key":"$name/n$key","value":$index,"under":"$name/held"`,
		`"set","key":"$name/held","value":1,"under":"$name/held"`,
		`"delete","key":"$name/n$key"`,
		`"add","key":"$name/n$key","value":3`,
		`"change","key":"$name/n$key","plus":1`,
		`"change","key":"$name/n$key","plus":7`,
		`"append","key":"$name/list$key","value":[$odd,$index]`,
		`"remove","key":"$name/list$key","value":[$odd]`,
		`"send","topic":"$name/chat","value":$index`,
		`"set","key":"forbidden","value":1`,
		`"set","key":"locked","value":1`,
		`"change","key":"locked","plus":1`,
		`"set","key":"","value":1`,
		`"lock","key":"$name/lock$index","fenced":true`,
	}
	if mode != "events" { // only these clients can change their peer
		forms = append(forms, `"set_self","value":$index`)
	}
	if mode == "events" {
		forms = append(forms,
			`"set","key":"$name/n$key","value":"$x*70000"`, `"update","key":"$name/o","value":{"f$key":$index}`,
			`"count","prefix":"$name/n","key":"$name/count"`, `"append","key":"$name/held","value":[1]`,
			`"add","key":"$name/list$key","value":1`, `"delete","key":"$name/list$key"`,
			`"set","key":"up/$name/n$key","value":1`)
	}
	calls := make([]*step, count)
	for i := range calls {
		key := random.IntN(2)
		if mode == "unordered" {
			key = i
		}
		form := forms[random.IntN(len(forms))]
		text := strings.NewReplacer("$key", fmt.Sprint(key), "$random", fmt.Sprint(random.Int32())).Replace(form)
		calls[i] = (&step{text: `{"ada":` + text + `}`}).numbered(i)
	}
	return calls
}

// history is what became of a client's calls. Its name is left out of the keys.
type history struct {
	outcomes  []outcome
	revisions []string // the events of each
	state     map[string]string
}

// play makes the calls while an observer records their events.
func (r *run) play(ctx context.Context, c *client, calls []*step, await bool) (*history, error) {
	header := http.Header{"Authorization": {"Bearer " + r.cluster.token("observer", "host", patience)}}
	ws, res, err := new(websocket.Dialer).DialContext(ctx, "ws://"+r.cluster.http[0]+r.path("/socket"), header)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	defer ws.Close()
	defer context.AfterFunc(ctx, func() { ws.Close() })()
	h := &history{state: map[string]string{}}
	if err := h.record(ws, c.name, `{"id":1,"do":"hello","v":1,"observe":true,"watch":[{}]}`); err != nil {
		return nil, err
	}
	var waits []func(context.Context) (outcome, error)
	for i, call := range calls {
		for waits = append(waits, r.send(call, c)); len(waits) > 0 && (await || i == len(calls)-1); waits = waits[1:] {
			o, err := waits[0](ctx)
			if err != nil {
				return nil, err
			}
			h.outcomes = append(h.outcomes, o)
		}
	}
	return h, h.record(ws, c.name, `{"id":2,"do":"get","key":"any"}`)
}

// record sends a request, and notes the events that arrive before its response.
func (h *history) record(ws *websocket.Conn, name, request string) error {
	if err := ws.WriteMessage(websocket.TextMessage, []byte(request)); err != nil {
		return err
	}
	for rev := 0; ; {
		var frame struct {
			OK, Error json.RawMessage
			Events    []object
		}
		if err := ws.ReadJSON(&frame); err != nil || frame.OK != nil {
			return err
		}
		if frame.Error != nil {
			return fmt.Errorf("the observer was refused: %s", frame.Error)
		}
		for _, e := range frame.Events {
			before, after, own := strings.Cut(e.text("key")+e.text("topic"), name)
			if !own || e.text("type") == "lock" { // a write may overtake an acquire that was refused
				continue
			}
			key := before + after
			if e.number("rev") != rev {
				rev, h.revisions = e.number("rev"), append(h.revisions, "")
			}
			h.revisions[len(h.revisions)-1] += fmt.Sprintf("%s %s %s%s;", e.text("type"), key, e["value"], e["data"])
			if h.state[key] = string(e["value"]); e.text("type") != "put" {
				delete(h.state, key)
			}
		}
	}
}
