package commands

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/job"
)

// grant is what a nested command inherits of a lock.
type grant struct {
	fence           uint64 // 0 without a lock
	owner, instance string
	ttl             time.Duration
}

// lockEnvironment returns the environment of a command that runs under one more lock.
func lockEnvironment(name string, g grant, mark job.Mark) []string {
	held := heldLocks()
	held.Set(name, fmt.Sprintf("%d %s", g.fence, g.owner))
	held.Set(name+"*lease", fmt.Sprintf("%v %s", g.ttl, g.instance))
	held.Add("*job", string(mark[:]))
	return append(os.Environ(),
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

func heldLocks() url.Values {
	held, _ := url.ParseQuery(os.Getenv(cli.HeldVariable)) // it returns what it can read
	return held
}

// lockName joins the names with a character that none of them can have.
func lockName(room, store, key string) string {
	return room + "*" + cmp.Or(store, "default") + "*" + key
}
