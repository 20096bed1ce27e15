package limit

import "net/netip"

// Crowded returns the address that has the most places, if it has four fifths of its share or more.
func (p *Places) Crowded() (addr netip.Addr, is bool) {
	if p.Each >= p.all {
		return addr, false // there are no shares
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	most := 0
	for other, a := range p.byAddress {
		if used := a.used[p.what]; other.IsValid() && (used > most || used == most && other.Less(addr)) {
			addr, most = other, used
		}
	}
	return addr, most*5 >= p.Each*4
}
