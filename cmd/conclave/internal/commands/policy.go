package commands

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/internal/usertext"
)

// newPolicy makes `conclave policy`.
func newPolicy() *cobra.Command {
	var conn cli.Connection
	cmd := &cobra.Command{
		Use:     "policy",
		Short:   "Manage access policies and revoke tokens (operators only)",
		Example: `  conclave policy set meeting.yaml`,
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("want one of get, set, delete, test, revoke, revocations, unrevoke")
		},
	}
	conn.Flags(cmd)
	cmd.AddCommand(
		newPolicyGet(&conn), newPolicySet(&conn), newPolicyDelete(&conn), newPolicyTest(&conn), newPolicyRevoke(&conn),
		newPolicyRevocations(&conn), newPolicyUnrevoke(&conn),
	)
	return cmd
}

// newPolicyGet makes `policy get`.
func newPolicyGet(conn *cli.Connection) *cobra.Command {
	var rooms string
	cmd := &cobra.Command{
		Use:   "get",
		Short: "Show all policies, or the policy for a room pattern",
		Args:  cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if rooms != "" {
				p, err := h.Policy(cmd.Context(), rooms)
				if err != nil {
					return err
				}
				return printPolicies(conn, cmd.OutOrStdout(), p, *p)
			}
			all, err := h.Policies(cmd.Context())
			if err != nil {
				return err
			}
			return printPolicies(conn, cmd.OutOrStdout(), wire.Policies{Policies: all}, all...)
		}),
	}
	cmd.Flags().StringVar(&rooms, "rooms", "", "the `pattern` for which the policy was set")
	return cmd
}

// printPolicies prints policies as YAML documents, or the answer as JSON.
func printPolicies(conn *cli.Connection, out io.Writer, answer any, all ...wire.Policy) error {
	if conn.AsJSON {
		return conn.Print(out, answer, nil)
	}
	for i, p := range all {
		text, err := yaml.JSONToYAML(p.Policy)
		if err != nil {
			return fmt.Errorf("the policy of %s: %w", p.Rooms, err)
		}
		if i > 0 {
			fmt.Fprintln(out, "---")
		}
		cli.PrintLine(out, "# rooms: %s, rev: %d", p.Rooms, p.Rev)
		if u := p.Used; u != nil {
			cli.PrintLine(out, "# used: {rooms: %d, peers: %d, bytes: %d}", u.Rooms, u.Peers, u.Bytes)
		}
		_, _, unreadable := usertext.ParseYAML(text, usertext.Typed) // the library leaves some names without quotes
		if flat := strings.ReplaceAll(string(text), "\n", ""); cli.Printable(flat) != flat || unreadable != nil {
			text = []byte(cli.OneLine(p.Policy)) // JSON is YAML too, and keeps its meaning with escaped characters
		}
		cli.PrintLines(out, string(text))
	}
	return nil
}

// newPolicySet makes `policy set`.
func newPolicySet(conn *cli.Connection) *cobra.Command {
	var (
		rooms string
		ifRev uint64
		yes   bool
	)
	cmd := &cobra.Command{
		Use:   "set FILE",
		Short: "Set the policy for a room pattern",
		Long: `Set the policy for a room pattern. FILE is YAML; - reads it from standard input. The
policy applies immediately, including to clients that are already connected. If a line
is invalid, the error identifies it, and nothing changes.

A policy that grants no role any permission closes its rooms to all users, so the
command asks before it sets one. In a script, pass --yes.`,
		Example: `  conclave policy set meeting.yaml
  conclave policy set tenant.yaml --rooms 'acme:*'`,
		Args: cobra.ExactArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			if err := cli.CheckRoomPattern(rooms); err != nil {
				return err
			}
			document, err := cli.ReadPolicy(args[0], cmd.InOrStdin(), cmd.ErrOrStderr())
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			if cli.ClosesRooms(document) != nil && !yes {
				if err := confirmClosing(cmd, rooms, args[0] != "-"); err != nil {
					return err
				}
			}
			p, err := h.SetPolicy(cmd.Context(), rooms, document, givenRev(cmd, &ifRev))
			if err != nil {
				return err
			}
			overriding, _ := overridingPatterns(cmd.Context(), h, rooms) // the policy is set, whether or not this fails
			return conn.Print(cmd.OutOrStdout(), p, func(w io.Writer) {
				cli.Row(w, "rooms", p.Rooms)
				cli.Row(w, "rev", p.Rev)
				if len(overriding) > 0 {
					cli.Row(w, "overridden by", strings.Join(overriding, " "))
				}
			})
		}),
	}
	policyFlags(cmd, &rooms, "*", &ifRev)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask before setting a policy that closes its rooms")
	return cmd
}

// overridingPatterns returns the patterns with a policy of their own among the rooms of another pattern.
func overridingPatterns(ctx context.Context, h *client.HTTP, rooms string) ([]string, error) {
	all, err := h.Policies(ctx)
	prefix, isPrefix := strings.CutSuffix(rooms, "*")
	patterns := []string{}
	for _, p := range all {
		if isPrefix && p.Rooms != rooms && strings.HasPrefix(p.Rooms, prefix) {
			patterns = append(patterns, p.Rooms)
		}
	}
	return patterns, err
}

// confirmClosing returns an error unless the user agrees to close rooms. It can ask only if the policy has not used up
// standard input.
func confirmClosing(cmd *cobra.Command, rooms string, stdinIsFree bool) error {
	if stdinIsFree && confirm(cmd, fmt.Sprintf("Close all rooms that match %q?", rooms)) {
		return nil
	}
	return cli.Usagef("the policy was not set, because it closes all rooms that match %q; pass --yes to set it", rooms)
}

// confirm asks a question, and reports whether the user agrees. It never waits for a pipe, which a script's parent may
// keep open.
func confirm(cmd *cobra.Command, question string) bool {
	if file, isFile := cmd.InOrStdin().(*os.File); isFile && !cli.IsTerminal(file) {
		return false
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s [y/N] ", question)
	reply, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no reply means no
	reply = strings.ToLower(strings.TrimSpace(reply))
	return reply == "y" || reply == "yes"
}

// policyFlags adds the flags of a change of a policy.
func policyFlags(cmd *cobra.Command, rooms *string, usual string, ifRev *uint64) {
	cmd.Flags().StringVar(rooms, "rooms", usual,
		"a room name, or a prefix followed by *; only the longest matching `pattern` applies to a room")
	cmd.Flags().Uint64Var(ifRev, "if-rev", 0,
		"proceed only if the current policy has this `revision`; 0: only if there is none")
}

func givenRev(cmd *cobra.Command, ifRev *uint64) *uint64 {
	if !cmd.Flags().Changed("if-rev") {
		return nil
	}
	return ifRev
}

// newPolicyDelete makes `policy delete`.
func newPolicyDelete(conn *cli.Connection) *cobra.Command {
	var (
		rooms string
		ifRev uint64
	)
	cmd := &cobra.Command{
		Use:   "delete --rooms PATTERN",
		Short: "Delete a policy, so that the next shorter pattern applies, or users are refused",
		Args:  cobra.NoArgs,
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
			if rooms == "" {
				return cli.Usagef("--rooms is missing: name the pattern whose policy to delete, such as --rooms 'acme/*'")
			}
			if err := h.DeletePolicy(cmd.Context(), rooms, givenRev(cmd, &ifRev)); err != nil {
				return err
			}
			answer := map[string]string{"deleted": rooms}
			return conn.Print(cmd.OutOrStdout(), answer, func(w io.Writer) { cli.Row(w, "deleted", rooms) })
		}),
	}
	policyFlags(cmd, &rooms, "", &ifRev)
	return cmd
}

// newPolicyTest makes `policy test`.
func newPolicyTest(conn *cli.Connection) *cobra.Command {
	var (
		q    client.PolicyQuestion
		vars []string
		text bool
	)
	cmd := &cobra.Command{
		Use:   "test ROOM ACTION [KEY [VALUE]]",
		Short: "Check whether a user may perform an action, and which policy line allows it",
		Long: `Check whether a user may currently perform an action in a room, and show which line of
the policy allows it. For send and receive, KEY is the topic; for set_role, it is the
role. For create, change and claim, VALUE is the entry's new value, written as for put.
For send, it is the message's data.

The exit code is 0 if the action is allowed, and 1 if it is not.`,
		Example: `  conclave policy test demo create vote/ada --role guest --user ada`,
		Args:    cobra.RangeArgs(2, 4),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) (err error) {
			if q.Room, q.Action = args[0], args[1]; len(args) > 2 {
				q.Key = args[2]
			}
			if len(args) > 3 {
				if q.Value, err = Argument(args[3], text, cmd.InOrStdin()); err != nil {
					return err
				}
			}
			if q.Vars, err = variables(vars); err != nil {
				return err
			}
			test, err := h.TestPolicy(cmd.Context(), q)
			if err != nil {
				return err
			}
			err = conn.Print(cmd.OutOrStdout(), test, func(w io.Writer) {
				switch {
				case !test.Allowed:
					cli.PrintLine(w, "no: %s", test.Reason)
				case test.Line == "":
					fmt.Fprintln(w, "yes: this role may do everything")
				case test.Reason != "":
					cli.PrintLine(w, "yes: %s, %s", test.Line, test.Reason)
				default:
					cli.PrintLine(w, "yes: %s", test.Line)
				}
			})
			if err == nil && !test.Allowed {
				err = &exitcode.Error{Code: cli.ExitRefused}
			}
			return err
		}),
	}
	f := cmd.Flags()
	f.StringVar(&q.Role, "role", "", "the `role` in the user's token")
	f.StringVar(&q.User, "user", "", "the `user`")
	f.StringVar(&q.Peer, "peer", "", "the `peer`, for $peer")
	f.StringVar(&q.Store, "store", "", "the store of KEY; default: default")
	f.BoolVar(&text, "string", false, "treat VALUE as a plain string instead of JSON")
	f.StringSliceVar(&vars, "var", nil, "a token variable, as `name=value`; repeatable")
	conn.Completes(cmd, cli.CompleteRooms)
	return cmd
}

// variables reads flags of the form name=value.
func variables(flags []string) (map[string]string, error) {
	vars := make(map[string]string, len(flags))
	for _, v := range flags {
		name, value, ok := strings.Cut(v, "=")
		if !ok {
			return nil, cli.Usagef("--var: want NAME=VALUE, got %q", v)
		}
		vars[name] = value
	}
	return vars, nil
}
