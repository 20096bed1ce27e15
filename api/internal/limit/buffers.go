package limit

import "sync"

// OutboxBytes is how much an outbox gathers before it writes, and how much it writes under one deadline.
const OutboxBytes = 32 << 10

// smallBuffer is the capacity up to which a buffer counts as small.
const smallBuffer = 4 * OutboxBytes

// Buffers of messages and answers are used again. A socket that has nothing to write holds none. New large ones would
// keep the garbage collector busy.
var (
	smallBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, 4096)) }}
	largeBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, 2*smallBuffer)) }}
)

// TakeBuffer takes an empty buffer for up to so many bytes. GiveBuffer returns it as it has grown.
func TakeBuffer(bytes int) *[]byte {
	if bytes <= smallBuffer {
		return smallBuffers.Get().(*[]byte)
	}
	return largeBuffers.Get().(*[]byte)
}

func GiveBuffer(buf *[]byte, grown []byte) {
	if *buf = grown[:0]; cap(grown) <= smallBuffer {
		smallBuffers.Put(buf)
	} else {
		largeBuffers.Put(buf)
	}
}
