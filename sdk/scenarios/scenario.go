//go:build unix

package scenarios

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// patience is how long a step waits unless it has within_ms. It only has to end a run that has already failed.
const patience = 60 * time.Second

// clientNames are the clients that steps can address. "crowd" stands for all members of the scenario's crowd.
var clientNames = []string{"ada", "bob", "crowd"}

// scenario is a file in the directory cases.
type scenario struct {
	Name    string `json:"-"` // the file's name without its extension
	Title   string
	Rules   []string
	Room    object            // the body of the PUT that opens the room
	Policy  object            // the room's own policy, in which the clients have the role host
	Shipped string            `json:"shipped_policy"` // in place of Policy: see shippedPolicy. The clients are guests
	Prefix  string            `json:"room_prefix"`
	Crowd   int               // how many clients "crowd" stands for
	Mixed   bool              // it runs once, and the crowd is dealt out to all drivers
	HTTP    bool              // it is for the drivers of HTTP clients
	Differs map[string]string // by driver: why some steps have "only" or "except", or what the driver adds
	Skip    map[string]string // by driver: why the scenario does not apply to it
	Distant bool              // it always runs at phoneRoundTrip
	Steps   []step
}

func (s *scenario) roundTrip() time.Duration {
	if s.Distant {
		return phoneRoundTrip
	}
	return 0
}

// role returns the role of the scenario's clients.
func (s *scenario) role() string {
	if s.Shipped != "" {
		return "guest"
	}
	return "host"
}

// step is one object of a scenario's steps. Its first field says what kind of step it is.
type step struct {
	verb    string // the name of the first field
	subject string // its value
	args    object // the fields that are not listed below
	text    string // as written, for messages

	As     string          // the step continues in the background under this name
	Expect json.RawMessage // see expected
	Until  json.RawMessage // like Expect, but the step is repeated until it matches
	Times  int             // the step runs so many times, one after the other
	Every  int             `json:"every_ms"` // with Times: the calls start at this pace, and overlap
	Within int             `json:"within_ms"`
	Only   []string
	Except []string
	Steps  []step // of the step "retry"
}

var commonFields = []string{"as", "expect", "until", "times", "every_ms", "within_ms", "only", "except", "steps"}

func (s *step) UnmarshalJSON(data []byte) error {
	type fields step // without this method
	if err := errors.Join(json.Unmarshal(data, (*fields)(s)), json.Unmarshal(data, &s.args)); err != nil {
		return fmt.Errorf("step %s: %w", data, err)
	}
	tokens := json.NewDecoder(bytes.NewReader(data))
	_, _ = tokens.Token() // the opening brace; data is known to be valid
	first, _ := tokens.Token()
	s.verb, _ = first.(string)
	s.subject, s.text = s.args.text(s.verb), string(data)
	for _, name := range append([]string{s.verb}, commonFields...) {
		delete(s.args, name)
	}
	return nil
}

func (s *step) limit() time.Duration {
	if s.Within > 0 {
		return time.Duration(s.Within) * time.Millisecond
	}
	return patience
}

// appliesTo reports whether the step runs for clients of this language.
func (s *step) appliesTo(language string) bool {
	return !slices.Contains(s.Except, language) && (s.Only == nil || slices.Contains(s.Only, language))
}

// has reports whether the scenario has a step of this kind.
func (s *scenario) has(verb string) bool {
	return slices.ContainsFunc(s.Steps, func(st step) bool { return st.verb == verb })
}

// check refuses a scenario that treats a client differently without saying why.
func (s *scenario) check() error {
	if s.Title == "" || len(s.Rules) == 0 || len(s.Steps) == 0 {
		return errors.New("title, rules and steps are required")
	}
	for _, reasons := range []map[string]string{s.Differs, s.Skip} {
		for language, reason := range reasons {
			if reason == "" {
				return fmt.Errorf("the reason for %s is empty", language)
			}
		}
	}
	for _, st := range s.Steps {
		for _, language := range slices.Concat(st.Only, st.Except) {
			if s.Differs[language] == "" {
				return fmt.Errorf("step %s singles out %s: give the reason in \"differs\"", st.text, language)
			}
		}
	}
	return nil
}

func loadScenarios() ([]*scenario, error) {
	return loadAll("cases", func(name string, s *scenario) error {
		s.Name = name
		if s.Shipped != "" {
			policy, err := shippedPolicy(s.Shipped)
			if err != nil {
				return err
			}
			s.Policy = policy
		}
		return s.check()
	})
}

// loadAll decodes the JSON files of a directory, and passes each to finish with its name.
func loadAll[T any](dir string, finish func(name string, v *T) error) ([]*T, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	var all []*T
	for _, file := range files {
		v := new(T)
		data, err := os.ReadFile(file)
		if err == nil {
			err = decodeStrictly(data, v)
		}
		if err == nil {
			err = finish(strings.TrimSuffix(filepath.Base(file), ".json"), v)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, v)
	}
	return all, nil
}

// decodeStrictly refuses unknown fields: a misspelt field would otherwise turn a check off.
func decodeStrictly(data []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return decoder.Decode(v)
}
