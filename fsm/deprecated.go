package fsm

// The names that the release 3b41128 exported.

// Deprecated: Use [LogEntry].
type Proposal = LogEntry

// Deprecated: Use [WaitEnd].
type Grant = WaitEnd

// Deprecated: Use [MaxLogEntryBytes].
const MaxProposalBytes = MaxLogEntryBytes

// Deprecated: Use [MaxKeyBytes], which is the limit for the name of a room now.
const MaxRoomBytes = 128

// Deprecated: Use [EncodeLogEntry].
func EncodeProposal(p *LogEntry) ([]byte, error) { return EncodeLogEntry(p) }

// Deprecated: Use [DecodeLogEntry].
func DecodeProposal(data []byte) (*LogEntry, error) { return DecodeLogEntry(data) }

// Conflicts reports whether this result of a transaction says that one of its conditions did not hold.
//
// Deprecated: Use [Txn.StopsAt].
func (r *Result) Conflicts() bool { return new(Txn).StopsAt(r) }
