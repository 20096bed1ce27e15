package commands

import (
	"io"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

// newSend makes `conclave send`.
func newSend() *cobra.Command {
	var (
		conn                      cli.Connection
		session, idempotencyKey   string
		peers, users, refs, roles []string
		text, ephemeral, lasting  bool
	)
	cmd := &cobra.Command{
		Use:   "send ROOM TOPIC DATA",
		Short: "Send a message to the peers of a room",
		Long: `Send a JSON message to all peers of a room, or only to those selected by --to-peer,
--to-user, --to-ref and --to-role. All peers receive messages and changes in the same
order. A message is not stored, so a peer that joins later does not receive it.

With --ephemeral, the message bypasses the Raft log, and each connected peer receives it
at most once. If DATA is -, it is read from standard input. With --string, DATA is a
plain string instead of JSON.`,
		Example: `  conclave send demo chat '{"text":"hello"}'
  conclave send demo notice 'please mute' --string --to-role guest`,
		Args: cobra.ExactArgs(3),
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			data, err := Argument(args[2], text, cmd.InOrStdin())
			if err != nil {
				return err
			}
			// An empty flag may come from an empty variable in a script. It must not send the message to all
			// peers: the client refuses it.
			opts := withSession[client.SendOption](session, client.IdempotencyKey(idempotencyKey), openOption(lasting, 0))
			for flag, option := range map[string]client.SendOption{
				"to-peer": client.ToPeers(peers...), "to-ref": client.ToRefs(refs...),
				"to-role": client.ToRoles(roles...), "to-user": client.ToUsers(users...),
			} {
				if cmd.Flags().Changed(flag) {
					opts = append(opts, option)
				}
			}
			if ephemeral {
				opts = append(opts, client.Ephemeral())
			}
			rev, err := h.Send(cmd.Context(), args[0], args[1], data, opts...)
			if err != nil {
				return err
			}
			answer := struct {
				Rev uint64 `json:"rev"`
			}{rev}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "rev", rev) })
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&peers, "to-peer", nil, "send only to these `peers`")
	f.StringSliceVar(&users, "to-user", nil, "send only to the peers of these `users` (token subjects)")
	f.StringSliceVar(&refs, "to-ref", nil, "send only to the peers with these `refs`, your app's own ids")
	f.StringSliceVar(&roles, "to-role", nil, "send only to the peers with these `roles`")
	f.StringVar(&session, "session", "", "send only if this is the room's current `session`")
	f.StringVar(&idempotencyKey, "idempotency-key", "",
		"a random `key` that makes retries safe: requests with the same key send the message once")
	f.BoolVar(&ephemeral, "ephemeral", false, "bypass the Raft log: deliver at most once, without a revision")
	f.BoolVar(&text, "string", false, "treat DATA as a plain string instead of JSON")
	lastingFlag(cmd, &lasting)
	cmd.MarkFlagsMutuallyExclusive("ephemeral", "lasting")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}
