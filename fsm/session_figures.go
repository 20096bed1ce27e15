package fsm

// PeerCount and ByteCount are those of Counts, for callers that ask all sessions. Counts also searches the stores,
// which takes several times as long.
func (s *Session) PeerCount() int { return s.peers.len() }
func (s *Session) ByteCount() int { return s.bytes }

// HasUser reports whether the user of a token has a peer in the session.
func (s *Session) HasUser(user string) bool { return s.userPeers.has(user) }
