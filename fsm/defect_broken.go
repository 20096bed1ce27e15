//go:build broken

package fsm

// See defect.go.
var skipFenceCheck, skipTermCheck, skipRecall, skipFrames, skipRollback, skipSessionCheck, askProgram, floorTooHigh bool

// Break switches a defect on, until mend is called. No state may be in use meanwhile.
func Break(defect string) (mend func()) {
	at := map[string]*bool{
		"skipFenceCheck": &skipFenceCheck, "skipTermCheck": &skipTermCheck, "skipRecall": &skipRecall,
		"skipFrames": &skipFrames, "skipRollback": &skipRollback, "skipSessionCheck": &skipSessionCheck,
		"askProgram": &askProgram, "floorTooHigh": &floorTooHigh,
	}[defect]
	*at = true
	return func() { *at = false }
}
