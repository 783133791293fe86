package keyspace

import "bytes"

// LimitDeliveryTimes lowers the times of all pending entries and consumers to at most latest, in Unix milliseconds.
func (s *Stream) LimitDeliveryTimes(latest int64) {
	var groups []Group
	s.EachGroup(func(_ []byte, g *Group) bool {
		groups = append(groups, *g)
		return true
	})
	for i := range groups {
		s.limitPending(&groups[i], latest)
		s.limitConsumers(&groups[i], latest)
	}
}

func (s *Stream) limitPending(g *Group, latest int64) {
	var later []Pending
	s.EachPending(g, ID{}, func(p *Pending) bool {
		if p.Delivered > latest {
			later = append(later, *p)
		}
		return true
	})
	for _, p := range later {
		p.Delivered = latest
		s.putPending(g, p)
	}
}

func (s *Stream) limitConsumers(g *Group, latest int64) {
	var names [][]byte
	s.EachConsumer(g, func(name []byte, c *Consumer) bool {
		if max(c.Seen, c.Active) > latest {
			names = append(names, bytes.Clone(name))
		}
		return true
	})
	for _, name := range names {
		c, _ := s.Consumer(g, name)
		c.Seen, c.Active = min(c.Seen, latest), min(c.Active, latest)
		s.PutConsumer(g, name, &c)
	}
}
