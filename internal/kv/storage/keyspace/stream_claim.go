package keyspace

import (
	"math"
)

// XREADGROUP CLAIM takes pending entries in the order of their delivery, after those that XNACK has released. The index for
// that order costs one more element for each pending entry, so a group gets it only when one of the two commands first needs it.
// Log entries from before format 6 therefore store exactly what they always did.

// IsReleased reports whether the entry has no consumer. Its delivery time is then 0.
func (p *Pending) IsReleased() bool { return p.owner == 0 }

// time returns the entry's time in the index.
func (p *Pending) time() uint64 {
	if p.IsReleased() {
		return 0
	}
	return uint64(max(p.Delivered, 0)) + 1
}

// IsIndexed reports whether IndexByTime has been called for the group.
func (g *Group) IsIndexed() bool { return g.indexed }

// NextCount returns the delivery count after one more delivery. In an indexed group it stays at the maximum, with which XNACK
// marks an entry as failed for good.
func (g *Group) NextCount(count uint64) uint64 {
	if g.indexed && count == math.MaxInt64 {
		return count
	}
	return count + 1
}

// IndexByTime indexes the group's pending entries by delivery time, unless they are indexed already.
func (s *Stream) IndexByTime(name []byte, g *Group) {
	if g.indexed {
		return
	}
	var all []Pending
	s.EachPending(g, ID{}, func(p *Pending) bool {
		all = append(all, *p)
		return true
	})
	g.indexed = true
	s.PutGroup(name, g)
	for _, p := range all {
		s.putPending(g, p)
	}
}

// index adds p after the other entries with its time, and returns its order, which is at least 1.
func (s *Stream) index(g *Group, p *Pending) (order uint64) {
	prefix := keyOf(tagByTime, g.number, p.time())
	if first, n := (prefixIndex{&s.elements}).span(prefix); n > 0 {
		last := numberReader(s.elements.at(first + n - 1)[len(prefix):])
		order = last.next()
	}
	order++
	s.put(appendNumber(prefix, order), p.ID.Ms, p.ID.Seq)
	return order
}

func (s *Stream) unindex(g *Group, p *Pending) {
	if p.order != 0 {
		s.remove(keyOf(tagByTime, g.number, p.time(), p.order))
	}
}

// Release makes an entry of an indexed group pending without a consumer, behind the other released entries.
func (s *Stream) Release(g *Group, id ID, count uint64) {
	s.putPending(g, Pending{ID: id, Count: count})
}

// NumReleased returns the number of a group's released entries.
func (s *Stream) NumReleased(g *Group) int { return s.count(keyOf(tagByTime, g.number, 0)) }

// EachByTime calls f for the pending entries of an indexed group, released ones first and then from the least recently
// delivered, until f returns false.
func (s *Stream) EachByTime(g *Group, f func(*Pending) bool) {
	all := keyOf(tagByTime, g.number)
	s.eachWithPrefix(all, all, func(b numberReader) bool {
		b.id() // the time and order
		p, _ := s.Pending(g, b.id())
		return f(&p)
	})
}

// HasReleased reports whether any group has a released entry.
func (s *Stream) HasReleased() (found bool) {
	s.EachGroup(func(_ []byte, g *Group) bool {
		found = g.indexed && s.NumReleased(g) > 0
		return !found
	})
	return found
}
