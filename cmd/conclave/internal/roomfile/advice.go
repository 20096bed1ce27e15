package roomfile

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
)

const namedByPolicy = "the room's policy names its profile, which an operator can change with conclave policy set"

// isOverProfile reports whether err is about a limit that a room's profile sets on its entries. A quota has a reason.
func isOverProfile(err error) bool {
	refusal, ok := errors.AsType[*wire.Error](err)
	return ok && refusal.Code == wire.LimitExceeded && refusal.Details["reason"] == nil && slices.Contains(
		[]any{"stores", "keys_per_store", "session_keys", "value_bytes", "session_bytes"}, refusal.Details["limit"])
}

// backendCanRaise begins the advice for a caller that cannot find out whether the policy names a profile.
const backendCanRaise = "a backend can raise the room's limits if the policy sets no profile; to do so, "

// advise finds the remedy for an import that a limit has refused.
func (f *filler) advise(ctx context.Context, cause error) {
	refusal, ok := errors.AsType[*wire.Error](cause)
	if ok && refusal.Code == wire.LimitExceeded && refusal.Details["reason"] == "policy" {
		f.remedy = "an operator can raise its limits with conclave policy set"
	}
	if !isOverProfile(cause) {
		return
	}
	named, err := policyLimits(ctx, f.h, f.Room)
	steps := strings.Join(f.stepsToFit(), ", and ")
	switch {
	case named != nil && f.size.exceeds(*named) == nil:
		f.remedy = "to give the room the profile that its policy names, " + raiseCommand(f.Room, "NAME")
	case named != nil:
		f.remedy = namedByPolicy
	case steps != "" && err != nil: // the room has no session, or the caller is no backend
		f.remedy = backendCanRaise + steps
	case steps != "":
		f.remedy = "to raise the limit, " + steps
	}
}

// stepsToFit returns all that it takes for the room to hold the file, or nothing if no built-in profile does.
func (f *filler) stepsToFit() (steps []string) {
	room := cmp.Or(f.Session, &client.RoomInfo{Profile: cmp.Or(f.File.Profile, "standard")})
	lasting, isNew, large := f.File.Lasting || room.Lasting, f.Session == nil, fsm.LargeLimits()
	needsBackend := !f.size.fits(large, false)
	standardIsEnough := room.Profile == "standard" && needsBackend && f.size.fits(fsm.StandardLimits(), true)
	needsLarge := room.Profile != "large" && !standardIsEnough
	if !f.size.fits(large, true) || needsLarge && !isNew && lowers(room.Limits, wire.Limits(large)) {
		return nil
	}
	if needsBackend && !lasting {
		steps = append(steps, "add --lasting")
	}
	if needsLarge && isNew {
		steps = append(steps, `add "profile": "large" to the file`)
	} else if needsLarge {
		steps = append(steps, raiseCommand(f.Room, "large"))
	}
	return steps
}

// policyLimits returns the limits of the profile that the policy of a live room names, or nil if it names none. Only
// operators may read a policy, but its profile overrides whichever one a backend asks for.
func policyLimits(ctx context.Context, h *client.HTTP, room string) (*wire.Limits, error) {
	standard, errStandard := h.Fit(ctx, room, client.FitQuery{Reopen: "standard"})
	large, errLarge := h.Fit(ctx, room, client.FitQuery{Reopen: "large"})
	if err := cmp.Or(errStandard, errLarge); err != nil || *standard != *large {
		return nil, err
	}
	return large, nil
}

// HowToRaise ends a message about a room that lacks a profile. It is empty if that profile has lower limits.
func HowToRaise(ctx context.Context, h *client.HTTP, room *client.RoomInfo, profile string) string {
	if named, _ := policyLimits(ctx, h, room.Room); named != nil {
		return "; the room's policy names the only profile that it can get"
	}
	limits, err := h.Fit(ctx, room.Room, client.FitQuery{Reopen: profile})
	switch {
	case err != nil:
		return "; " + backendCanRaise + raiseCommand(room.Room, profile)
	case lowers(room.Limits, *limits):
		return ""
	}
	return "; to raise its limits, " + raiseCommand(room.Room, profile)
}

// lowers compares the main limits that are the same for all callers. The servers refuse to lower any.
func lowers(from, to wire.Limits) bool {
	return to.ValueBytes < from.ValueBytes || to.Stores < from.Stores || to.Peers < from.Peers ||
		to.MessageBytes < from.MessageBytes || to.WritesPerS < from.WritesPerS
}

func raiseCommand(room, profile string) string {
	return "run: conclave room open " + cli.ShellWords(room, "--profile", profile, "--raise")
}
