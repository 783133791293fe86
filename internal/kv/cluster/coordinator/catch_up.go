package coordinator

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// report returns what a replica says about itself, or nil.
func (g *group) report(id uint64) *cluster.ReplicaStatus {
	for _, r := range g.reports {
		if r.ID == id {
			return r.ReplicaStatus
		}
	}
	return nil
}

// catchUpProgress says how far a replica has come that is receiving a snapshot, loading it, applying its log or building its
// indexes. Otherwise it returns "".
func (g *group) catchUpProgress(id uint64) string {
	of := func(done uint64) string {
		return fmt.Sprintf("%s of about %s", units.Bytes(done), units.Bytes(max(done, g.bytes())))
	}
	switch r := g.report(id); {
	case r == nil:
	case r.Loading:
		return "loaded " + of(r.Loaded)
	case r.Received > 0:
		return "received " + of(r.Received)
	case r.Unapplied > 0:
		return units.Count(r.Unapplied) + " log entries left"
	case r.Indexing:
		return fmt.Sprintf("%d%% of its search indexes built", r.IndexedPercent)
	}
	return ""
}

// noteCatchUps reports the progress of voters. A learner is reported with its move.
func (p *planner) noteCatchUps() {
	for _, g := range p.groups {
		if g.config == nil {
			continue
		}
		for _, r := range g.config.Voters {
			if progress := g.catchUpProgress(r.ID); progress != "" {
				p.note("partition %d: %s is catching up: %s", g.partition, p.displayName(r.Node), progress)
			}
		}
	}
}
