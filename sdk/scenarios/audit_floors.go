//go:build unix

package scenarios

import (
	"cmp"
	"fmt"
	"slices"
)

// floorAudit is what a client has acknowledged so far (W14).
type floorAudit struct {
	floor, waitFloor int
	writes           []int        // the ids of the writes that are not acknowledged
	waited           map[int]bool // the acquires that have got `waiting`
}

// checkFloors checks a request against the floors so far, and adds its own floors to its journal entry.
func (a *audit) checkFloors(frame object, kind string, entry map[string]any) {
	f, id, floor := &a.floors, frame.number("id"), frame.number("floor")
	violation := func(what string) {
		a.violations = append(a.violations, fmt.Errorf("%s (W14): %.200s", what, encode(frame)))
	}
	switch {
	case kind != "write" && kind != "acquire" && kind != "release":
	case id < f.waitFloor, id < f.floor && !f.waited[id]:
		violation("a request was sent after a floor had acknowledged it")
	}
	f.floor, f.waitFloor = max(f.floor, floor), max(f.waitFloor, cmp.Or(frame.number("wait_floor"), floor))
	f.writes = slices.DeleteFunc(f.writes, func(earlier int) bool { return earlier < f.floor || earlier == id })
	entry["floors"] = frame.has("floor") || string(frame["floors"]) == "true"
	entry["wait_floor"], entry["unacknowledged"] = frame.has("wait_floor"), len(f.writes)
	if kind == "write" {
		f.writes = append(f.writes, id)
	}
}

func (f *floorAudit) noteWait(id int) {
	if f.waited == nil {
		f.waited = map[int]bool{}
	}
	f.waited[id] = true
}
