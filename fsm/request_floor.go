package fsm

import (
	"fmt"
	"strconv"
	"strings"
)

// An HTTP client may number its idempotency keys within a room: a random name, a dot, and 16 digits. With each it sends
// a floor, below which it will repeat nothing. The session drops the responses below the floor, and refuses late copies
// of those requests. So the client's memory depends on its requests in flight, not on its rate.
//
// Under earlier rules these are ordinary keys, so a retry is safe across an upgrade. The floor is remembered like the
// response to a key: it is counted, bounded and dropped in the same way, and never before the responses that it replaces.

const (
	numberDigits  = 16 // all numbers have as many, so that keys sort by them
	minClientName = 16 // a shorter name is unlikely to be random
)

// splitNumbered returns the parts of a numbered key.
func splitNumbered(key string) (name string, number uint64, ok bool) {
	name, digits, _ := strings.Cut(key, ".")
	if len(name) < minClientName || len(digits) != numberDigits {
		return "", 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return name, number, err == nil
}

// IsFloorOf reports whether an idempotency key is numbered, and not below the floor.
func IsFloorOf(floor uint64, key string) bool {
	_, number, ok := splitNumbered(key)
	return ok && floor <= number
}

// floorKey is the key of a client's floor among the remembered responses. No idempotency key ends with NUL.
func floorKey(user, name string) string { return user + "\x00" + name + "\x00" }

// clientFloor is what the session remembers of the client of a numbered key. recall looks it up once for each command.
type clientFloor struct {
	key   string // see floorKey
	known uint64 // 0 if there is none
}

// recallFloor looks up the floor of a command's client, and reports whether the command is below it. Command.Floor does
// not matter: a node that has not yet seen the rules begin leaves it out.
func (c *change) recallFloor(holder *Session, cmd *Command) (below bool) {
	name, number, ok := splitNumbered(cmd.Idem)
	if !ok {
		return false
	}
	c.client = clientFloor{key: floorKey(cmd.Caller.User, name)}
	if m := holder.response(c.client.key, c.s.now); m != nil {
		c.client.known = m.rev
	}
	return number < c.client.known
}

// raiseFloor remembers a command's floor in place of the responses below it. A client's first floor takes memory, so it
// is set only once the command is admitted.
func (c *change) raiseFloor(cmd *Command, admitted bool) {
	if cmd.Floor == 0 || !c.has(requestsHaveAFloor) {
		return
	}
	if c.client.key == "" { // the command has opened the session, or runs again
		c.recallFloor(c.ses, cmd)
	}
	if cmd.Floor <= c.client.known || c.client.known == 0 && !admitted {
		return
	}
	prefix, first := c.request[:len(c.request)-numberDigits], c.request
	if _, number, _ := splitNumbered(cmd.Idem); number != cmd.Floor {
		first = fmt.Sprintf("%s%0*d", prefix, numberDigits, cmd.Floor)
	}
	var below []string
	c.ses.remembered.idems.scan(prefix, "", func(key string, _ *idem) bool {
		if key < first {
			below = append(below, key)
		}
		return key < first && (len(below) < freedByFloor || !c.has(responsesAreFreed))
	})
	for _, key := range below {
		c.dropIdem(key)
	}
	c.client.known = cmd.Floor
	c.setIdem(c.client.key, &idem{
		answer: answer{rev: cmd.Floor}, expires: c.s.now + rememberFor, payer: c.payer(cmd), session: c.ses.ID,
	})
}
