package commands

import (
	"cmp"
	"context"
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
	store, key      string
	cluster         string // "" if it is unknown; then the lock guards its room in every cluster
	fence           uint64 // 0 without a lock
	owner, instance string
	ttl             time.Duration
}

// grants are the locks of one room under which a command runs, the innermost first.
type grants []grant

// lockEnvironment returns the environment of a command that runs under one more lock. The variable of lock's own --ttl
// would mean another thing to the job's writes, so it is removed.
func lockEnvironment(room string, g grant, mark job.Mark) []string {
	held := heldLocks()
	name := strings.Join([]string{room, g.store, g.key, g.cluster}, "*") // none of them can have that character
	held.Set(name, fmt.Sprintf("%d %s", g.fence, g.owner))
	held.Set(name+"*lease", fmt.Sprintf("%v %s", g.ttl, g.instance))
	held.Add("*job", string(mark[:]))
	held.Add(room+"*order", name)
	isTTL := func(entry string) bool { return strings.HasPrefix(entry, cli.Variable("ttl")+"=") }
	return append(slices.DeleteFunc(os.Environ(), isTTL),
		fmt.Sprintf("CONCLAVE_LOCK_FENCE=%d", g.fence), "CONCLAVE_LOCK_OWNER="+g.owner, cli.HeldVariable+"="+held.Encode())
}

func heldLocks() url.Values {
	held, _ := url.ParseQuery(os.Getenv(cli.HeldVariable)) // it returns what it can read
	return held
}

// inheritedGrants returns the locks under which this command runs in a room of the client's cluster. A restored or
// recovered cluster continues its former one, so that a lock which was lost with it still refuses the job's writes.
func inheritedGrants(ctx context.Context, h *client.HTTP, room string) (all grants, _ error) {
	held := heldLocks()
	for _, name := range slices.Backward(held[room+"*order"]) {
		var g grant
		var fence, ttl string
		g.store, g.key, _ = strings.Cut(strings.TrimPrefix(name, room+"*"), "*")
		g.key, g.cluster, _ = strings.Cut(g.key, "*")
		fence, g.owner, _ = strings.Cut(held.Get(name), " ")
		ttl, g.instance, _ = strings.Cut(held.Get(name+"*lease"), " ")
		g.fence, _ = strconv.ParseUint(fence, 10, 64)
		g.ttl, _ = time.ParseDuration(ttl)
		all = append(all, g)
	}
	if !slices.ContainsFunc(all, func(g grant) bool { return g.cluster != "" }) {
		return all, nil
	}
	info, err := h.Info(ctx)
	if err != nil || info.Cluster == "" {
		return all, err
	}
	own := append(info.Former, info.Cluster, "")
	return slices.DeleteFunc(all, func(g grant) bool { return !slices.Contains(own, g.cluster) }), nil
}

// on returns the grant of one lock. It is zero if there is none.
func (all grants) on(store, key string) grant {
	for _, g := range all {
		if g.store == cmp.Or(store, "default") && g.key == key {
			return g
		}
	}
	return grant{}
}

// holder returns the fence and owner for a write. What the flags do not say comes from the lock on this very key, if
// the command runs under one: with a fence, a write to any other key would be refused.
func (p *writeFlags) holder(cmd *cobra.Command, g grant) (fence uint64, owner string) {
	fence, owner = g.fence, g.owner
	if cmd.Flags().Changed("fence") {
		fence = p.fence
	}
	if cmd.Flags().Changed("owner") || fence == 0 {
		owner = p.owner
	}
	return fence, owner
}

// guard returns the conditions for a write to the room: that the locks are still held. A transaction has one owner,
// which is the given one or else that of the innermost lock. The locks of other owners can only be checked beforehand.
func (all grants) guard(ctx context.Context, h *client.HTTP, room, owner string) (guard roomfile.Guard, err error) {
	guard.Owner = owner
	for _, g := range all {
		held := client.Cond{Store: g.store, Key: g.key, Fence: &g.fence}
		guard.Owner = cmp.Or(guard.Owner, g.owner)
		if g.owner == guard.Owner {
			guard.Held = append(guard.Held, held)
			continue
		}
		if live, err := h.Validate(ctx, room, g.key, g.fence, client.InStore(g.store)); err != nil || !live {
			return guard, cmp.Or(err, roomfile.LostLock(held))
		}
	}
	return guard, nil
}

// guardOf returns the conditions for a write to a room, by a command that names no owner.
func guardOf(ctx context.Context, h *client.HTTP, room string) (roomfile.Guard, error) {
	all, err := inheritedGrants(ctx, h, room)
	if err != nil {
		return roomfile.Guard{}, err
	}
	return all.guard(ctx, h, room, "")
}

// checkHeld refuses a request that cannot have conditions, if a lock of the room under which the command runs is lost.
func checkHeld(ctx context.Context, h *client.HTTP, room string) error {
	guard, err := guardOf(ctx, h, room)
	if err == nil && len(guard.Held) > 0 {
		_, err = guard.Txn(ctx, h, room, client.Txn{Then: []client.Op{}})
	}
	return err
}
