package watch

import (
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"strings"
)

// lastName sorts after the name of every room, because it is not UTF-8.
const lastName = "\xff"

// maxSpans bounds the length of an id. Only a pass that is interrupted earlier than the one before adds a span.
const maxSpans = 12

// span says how far the reader has got with the rooms after those of the previous span, up to and including last.
type span struct {
	last string
	rev  uint64 // the reader has all their events up to this revision, and no later ones
	void bool   // what the reader has of them is of no use, so each gets a reset
}

// position is what the reader of a prefix has, as spans of room names in ascending order. It has nothing of the rooms
// beyond the last span. Usually one span covers all rooms, so the position is one revision.
//
// Revisions are the same on every node, and so is the meaning of a position. It is the id of each frame.
type position []span

// voidPosition is that of a reader whose id means nothing here.
func voidPosition() position { return position{{last: lastName, void: true}} }

// complete reports whether the first span covers all rooms.
func (p position) complete() bool { return p[0].last == lastName }

// of returns the span of a room. ok is false if the reader has nothing of it.
func (p position) of(room string) (_ span, ok bool) {
	for _, s := range p {
		if room <= s.last {
			return s, true
		}
	}
	return span{}, false
}

// oldest returns the revision up to which the reader has the events of all the rooms that it has.
func (p position) oldest() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, s := range p {
		if s.last != "" {
			oldest = min(oldest, s.rev)
		}
	}
	return oldest
}

// restart returns the position with an empty first span, which a new pass then extends over all rooms.
func (p position) restart() position {
	if len(p) > 0 && p[0].last == "" {
		return p
	}
	if len(p) >= maxSpans-1 {
		p = voidPosition()
	}
	return slices.Insert(p, 0, span{})
}

// extend returns the position in which the first span reaches up to a room.
func (p position) extend(room string) position {
	p = p.without(room)
	p[0].last = room
	return p
}

// within returns the position in which the room that follows the first span is as s says.
func (p position) within(s span) position { return slices.Insert(p.without(s.last), 1, s) }

// without drops the spans after the first one that do not reach beyond a room.
func (p position) without(room string) position {
	end := 1
	for end < len(p) && p[end].last <= room {
		end++
	}
	return slices.Delete(p, 1, end)
}

// appendID appends the position as an id: the scope, and for each span ".REV", followed by "~ROOM" in base64 unless
// it reaches to the end. The revision of a void span is "x".
func (p position) appendID(b []byte, scope string) []byte {
	b = append(b, scope...)
	for _, s := range p {
		if s.void {
			b = append(b, ".x"...)
		} else {
			b = strconv.AppendUint(append(b, '.'), s.rev, 10)
		}
		if s.last != lastName {
			b = base64.RawURLEncoding.AppendEncode(append(b, '~'), []byte(s.last))
		}
	}
	return b
}

// parsePosition is the inverse of appendID. It returns nil unless the id is of this scope, and no newer than rev.
func parsePosition(id, scope string, rev uint64) (p position) {
	spans, ok := strings.CutPrefix(id, scope+".")
	if !ok || strings.Count(spans, ".") >= maxSpans {
		return nil
	}
	for text := range strings.SplitSeq(spans, ".") {
		s, ok := parseSpan(text)
		if !ok || s.rev > rev || len(p) > 0 && s.last <= p[len(p)-1].last {
			return nil
		}
		p = append(p, s)
	}
	return p
}

func parseSpan(text string) (_ span, ok bool) {
	number, room, bounded := strings.Cut(text, "~")
	s := span{last: lastName, void: number == "x"}
	if bounded {
		name, err := base64.RawURLEncoding.DecodeString(room)
		if err != nil || string(name) >= lastName {
			return s, false
		}
		s.last = string(name)
	}
	if s.void {
		return s, true
	}
	var err error
	s.rev, err = strconv.ParseUint(number, 10, 64)
	return s, err == nil
}
