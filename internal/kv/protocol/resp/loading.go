package resp

// Loader is a Backend that may have to load its data before it serves.
type Loader interface {
	// LoadingError returns the reply to commands until then, and afterwards "". It does not block.
	LoadingError() string
}

// loadingError returns the error with which PING answers, as it does in Redis: scripts wait for PONG before they start.
func (s *Server) loadingError() string {
	if l, ok := s.options.Backend.(Loader); ok {
		return l.LoadingError()
	}
	return ""
}
