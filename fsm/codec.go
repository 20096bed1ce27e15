package fsm

import (
	"bytes"
	"fmt"

	"github.com/fxamacker/cbor/v2"
)

// The encoding is CBOR with integer keys in its deterministic form (RFC 8949, section 4.2.1): equal values have equal
// bytes. The decoder refuses duplicate keys, tags, indefinite lengths and unknown fields. So a replica never applies
// only a part of what a newer version meant.
var (
	encMode = func() cbor.UserBufferEncMode {
		mode, err := cbor.CoreDetEncOptions().UserBufferEncMode()
		if err != nil {
			panic(err)
		}
		return mode
	}()
	decMode = newDecMode(cbor.ExtraDecErrorUnknownField)
	// versionMode reads only the version, also that of later formats.
	versionMode = newDecMode(cbor.ExtraDecErrorNone)
)

func newDecMode(extra cbor.ExtraDecErrorCond) cbor.DecMode {
	mode, err := cbor.DecOptions{
		DupMapKey:         cbor.DupMapKeyEnforcedAPF,
		MaxNestedLevels:   12,
		MaxArrayElements:  maxElements,
		MaxMapPairs:       64,
		IndefLength:       cbor.IndefLengthForbidden,
		TagsMd:            cbor.TagsForbidden,
		ExtraReturnErrors: extra,
	}.DecMode()
	if err != nil {
		panic(err)
	}
	return mode
}

// maxElements is the maximum length of a decoded array.
const maxElements = 128 << 10

// entrySlack is how many bytes an entry may have besides its commands.
const entrySlack = 64 << 10

// EncodeLogEntry encodes a log entry. It returns an error if the entry is too large for DecodeLogEntry: every replica
// would stop at it. Errors in a single command are left to Command.Check, which refuses only that command.
func EncodeLogEntry(p *LogEntry) ([]byte, error) {
	data, err := p.join()
	if err == nil {
		err = p.fits(len(data))
	}
	if err != nil {
		return nil, fmt.Errorf("encode log entry: %w", err)
	}
	return data, nil
}

// fits checks the encoded size of a log entry. Only an entry with a single command may be larger than MaxLogEntryBytes.
func (p *LogEntry) fits(size int) error {
	commands := 0
	for i := range p.Batches {
		commands += p.Batches[i].Len()
	}
	most := MaxCommandBytes + entrySlack
	if commands > 1 {
		most = MaxLogEntryBytes + entrySlack
	}
	if size > most {
		return fmt.Errorf("%d bytes with %d commands, at most %d are allowed", size, commands, most)
	}
	return nil
}

// DecodeLogEntry decodes a log entry. It checks the version, the size and the number of elements.
func DecodeLogEntry(data []byte) (*LogEntry, error) { return decodeLogEntry(new(decoder), data) }

// decodeLogEntry is like DecodeLogEntry, but uses the same decoder for one entry after the other. The last entry must
// not be used any more, see decoder.reuse.
func decodeLogEntry(d *decoder, data []byte) (*LogEntry, error) {
	if len(data) > MaxCommandBytes+entrySlack {
		return nil, fmt.Errorf("decode log entry: %d bytes are too many", len(data))
	}
	p := new(LogEntry)
	if d.reuse(data); !d.logEntry(p) {
		*p = LogEntry{}
		if err := decMode.Unmarshal(data, p); err != nil {
			if v, _ := formatOf(data); v > FormatVersion {
				err = checkFormat(v, NewestRules)
			}
			return nil, fmt.Errorf("decode log entry: %w", err)
		}
	}
	if err := checkFormat(p.V, NewestRules); err != nil {
		return nil, fmt.Errorf("decode log entry: %w", err)
	}
	for i := range p.Batches {
		if no := p.Batches[i].malformed(); no != "" {
			return nil, fmt.Errorf("decode log entry: batch %d: %s", i, no)
		}
	}
	if err := p.fits(len(data)); err != nil {
		return nil, fmt.Errorf("decode log entry: %w", err)
	}
	return p, nil
}

// EncodeBatch encodes a batch for another node.
func EncodeBatch(b *Batch) ([]byte, error) {
	parts, err := b.appendParts(nil)
	if err != nil {
		return nil, fmt.Errorf("encode batch: %w", err)
	}
	return bytes.Join(parts, nil), nil
}

// DecodeBatch decodes a batch with its commands. The leader uses a BatchReader instead.
func DecodeBatch(data []byte) (*Batch, error) { return decodeBatch(new(decoder), data) }

// decodeBatch is like DecodeBatch. The last batch of the decoder must not be used any more, see decoder.reuse.
func decodeBatch(d *decoder, data []byte) (*Batch, error) {
	if len(data) > MaxCommandBytes+entrySlack {
		return nil, fmt.Errorf("decode batch: %d bytes are too many", len(data))
	}
	b := new(Batch)
	d.reuse(data)
	if d.batch(b); !d.done() {
		*b = Batch{}
		if err := decMode.Unmarshal(data, b); err != nil {
			return nil, fmt.Errorf("decode batch: %w", err)
		}
	}
	if no := b.malformed(); no != "" {
		return nil, fmt.Errorf("decode batch: %s", no)
	}
	return b, nil
}

// BatchReader checks batches of other nodes on their way to the log. It uses the same memory for the commands of all of
// them, so only one goroutine at a time may use it. The zero value is ready.
type BatchReader struct{ decoder decoder }

// Read decodes a batch, has check look at it, and returns it sealed, without Commands. The result keeps data, which
// must not change afterwards. check must not keep the commands.
func (r *BatchReader) Read(data []byte, check func(*Batch) error) (*Batch, error) {
	if r.decoder.seen == nil {
		r.decoder = decoder{seen: new(names), borrows: true}
	}
	defer r.decoder.reuse(nil)
	b, err := decodeBatch(&r.decoder, data)
	if err == nil {
		err = check(b)
	}
	if err != nil {
		return nil, err
	}
	size := b.Size()
	if len(data) > size { // entries are filled by this bound, which a wasteful encoding could exceed
		if data, err = EncodeBatch(b); err != nil {
			return nil, err
		}
	}
	b.Sealed, b.Commands = &Sealed{[][]byte{data}, len(b.Commands), size}, nil
	return b, nil
}

// malformed returns what is wrong with a batch, "" if nothing is. It does not check the commands.
func (b *Batch) malformed() string {
	switch {
	case b.Node == "" || len(b.Node) > MaxNameBytes:
		return "the name of the node is missing or too long"
	case b.Incarnation == 0:
		return "the incarnation is missing"
	case (b.Seq == 0) != (b.Register != nil):
		return "only batch 0 may, and must, register the node"
	case b.Seq == 0 && len(b.Commands) > 0:
		return "a registration has commands"
	}
	return ""
}
