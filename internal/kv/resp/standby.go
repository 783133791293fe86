package resp

import "github.com/ringkv/ringkv/internal/kv/command"

// isStandby reports whether the cluster is not the primary.
func (s *Server) isStandby() bool {
	b, ok := s.options.Backend.(interface{ IsStandby() bool })
	return ok && b.IsStandby()
}

// replicationRole returns the role that INFO reports.
func (s *Server) replicationRole() string {
	if s.isStandby() {
		return "slave"
	}
	return "master"
}

// appendStandbyRole writes the reply to ROLE on a standby. The Redis address of the primary is not known, and there is no single offset.
func appendStandbyRole(r *command.Reply) {
	r.Array(5)
	r.BulkString("slave")
	r.BulkString("")
	r.Int(0)
	r.BulkString("connected")
	r.Int(0)
}

// DisconnectWriters closes the connections that have not sent READONLY, so that their clients look for the primary again.
func (s *Server) DisconnectWriters() {
	for _, c := range s.connections() {
		c.mu.Lock()
		allowsStale := c.attrs.readAny
		c.mu.Unlock()
		if !allowsStale {
			c.socket.Close()
		}
	}
}
