package fsm

import (
	"crypto/sha256"
	"errors"
)

// Continuation says how a cluster goes on with the state of a backup.
//
// What was given out since the backup was made may still be known: to clients, to lock holders and the systems that
// they write to, to watchers, to nodes of the old cluster. So the state does not go on where the backup ends:
//
//   - The revision is above all that the old cluster can have given out. So fences grow, no revision names two
//     changes, and each watcher is told to drop what it has.
//   - Locks and waits have ended. Others may have got them since.
//   - Peers are detached, and may come back within their grace.
//   - Nodes number their batches anew.
//   - Webhooks are paused.
//
// Entries, their revisions, and the remembered answers to requests stay.
type Continuation struct {
	Cluster string // the id of the cluster that goes on
	// Former are the clusters, and the members of them by server id, that must not go on, because this cluster has
	// taken their place. A node that is among them has an old log, and stops when it meets this cluster.
	Former []string
	Wall   int64  // Unix ms
	Secret []byte // random
	// Leaked are keys that the new cluster refuses for good, although the backup may be from before their revocation.
	Leaked []string
}

// returnGrace is the shortest grace of peers after a restore, in ms. Their clients need time to find the servers again.
const returnGrace = 60_000

// maxRev is the greatest revision. JSON numbers are exact up to it.
const maxRev = 1<<53 - 1

// revAfter returns a revision that no cluster has reached which had a known one in the past. No cluster makes 2^21
// changes a second for long, so none has reached 2^21 times the seconds since 1970. If the clock is wrong, or if the
// known revision is about as high, then 2^32 more are enough for what was written since.
func revAfter(known uint64, wall int64) (uint64, error) {
	const perSecond, lost = 1 << 21, 1 << 32
	rev := uint64(max(0, wall/1000)) * perSecond
	if rev > maxRev || rev < known+60*perSecond {
		rev = known + lost
	}
	if rev > maxRev {
		return 0, errors.New("its revisions are used up")
	}
	return rev, nil
}

// backupReader says how the records of a backup are read. They differ from those of a snapshot.
type backupReader struct {
	Continuation
	known uint64 // a revision of the cluster that goes on
	now   int64  // its cluster time, 0 for that of the backup
	shift int64  // from the backup's cluster time to now
}

// header changes the state that a backup's header has given.
func (b *backupReader) header(s *State) (err error) {
	if s.rev, err = revAfter(max(s.rev, b.known), b.Wall); err != nil {
		return err
	}
	s.restored = s.rev
	if b.now != 0 {
		b.shift, s.now = b.now-s.now, b.now
	}
	s.cluster, s.former = b.Cluster, b.Former
	s.replicas = tree[struct{}]{}
	return nil
}

// later returns a deadline of the backup in the cluster's time. 0 is none.
func (b *backupReader) later(at int64) int64 {
	if b == nil || at == 0 {
		return at
	}
	return at + b.shift
}

// session changes a session. Its salt is not in the backup.
func (b *backupReader) session(s *Session, rev uint64) {
	s.LastEventRev = rev // so a watcher that has seen less gets a snapshot
	if s.churn > 0 {
		s.churn += MaxTotal // its entries get other deadlines, so it shares nothing with notices
	}
	sum := sha256.Sum256(append(append([]byte(nil), b.Secret...), s.ID...))
	s.salt = sum[:]
}

// returnPeers gives the peers of a restored state their connections back. A peer that is connected in running, the
// state before, stays so. Every other one is detached, and its grace begins. running may be nil.
func (s *State) returnPeers(running *State) {
	var rooms []string
	s.rooms.scan("", "", func(room string, ses *Session) bool {
		if ses.peers.len() > 0 {
			rooms = append(rooms, room)
		}
		return true
	})
	for _, room := range rooms {
		ses, _ := s.rooms.get(room)
		c := change{s: s, room: room, ses: ses}
		var before *Session
		if running != nil {
			if before, _ = running.rooms.get(room); before != nil && before.ID != ses.ID {
				before = nil
			}
		}
		var peers []*Peer
		ses.Peers(func(p *Peer) bool {
			peers = append(peers, p)
			return true
		})
		for _, p := range peers {
			p := *p
			p.Gen, p.Node, p.Incarnation, p.ExtraGrace = s.rev, "", 0, 0
			if before != nil {
				if now := before.Peer(p.ID); now != nil {
					p.Key = now.Key // the client may have got a new one since
					p.Attached, p.Gen, p.Node, p.Incarnation = now.Attached, now.Gen, now.Node, now.Incarnation
					p.TTL, p.Client, p.Hello = now.TTL, now.Client, now.Hello
				}
			}
			switch {
			case p.TTL > 0: // it has no socket: its client keeps it alive
				p.Attached, p.Deadline = true, s.now+max(p.TTL, returnGrace)
			case p.Node != "":
				p.Deadline = 0
			default:
				p.Attached, p.Deadline = false, s.now+max(ses.Grace, returnGrace)
			}
			c.putPeer(&p)
		}
	}
}
