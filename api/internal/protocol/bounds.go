package protocol

import "conclave/fsm"

// Conclave-Peer and Conclave-Peer-Key identify a peer without a socket. Conclave-Session names the session that a
// request is meant for.
const (
	HeaderPeer    = "Conclave-Peer"
	HeaderPeerKey = "Conclave-Peer-Key"
	HeaderSession = "Conclave-Session"
)

// MaxBodyBytes bounds the body of a request and a message of a socket. No command may be larger.
const MaxBodyBytes = fsm.MaxCommandBytes

// The bounds of a peer's name and ref, in bytes, and of the TTL of a peer without a socket, in ms.
const (
	MaxPeerName = 256
	MaxPeerRef  = 256
	MaxPeerTTL  = 24 * 3_600_000
)

// MaxRoomInfo is about the size of a room in a list, at most.
const MaxRoomInfo = 512

// The bounds of a session's durations, in ms. maxGrace bounds how long a peer that does not come back keeps its locks.
const (
	MaxSessionTime = 24 * 3_600_000
	maxGrace       = 10 * 60_000
	DefaultIdle    = 5 * 60_000
)

// Window is how many requests of a socket may be without an answer. The server reads no more until one is answered.
const Window = 256
