package fsm

// Answered reports whether the command of a socket's client can no longer run, because the session has an answer under
// its id, or has dropped the answers up to it. A forbidden command leaves no answer. s may be nil.
func (s *Session) Answered(cmd *Command) bool {
	if s == nil {
		return false
	}
	m, _ := s.remembered.clients.get(cmd.memoryKey())
	return m != nil && (cmd.Request <= m.forgotten || m.find(cmd.Request) != nil)
}

// OtherRequest refuses the command of a socket's client if another request has its answer under that id. s may be nil.
func (s *Session) OtherRequest(cmd *Command) *Refusal {
	if s == nil {
		return nil
	}
	m, _ := s.remembered.clients.get(cmd.memoryKey())
	if a := m.find(cmd.Request); a != nil {
		return s.sameRequest(cmd, m, a)
	}
	return nil
}
