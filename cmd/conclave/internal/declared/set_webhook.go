package declared

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"conclave/client"
	"conclave/client/wire"
)

// setAttempts bounds how often SetWebhook reads a webhook that keeps changing.
const setAttempts = 10

// SetWebhook gives a webhook the settings that decide derives from its current ones, which are empty if it does not
// exist. If somebody else changes the webhook in between, decide is called again. If somebody deletes it, the error is
// a conflict.
func SetWebhook(
	ctx context.Context, h *client.HTTP, name string, decide func(wire.WebhookSettings) (wire.WebhookSettings, error),
) (*wire.Webhook, error) {
	var (
		err      error
		settings wire.WebhookSettings // of the last attempt
		rev      uint64               // that the last attempt has expected
		unknown  error                // of an attempt that may have been applied
	)
	for range setAttempts {
		hook, unread := currentWebhook(ctx, h, name)
		switch {
		case unread != nil:
			return nil, cmp.Or(unknown, unread)
		case unknown != nil && hook.Rev != rev && isSame(hook.WebhookSettings, settings):
			return hook, nil
		case unknown != nil && hook.Rev != rev: // the other change may have followed this one, and must stand
			return nil, unknown
		case hook.Rev == 0 && rev != 0:
			return nil, wire.Errorf(wire.Conflict, "somebody else has just deleted the webhook %s", name)
		}
		rev = hook.Rev
		settings, err = decide(hook.WebhookSettings)
		if err != nil {
			return nil, err
		}
		hook, err = h.SetWebhookIf(ctx, name, settings, rev)
		switch {
		case err == nil:
			return hook, nil
		case client.MayHaveApplied(err):
			unknown = err
		case !errors.Is(err, client.ErrConflict):
			return nil, cmp.Or(unknown, err)
		}
	}
	return nil, cmp.Or(unknown, err)
}

// currentWebhook returns an empty webhook if none has the name.
func currentWebhook(ctx context.Context, h *client.HTTP, name string) (*wire.Webhook, error) {
	hook, err := h.Webhook(ctx, name)
	if isAbsent(err) {
		return &wire.Webhook{}, nil
	}
	return hook, err
}

func isSame(a, b wire.WebhookSettings) bool {
	a.Rooms, b.Rooms = cmp.Or(a.Rooms, "*"), cmp.Or(b.Rooms, "*")
	return reflect.DeepEqual(normal(a), normal(b))
}
