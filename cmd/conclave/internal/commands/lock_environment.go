package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/job"
)

// grant is what a nested command inherits of a lock.
type grant struct {
	room, store, key string
	fence            uint64 // 0 without a lock
	cluster          string // "" if it is unknown; then the lock counts in every cluster
	owner, instance  string
	ttl              time.Duration
}

// grants are the locks under which a command runs. Within a room, the innermost is first.
type grants []grant

// lockEnvironment returns the environment of a command that runs under one more lock. The variable of lock's own --ttl
// would mean another thing to the job's writes, so it is removed.
func lockEnvironment(g grant, mark job.Mark) []string {
	held := heldLocks()
	name := strings.Join([]string{g.room, g.store, g.key, g.cluster}, "*") // none of them can have that character
	if held.Has(name) && grantOf(held, name).fence != g.fence {
		name = fmt.Sprintf("%s*%d", name, g.fence) // a further grant of a shared lock
	}
	if !held.Has(name) {
		held.Add(g.room+"*order", name)
	}
	held.Set(name, fmt.Sprintf("%d %s", g.fence, g.owner))
	held.Set(name+"*lease", fmt.Sprintf("%v %s", g.ttl, g.instance))
	held.Add("*job", string(mark[:]))
	isTTL := func(entry string) bool { return strings.HasPrefix(entry, cli.Variable("ttl")+"=") }
	return append(slices.DeleteFunc(os.Environ(), isTTL),
		fmt.Sprintf("CONCLAVE_LOCK_FENCE=%d", g.fence), "CONCLAVE_LOCK_OWNER="+g.owner,
		cli.HeldVariable+"="+held.Encode())
}

func heldLocks() url.Values {
	held, _ := url.ParseQuery(os.Getenv(cli.HeldVariable)) // it returns what it can read
	return held
}

// inheritedGrants returns the locks of the client's cluster under which this command runs. A restored or recovered
// cluster continues its former one, so that a lock which was lost with it still refuses the job's changes.
func inheritedGrants(ctx context.Context, h *client.HTTP) (all grants, _ error) {
	held := heldLocks()
	for _, list := range slices.Sorted(maps.Keys(held)) {
		if strings.HasSuffix(list, "*order") {
			for _, name := range slices.Backward(held[list]) {
				all = append(all, grantOf(held, name))
			}
		}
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

// grantOf reads what lockEnvironment has written under a name.
func grantOf(held url.Values, name string) (g grant) {
	parts := strings.Split(name+"***", "*")
	g.room, g.store, g.key, g.cluster = parts[0], parts[1], parts[2], parts[3]
	var fence, ttl string
	fence, g.owner, _ = strings.Cut(held.Get(name), " ")
	ttl, g.instance, _ = strings.Cut(held.Get(name+"*lease"), " ")
	g.fence, _ = strconv.ParseUint(fence, 10, 64)
	g.ttl, _ = time.ParseDuration(ttl)
	return g
}

func (g grant) asFence() wire.Fence {
	return wire.Fence{Room: g.room, Store: g.store, Key: g.key, Fence: g.fence}
}

// on returns the grant of one lock. It is zero if there is none.
func (all grants) on(room, store, key string) grant {
	for _, g := range all {
		if g.room == room && g.store == cmp.Or(store, "default") && g.key == key {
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
