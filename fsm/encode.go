package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
)

// A command is encoded once, by the node that takes it. In CBOR a list or a map is its head and then its items, so
// batches and log entries only join these bytes. The result is the same as that of the library.

// EncodeCommand encodes a command for Batch.Join.
func EncodeCommand(cmd *Command) ([]byte, error) {
	var e writeEncoder
	if cmd.encodesByHand() {
		// A guess: few members are set, so what Size allows for the heads of an operation is enough for all heads.
		e.out = make([]byte, 0, max(0, cmd.Size()-commandHeads-txnHeads))
		e.command(cmd)
	} else {
		e.out, e.err = encMode.Marshal(cmd)
	}
	if e.err != nil {
		return nil, fmt.Errorf("encode command: %w", e.err)
	}
	return e.out, nil
}

// Sealed is the encoding of a batch, and what the leader needs to know of its commands.
type Sealed struct {
	parts    [][]byte
	commands int
	size     int // the Size of the batch with its commands
}

// Len returns the number of commands.
func (b *Batch) Len() int {
	if b.Sealed != nil {
		return b.Sealed.commands
	}
	return len(b.Commands)
}

// Join seals a batch from the encodings of its commands, and copies none of them. size is the sum of their Sizes.
// Commands must be nil.
func (b *Batch) Join(commands [][]byte, size int) {
	if len(commands) == 0 {
		return
	}
	head := appendHead(make([]byte, 0, 32+len(b.Node)), cborMap, 4)
	head = append(appendHead(append(head, 1), cborText, uint64(len(b.Node))), b.Node...)
	head = appendHead(append(head, 2), cborUint, b.Incarnation)
	head = appendHead(append(head, 3), cborUint, b.Seq)
	head = appendHead(append(head, 5), cborArray, uint64(len(commands)))
	b.Sealed = &Sealed{append([][]byte{head}, commands...), len(commands), b.Size() + size}
}

// appendParts appends the parts of the batch's encoding.
func (b *Batch) appendParts(parts [][]byte) ([][]byte, error) {
	if b.Sealed != nil {
		return append(parts, b.Sealed.parts...), nil
	}
	data, err := encMode.Marshal(b)
	return append(parts, data), err
}

// join returns the encoding of a log entry. The library encodes the members before and after the batches.
func (p *LogEntry) join() ([]byte, error) {
	others := *p
	others.Batches = nil
	around, err := encMode.Marshal(&others)
	if err != nil || len(p.Batches) == 0 {
		return around, err
	}
	before, err := encMode.Marshal(&LogEntry{V: p.V, Time: p.Time, Wall: p.Wall})
	if err != nil {
		return nil, err
	}
	after := around[len(before):]
	before[0] = around[0] + 1 // the head of a small map is one byte, which counts its members
	parts := [][]byte{appendHead(append(before, 4), cborArray, uint64(len(p.Batches)))}
	for i := range p.Batches {
		if parts, err = p.Batches[i].appendParts(parts); err != nil {
			return nil, err
		}
	}
	return bytes.Join(append(parts, after), nil), nil
}

// appendHead appends a major type with its number or length, in the shortest form (RFC 8949, section 3).
func appendHead(b []byte, major byte, n uint64) []byte {
	switch major <<= 5; {
	case n < 24:
		return append(b, major|byte(n))
	case n <= math.MaxUint8:
		return append(b, major|24, byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, major|25), uint16(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, major|26), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(b, major|27), n)
}
