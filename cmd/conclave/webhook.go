package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"conclave/access/token"
	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// newWebhook makes `conclave webhook`.
func newWebhook() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:   "webhook",
		Short: "Have the servers tell your backend when a session ends, with its state. For operators",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of secret, set, list, test, redeliver, pause, start, delete")
		},
	}
	conn.Flags(cmd)
	cmd.AddCommand(
		newWebhookSecret(), newWebhookSet(&conn), newWebhookList(&conn), newWebhookTest(&conn),
		newWebhookAction(&conn, "redeliver", "Try all that waits now, without the pauses", (*client.HTTP).Redeliver),
		newWebhookAction(&conn, "pause", "Let deliveries wait", (*client.HTTP).PauseWebhook),
		newWebhookAction(&conn, "start", "End a pause, such as that after a restore", (*client.HTTP).StartWebhook),
		newWebhookDelete(&conn),
	)
	return cmd
}

func newWebhookSecret() *cobra.Command {
	return &cobra.Command{
		Use:   "secret",
		Short: "Print a new secret, for the nodes' keys file and for the receiver",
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
		Short: "Make a webhook, or change it",
		Long: `Make a webhook, or change the one of that name. What waits is then sent by the new
settings. FILE is YAML; - reads it from standard input:

  url: https://app.example/conclave
  key: results              # signs the requests: a key in the keys file of every node
  rooms: class-*            # default: as before, or all for a new webhook
  events: [session.ended]   # also session.started, session.changed and session.empty
  stores: [default, polls]  # whose entries are sent; default: all
  max_bytes: 67108864       # size of the outbox; whoever holds the most loses first
  max_body: 100000          # a larger result is sent with state_url; default: 262144`,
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
			}
			settings.AllowHTTP = settings.AllowHTTP || allowHTTP
			name = cmp.Or(name, strings.TrimSuffix(filepath.Base(args[0]), filepath.Ext(args[0])))
			if strings.ContainsAny(name, ". ") {
				return cli.Usagef("%q is no name for a webhook: give --name one of letters, digits, _ and -", name)
			}
			if old, err := h.Webhook(cmd.Context(), name); err == nil {
				settings.Rooms = cmp.Or(settings.Rooms, old.Rooms) // a forgotten flag must not send all rooms
			} else if !errors.Is(err, client.ErrNotFound) {
				return err
			}
			hook, err := h.SetWebhook(cmd.Context(), name, settings)
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("rooms") { // cli.WarnOfDoubts looks at the flag
				cli.WarnOfRoomList(cmd.ErrOrStderr(), settings.Rooms)
			}
			return conn.Print(cmd.OutOrStdout(), hook, func(w io.Writer) { printWebhook(w, hook) })
		}),
	}
	f := cmd.Flags()
	f.StringVar(&name, "name", "", "the webhook's `name`; default: that of FILE, without its ending")
	f.StringVar(&rooms, "rooms", "", "a room, or a prefix and *, in place of the file's `pattern`")
	f.BoolVar(&allowHTTP, "allow-http", false, "allow a URL without TLS, although it is not on the nodes' machines")
	return cmd
}

func newWebhookList(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list [NAME]",
		Short: "Show what waits, since when, and the receivers' last answers; with NAME also the settings",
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
		Short: "Send the receiver an example, and show its answer",
		Long: `Have one node send the receiver an example, with "test": true. It is sent once, also in a
pause. The exit code is 1 unless the receiver answers with 2xx.`,
		Args: cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			a, err := h.TestWebhook(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			err = conn.Print(cmd.OutOrStdout(), a, func(w io.Writer) { cli.Row(w, "answer", a) })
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
		Short: "Delete a webhook, with all that waits",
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
		cli.Row(w, "NAME", "ROOMS", "STATE", "WAITING", "SINCE", "DELIVERED", "DROPPED", "LAST ANSWER")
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
		cli.Row(w, "last answer", h.Last.String()+", at "+h.Last.At)
		if h.Last.Status == http.StatusRequestEntityTooLarge {
			cli.Row(w, "", "set max_body below the receiver's limit, and larger results are sent with state_url")
		}
	}
	if len(h.Next) > 0 {
		cli.Row(w)
		cli.Row(w, "SINCE", "TYPE", "ROOM", "ID")
	}
	for _, d := range h.Next {
		cli.Row(w, d.At, d.Type, d.Room, d.ID)
	}
}

func webhookState(h *wire.Webhook) string {
	switch {
	case h.Paused:
		return "paused"
	case h.Waiting > 0 && h.Last != nil && !h.Last.OK:
		return "failing"
	}
	return "active"
}
