package client

import "conclave/client/wire"

// Add adds to a number when the transaction is applied, as Room.Add does. It does not make the transaction depend on
// the key. Only the servers know the result, so the function cannot read the key afterwards. Beyond a bound nothing is
// written, and Transact returns ErrBound.
func (tx *Tx) Add(key string, by any, opts ...WriteOption) error {
	return tx.write(addOp(key, by), opts)
}

// Append adds items to an array, as Room.Append does. See Add.
func (tx *Tx) Append(key string, items any, opts ...WriteOption) error {
	return tx.write(itemsOp("append", key, items), opts)
}

// Remove removes items from an array, as Room.Remove does. See Add.
func (tx *Tx) Remove(key string, items any, opts ...WriteOption) error {
	return tx.write(itemsOp("remove", key, items), opts)
}

// Update adds to a value, as Room.Update does. See Add.
func (tx *Tx) Update(key string, value any, opts ...WriteOption) error {
	return tx.write(updateOp(key, value), opts)
}

// computedEntry stands in Tx.written for a value that the servers will compute.
var computedEntry = new(Entry)

func errComputed(key string) error {
	return wire.Errorf(wire.BadRequest, "transact: %q cannot be read after an atomic operation on it", key)
}
