package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"conclave/client/wire"
)

// The calls about webhooks are for operators. docs/webhooks.md describes them.

// Webhooks returns all webhooks, sorted by name.
func (h *HTTP) Webhooks(ctx context.Context) ([]wire.Webhook, error) {
	all, err := get[wire.Webhooks](ctx, h, "/v1/webhooks")
	if err != nil {
		return nil, err
	}
	return all.Webhooks, nil
}

// Webhook returns a webhook with the oldest deliveries that wait. If none has the name, the error is ErrNotFound.
func (h *HTTP) Webhook(ctx context.Context, name string) (*wire.Webhook, error) {
	return get[wire.Webhook](ctx, h, webhookPath(name))
}

// SetWebhook makes a webhook, or changes its settings. What waits stays, and so does a pause.
func (h *HTTP) SetWebhook(ctx context.Context, name string, settings wire.WebhookSettings) (*wire.Webhook, error) {
	return answer[wire.Webhook](ctx, h, webhookCall(http.MethodPut, webhookPath(name), settings))
}

// SetWebhookIf is SetWebhook if the webhook has this revision, or with 0, if it does not exist. Otherwise the error is
// ErrConflict. Without the feature "webhook_conditions", it is ErrBadRequest.
func (h *HTTP) SetWebhookIf(
	ctx context.Context, name string, settings wire.WebhookSettings, rev uint64,
) (*wire.Webhook, error) {
	c := newCall(http.MethodPut, webhookPath(name), settings)
	c.expectRev(rev)
	return answer[wire.Webhook](ctx, h, c)
}

// DeleteWebhook deletes a webhook with all that waits.
func (h *HTTP) DeleteWebhook(ctx context.Context, name string) error {
	return h.do(ctx, webhookCall(http.MethodDelete, webhookPath(name), nil), nil)
}

// StartWebhook ends a pause. A cluster that was restored or recovered needs this for each webhook.
func (h *HTTP) StartWebhook(ctx context.Context, name string) (*wire.Webhook, error) {
	return answer[wire.Webhook](ctx, h, webhookCall(http.MethodPost, webhookPath(name)+"/start", nil))
}

// PauseWebhook lets deliveries wait until StartWebhook.
func (h *HTTP) PauseWebhook(ctx context.Context, name string) (*wire.Webhook, error) {
	return answer[wire.Webhook](ctx, h, webhookCall(http.MethodPost, webhookPath(name)+"/pause", nil))
}

// Redeliver has all that waits tried now. In a pause, the error is ErrConflict.
func (h *HTTP) Redeliver(ctx context.Context, name string) (*wire.Webhook, error) {
	return answer[wire.Webhook](ctx, h, webhookCall(http.MethodPost, webhookPath(name)+"/redeliver", nil))
}

// TestWebhook sends the receiver an example, and returns its answer. It is no error if the receiver fails.
func (h *HTTP) TestWebhook(ctx context.Context, name string) (*wire.WebhookAnswer, error) {
	c := newCall(http.MethodPost, webhookPath(name)+"/test", nil)
	c.wait = 15 * time.Second // so long may the receiver take
	return answer[wire.WebhookAnswer](ctx, h, c)
}

func webhookPath(name string) string { return "/v1/webhooks/" + url.PathEscape(name) }

func webhookCall(method, path string, body any) *call {
	c := newCall(method, path, body)
	c.repeat = true // each of them may be done twice
	return c
}
