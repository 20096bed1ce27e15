package limit

// GrowStack makes the goroutine's stack as large as a typical request needs, while it has only a few frames. Growing it
// in the middle of deep calls costs several times as much, since the runtime adjusts every frame. Callers pass 0.
//
//go:noinline
func GrowStack(i int) byte {
	var frame [5 << 10]byte
	return frame[i]
}
