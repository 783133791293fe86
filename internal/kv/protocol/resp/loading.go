package resp

// Loader is a Backend that may have to load its data before it serves.
type Loader interface {
	// Loading reports whether a backup is being restored. It does not block.
	Loading() bool
}

// loading reports whether PING answers LOADING, as it does in Redis: scripts wait for PONG before they start.
func (s *Server) loading() bool {
	l, ok := s.options.Backend.(Loader)
	return ok && l.Loading()
}
