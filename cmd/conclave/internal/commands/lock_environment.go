package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/job"
	"conclave/cmd/conclave/internal/roomfile"
)

// grant is what a nested command inherits of a lock.
type grant struct {
	fence           uint64 // 0 without a lock
	owner, instance string
	ttl             time.Duration
	opensUnasked    bool // lock had neither --lasting nor --open
}

// lockEnvironment returns the environment of a command that runs under one more lock. The variable of lock's own --ttl
// would mean another thing to the job's writes, so it is removed.
func lockEnvironment(room, name string, g grant, mark job.Mark) []string {
	held := heldLocks()
	held.Set(name, fmt.Sprintf("%d %s", g.fence, g.owner))
	held.Set(name+"*lease", fmt.Sprintf("%v %s", g.ttl, g.instance))
	held.Add("*job", string(mark[:]))
	if !g.opensUnasked {
		held.Del(room + "*unasked")
	} else if !held.Has(room + "*order") { // otherwise the outer lock has decided
		held.Set(room+"*unasked", "true")
	}
	held.Add(room+"*order", name)
	isTTL := func(entry string) bool { return strings.HasPrefix(entry, cli.Variable("ttl")+"=") }
	return append(slices.DeleteFunc(os.Environ(), isTTL),
		fmt.Sprintf("CONCLAVE_LOCK_FENCE=%d", g.fence), "CONCLAVE_LOCK_OWNER="+g.owner, cli.HeldVariable+"="+held.Encode())
}

// inheritedGrant returns the grant of a lock under which this command runs. It is zero if there is none.
func inheritedGrant(name string) (g grant) {
	var fence, ttl string
	held := heldLocks()
	fence, g.owner, _ = strings.Cut(held.Get(name), " ")
	ttl, g.instance, _ = strings.Cut(held.Get(name+"*lease"), " ")
	g.fence, _ = strconv.ParseUint(fence, 10, 64)
	g.ttl, _ = time.ParseDuration(ttl)
	return g
}

// holder returns the fence and owner for a write. What the flags do not say comes from the lock on this very key, if
// the command runs under one: with a fence, a write to any other key would be refused.
func (p *writeFlags) holder(cmd *cobra.Command, room, key string) (fence uint64, owner string) {
	g := inheritedGrant(lockName(room, p.store, key))
	fence, owner = g.fence, g.owner
	if cmd.Flags().Changed("fence") {
		fence = p.fence
	}
	if cmd.Flags().Changed("owner") || fence == 0 {
		owner = p.owner
	}
	return fence, owner
}

// guardOf returns the conditions for a write to a room: that the locks under which the command runs there are still
// held. A transaction has one owner, which is the given one or else that of the innermost lock. The locks of other
// owners can only be checked beforehand.
func guardOf(ctx context.Context, h *client.HTTP, room, owner string) (guard roomfile.Guard, err error) {
	guard.Owner = owner
	for _, name := range slices.Backward(heldLocks()[room+"*order"]) {
		g := inheritedGrant(name)
		store, key, _ := strings.Cut(strings.TrimPrefix(name, room+"*"), "*")
		held := client.Cond{Store: store, Key: key, Fence: &g.fence}
		guard.Owner = cmp.Or(guard.Owner, g.owner)
		if g.owner == guard.Owner {
			guard.Held = append(guard.Held, held)
			continue
		}
		if live, err := h.Validate(ctx, room, key, g.fence, client.InStore(store)); err != nil || !live {
			return guard, cmp.Or(err, roomfile.LostLock(held))
		}
	}
	return guard, nil
}

// checkHeld refuses a request that cannot have conditions, if a lock of the room under which the command runs is lost.
func checkHeld(ctx context.Context, h *client.HTTP, room string) error {
	guard, err := guardOf(ctx, h, room, "")
	if err == nil && len(guard.Held) > 0 {
		_, err = guard.Txn(ctx, h, room, client.Txn{Then: []client.Op{}})
	}
	return err
}

// lockOnlyIdle is the idle timeout of a session that lock opens only to have a place for its lock. The odd value marks
// the session, so that the job's next run, and its runs on other machines, recognize it too.
const lockOnlyIdle = 5*time.Minute + time.Second

// refuseRoomOfLock refuses a job's write to a temporary room that this or another run of lock has opened unasked.
func refuseRoomOfLock(cmd *cobra.Command, h *client.HTTP, room string) error {
	if !heldLocks().Has(room + "*unasked") {
		return nil
	}
	info, err := h.Room(cmd.Context(), room)
	switch {
	case errors.Is(err, client.ErrNoSession), errors.Is(err, client.ErrForbidden): // the write has its own response
		return nil
	case err != nil:
		return err
	case info.Lasting || info.Counts.Peers > 0 || millis(info.IdleMs) != lockOnlyIdle:
		return nil
	}
	return noSession("conclave lock has opened the room only for its lock, so this write would be lost")
}

func heldLocks() url.Values {
	held, _ := url.ParseQuery(os.Getenv(cli.HeldVariable)) // it returns what it can read
	return held
}

// lockName joins the names with a character that none of them can have.
func lockName(room, store, key string) string {
	return room + "*" + cmp.Or(store, "default") + "*" + key
}
