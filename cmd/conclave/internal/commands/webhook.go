package commands

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"conclave/access/token"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
	"conclave/cmd/conclave/internal/exitcode"
)

// newWebhook makes `conclave webhook`.
func newWebhook() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:   "webhook",
		Short: "Manage the webhooks that send session events to your backend (operators only)",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of secret, set, list, test, redeliver, pause, start, delete")
		},
	}
	conn.Flags(cmd)
	cmd.AddCommand(
		newWebhookSecret(), newWebhookSet(&conn), newWebhookList(&conn), newWebhookTest(&conn),
		newWebhookAction(&conn, "redeliver", "Retry pending deliveries now", (*client.HTTP).Redeliver),
		newWebhookAction(&conn, "pause", "Pause deliveries, which stay pending", (*client.HTTP).PauseWebhook),
		newWebhookAction(&conn, "start", "Resume deliveries after a pause or a restore", (*client.HTTP).StartWebhook),
		newWebhookDelete(&conn),
	)
	return cmd
}

func newWebhookSecret() *cobra.Command {
	return &cobra.Command{
		Use:   "secret",
		Short: "Print a new signing secret, for the nodes' keys file and the receiver",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var secret [33]byte // its base64 has no padding, which files of variables would trip over
			rand.Read(secret[:])
			_, err := fmt.Fprintln(cmd.OutOrStdout(), token.WebhookPrefix+base64.StdEncoding.EncodeToString(secret[:]))
			return err
		},
	}
}

func newWebhookSet(conn *cli.Connection) *cobra.Command {
	var (
		name, rooms string
		allowHTTP   bool
	)
	cmd := &cobra.Command{
		Use:   "set FILE",
		Short: "Create or update a webhook",
		Long: `Create a webhook, or update the one with that name. Pending deliveries then use the new
settings. FILE is YAML; - reads it from standard input:

  url: https://app.example/conclave
  key: results              # the signing key, which must be in every node's keys file
  rooms: class-*            # default: unchanged, or all rooms for a new webhook
  events: [session.ended]   # also session.started, session.changed, session.empty, key.ended
  watch: [poll]             # only with key.ended: the keys or prefixes that it is about
  stores: [default, polls]  # the stores whose entries are sent; default: all
  max_bytes: 67108864       # size of the outbox; its largest user is trimmed first
  max_body: 100000          # a larger state is sent as a state_url; default: 262144`,
		Example: `  conclave webhook set results.yaml`,
		Args:    cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if args[0] == "-" && name == "" {
				return cli.Usagef("--name is missing: without a file, the webhook has none")
			}
			settings, err := cli.ReadWebhook(args[0], cmd.InOrStdin())
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			if cmd.Flags().Changed("rooms") {
				if settings.Rooms = rooms; rooms == "" {
					return cli.Usagef("--rooms is empty; * means all rooms")
				}
				if err := cli.CheckRoomPattern(rooms); err != nil {
					return err
				}
			}
			settings.AllowHTTP = settings.AllowHTTP || allowHTTP
			name = cmp.Or(name, strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0])))
			if strings.ContainsAny(name, ". ") {
				return cli.Usagef("%q is no name for a webhook: give --name one of letters, digits, _ and -", name)
			}
			keepRooms := func(old wire.WebhookSettings) (wire.WebhookSettings, error) {
				changed := settings
				changed.Rooms = cmp.Or(settings.Rooms, old.Rooms) // a forgotten flag must not send all rooms
				return changed, nil
			}
			hook, err := declared.SetWebhook(cmd.Context(), h, name, keepRooms)
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), hook, func(w io.Writer) { printWebhook(w, hook) })
		}),
	}
	f := cmd.Flags()
	f.StringVar(&name, "name", "", "the webhook's `name`; default: the name of FILE without its extension")
	f.StringVar(&rooms, "rooms", "", "a room name, or a prefix followed by *; overrides the file's `pattern`")
	f.BoolVar(&allowHTTP, "allow-http", false, "allow a plain HTTP URL that is not on loopback")
	return cmd
}

func newWebhookList(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list [NAME]",
		Short: "Show pending deliveries and the receivers' last responses; with NAME, also the settings",
		Args:  cobra.MaximumNArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if len(args) > 0 {
				hook, err := h.Webhook(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				return conn.Print(cmd.OutOrStdout(), hook, func(w io.Writer) { printWebhook(w, hook) })
			}
			all, err := h.Webhooks(cmd.Context())
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), wire.Webhooks{Webhooks: all}, func(w io.Writer) { printWebhooks(w, all) })
		}),
	}
	conn.Completes(cmd, completeWebhooks)
	return cmd
}

func newWebhookTest(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "test NAME",
		Short: "Send a test delivery and show the receiver's response",
		Long: `Have one node send the receiver a sample delivery with "test": true. It is sent once,
even while the webhook is paused. The exit code is 1 unless the receiver responds with
2xx.`,
		Args: cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			a, err := h.TestWebhook(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			err = conn.Print(cmd.OutOrStdout(), a, func(w io.Writer) { cli.Row(w, "response", a) })
			if err == nil && !a.OK {
				err = &exitcode.Error{Code: cli.ExitRefused}
			}
			return err
		}),
	}
	conn.Completes(cmd, completeWebhooks)
	return cmd
}

// newWebhookAction makes a command that changes how a webhook is delivered.
func newWebhookAction(
	conn *cli.Connection, verb, short string, do func(*client.HTTP, context.Context, string) (*wire.Webhook, error),
) *cobra.Command {
	cmd := &cobra.Command{
		Use:   verb + " NAME",
		Short: short,
		Args:  cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			hook, err := do(h, cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return conn.Print(cmd.OutOrStdout(), hook, func(w io.Writer) { printWebhooks(w, []wire.Webhook{*hook}) })
		}),
	}
	conn.Completes(cmd, completeWebhooks)
	return cmd
}

func newWebhookDelete(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a webhook and its pending deliveries",
		Args:  cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			return conn.PrintDone(cmd, "deleted", args[0], h.DeleteWebhook(cmd.Context(), args[0]))
		}),
	}
	conn.Completes(cmd, completeWebhooks)
	return cmd
}

func completeWebhooks(ctx context.Context, h *client.HTTP, _ cli.CommandLine) (names []string, err error) {
	all, err := h.Webhooks(ctx)
	for _, w := range all {
		names = append(names, w.Name)
	}
	return names, err
}

func printWebhooks(w io.Writer, all []wire.Webhook) {
	if len(all) > 0 {
		cli.Row(w, "NAME", "ROOMS", "STATE", "WAITING", "SINCE", "DELIVERED", "DROPPED", "LAST RESPONSE")
	}
	for _, h := range all {
		d := h.Dropped
		cli.Row(w, h.Name, h.Rooms, webhookState(&h), h.Waiting, cli.Cell(h.WaitingSince), h.Delivered,
			d.Full+d.TooLarge+d.Expired+d.Gone+d.Evicted, known(h.Last != nil, h.Last))
	}
}

func printWebhook(w io.Writer, h *wire.Webhook) {
	cli.Row(w, "name", h.Name)
	cli.Row(w, "rooms", h.Rooms)
	cli.Row(w, "url", h.URL)
	cli.Row(w, "key", h.Key)
	cli.Row(w, "events", strings.Join(h.Events, ", "))
	cli.Row(w, "stores", cmp.Or(strings.Join(h.Stores, ", "), "(all)"))
	if len(h.Watch) > 0 {
		cli.Row(w, "watch", strings.Join(h.Watch, ", "))
	}
	if h.MaxBody != 0 {
		cli.Row(w, "max_body", h.MaxBody)
	}
	cli.Row(w, "state", webhookState(h))
	cli.Row(w, "waiting", fmt.Sprintf("%d, with %d of %d bytes", h.Waiting, h.Bytes, h.LimitBytes))
	cli.Row(w, "delivered", h.Delivered)
	if d := h.Dropped; d.At != "" {
		cli.Row(w, "dropped", fmt.Sprintf("%d full, %d too large, %d expired, %d gone, %d evicted; the last at %s",
			d.Full, d.TooLarge, d.Expired, d.Gone, d.Evicted, d.At))
	}
	if h.Warning != "" {
		cli.Row(w, "warning", h.Warning)
	}
	if h.Last != nil {
		cli.Row(w, "last response", h.Last.String()+", at "+h.Last.At)
		if h.Last.Status == http.StatusRequestEntityTooLarge {
			cli.Row(w, "", "set max_body below the receiver's limit, and larger results are sent with state_url")
		}
	}
	if len(h.Next) > 0 {
		cli.Row(w)
		cli.Row(w, "SINCE", "TYPE", "ROOM", "ID", "ATTEMPTS", "LAST RESPONSE")
	}
	for _, d := range h.Next {
		cli.Row(w, d.At, d.Type, d.Room, d.ID, d.Attempts, known(d.Last != nil, d.Last))
	}
}

func webhookState(h *wire.Webhook) string {
	switch {
	case h.Paused:
		return "paused"
	case h.Failing > 0, h.Waiting > 0 && h.Last != nil && !h.Last.OK:
		return "failing"
	}
	return "active"
}
