package fsm

import (
	"cmp"
	"strings"
)

// Responses outlive their rooms, so they also have shares of the whole cluster. An account is a group's name, a NUL, and
// a subject. Each signing key has four groups: its backends and its users, each with the keys that they have chosen and
// with the records of their sequences. So neither can lock the other out, and no signing key can fill the memory. Callers
// without a token count as the backends of one more key, with their addresses as subjects.

// These begin the names of accounts. That of a backend's chosen keys begins with NUL.
const (
	ofRecords = "r"
	ofUsers   = "u"
)

// accounts are the bytes of the responses in all rooms, and of all records.
type accounts struct {
	bytes  int
	shares tree[int] // by group, and by account
}

// accountOf returns the account for the chosen keys of a payer, "" if the rules of its time gave it none.
func accountOf(payer string) string {
	address, rest := splitPlace(payer)
	key, _, ok := strings.Cut(rest, "\x00")
	switch {
	case !ok:
		return ""
	case address == "":
		return payer
	case key == "":
		return place(place("", ""), address)
	}
	return place(place(ofUsers, key), address)
}

func recordAccount(payer string) string { return ofRecords + accountOf(payer) }

// countResponse adds to the bytes of an account, of its group, and of all.
func (s *State) countResponse(account string, bytes int) {
	if account == "" {
		return
	}
	s.accounts.bytes += bytes
	for _, name := range sharesOf(account) {
		addCount(&s.accounts.shares, s.gen, name, bytes)
	}
}

// weightOf returns how many halves of the free memory count as free for an account or a group: see withinShares. Alone,
// the backends of a key get a third of the cluster's bytes for chosen keys and half for records, and its users a fifth
// for each.
func weightOf(account string) int {
	switch rest, isOfRecords := strings.CutPrefix(account, ofRecords); {
	case strings.HasPrefix(rest, ofUsers):
		return 1
	case isOfRecords:
		return 4
	}
	return 2
}

// freeFor returns the memory that counts as free for an account or a group. Users get less when the rooms hold more.
func (s *State) freeFor(account string) int {
	free, weight := s.most.Bytes-s.accounts.bytes, weightOf(account)
	if weight == 1 {
		free = min(free, s.most.Bytes-s.held.Bytes+s.givesWay())
	}
	return max(0, free) * weight / 2
}

// withinAccount refuses an account that has used up its share of the cluster.
func (s *State) withinAccount(account, reason string) *Refusal {
	if s.most.Bytes == 0 || account == "" {
		return nil
	}
	no := withinShares(&s.accounts.shares, account, s.freeFor(account))
	if no != nil {
		no.Details.Reason = reason
	}
	return no
}

// roomForRecord refuses a payer that has no room for the record of another sequence.
func (c *change) roomForRecord(payer string) *Refusal {
	if address, _ := splitPlace(payer); c.spare(address) == 0 {
		return overLimit(limitOfResponses, 0, recordReserve)
	}
	return c.s.withinAccount(recordAccount(payer), ReasonSequences)
}

// ReasonSequences is the reason of a refusal for the share of a caller's records, as opposed to its chosen keys.
const ReasonSequences = "sequences"

// ResponseShare is one share of the memory for responses.
type ResponseShare struct {
	Ratio     float64 // how much of it is used; at 1, more is refused
	Sequences bool    // it is for the records of sequences, and not for chosen keys
	Users     bool    // it is of users, and not of backends
	Key       string  // the signing key; "" for callers without a token
	Subject   string  // "" if it is that of all users or backends of the key
	Room      string  // "" if it is of the whole cluster
}

// FullestResponseShare returns the share that is nearest to a refusal.
func (v *View) FullestResponseShare() (fullest ResponseShare) {
	s := v.s
	if s.most.Bytes > 0 {
		s.accounts.shares.scan("", "", func(name string, _ int) bool {
			ratio := usedShare(&s.accounts.shares, name, s.freeFor(name), float64(weightOf(name))/2)
			if ratio > fullest.Ratio {
				fullest = shareNamed(name, ratio)
			}
			return true
		})
	}
	inRoom := func(room string, holder *Session) bool {
		if holder.remembered.idemBytes == 0 {
			return true
		}
		mem, c := &holder.remembered, change{s: s, room: room, ses: holder}
		mem.shares.scan("", "", func(name string, _ int) bool {
			address, _ := splitPlace(name)
			if ratio := usedShare(&mem.shares, name, c.freeInRoom(address), 1); ratio > fullest.Ratio {
				fullest = shareNamed(cmp.Or(accountOf(name), accountOf(place(name, ""))), ratio)
				fullest.Room = strings.TrimPrefix(room, sharedMemoryRoom)
			}
			return true
		})
		return true
	}
	s.rooms.scan("", "", inRoom)
	s.memories.scan("", "", inRoom)
	return fullest
}

// usedShare returns how much a group or a payer has used of what it could have if nobody else took more. For each byte
// that it takes, free shrinks by slope.
func usedShare(shares *tree[int], name string, free int, slope float64) float64 {
	used, _ := shares.get(name)
	left, perByte := free/2-used, 1+slope/2
	if strings.Count(name, "\x00") > 1 {
		ofGroup, _ := shares.get(sharesOf(name)[0])
		left, perByte = left-ofGroup, perByte+1
	}
	return float64(used) / (float64(used) + float64(max(0, left))/perByte)
}

// shareNamed describes the share of an account or a group.
func shareNamed(name string, ratio float64) ResponseShare {
	kind, rest := splitPlace(name)
	key, subject := splitPlace(rest)
	share := ResponseShare{Ratio: ratio, Sequences: strings.HasPrefix(kind, ofRecords), Key: key, Subject: subject}
	if strings.HasSuffix(kind, ofUsers) {
		share.Users, share.Subject = true, strings.TrimPrefix(subject, key+"/")
	}
	return share
}
