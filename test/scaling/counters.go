package scaling

import "github.com/ringkv/ringkv/internal/kvctl/nodemetrics"

// Counts is the work that nodes have done.
type Counts struct {
	Entries, Requests, Messages, Syncs float64
}

// Add adds a multiple of a node's counters.
func (c *Counts) Add(s *nodemetrics.Sample, factor float64) {
	c.Entries += factor * s.Sum("ringkv_log_entries_proposed_total")
	c.Requests += factor * s.Sum("ringkv_peer_requests_total")
	c.Messages += factor * s.Sum("ringkv_peer_messages_sent_total")
	c.Syncs += factor * s.Sum("ringkv_log_syncs_total")
}

// Per returns the counts per command.
func (c *Counts) Per(commands float64) Counts {
	return Counts{c.Entries / commands, c.Requests / commands, c.Messages / commands, c.Syncs / commands}
}
