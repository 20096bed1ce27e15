package cli

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"conclave/client"
	"conclave/client/wire"

	"github.com/spf13/cobra"
)

// Completion must be fast: it makes one attempt, with these bounds, and hides errors.
const (
	completionPatience = time.Second
	completionNames    = 200
)

// Candidates returns the words that can complete a command line. A tab separates a word from its description.
type Candidates func(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error)

// CommandLine is an unfinished command line: its arguments, and the beginning of the next word.
type CommandLine struct {
	cmd    *cobra.Command
	Args   []string
	prefix string
}

// Completes sets the functions that complete a command's arguments, in their order, and also its flags that have one of
// the names below.
func (c *Connection) Completes(cmd *cobra.Command, args ...Candidates) {
	cmd.ValidArgsFunction = func(
		cmd *cobra.Command, words []string, prefix string,
	) ([]string, cobra.ShellCompDirective) {
		if len(words) >= len(args) || args[len(words)] == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return c.ask(args[len(words)], CommandLine{cmd, words, prefix})
	}
	for name, f := range map[string]Candidates{
		"store": completeStores, "session": completeSession, "bind": CompletePeers, "to-peer": CompletePeers,
		"to-ref": completeRefs, "to-role": completeRoles, "to-user": completeUsers,
		"type":    CompleteWords("put", "delete", "lock", "peer", "message", "session"),
		"profile": CompleteWords("standard", "100ms", "realtimekit", "daily", "large"),
	} {
		if cmd.Flags().Lookup(name) == nil {
			continue
		}
		complete := func(cmd *cobra.Command, words []string, prefix string) ([]string, cobra.ShellCompDirective) {
			return c.ask(f, CommandLine{cmd, words, prefix})
		}
		if err := cmd.RegisterFlagCompletionFunc(name, complete); err != nil {
			panic(err) // registered twice
		}
	}
}

// ask returns candidates, or none if no server answers.
func (c *Connection) ask(f Candidates, line CommandLine) ([]string, cobra.ShellCompDirective) {
	const none = cobra.ShellCompDirectiveNoFileComp
	// The environment may name the servers. For completion, cobra does not run the hook that reads it.
	if err := ApplySettings(line.cmd); err != nil {
		return nil, none
	}
	c.Patience = 0
	h, err := c.Open()
	if err != nil {
		return nil, none
	}
	defer h.Close()
	ctx, cancel := context.WithTimeout(line.cmd.Context(), completionPatience)
	defer cancel()
	names, err := f(ctx, h, line)
	if err != nil {
		return nil, none
	}
	return shellSafe(names), none
}

// plainWord matches words that mean only themselves in bash, zsh and fish, and are no flags. notPlain matches the
// characters that a description must not have.
var (
	plainWord = regexp.MustCompile(`^[\pL\pN_./@][\pL\pM\pN_./@:+=-]*$`)
	notPlain  = regexp.MustCompile(`[^\pL\pM\pN_./@ \[\]-]`)
)

// shellSafe drops the candidates that a shell would read. Strangers choose these names. Quoting them is not enough: the
// scripts of cobra put a common beginning on the command line unquoted, and evaluate that line at the next TAB.
func shellSafe(names []string) (safe []string) {
	for _, name := range names {
		word, description, described := strings.Cut(name, "\t")
		if !plainWord.MatchString(word) {
			continue
		}
		if described {
			word += "\t" + notPlain.ReplaceAllString(description, "\ufffd")
		}
		safe = append(safe, word)
	}
	return safe
}

func CompleteRooms(ctx context.Context, h *client.HTTP, line CommandLine) (names []string, err error) {
	page, err := h.Rooms(ctx, client.Prefix(line.prefix), client.Limit(completionNames))
	if err != nil {
		return nil, err
	}
	for _, r := range page.Rooms {
		names = append(names, r.Room)
	}
	return names, nil
}

// CompleteKeys returns the keys of the store that --store names.
func CompleteKeys(ctx context.Context, h *client.HTTP, line CommandLine) (names []string, err error) {
	store, _ := line.cmd.Flags().GetString("store")
	if store == "" {
		store = "default"
	}
	page, err := h.List(ctx, line.Args[0],
		client.InStore(store), client.Stale(), client.Prefix(line.prefix), client.Limit(completionNames))
	if err != nil {
		return nil, err
	}
	for i := range page.Entries {
		names = append(names, page.Entries[i].Key)
	}
	return names, nil
}

func completeStores(ctx context.Context, h *client.HTTP, line CommandLine) (names []string, err error) {
	if len(line.Args) == 0 {
		return nil, nil
	}
	stores, err := h.Stores(ctx, line.Args[0])
	for _, s := range stores {
		names = append(names, s.Store)
	}
	return names, err
}

func completeSession(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error) {
	if len(line.Args) == 0 {
		return nil, nil
	}
	room, err := h.Room(ctx, line.Args[0])
	if err != nil {
		return nil, err
	}
	return []string{room.Session}, nil
}

func CompletePeers(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error) {
	return ofPeers(ctx, h, line, func(p *wire.Peer) string {
		if p.Name == "" {
			return p.Peer
		}
		return p.Peer + "\t" + p.Name
	})
}

func completeRefs(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error) {
	return ofPeers(ctx, h, line, func(p *wire.Peer) string { return p.Ref })
}

func completeUsers(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error) {
	return ofPeers(ctx, h, line, func(p *wire.Peer) string { return p.User })
}

func completeRoles(ctx context.Context, h *client.HTTP, line CommandLine) ([]string, error) {
	return ofPeers(ctx, h, line, func(p *wire.Peer) string { return p.Role })
}

// ofPeers returns a property of all peers of the room, each value once.
func ofPeers(ctx context.Context, h *client.HTTP, line CommandLine, of func(*wire.Peer) string) ([]string, error) {
	var names []string
	if len(line.Args) == 0 {
		return nil, nil
	}
	peers, err := h.Peers(ctx, line.Args[0])
	for i := range peers {
		if name := of(&peers[i]); name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func CompleteMembers(ctx context.Context, h *client.HTTP, line CommandLine) (names []string, err error) {
	status, err := h.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range status.Members {
		names = append(names, m.ID+"\t"+MemberRole(m))
	}
	return names, nil
}

// CompleteWords returns fixed candidates.
func CompleteWords(words ...string) Candidates {
	return func(context.Context, *client.HTTP, CommandLine) ([]string, error) {
		return words, nil
	}
}
