package declared

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/rogpeppe/go-internal/diff"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/usertext"
)

// Change is a file that differs from the cluster.
type Change struct {
	What string `json:"what"` // "the policy", or "the webhook NAME"
	Path string `json:"file"`
	New  bool   `json:"new"`  // the cluster has nothing that the change would overwrite
	Diff string `json:"diff"` // unified, from the cluster to the file
	// Webhook is the name of the webhook; "" for the policy.
	Webhook string `json:"-"`
	// Apply makes the cluster match the file.
	Apply func(ctx context.Context) error `json:"-"`

	current []byte // the cluster's policy
}

// Replaces reports whether the change would overwrite exactly this policy.
func (c Change) Replaces(policy []byte) bool {
	return policy != nil && c.current != nil && difference(c.current, policy, "") == ""
}

// Compare returns the changes that would make the cluster match the files.
func (f Files) Compare(ctx context.Context, h *client.HTTP) (changes []Change, err error) {
	if f.Policy != nil {
		if changes, err = f.comparePolicy(ctx, h); err != nil {
			return nil, err
		}
	}
	for _, w := range f.Webhooks {
		more, err := w.compare(ctx, h)
		if err != nil {
			return nil, err
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

// Undeclared returns the names of the cluster's webhooks that have no file.
func (f Files) Undeclared(ctx context.Context, h *client.HTTP) ([]string, error) {
	names := []string{}
	all, err := h.Webhooks(ctx)
	if err != nil {
		return nil, err
	}
	for _, hook := range all {
		if !slices.ContainsFunc(f.Webhooks, func(w Webhook) bool { return w.Name == hook.Name }) {
			names = append(names, hook.Name)
		}
	}
	return names, nil
}

// isAbsent reports whether the cluster lacks what was asked for. A port without the operator routes responds with the
// same code, and only its message tells the difference.
func isAbsent(err error) bool {
	return errors.Is(err, client.ErrNotFound) && !strings.Contains(err.Error(), "no such route")
}

func (f Files) comparePolicy(ctx context.Context, h *client.HTTP) ([]Change, error) {
	current, err := h.Policy(ctx, "*")
	if isAbsent(err) {
		current = &wire.Policy{}
	} else if err != nil {
		return nil, err
	}
	text := difference(current.Policy, f.Policy, f.PolicyPath)
	if text == "" {
		return nil, nil
	}
	apply := func(ctx context.Context) error {
		_, err := h.SetPolicy(ctx, "*", f.Policy, &current.Rev)
		return err
	}
	return []Change{{
		What: "the policy", Path: f.PolicyPath, New: current.Rev == 0, Diff: text, Apply: apply, current: current.Policy,
	}}, nil
}

func (w Webhook) compare(ctx context.Context, h *client.HTTP) ([]Change, error) {
	current, err := currentWebhook(ctx, h, w.Name)
	if err != nil {
		return nil, err
	}
	change := Change{What: "the webhook " + w.Name, Path: w.Path, Webhook: w.Name, New: current.Rev == 0}
	w.Settings.Rooms = cmp.Or(w.Settings.Rooms, current.Rooms, "*") // a forgotten line must not send all rooms
	before, after := normal(current.WebhookSettings), normal(w.Settings)
	if reflect.DeepEqual(before, after) {
		return nil, nil
	}
	if shown := usertext.URL(after.URL); before.URL != after.URL && usertext.URL(before.URL) == shown {
		before.URL, after.URL = shown, shown+" (with other credentials or another query)"
	} else {
		before.URL, after.URL = usertext.URL(before.URL), shown
	}
	var old []byte
	if !change.New {
		old, _ = json.Marshal(before) // strings and numbers always encode
	}
	wanted, _ := json.Marshal(after)
	change.Diff = difference(old, wanted, w.Path)
	change.Apply = func(ctx context.Context) error {
		_, err := SetWebhook(ctx, h, w.Name, func(now wire.WebhookSettings) (wire.WebhookSettings, error) {
			unchanged := reflect.DeepEqual(normal(now), normal(current.WebhookSettings))
			if !unchanged && !isSame(now, w.Settings) {
				return now, wire.Errorf(wire.Conflict, "somebody else has changed the webhook %s since it was compared", w.Name)
			}
			return w.Settings, nil
		})
		return err
	}
	return []Change{change}, nil
}

// normal returns settings that are equal whenever their meaning is.
func normal(s wire.WebhookSettings) wire.WebhookSettings {
	if s.Events == nil {
		s.Events = []string{"session.ended"}
	}
	s.Events = slices.Compact(slices.Sorted(slices.Values(s.Events)))
	s.Stores = slices.Compact(slices.Sorted(slices.Values(s.Stores)))
	s.Watch = slices.Compact(slices.Sorted(slices.Values(s.Watch)))
	return s
}

// difference compares two JSON documents as YAML with sorted fields. It returns "" if they are equal.
func difference(before, after []byte, path string) string {
	_, text, _ := bytes.Cut(diff.Diff("cluster", asYAML(before), path, asYAML(after)), []byte("\n"))
	return string(text)
}

func asYAML(document []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return nil // there is no document
	}
	sorted, _ := json.Marshal(value) // it was JSON before
	if text, err := yaml.JSONToYAML(sorted); err == nil {
		return text
	}
	return append(sorted, '\n')
}
