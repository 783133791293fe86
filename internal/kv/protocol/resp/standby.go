package resp

// isStandby reports whether the cluster is not the primary.
func (s *Server) isStandby() bool {
	b, ok := s.options.Backend.(interface{ IsStandby() bool })
	return ok && b.IsStandby()
}

// linkState describes a standby's link to its primary.
func (s *Server) linkState() string {
	if b, ok := s.options.Backend.(interface{ IsFollowing() bool }); ok && !b.IsFollowing() {
		return "down"
	}
	return "up"
}

// DisconnectWriters closes the connections that have not sent READONLY, so that their clients look for the primary again.
func (s *Server) DisconnectWriters() {
	for _, c := range s.connections() {
		c.mu.Lock()
		allowsStale := c.attrs.readAny
		c.mu.Unlock()
		if !allowsStale {
			c.close()
		}
	}
}
