package coordinator

import (
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// settings returns the spec's settings, except that it defers RequirePeerTLS until every member reports a certificate
// and no plaintext peer connections, so that enabling it disrupts nothing. Once enabled, it stays enabled until the
// spec turns it off, even while a member is down.
func (p *planner) settings() cluster.Settings {
	s := p.spec.Settings
	if !s.RequirePeerTLS || p.m != nil && p.m.Settings.RequirePeerTLS {
		return s
	}
	waiting := map[string]bool{}
	for _, n := range p.nodes {
		if tls := n.status.PeerTLS; !tls.Ready || tls.Plain > 0 {
			waiting[n.slot.Name] = true
		}
	}
	if p.m != nil {
		for _, member := range p.m.Members {
			if p.nodes[member.ID] == nil && member.State != cluster.MemberLost {
				waiting[member.Name] = true
			}
		}
	}
	if len(waiting) > 0 {
		p.note("TLS between nodes becomes mandatory once all nodes use it; waiting for %s", formatList(slices.Sorted(maps.Keys(waiting))))
		s.RequirePeerTLS = false
	}
	return s
}
