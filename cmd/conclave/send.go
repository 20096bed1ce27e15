package main

import (
	"io"

	"conclave/client"
	"conclave/cmd/conclave/cli"

	"github.com/spf13/cobra"
)

// newSend makes `conclave send`.
func newSend() *cobra.Command {
	var (
		conn                      cli.Connection
		session, idempotencyKey   string
		peers, users, refs, roles []string
		text, ephemeral           bool
	)
	cmd := &cobra.Command{
		Use:   "send ROOM TOPIC DATA",
		Short: "Send a message to the peers of a room",
		Long: `Send a JSON message to all peers of a room, or only to those that --to-peer, --to-user,
--to-ref and --to-role name. All peers get messages and changes in the same order.
A message is not stored: a peer that joins later does not get it. With --ephemeral the
message does not go through the log: each peer that is connected now gets it at most
once. If DATA is -, it is read from standard input. With --string DATA is text, not
JSON.`,
		Example: `  conclave send demo chat '{"text":"hello"}'
  conclave send demo notice 'please mute' --string --to-role guest`,
		Args: cobra.ExactArgs(3),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			data, err := argument(args[2], text, cmd.InOrStdin())
			if err != nil {
				return err
			}
			// An empty flag may come from an empty variable in a script. It must not send the message to all
			// peers: the client refuses it.
			opts := []client.SendOption{client.InSession(session), client.IdempotencyKey(idempotencyKey)}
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
	f.StringSliceVar(&peers, "to-peer", nil, "only to these `peers`")
	f.StringSliceVar(&users, "to-user", nil, "only to the peers of these `users`, as their tokens name them")
	f.StringSliceVar(&refs, "to-ref", nil, "only to the peers with these `refs`, the app's own ids")
	f.StringSliceVar(&roles, "to-role", nil, "only to the peers with these `roles`")
	f.StringVar(&session, "session", "", "only in this `session` of the room")
	f.StringVar(&idempotencyKey, "idempotency-key", "",
		"a random `key`: requests with the same one send the message once")
	f.BoolVar(&ephemeral, "ephemeral", false, "do not send through the log: at most once, without a revision")
	f.BoolVar(&text, "string", false, "DATA is text, not JSON")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}
