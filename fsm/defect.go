//go:build !broken

package fsm

// Faults that a build with the tag "broken" can switch on, one at a time, to show that the simulation's checkers notice
// them (cluster/sim, TestBroken). In all other builds they are constants, and the compiler removes their code.
const (
	skipFenceCheck   = false // writes do not need the fence of a locked key
	skipTermCheck    = false // timers of earlier leaders are applied, too
	skipRecall       = false // a repeated request is applied again
	skipFrames       = false // watchers get only the last frame that a publication has for a room
	skipRollback     = false // a refused transaction is not undone
	skipSessionCheck = false // a command for an ended session is applied in the next one
	askProgram       = false // the newest rules of the program count, not those of the state
	floorTooHigh     = false // the floor of a socket client also drops the response with its own number
)
