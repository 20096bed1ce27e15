// Package jsontext checks, splits, compares and quotes JSON texts, without decoding them to Go values. So numbers keep
// their digits, strings their escapes and members their order. Time and memory grow with the length of a text, whatever
// its shape is.
//
// Package api checks requests with it, and package fsm computes values. Its answers to fsm are part of the replicated
// state: they must be the same on each node and in each release. It imports only the standard library, and owns no
// goroutines.
package jsontext
