package roomfile

import (
	"errors"
	"fmt"
	"strings"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// Outcome is what Fill has done, also if it has failed.
type Outcome struct {
	Request
	Session     *client.RoomInfo // that was filled or kept
	Opened      bool             // Fill has opened Session
	Kept        bool             // a restore has written nothing, because the room has a session
	MadeLasting bool             // a session that somebody else has opened was made persistent before any write

	Written, Deleted int // keys, at least
	Keys             int // that the room should have after an import

	// The rest describes a failure.
	Partial, Undone    bool
	Unwritten          int // entries of a backup that have waited for locks in vain
	RescueFile         string
	UndoErr, RescueErr error
	remedy             string // for a limit
}

func (o *Outcome) count(ran []*step) {
	for _, c := range changesOf(ran) {
		if c.Value == nil {
			o.Deleted++
		} else {
			o.Written++
		}
	}
}

// Explain returns the message for an error of Fill: its cause, what is left behind, and what to do next.
func (o *Outcome) Explain(err error) string {
	parts, room := []string{err.Error()}, cli.ShellWords(o.Room)
	say := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	sayIf := func(applies bool, format string, args ...any) {
		if applies {
			say(format, args...)
		}
	}
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		parts[0] = refusal.Message
		if isOverProfile(err) { // the servers' advice knows neither the policy nor the rest of the file
			parts[0], _, _ = strings.Cut(parts[0], ";")
		}
		if key, named := refusal.Details["key"].(string); named {
			parts[0] = fmt.Sprintf("%q in %q: %s", key, refusal.Details["store"], parts[0])
		}
	}
	sayIf(o.remedy != "", "%s", o.remedy)
	sayIf(o.MadeLasting, "the room is now persistent")
	rescue := []string{o.Room, o.RescueFile}
	switch {
	case o.Backup != nil && o.Partial:
		sayIf(o.Unwritten > 0, "all but %d entries were restored", o.Unwritten)
		sayIf(o.Warning() != "", "%s", o.Warning())
		say("%s is missing or incomplete. Remove the cause, and run: conclave snapshot restore BACKUP %s --replace",
			o.Room, room)
		rescue = append(rescue, "--prune")
	case o.Backup != nil:
		sayIf(o.Replace, "%s was not replaced", o.Room)
		sayIf(isOverProfile(err), "its limits are lower than they were: check the profile in its policy")
	case o.UndoErr != nil:
		say("the import has written %d keys and deleted %d, and could not undo all of that (%v)",
			o.Written, o.Deleted, o.UndoErr)
	case o.Undone:
		say("the import has undone its changes to the entries")
	case o.Partial:
		say("the import has written at least %d keys and deleted at least %d: repeat it to finish",
			o.Written, o.Deleted)
	}
	sayIf(o.Backup == nil && o.Opened && isFinal(err),
		"the new room stays open, and if nobody uses it, a backend can run: conclave room end %s", room)
	sayIf(o.RescueErr != nil, "the former entries could not be saved: %v", o.RescueErr)
	sayIf(o.RescueErr == nil && o.RescueFile != "",
		"a backend brings back the former entries with: conclave room import %s",
		cli.ShellWords(rescue...))
	return strings.Join(parts, "; ")
}

// Warning names the settings of a backup that a session lacks because it was open already, or returns "".
func (o *Outcome) Warning() string {
	s := o.Session
	if o.Backup == nil || o.Kept || o.Opened || s == nil || s.StartedAt == "" {
		return ""
	}
	var differs []string
	compare := func(name string, has, wanted any) {
		if has != wanted {
			differs = append(differs, fmt.Sprintf("%s %v (not %v)", name, has, wanted))
		}
	}
	compare("profile", s.Profile, o.File.Profile)
	compare("grace", millis(s.GraceMs), o.Backup.Grace)
	if !s.Lasting {
		compare("linger", millis(s.LingerMs), o.Backup.Linger)
		compare("idle", millis(s.IdleMs), o.Backup.Idle)
	} else if !o.File.Lasting {
		compare("lifetime", "persistent", "temporary")
	}
	if differs == nil {
		return ""
	}
	return o.Room + " was open already, and keeps " + strings.Join(differs, ", ")
}
