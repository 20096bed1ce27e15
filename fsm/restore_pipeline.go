package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"
)

// A snapshot is read in three stages, which run side by side. One goroutine reads the records, verifies the checksum,
// and gathers them in chunks. A goroutine for each chunk decodes its entries. The caller's goroutine adds the records
// to the state, in their order, so the result does not depend on timing.
const (
	chunkBytes = 256 << 10
	maxChunks  = 8 // in memory at a time
)

// chunk is a run of records. It is used again once they are in the state.
type chunk struct {
	data    []byte
	records []chunkRecord
	decoder decoder
	decoded sync.WaitGroup
}

type chunkRecord struct {
	kind       byte
	start, end int // in the chunk's data
	entry      entryRecord
	packed     packedEntry // zero if the record has not been decoded
}

// read reads all records into the state. It leaves no goroutine behind.
func (r *recordReader) read() error {
	full, free := make(chan *chunk, maxChunks), make(chan *chunk, maxChunks)
	for range maxChunks {
		free <- new(chunk)
	}
	var unreadable, refused error
	go func() {
		defer close(full)
		unreadable = r.fillChunks(free, full)
	}()
	for c := range full {
		c.decoded.Wait()
		if refused != nil {
			continue
		}
		refused = r.addChunk(c)
		if refused != nil {
			close(free)
			continue
		}
		c.data, c.records = c.data[:0], c.records[:0]
		free <- c
	}
	r.finishNotice()
	return cmp.Or(refused, unreadable) // the one that is earlier in the file
}

// fillChunks reads records into free chunks, until the snapshot ends or free is closed.
func (r *recordReader) fillChunks(free <-chan *chunk, full chan<- *chunk) error {
	c := <-free
	pass := func() {
		c.decoded.Go(c.decode)
		full <- c
	}
	err := r.scan(func(kind byte, data []byte) error {
		c.records = append(c.records, chunkRecord{kind: kind, start: len(c.data), end: len(c.data) + len(data)})
		c.data = append(c.data, data...)
		if len(c.data)+256*len(c.records) >= chunkBytes {
			pass()
			c = <-free
		}
		if c == nil {
			return errOrder // read returns the cause instead
		}
		return nil
	})
	if c != nil {
		pass()
	}
	return err
}

func (c *chunk) decode() {
	if c.decoder.seen == nil {
		c.decoder = decoder{seen: new(names), borrows: true}
	}
	for i := range c.records {
		x := &c.records[i]
		if x.kind != recordEntry || !c.decoder.entryRecord(c.data[x.start:x.end], &x.entry) {
			continue
		}
		x.packed = pack(x.entry.Store, &x.entry.Entry)
		if w := x.packed.whole(); w != nil {
			w.Value = bytes.Clone(w.Value) // it is a part of data
		}
	}
}

func (r *recordReader) addChunk(c *chunk) (err error) {
	for i := range c.records {
		x := &c.records[i]
		if x.packed.exists() {
			err = r.addEntry(&x.entry, x.packed)
		} else {
			err = r.record(x.kind, c.data[x.start:x.end])
		}
		if err != nil {
			return fmt.Errorf("record of kind %d: %w", x.kind, err)
		}
	}
	return nil
}
