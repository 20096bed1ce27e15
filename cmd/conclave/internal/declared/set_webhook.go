package declared

import (
	"cmp"
	"context"
	"errors"

	"conclave/client"
	"conclave/client/wire"
)

// setAttempts bounds how often SetWebhook reads a webhook that keeps changing.
const setAttempts = 10

// SetWebhook gives a webhook the settings that decide derives from its current ones, which are empty if it does not
// exist. If somebody else changes the webhook in between, decide is called again. A cluster notices such a change only
// after it has finished its upgrade to 0.9.0.
func SetWebhook(
	ctx context.Context, h *client.HTTP, name string, decide func(wire.WebhookSettings) (wire.WebhookSettings, error),
) (*wire.Webhook, error) {
	var unknown error // of an attempt that may have been applied
	for attempt := 1; ; attempt++ {
		current, err := h.Webhook(ctx, name)
		if isAbsent(err) {
			current, err = &wire.Webhook{}, nil
		}
		var settings wire.WebhookSettings
		if err == nil {
			settings, err = decide(current.WebhookSettings)
		}
		if err != nil {
			return nil, cmp.Or(unknown, err)
		}
		hook, err := h.SetWebhookIf(ctx, name, settings, current.Rev)
		if refusal, ok := errors.AsType[*wire.Error](err); ok && refusal.Details["feature"] != nil {
			hook, err = h.SetWebhook(ctx, name, settings)
		}
		if client.MayHaveApplied(err) {
			unknown = err
		}
		switch {
		case err == nil:
			return hook, nil
		case attempt == setAttempts || !client.MayHaveApplied(err) && !errors.Is(err, client.ErrConflict):
			return nil, cmp.Or(unknown, err)
		}
	}
}
