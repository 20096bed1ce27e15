package socket

import (
	"time"

	"conclave/api/internal/limit"
	"conclave/client/wire"
	"conclave/fsm"
)

// plainWrites are the verbs that an overloaded node refuses without decoding them. With clients that ignore the pause,
// the refusals outnumber the writes, so they must be cheap.
var plainWrites = func() map[string]bool {
	plain := map[string]bool{"put": true, "delete": true, "merge": true, "replace": true, "writes": true}
	for verb := range fsm.ComputingVerbs() {
		plain[verb.Name] = true
	}
	return plain
}()

// readsOnFor is how long a reader that has given way may read the requests that have arrived meanwhile.
const readsOnFor = 100 * time.Millisecond

// shed refuses a plain write that the node has no time for, and reports whether it has done so.
func (rd *reader) shed(r *request) bool {
	k := rd.k
	if r.repeat || !plainWrites[r.do] {
		return false
	}
	pause := k.handler.svc.PauseFor(k.room)
	if pause == 0 {
		r.hasTime = true
		return false
	}
	k.handler.metrics.Errors.WithLabelValues(string(wire.RateLimited)).Inc()
	k.pushAnswer(r, func() error {
		return k.writer.respond(r, 0, func(b []byte) []byte { return limit.AppendOverload(append(b, `,"error":`...), pause) })
	})
	rd.giveWay()
	return true
}

// giveWay follows a refusal for overload; see limit.Limits.GiveWay.
func (rd *reader) giveWay() {
	if began := time.Now(); began.Sub(rd.gaveWay) > readsOnFor {
		rd.k.handler.limits.GiveWay()
		rd.Waited(began)
		rd.gaveWay = time.Now()
	}
}
