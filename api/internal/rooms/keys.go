package rooms

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes of one key. Conditions are in HTTP's headers, or in the query if HTTP has none (versions, fences). The
// operations are the same as those of sockets and transactions.

// GetKey answers GET …/stores/{store}/keys/{key}.
func (s *Handlers) GetKey(c *gin.Context, in *web.Input) error {
	store, key, raw := in.Store(), in.Key(), in.Flag("raw")
	x, err := s.front.SessionForRead(in, service.ReadKey(store, key))
	if err != nil {
		return err
	}
	e, v := x.Entry(store, key), x.View
	if e == nil {
		return wire.Errorf(wire.NotFound, "there is no such key in this store").With("store", store).With("key", key)
	}
	c.Header("ETag", web.EntityTag(e.Rev))
	if matchesTag(c.Request.Header.Values("If-None-Match"), web.EntityTag(e.Rev)) {
		return web.Answer(c, http.StatusNotModified, v.Rev(), nil)
	}
	// ?raw answers with the value alone, for scripts; its revision is in the headers.
	if raw {
		return in.AnswerLarge(v.Rev(), len(e.Value), func(b []byte) []byte { return append(b, e.Value...) })
	}
	return in.AnswerLarge(v.Rev(), len(e.Value), func(b []byte) []byte { return protocol.AppendEntry(b, e) })
}

// matchesTag reports whether an If-None-Match names the tag. The comparison is weak, as RFC 9110 requires
// for reads. Malformed tags match nothing.
func matchesTag(headers []string, tag string) bool {
	for _, h := range headers {
		for t := range strings.SplitSeq(h, ",") {
			t = strings.TrimSpace(t)
			if t == "*" || strings.TrimPrefix(t, "W/") == tag {
				return true
			}
		}
	}
	return false
}

// PutKey answers PUT …/stores/{store}/keys/{key}: the body is the value.
func (s *Handlers) PutKey(c *gin.Context, in *web.Input) error {
	cmd, owner := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn)), in.Owner()
	op := fsm.Operation{
		Kind: fsm.OpPut, Store: in.Store(), Key: in.Key(), Value: in.Value(), If: in.Conditions(), Fence: in.Fence(),
	}
	entryLifetime(in, &op)
	cmd.Txn = protocol.SingleOp(op)
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return err
	}
	return answerEntry(c, in, op.Kind, r)
}

// PatchKey answers PATCH …/stores/{store}/keys/{key}: the body says how to compute the new value from the
// present one.
func (s *Handlers) PatchKey(c *gin.Context, in *web.Input) error {
	cmd, owner := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn)), in.Owner()
	op := fsm.Operation{Store: in.Store(), Key: in.Key(), If: in.Conditions(), Fence: in.Fence()}
	entryLifetime(in, &op)
	if !keyPatch(in, &op) {
		c.Header("Accept-Patch", patchTypes)
		s.front.FailStatus(c, http.StatusUnsupportedMediaType,
			protocol.BadRequest("Content-Type", "must be one of %s", patchTypes))
		return nil
	}
	cmd.Txn = protocol.SingleOp(op)
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return err
	}
	return answerEntry(c, in, op.Kind, r)
}

const patchTypes = "application/json, application/merge-patch+json, application/json-patch+json"

// KeyPatch takes the body of a patch. Its media type decides what it means, and must be one of patchTypes.
func keyPatch(in *web.Input, op *fsm.Operation) (known bool) {
	switch in.MediaType() {
	case "application/merge-patch+json":
		op.Kind, op.Value = fsm.OpPatch, in.Value()
	case "application/json-patch+json":
		op.Kind, op.Steps, op.Value = fsm.OpPatch, true, in.Value()
		if len(op.Value) > 0 && op.Value[0] != '[' {
			in.Refuse("value", "must be an array of operations (JSON Patch, RFC 6902)")
		}
	case "application/json":
		o := in.Object()
		o.KeyPatch(op)
		o.Done()
	default:
		return false
	}
	return true
}

// entryLifetime takes ttl_ms and bind, which say when an entry is removed.
func entryLifetime(in *web.Input, op *fsm.Operation) {
	op.TTL, _ = in.Number("ttl_ms", 1, protocol.MaxEntryTTL)
	if peer, ok := in.Text("bind"); ok {
		if op.Bind = peer; protocol.BadID(peer) {
			in.Refuse("bind", "is not the id of a peer")
		}
	}
}

// answerEntry answers a write of one entry. There is no ETag if the write has left no entry: remove from
// an absent list makes none.
func answerEntry(c *gin.Context, in *web.Input, kind fsm.OpKind, r *fsm.Result) error {
	op := &r.Ops[0]
	// The result of a repeated request is remembered, so 201 stays 201.
	status := http.StatusOK
	if op.Created {
		status = http.StatusCreated
	}
	if op.Rev != 0 {
		c.Header("ETag", web.EntityTag(op.Rev))
	}
	return in.AnswerLargeWith(status, r.Rev, len(op.Value), func(b []byte) []byte { return protocol.AppendVerb(b, kind, r) })
}

// DeleteKey answers DELETE …/stores/{store}/keys/{key}. Deleting an absent key succeeds.
func (s *Handlers) DeleteKey(c *gin.Context, in *web.Input) error {
	cmd, owner := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn)), in.Owner()
	cmd.Txn = protocol.SingleOp(fsm.Operation{
		Kind: fsm.OpDelete, Store: in.Store(), Key: in.Key(), If: in.Conditions(), Fence: in.Fence(),
	})
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.AppendVerb(nil, fsm.OpDelete, r))
}
