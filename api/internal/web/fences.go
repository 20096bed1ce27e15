package web

import (
	"net/url"
	"strconv"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// grants takes the locks on which a change of a room depends.
func (in *Input) grants(room string) (fences []fsm.Fence) {
	text, given := in.Header(wire.HeaderFences)
	if !given {
		return nil
	}
	for item := range strings.SplitSeq(text, ",") {
		if len(fences) == fsm.MaxFences {
			in.Refuse(wire.HeaderFences, "names at most %d locks", fsm.MaxFences)
			return nil
		}
		f, ok := parseFence(strings.Trim(item, " \t"))
		if !ok {
			in.Refuse(wire.HeaderFences, "must be a list like cron/default/report=12, a%%2Fb/default/owner=40: "+
				"each lock's room, store and key, percent-encoded, and its fence")
			return nil
		}
		if f.Room == room {
			f.Room = ""
		}
		fences = append(fences, f)
	}
	return fences
}

// parseFence parses room/store/key=fence. A name may contain an equals sign, as in a path.
func parseFence(item string) (f fsm.Fence, ok bool) {
	path, number, _ := strings.CutLast(item, "=")
	fence, err := strconv.ParseUint(number, 10, 64)
	names := strings.Split(path, "/")
	if err != nil || fence == 0 || fence >= protocol.MaxNumber || len(names) != 3 {
		return f, false
	}
	for i := range names {
		if names[i], err = url.PathUnescape(names[i]); err != nil {
			return f, false
		}
	}
	f = fsm.Fence{Room: names[0], Store: names[1], Key: names[2], Fence: fence}
	return f, protocol.BadKey(f.Room)+protocol.BadStore(f.Store)+protocol.BadKey(f.Key) == ""
}

// RefuseFences refuses the fences of a request that changes nothing or only gives something up.
func (in *Input) RefuseFences() {
	if in.c.Request.Header[wire.HeaderFences] != nil {
		in.Refuse(wire.HeaderFences, "is supported only by requests that change a room, "+
			"and not by reads, releases or renewals")
	}
}
