package keyspace

// HasGap reports whether an entry with an ID of at least from has been deleted, in which case read counters cannot be
// derived from IDs.
func (s *Stream) HasGap(from ID) bool {
	deleted := s.state.Deleted
	return s.length > 0 && deleted != (ID{}) && from.Compare(deleted) <= 0
}

// AddedUpTo returns the number of entries ever added up to and including id, or -1 if that cannot be determined.
func (s *Stream) AddedUpTo(id ID) int64 {
	added, first := int64(s.state.Added), s.First()
	switch c := id.Compare(s.state.Last); {
	case added == 0:
		return 0
	case s.length == 0 && c <= 0:
		return added
	case id != ID{} && id.Compare(s.state.Deleted) < 0, c > 0:
		return -1
	case c == 0:
		return added
	}
	if s.state.Deleted == (ID{}) || s.state.Deleted.Compare(first) < 0 {
		switch before := added - int64(s.length); id.Compare(first) {
		case -1:
			return before
		case 0:
			return before + 1
		}
	}
	return -1
}

// Lag returns the number of entries not yet delivered to a group, and whether that number can be determined.
func (s *Stream) Lag(g *Group) (n int64, known bool) {
	first, read := s.First(), g.Read
	switch {
	case s.state.Added == 0 || s.length == 0:
		return 0, true
	case g.Last.Compare(first) < 0 && s.state.Deleted.Compare(first) < 0:
		return int64(s.length), true
	case read < 0 || s.HasGap(g.Last):
		read = s.AddedUpTo(g.Last)
	}
	return int64(s.state.Added) - read, read >= 0
}
