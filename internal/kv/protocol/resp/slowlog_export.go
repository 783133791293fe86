package resp

import "time"

// SlowCommand is an entry of the slow log. Its arguments are truncated and redacted as in SLOWLOG GET.
type SlowCommand struct {
	At      time.Time
	Took    time.Duration
	Words   []string
	Address string // of the client
}

// SlowCommands returns the entries of the slow log, newest first.
func (s *Server) SlowCommands() []SlowCommand {
	s.slowlog.mu.Lock()
	entries := s.slowlog.entries // never changed, only appended to or replaced
	s.slowlog.mu.Unlock()
	out := make([]SlowCommand, 0, len(entries))
	for i := len(entries) - 1; i >= 0; i-- {
		e := &entries[i]
		out = append(out, SlowCommand{At: e.at, Took: e.took, Words: e.args, Address: e.address})
	}
	return out
}
