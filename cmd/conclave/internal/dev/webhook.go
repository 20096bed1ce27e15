package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"conclave/access/token"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

const (
	webhookSecret = "WEBHOOK_SECRET" // the variable; the receiver needs the same secret
	webhookName   = "dev"
	webhookKey    = "dev-webhook"
)

// webhookSettings returns the webhook that the flags ask for, or nil.
func (o *options) webhookSettings() (*wire.WebhookSettings, error) {
	if o.webhook == "" && o.webhookFile == "" {
		return nil, nil
	}
	if o.webhook != "" && !strings.HasPrefix(o.webhook, "http://") && !strings.HasPrefix(o.webhook, "https://") {
		return nil, cli.Usagef("--webhook: want a URL such as http://localhost:3000/conclave; " +
			"for a file of settings, use --webhook-file")
	}
	s := wire.WebhookSettings{Events: []string{"session.started", "session.empty", "session.ended"}}
	if o.webhookFile != "" {
		var err error
		if s, err = cli.ReadWebhook(o.webhookFile, strings.NewReader("")); err != nil {
			return nil, cli.Usagef("--webhook-file: %w", err)
		}
		if o.webhook == "" && !onThisMachine(s.URL) { // test data must not reach the receiver of production
			return nil, cli.Usagef("--webhook-file: the URL in %s is not on this machine; name the receiver for "+
				"development, as in --webhook http://localhost:3000/conclave", o.webhookFile)
		}
	}
	if !strings.HasPrefix(usertext.Unquote(os.Getenv(webhookSecret)), token.WebhookPrefix) {
		return nil, cli.Usagef("--webhook needs a secret that begins with whsec_, and that the receiver has too: "+
			"export %s=$(%s webhook secret)",
			webhookSecret, cli.CommandName())
	}
	s.URL, s.Key, s.AllowHTTP = cmp.Or(o.webhook, s.URL), webhookKey, true
	return &s, nil
}

func onThisMachine(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}

// keysFile returns the nodes' keys file, "" if they need none. auth is nil without tokens.
func keysFile(data string, auth *devAuth, webhook bool) (path string, err error) {
	keys := []byte("keys:\n")
	if auth != nil {
		path = auth.keys
		keys, err = os.ReadFile(path)
	}
	if !webhook || err != nil {
		return path, err
	}
	path = filepath.Join(data, "keys-webhook.yaml")
	keys = fmt.Appendf(keys, "\n  - {id: %s, secret_env: %s}\n", webhookKey, webhookSecret)
	if err := os.WriteFile(path, keys, 0o600); err != nil {
		return "", err
	}
	v, err := token.Open(path, token.Options{ShortSecrets: true})
	if err != nil {
		return "", cli.Usagef("--webhook: %w", err)
	}
	v.Close()
	return path, nil
}

// devWebhook sets the webhook of `dev --webhook`, and prints the receiver's answers. Only the watcher's goroutine uses
// it.
type devWebhook struct {
	settings *wire.WebhookSettings // nil: there is none
	set      bool
	last     string // the time of the last answer that was printed
}

func (w *devWebhook) follow(ctx context.Context, leader *client.HTTP, out *lineWriter) {
	if !w.set {
		w.apply(ctx, leader, out)
	}
	if w.settings == nil {
		return
	}
	hook, err := leader.Webhook(ctx, webhookName)
	if err != nil || hook.Last == nil || hook.Last.At == w.last {
		return
	}
	w.last = hook.Last.At
	out.print("webhook: %s; %d delivered, %d waiting", cli.Printable(hook.Last.String()), hook.Delivered, hook.Waiting)
}

// apply sets the webhook, or deletes the one that an earlier dev has left in the data folder.
func (w *devWebhook) apply(ctx context.Context, leader *client.HTTP, out *lineWriter) {
	var err error
	if w.settings == nil {
		err = leader.DeleteWebhook(ctx, webhookName)
	} else {
		_, err = leader.SetWebhook(ctx, webhookName, *w.settings)
	}
	refusal, _ := errors.AsType[*wire.Error](err)
	refused := refusal != nil && refusal.Retry == wire.RetryNever
	if w.set = err == nil || refused; refused && w.settings != nil {
		out.print("the webhook is not set: %s", cli.Printable(err.Error()))
		w.settings = nil
	}
}
