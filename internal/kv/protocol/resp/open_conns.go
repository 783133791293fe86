package resp

import (
	"cmp"
	"maps"
	"slices"
)

// close closes the connection and reports whether it was open. The driver releases it later, but from now on it is not
// reported as a client. Any goroutine may call it.
func (c *conn) close() (wasOpen bool) {
	wasOpen = !c.closed.Swap(true)
	c.socket.Close()
	return wasOpen
}

// connections returns all connections in the order of their IDs, including closed ones that still hold resources.
func (s *Server) connections() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.conns), func(a, b *conn) int { return cmp.Compare(a.id, b.id) })
}

// openConns returns the connections that are reported as clients, in the order of their IDs.
func (s *Server) openConns() []*conn {
	return slices.DeleteFunc(s.connections(), func(c *conn) bool { return c.closed.Load() })
}

// openConn returns the open connection with the given ID, or nil.
func (s *Server) openConn(id uint64) *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.conns[id]; c != nil && !c.closed.Load() {
		return c
	}
	return nil
}
