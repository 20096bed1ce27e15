package client

import "context"

// refusedRoom is a room that cannot be used. All of its calls fail with err.
type refusedRoom struct {
	name string
	err  error
}

func (r refusedRoom) Name() string { return r.name }

func (r refusedRoom) getWithRev(context.Context, string, []ReadOption) (*Entry, uint64, error) {
	return nil, 0, r.err
}

func (r refusedRoom) listAll(context.Context, ...ListOption) (*Entries, error) { return nil, r.err }
