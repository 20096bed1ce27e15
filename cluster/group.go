package cluster

// maxGroupBytes ends a group, so that it takes no more of a log entry than one large command does.
const maxGroupBytes = maxLargeBytes

// Group measures commands that are to reach the log together. The zero value is empty.
type Group struct{ commands, bytes int }

// Add counts a command that takes at most size bytes in the log. It returns false if the command must begin the next
// group. Any command fits into an empty one.
func (g *Group) Add(size int) bool {
	if g.commands > 0 && g.bytes+size > maxGroupBytes {
		return false
	}
	g.commands++
	g.bytes += size
	return true
}
