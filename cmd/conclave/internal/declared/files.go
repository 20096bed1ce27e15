// Package declared compares a policy and webhooks in files with those of a cluster, and applies the difference.
//
// It guarantees that a policy or a webhook is replaced only if it is still the one that was compared. It must never
// delete anything, or print the secret parts of a URL. `conclave apply`, `webhook set` and `serve` call it; it reaches
// the cluster through the public API, and owns no goroutine.
package declared

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"conclave/access"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// The layout of a directory for `conclave apply`.
const (
	PolicyFile  = "policy.yaml"
	WebhooksDir = "webhooks"
)

// Files is what the operator has declared.
type Files struct {
	PolicyPath string
	Policy     json.RawMessage // of all rooms; nil if there is no file
	Webhooks   []Webhook       // sorted by path
}

// Webhook is one file in the directory of webhooks. Its name is that of the file, without the extension.
type Webhook struct {
	Name, Path string
	Settings   wire.WebhookSettings
}

var webhookName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// Read reads a policy file and a directory of webhook files. Either path may be "". Lines of the policy that are valid
// but doubtful are reported to warnings.
func Read(policy, webhooks string, warnings io.Writer) (f Files, err error) {
	if f.PolicyPath = policy; policy != "" {
		if f.Policy, err = cli.ReadPolicy(policy, strings.NewReader(""), warnings); err != nil {
			return f, err
		}
		parsed, err := access.Parse(f.Policy)
		if err != nil {
			return f, fmt.Errorf("%s: %w", policy, err)
		}
		f.Policy = parsed.JSON() // the normal form, which the cluster stores
	}
	if webhooks == "" {
		return f, nil
	}
	entries, err := os.ReadDir(webhooks)
	if err != nil {
		return f, err
	}
	seen := map[string]bool{}
	for _, e := range entries {
		ext := filepath.Ext(e.Name())
		if ext != ".yaml" && ext != ".yml" || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		w := Webhook{Name: strings.TrimSuffix(e.Name(), ext), Path: filepath.Join(webhooks, e.Name())}
		if !webhookName.MatchString(w.Name) || seen[w.Name] {
			return f, fmt.Errorf("%s: the file name is the webhook's name, so it must be unique and consist of "+
				"letters, digits, _ and -", w.Path)
		}
		seen[w.Name] = true
		if w.Settings, err = cli.ReadWebhook(w.Path, nil); err != nil {
			return f, err
		}
		f.Webhooks = append(f.Webhooks, w)
	}
	return f, nil
}
