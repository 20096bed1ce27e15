package fsm

import (
	"fmt"
	"strconv"
	"strings"
)

// A long-lived HTTP client numbers its idempotency keys: a random name, a dot, and 16 digits. With each request it sends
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

// HasFloors reports whether commands may have a Floor.
func (v *View) HasFloors() bool { return v.s.has(requestsHaveAFloor) }

// floorKey is the key of a client's floor among the remembered responses. No idempotency key ends with NUL.
func floorKey(user, name string) string { return place(place(user, name), "") }

// knownFloor returns the remembered floor of a command's client, and the command's number. Both are 0 if its key is not
// numbered. Command.Floor does not matter: a node that has not yet seen the rules begin leaves it out.
func (c *change) knownFloor(cmd *Command) (floor, number uint64) {
	name, number, ok := splitNumbered(cmd.Idem)
	if !ok {
		return 0, 0
	}
	if m, ok := c.ses.remembered.idems.get(floorKey(cmd.Caller.User, name)); ok && m.expires > c.s.now {
		floor = m.rev
	}
	return floor, number
}

// raiseFloor remembers a command's floor in place of the responses below it. A client's first floor takes memory, so it
// is set only once the command is admitted.
func (c *change) raiseFloor(cmd *Command, admitted bool) {
	if cmd.Floor == 0 || !c.has(requestsHaveAFloor) {
		return
	}
	if known, _ := c.knownFloor(cmd); cmd.Floor <= known || known == 0 && !admitted {
		return
	}
	name, _, _ := splitNumbered(cmd.Idem)
	prefix := place(cmd.Caller.User, name) + "."
	first := fmt.Sprintf("%s%0*d", prefix, numberDigits, cmd.Floor)
	var below []string
	c.ses.remembered.idems.scan(prefix, "", func(key string, _ *idem) bool {
		if key < first {
			below = append(below, key)
		}
		return key < first
	})
	for _, key := range below {
		c.dropIdem(key)
	}
	c.setIdem(floorKey(cmd.Caller.User, name), &idem{
		answer: answer{rev: cmd.Floor}, expires: c.s.now + rememberFor, payer: cmd.Caller.payer(),
	})
}
