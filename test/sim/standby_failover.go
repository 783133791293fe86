package sim

import (
	"context"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// failover is what the administrator knows of a completed failover.
type failover struct {
	point     cluster.Millis // as the command has reported it
	requested int64
}

// checkFailover verifies that each cluster has a valid history of its own, and that the new primary lacks exactly what it says.
func (p *pair) checkFailover(former, primary *site, f *failover) {
	var fork *cluster.Fork
	p.await("fence the former primary", func() string {
		if s := former.status(); s != nil && s.Fork != nil {
			fork = s.Fork
			return ""
		}
		return "it is not superseded"
	})
	former.awaitConvergence()
	point := (int64(f.point) - epoch) * 1e6
	before := p.load.readHistory(former, func(o *pairOp) bool { return o.site == former || o.ret < f.requested })
	after := p.load.readHistory(primary, func(o *pairOp) bool { return o.site == primary || o.ret < point })
	if p.failure != nil {
		return
	}
	before.check()
	after.check()

	// The first write of the new timeline was accepted before firstNew.
	firstNew, maxLoss := int64(math.MaxInt64), int64(cluster.MinMaxLoss+cluster.MinMaxLoss/10)
	for _, o := range p.load.ops {
		if o.write && o.outcome == answered && !before.has(o) {
			firstNew = min(firstNew, o.ret)
		}
	}
	for _, o := range p.load.ops {
		if !o.write || !before.has(o) {
			continue
		}
		switch o.lost = !after.has(o); {
		case !o.lost && o.call > point+int64(time.Millisecond+yieldInterval):
			p.fail("the failover to the point %v has kept a later write: %v", time.Duration(point), o)
		case !p.config.Standby.MaxLoss:
		case o.call > firstNew:
			p.fail("with maxLoss, the former primary accepted a write after the new one had at %v: %v", time.Duration(firstNew), o)
		case o.call > point+maxLoss:
			p.fail("the failover to the point %v has lost more than maxLoss: %v", time.Duration(point), o)
		}
	}
	for k := range pairKeys {
		p.checkLostKey(k, fork, before, after, former.version(k), primary.version(k))
	}
}

// checkLostKey verifies that the former primary lists a key as lost exactly if it is, and that the new one has not reused its version.
func (p *pair) checkLostKey(k int, fork *cluster.Fork, before, after *pairHistory, oldVersion, newVersion uint64) {
	if len(before.final[k]) == 0 || len(after.final[k]) == 0 {
		return
	}
	last := func(h *pairHistory) *pairOp { return h.ops[h.final[k][len(h.final[k])-1]] }
	if listed := fork.IsLater(0, []byte(pairKey(k)), oldVersion); listed != last(before).lost {
		p.fail("key %d is listed as lost: %t, but its last write is lost: %t: %v", k, listed, !listed, last(before))
	}
	if !before.has(last(after)) && newVersion <= oldVersion {
		p.fail("key %d has version %d after the failover, but had reached %d on the former primary", k, newVersion, oldVersion)
	}
}

// version returns the version of one of the workload's keys.
func (s *site) version(key int) (version uint64) {
	for _, m := range s.machines {
		if n := m.running(); n != nil {
			if status, err := n.Key(context.Background(), []byte(pairKey(key))); err == nil {
				version = max(version, status.Version)
			}
		}
	}
	return version
}
