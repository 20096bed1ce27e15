package fsm

// The responses that a client keeps beyond its reservation are its surplus. The totals do not count it, so it never
// causes a refusal. It lives in the part of the cluster's bytes that is free, and is evicted when that part shrinks.
//
// A client that sends floors may still need all of its responses, and has only a small reservation. So these clients
// share an allowance on top of the free bytes, which nothing else can use.

const (
	allowancePart = 16 // of the cluster's bytes
	minAllowance  = 1 << 20

	// A caller's share of the space for surplus. The minimum holds the responses to any ordinary request `writes`.
	surplusSharePart = 64
	minSurplusShare  = 256 << 10

	// Sizes and times are rounded, so that most writes leave the indexes alone.
	surplusUnit   = 1 << 10
	surplusPeriod = 4000 // ms

	// surplusIndexBytes is the memory of a client in the indexes, without its names.
	surplusIndexBytes = 320
)

// surplus is a client's entry in a surplusPool. It is computed from the client, and immutable.
type surplus struct {
	room, client, address string

	bytes          int
	period         int64 // of the client's last use
	unacknowledged bool  // the client sends floors
}

// surplusPools has the surplus of all clients.
type surplusPools struct {
	unacknowledged surplusPool // of clients that send floors
	old            surplusPool // of the others, which have most likely received it long ago
}

// surplusPool finds the client whose surplus is evicted next.
type surplusPool struct {
	bytes    int
	callers  ranking        // bytes by address
	byAge    tree[*surplus] // the least recently used client first
	byCaller tree[*surplus] // by address, and then likewise
}

// SurplusBytes returns the size of the responses that socket clients keep beyond their reservations. Totals leaves
// them out, because they give way to everything else.
func (v *View) SurplusBytes() int { return v.s.surplus.old.bytes + v.s.surplus.unacknowledged.bytes }

// surplusIn computes the surplus of a client in a room. It is zero if there is none.
func (m *client) surplusIn(room string) surplus {
	bytes := m.bytes - m.guaranteed()
	if m.reserved == 0 || bytes <= 0 {
		return surplus{}
	}
	bytes += surplusIndexBytes + 2*(len(room)+len(m.key)) + 3*len(m.address)
	return surplus{
		room: room, client: m.key, address: m.address, bytes: (bytes + surplusUnit - 1) / surplusUnit * surplusUnit,
		period: max(0, m.used/surplusPeriod), unacknowledged: m.reserved == smallShare,
	}
}

// countSurplus updates the pools. It must follow all changes to a client from writeClient.
func (c *change) countSurplus(m *client) {
	now := m.surplusIn(c.ses.Room)
	if m.surplus != nil && *m.surplus == now {
		return
	}
	if was := m.surplus; was != nil && now.hasPlaceOf(was) { // the usual case for a client with many requests in flight
		m.surplus = new(now)
		c.s.setSurplus(m.surplus, now.bytes-was.bytes)
		return
	}
	c.s.removeSurplus(m.surplus)
	m.surplus = nil
	if now.bytes > 0 {
		m.surplus = new(now)
		c.s.addSurplus(m.surplus)
	}
}

// hasPlaceOf reports whether two entries differ at most in their size.
func (x *surplus) hasPlaceOf(other *surplus) bool {
	resized := *x
	resized.bytes = other.bytes
	return resized == *other
}

func (s *State) addSurplus(x *surplus) { s.setSurplus(x, x.bytes) }

// setSurplus adds or replaces an entry, by which its pool grows so much.
func (s *State) setSurplus(x *surplus, growth int) {
	p, key := s.poolOf(x), x.key()
	p.bytes += growth
	p.callers.add(s.gen, "", x.address, growth)
	writable(&p.byAge, s.gen).Set(key, x)
	writable(&p.byCaller, s.gen).Set(place(x.address, key), x)
}

// removeSurplus undoes addSurplus. x may be nil.
func (s *State) removeSurplus(x *surplus) {
	if x == nil {
		return
	}
	p, key := s.poolOf(x), x.key()
	p.bytes -= x.bytes
	p.callers.add(s.gen, "", x.address, -x.bytes)
	writable(&p.byAge, s.gen).Delete(key)
	writable(&p.byCaller, s.gen).Delete(place(x.address, key))
}

func (s *State) poolOf(x *surplus) *surplusPool {
	if x.unacknowledged {
		return &s.surplus.unacknowledged
	}
	return &s.surplus.old
}

func (x *surplus) key() string { return requestKey(uint64(x.period)) + place(x.room, x.client) }

// trimSurplus evicts responses until the rest fits. It changes any room, so it runs between commands. A repeat of a
// request whose response was evicted is refused as forgotten.
func (s *State) trimSurplus() {
	for range maxTrimmed {
		victim, excess := s.nextEviction()
		if victim == nil {
			return
		}
		s.evict(victim, max(excess, victim.bytes/4)) // each eviction copies the client's other responses
	}
}

// nextEviction returns whose surplus goes next, and how many bytes must be freed. It returns nil if everything fits.
func (s *State) nextEviction() (victim *surplus, excess int) {
	if s.most.Bytes == 0 {
		return nil, 0
	}
	old, unacknowledged := &s.surplus.old, &s.surplus.unacknowledged
	free := max(0, s.most.Bytes-s.held.Bytes)
	if old.bytes > free {
		return old.victim(free), old.bytes - free
	}
	allowance := max(minAllowance, s.most.Bytes/allowancePart)
	excess = old.bytes + unacknowledged.bytes - allowance
	if excess <= free {
		return nil, 0
	}
	if old.bytes > 0 && unacknowledged.overShare(free+allowance) == nil {
		return old.victim(free), excess - free
	}
	return unacknowledged.victim(free + allowance), excess - free
}

// victim returns the least recently used client, of the largest caller if that exceeds its share of so much space.
func (p *surplusPool) victim(space int) *surplus {
	if x := p.overShare(space); x != nil {
		return x
	}
	_, oldest, _ := p.byAge.m.Min()
	return oldest
}

// overShare returns the least recently used client of the largest caller, or nil if that is within its share.
func (p *surplusPool) overShare(space int) (oldest *surplus) {
	address, bytes := p.callers.top("")
	if bytes <= max(minSurplusShare, space/surplusSharePart) {
		return nil
	}
	p.byCaller.scan(place(address, ""), "", func(_ string, x *surplus) bool {
		oldest = x
		return false
	})
	return oldest
}

// evict drops so many bytes of a client's oldest responses, or all of its surplus if that is less.
func (s *State) evict(x *surplus, bytes int) {
	ses, _ := s.rooms.get(x.room)
	c := change{s: s, room: x.room, ses: ses}
	m := c.writeClient(x.client, 0, x.address)
	before, had := m.charge(), m.bytes
	m.dropOldest(0, len(m.answers), max(m.guaranteed(), had-bytes))
	c.ses.remembered.bytes += m.bytes - had
	c.chargeVisitor(before, m.charge())
	c.countSurplus(m)
}
