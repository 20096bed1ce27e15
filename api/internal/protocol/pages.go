package protocol

import (
	"slices"
	"strconv"
	"strings"

	"conclave/fsm"
)

// Page says which part of a list a request wants: the first names after `after` that start with prefix, up
// to limit.
type Page struct {
	Prefix, After string
	Limit         int
}

// The bounds of a page: its items, and the bytes after which it ends early.
const (
	MaxPage      = 1_000
	MaxPageBytes = 1 << 20
)

// PageSize is about how large a page of something in a session can be. Its last item may exceed MaxPageBytes.
func PageSize(s *fsm.Session) int { return min(s.SnapshotBytes(), MaxPageBytes+s.Limits.ValueBytes) }

func (o *Object) Page(prefix bool) Page { return TakePage(o.Str, o.Number, o.Refuse, prefix) }

// TakePage takes limit and after, and prefix if the list supports it.
func TakePage(
	text func(string) (string, bool), number func(string, int64, int64) (int64, bool),
	refuse func(field, format string, args ...any), prefix bool,
) Page {
	p := Page{Limit: MaxPage}
	if prefix {
		p.Prefix, _ = text("prefix")
	}
	if strings.Contains(p.Prefix, "*") { // no name has one, so the list would be empty
		refuse("prefix", "must be the beginning of a name, without *")
	}
	p.After, _ = text("after")
	if n, ok := number("limit", 1, MaxPage); ok {
		p.Limit = int(n)
	}
	return p
}

// Pager writes the items of one page as a JSON array. The pages of a list may be of different revisions,
// and each tells its own. An item that stays is listed once; one that is added or removed between two
// pages may be missing.
type Pager struct {
	b     []byte
	start int
	limit int
	items int
	last  string // the name of the last item
	more  bool   // the list goes on after it
}

// Begin opens the array.
func (p Page) Begin(b []byte) *Pager {
	return &Pager{b: append(b, '['), start: len(b), limit: p.Limit}
}

// Add appends an item unless the page is full, and reports whether to go on. A page has at least one item,
// however large it is.
func (g *Pager) Add(name string, item func([]byte) []byte) bool {
	if g.items == g.limit || g.items > 0 && len(g.b)-g.start > MaxPageBytes {
		g.more = true
		return false
	}
	if free := cap(g.b) - len(g.b); free < len(g.b)/4 {
		g.b = slices.Grow(g.b, len(g.b)) // append would copy a large page several times more
	}
	if g.items++; g.items > 1 {
		g.b = append(g.b, ',')
	}
	g.b = item(g.b)
	g.last = name
	return true
}

// End closes the array. If the list goes on, it appends next, which is the `after` of the next page.
func (g *Pager) End() []byte {
	g.b = append(g.b, ']')
	if g.more {
		g.b = AppendText(g.b, "next", g.last)
	}
	return g.b
}

// EndAt is end, followed by the revision of the page.
func (g *Pager) EndAt(rev uint64) []byte {
	return append(strconv.AppendUint(append(g.End(), `,"rev":`...), rev, 10), '}')
}
