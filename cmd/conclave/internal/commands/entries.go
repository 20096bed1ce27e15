package commands

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/plainjson"
	"conclave/internal/usertext"
)

// newGet makes `conclave get`.
func newGet() *cobra.Command {
	var (
		conn           cli.Connection
		store, prefix  string
		stale, lasting bool
		minRev         uint64
		raw, text      bool
	)
	cmd := &cobra.Command{
		Use:   "get ROOM [KEY]",
		Short: "Read a key, or list a store",
		Long: `Read a key of a room, or the whole store if KEY is omitted. Reads are linearizable on
every node, unless you pass --stale.`,
		Example: `  conclave get demo
  conclave get demo seat --string
  conclave get flags --prefix checkout/ --lasting --json`,
		Args: cobra.RangeArgs(1, 2),
		PreRunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 2 && cmd.Flags().Changed("prefix"):
				return cli.Usagef("KEY and --prefix exclude each other")
			case len(args) == 1 && text:
				return cli.Usagef("--string needs a KEY; for a list, use --json")
			case lasting:
				conn.LastingRooms = args[:1]
			}
			return nil
		},
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			read := []client.ReadOption{client.InStore(store), client.MinRev(minRev)}
			if stale {
				read = append(read, client.Stale())
			}
			if len(args) == 1 {
				return listStore(cmd, h, &conn, args[0], prefix, read)
			}
			entry, err := h.Get(cmd.Context(), args[0], args[1], read...)
			if refusal, ok := errors.AsType[*wire.Error](err); ok && strings.HasSuffix(args[1], "*") {
				refusal.Message += "; to list keys: conclave get " + cli.ShellWords(args[0], "--prefix", strings.TrimRight(args[1], "*"))
			}
			if err != nil {
				return err
			}
			if raw || text {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s\n", bareValue(entry.Value, text, cmd.OutOrStdout()))
				return err
			}
			return conn.Print(cmd.OutOrStdout(), entry, func(w io.Writer) { printEntry(w, entry) })
		}),
	}
	conn.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&store, "store", "default", "`name` of the store")
	f.BoolVar(&stale, "stale", false, "read the node's local state, which may lag behind the leader's")
	f.Uint64Var(&minRev, "min-rev", 0, "wait until the node has applied this `revision`")
	f.BoolVar(&raw, "raw", false, "print only the value, as JSON")
	f.BoolVar(&text, "string", false, "like --raw, but print a string without its quotes and escapes")
	f.StringVar(&prefix, "prefix", "", "list only the keys that begin with this `prefix`")
	f.BoolVar(&lasting, "lasting", false, "read a room that nobody has opened yet as empty")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

// bareValue returns a value for --raw, or with unquote for --string. A terminal gets no control characters.
func bareValue(value json.RawMessage, unquote bool, out io.Writer) string {
	var text *string
	if !unquote || json.Unmarshal(value, &text) != nil || text == nil {
		text = new(string(value))
	}
	if cli.IsTerminal(out) {
		return cli.Printable(*text)
	}
	return *text
}

// printEntry prints an entry without its key.
func printEntry(w io.Writer, e *wire.Entry) {
	cli.Row(w, "value", cli.OneLine(e.Value))
	cli.Row(w, "version", e.Version)
	cli.Row(w, "rev", e.Rev)
	cli.Row(w, "by", author(&e.By))
	cli.Row(w, "at", e.At)
	if e.ExpiresAt != "" {
		cli.Row(w, "expires", e.ExpiresAt)
	}
	if e.BoundTo != "" {
		cli.Row(w, "bound to", e.BoundTo)
	}
}

// author returns the kind and the name of the one that made a change.
func author(by *wire.By) string {
	for _, name := range []string{by.Ref, by.User, by.Peer} {
		if name != "" {
			return by.Kind + " " + name
		}
	}
	return by.Kind
}

// listStore reads a store at one revision, and prints it.
func listStore(
	cmd *cobra.Command, h *client.HTTP, conn *cli.Connection, room, prefix string, read []client.ReadOption,
) error {
	page := []client.ListOption{client.Prefix(prefix)}
	for _, o := range read {
		page = append(page, o)
	}
	first, err := h.List(cmd.Context(), room, page...)
	if err != nil {
		return err
	}
	// A watch from this revision misses no change. Entries is not nil: JSON says [] of an empty store.
	all := client.Entries{Rev: first.Rev, Entries: append([]client.Entry{}, first.Entries...)}
	if first.Next != "" {
		all.Entries = all.Entries[:0]
		for e, err := range h.AllEntries(cmd.Context(), room, page...) {
			if err != nil {
				return err
			}
			all.Entries, all.Rev = append(all.Entries, e), max(all.Rev, e.Rev)
		}
	}
	return conn.Print(cmd.OutOrStdout(), all, func(w io.Writer) {
		if len(all.Entries) > 0 {
			cli.Row(w, "KEY", "VERSION", "REV", "VALUE")
		}
		for _, e := range all.Entries {
			cli.Row(w, e.Key, e.Version, e.Rev, shorten(e.Value))
		}
	})
}

// shorten cuts a long value, for a table.
func shorten(value json.RawMessage) string {
	const most = 72
	runes := []rune(cli.OneLine(value))
	if len(runes) <= most {
		return string(runes)
	}
	return string(runes[:most-1]) + "…"
}

// newPut makes `conclave put`.
func newPut() *cobra.Command {
	var (
		conn cli.Connection
		p    writeFlags
		text bool
	)
	cmd := &cobra.Command{
		Use:   "put ROOM KEY VALUE",
		Short: "Write a key",
		Long: `Write a JSON value. If VALUE is -, it is read from standard input. With --string, VALUE
is a plain string instead of JSON. A room without a session needs --lasting or --open.

If several writers use the same --if-rev or --if-version, exactly one succeeds. The
others exit with 1, and print "conflict" with the current version and revision.`,
		Example: `  conclave put demo spotlight '"ada"' --lasting
  conclave put demo pinned '{"text":"hello"}' --if-absent
  conclave put demo spotlight '"bob"' --if-rev 1041`,
		Args: cobra.ExactArgs(3),
		RunE: changesRooms(&conn, func(cmd *cobra.Command, h *roomClient, args []string) error {
			value, err := Argument(args[2], text, cmd.InOrStdin())
			if err != nil {
				return err
			}
			put := func(opts []client.WriteOption) (*wire.OpResult, error) {
				done, err := h.Put(cmd.Context(), args[0], args[1], value, opts...)
				if err != nil {
					return nil, err
				}
				return &wire.OpResult{Version: &done.Version, Rev: done.Rev}, nil
			}
			done, err := p.storeValue(cmd, h, args[0], client.PutOp(args[1], value), put)
			if err != nil {
				return err
			}
			return printWritten(cmd, &conn, done)
		}),
	}
	conn.Flags(cmd)
	p.flags(cmd)
	cmd.Flags().DurationVar(&p.ttl, "ttl", 0, "delete the key after this long; 0: never")
	cmd.Flags().StringVar(&p.bind, "bind", "", "delete the key when this `peer` leaves")
	cmd.Flags().BoolVar(&text, "string", false, "treat VALUE as a plain string instead of JSON")
	conn.Completes(cmd, cli.CompleteRooms, cli.CompleteKeys)
	return cmd
}

// Argument returns a value from the command line, or from standard input if it is "-".
func Argument(arg string, text bool, stdin io.Reader) (json.RawMessage, error) {
	value := []byte(strings.TrimPrefix(arg, usertext.Mark)) // "$(cat FILE)" keeps the mark
	if arg == "-" {
		var err error
		if value, err = usertext.Read(stdin); err != nil {
			return nil, cli.Usagef("standard input: %w", err)
		}
	} else if !utf8.ValidString(arg) {
		return nil, cli.Usagef("the value is not UTF-8: set the terminal or the script to UTF-8")
	}
	if text {
		return plainjson.Marshal(string(value))
	}
	if wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(value, new(json.RawMessage))); ok {
		return nil, cli.Usagef("the value is not JSON; %s", whyNotJSON(value, wrong, runtime.GOOS))
	}
	return value, nil
}

// whyNotJSON says what to change. Shells often remove quotes, and only an error from here can say so.
func whyNotJSON(value []byte, wrong *json.SyntaxError, system string) string {
	at := max(0, int(wrong.Offset)-1)
	for at > 0 && !utf8.RuneStart(value[at]) { // from Go 1.27 on, the offset follows the character's last byte
		at--
	}
	line := 1 + bytes.Count(value[:at], []byte("\n"))
	switch {
	case len(bytes.TrimSpace(value)) == 0:
		return "it is empty: write null, or add --string"
	case value[0] == '@':
		return "to read a file, write - < FILE in its place; for a string, add --string"
	case bytes.HasPrefix(value[at:], []byte("```")):
		return "remove the lines of Markdown with ```"
	case bytes.HasPrefix(value[at:], []byte("//")), bytes.HasPrefix(value[at:], []byte("/*")):
		return "remove its comments, or add --string"
	case bytes.IndexAny(value[at:], "]}") == 0 && bytes.HasSuffix(bytes.TrimSpace(value[:at]), []byte(",")):
		return fmt.Sprintf("line %d: remove the comma before %c", line, value[at])
	case system == "windows" && bytes.IndexAny(bytes.TrimSpace(value), `{["`) != 0:
		// cmd.exe keeps single quotes, and both it and PowerShell 5.1 remove the double quotes inside them.
		return "for a string add --string, and write it in double quotes only. cmd.exe and PowerShell change other " +
			"quotes, so send JSON on standard input with -"
	case bytes.IndexAny(value[at:], "“”„‘’'") == 0:
		return `it has single or typographic quotes: write " in their place, or add --string`
	case bytes.IndexAny(bytes.TrimSpace(value), `{["`) != 0:
		return `for a string write '"ada"', with both kinds of quotes, or add --string`
	case !bytes.Contains(value, []byte(`"`)):
		return fmt.Sprintf("%v; if the shell has removed its quotes, send it on standard input with -", wrong)
	}
	return fmt.Sprintf("line %d: %v", line, wrong)
}
