//go:build unix

package scenarios

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
)

// changeTable is changes.json, which classifies every public method of the clients for backends. Each one that changes
// a room becomes two scenarios, for the room's handle and for a fenced one, which combine it with every option.
type changeTable struct {
	Changes        []changeRow
	TakesNoSession []string           `json:"takes_no_session"` // these can name one only through a fenced handle
	Others         map[string]methods // by why they are no change
}

// changeRow describes methods that have the same effect. They change the other room, so that its end leaves the lock.
type changeRow struct {
	Methods methods
	Given   []json.RawMessage // the steps that follow each start of the room's session
	Kind    string            // of the request that makes the change; "write" by default
	Opens   bool              // they open a room that is declared persistent, or make it persistent
	Ends    bool              // they end the room

	Probe         string          // a path in the room that shows the effect
	Before, After json.RawMessage // its response without the change, and after exactly one

	InEndedSession map[string]json.RawMessage `json:"in_ended_session"` // by language, if it is not session_ended
}

// methods lists names by language, or by driver.
type methods map[string][]string

func (m methods) of(d *driverSpec) []string { return slices.Concat(m[languageOf(d)], m[d.Name]) }

func languageOf(d *driverSpec) string {
	language, _, _ := strings.Cut(d.Name, "-")
	return language
}

func loadChanges() (*changeTable, error) {
	data, err := os.ReadFile("changes.json")
	if err != nil {
		return nil, err
	}
	table := new(changeTable)
	return table, decodeStrictly(data, table)
}

// unclassified returns those of a client's methods that the table lacks.
func (t *changeTable) unclassified(d *driverSpec, public []string) []string {
	var known []string
	for _, row := range t.Changes {
		known = append(known, row.Methods.of(d)...)
	}
	for _, others := range t.Others {
		known = append(known, others.of(d)...)
	}
	return slices.DeleteFunc(slices.Clone(public), func(name string) bool { return slices.Contains(known, name) })
}

// scenarios returns those of one driver, which are named changes-METHOD-HANDLE.
func (t *changeTable) scenarios(d *driverSpec) (all []*scenario, err error) {
	for _, row := range t.Changes {
		for _, method := range row.Methods.of(d) {
			for _, handle := range []string{"room", "fenced"} {
				w := &changeScript{row: row, method: method, handle: handle}
				w.write(languageOf(d), handle == "fenced" || !slices.Contains(t.TakesNoSession, method))
				s := &scenario{
					Name: fmt.Sprintf("changes-%s-%s", method, handle), HTTP: true,
					Title: fmt.Sprintf("%s of the handle %q works with every option", method, handle),
				}
				if err := json.Unmarshal([]byte("["+strings.Join(w.steps, ",")+"]"), &s.Steps); err != nil {
					return nil, fmt.Errorf("%s: %w", s.Name, err)
				}
				all = append(all, s)
			}
		}
	}
	return all, nil
}

// changeScript writes the steps for one method of one handle. That handle always declares its room persistent.
type changeScript struct {
	row            changeRow
	method, handle string
	steps          []string
}

func (w *changeScript) write(language string, takesSession bool) {
	w.step(`{"ada": "join", "role": "server"}`)
	if w.handle == "fenced" {
		w.step(`{"ada": "lock", "key": "leader", "ttl_ms": 600000}`)
	}

	// A room that is not open.
	w.start("ended")
	w.step(`{"server": "DELETE -other"}`)
	if w.row.Opens {
		w.perform("", `{"done": true}`)
		w.step(`{"server": "GET -other", "expect": {"lasting": true}}`)
		w.step(`{"server": "DELETE -other"}`)
	} else {
		w.perform("", `"any"`)
		w.expectEnded()
	}

	// A named session that has ended.
	w.start("live")
	if takesSession {
		w.perform("$ended", cmp.Or(string(w.row.InEndedSession[language]), `{"code": "session_ended"}`))
		w.expectUnchanged()
	}

	// A lost response, in a live room.
	w.fault("lose_response_and_cut")
	w.perform("", `{"done": true}`)
	w.expectChanged()
	w.step(`{"server": "DELETE -other", "expect": "any"}`)

	// A late copy, which arrives in the same session, after its end, and in the next one.
	w.start("live")
	w.fault("keep_and_cut")
	w.perform("", `{"done": true}`)
	w.step(`{"proxy": "ada", "do": "deliver"}`)
	w.expectChanged()
	w.step(`{"server": "DELETE -other", "expect": "any"}`)
	w.step(`{"proxy": "ada", "do": "deliver"}`)
	w.expectEnded()
	w.start("live")
	w.step(`{"proxy": "ada", "do": "deliver"}`)
	w.expectUnchanged()

	// A lost fence, of which the client does not know yet.
	if w.handle == "fenced" {
		w.step(`{"server": "DELETE /locks/default/leader?break=true"}`)
		w.perform("", `{"code": "stale_fence"}`)
		w.expectUnchanged()
		w.step(`{"ada": "unlock", "expect": "error"}`)
	}
}

func (w *changeScript) step(format string, args ...any) {
	w.steps = append(w.steps, fmt.Sprintf(format, args...))
}

// start opens the other room, and saves its session under a name.
func (w *changeScript) start(name string) {
	w.step(`{"server": "PUT -other", "body": {"stores": {"default": {"n": 1, "list": [1]}}, "keep": {"chat": 5}}, `+
		`"save": {%q: "session"}}`, name)
	for _, given := range w.row.Given {
		w.step("%s", given)
	}
}

func (w *changeScript) fault(name string) {
	w.step(`{"proxy": "ada", "on": %q, "faults": [%q]}`, cmp.Or(w.row.Kind, "write"), name)
}

func (w *changeScript) perform(session, expect string) {
	w.step(`{"ada": "perform", "method": %q, "handle": %q, "target": "$target", "session": %q, "expect": %s}`,
		w.method, w.handle, session, expect)
}

func (w *changeScript) expectChanged() {
	w.step(`{"server": "GET -other%s", "expect": %s}`, w.row.Probe, w.row.After)
	if w.row.Opens {
		w.step(`{"server": "GET -other", "expect": {"session": "$live", "lasting": true}}`)
	} else if !w.row.Ends {
		w.step(`{"server": "GET -other", "expect": {"session": "$live", "lasting": "$absent"}}`)
	}
}

func (w *changeScript) expectUnchanged() {
	w.step(`{"server": "GET -other%s", "expect": %s}`, w.row.Probe, w.row.Before)
	w.step(`{"server": "GET -other", "expect": {"session": "$live", "lasting": "$absent"}}`)
}

func (w *changeScript) expectEnded() {
	w.step(`{"server": "GET -other", "expect": {"code": "no_session"}}`)
}
