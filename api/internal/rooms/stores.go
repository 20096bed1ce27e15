package rooms

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/access"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes of whole stores.

// ListStores answers GET …/stores with the stores of which the caller may read all keys. It needs no pages, since a
// limit bounds the number of stores.
func (s *Handlers) ListStores(c *gin.Context, in *web.Input) error {
	x, err := s.front.SessionForRead(in, service.Anything)
	if err != nil {
		return err
	}
	list := wire.Stores{Stores: []wire.StoreInfo{}}
	for _, info := range x.Stores() {
		if x.May.MayAll(access.Read, info.Store, "", nil) {
			list.Stores = append(list.Stores, wire.StoreInfo(info))
		}
	}
	return web.Answer(c, http.StatusOK, x.View.Rev(), protocol.Marshal(list))
}

// GetStore answers GET …/stores/{store}, a page of its entries, or with ?all all of them.
func (s *Handlers) GetStore(c *gin.Context, in *web.Input) error {
	store, p, all := in.Store(), in.Page(true), in.Flag("all")
	if _, limited := in.Text("limit"); all && limited {
		in.Refuse("limit", "cannot be combined with all")
	}
	x, err := s.front.SessionForRead(in, service.Anything)
	if err != nil {
		return err
	}
	if !hasStore(x.Session, store) && x.May.MayAll(access.Read, store, "", nil) {
		return wire.Errorf(wire.NotFound, "there is no such store in this session").With("store", store)
	}
	if all {
		return s.answerWhole(c, in, wholeList{x.View, x.View.Session(x.Room), x.Sight, store, p})
	}
	return in.AnswerLarge(x.View.Rev(), protocol.PageSize(x.Session), func(b []byte) []byte {
		return append(service.AppendEntries(appendListHead(b, store, x.View.Rev()), x.Session, &x.Sight, store, p), '}')
	})
}

// hasStore tells an empty store from one that does not exist. The default store always exists.
func hasStore(sess *fsm.Session, store string) bool {
	for _, info := range sess.Stores() {
		if info.Store == store {
			return true
		}
	}
	return false
}

// PutStore answers PUT …/stores/{store}: afterwards the store has exactly the members of the body. The
// fences of locked keys are in the query.
func (s *Handlers) PutStore(c *gin.Context, in *web.Input) error {
	op := fsm.Operation{Kind: fsm.OpReplace, Fences: in.Fences()}
	o := in.Object()
	// For other routes a missing body is an empty object; here that would empty the store.
	if len(in.Body) == 0 {
		o.Refuse("body", "is missing; send {} to empty the store")
	}
	op.Set = o.AsEntries()
	return s.writeStore(c, in, op)
}

// PatchStore answers PATCH …/stores/{store}: it sets some keys and deletes others.
func (s *Handlers) PatchStore(c *gin.Context, in *web.Input) error {
	var op fsm.Operation
	o := in.Object()
	o.StoreEdit("merge", &op)
	o.Done()
	return s.writeStore(c, in, op)
}

// writeStore applies one write of several keys.
func (s *Handlers) writeStore(c *gin.Context, in *web.Input, op fsm.Operation) error {
	cmd, owner := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandTxn)), in.Owner()
	op.Store = in.Store()
	cmd.Txn = protocol.SingleOp(op)
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.AppendVerb(nil, op.Kind, r))
}
