package router

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A script that computes key names may have to start again in a workspace, and later calls would then overtake it. So it needs a stage,
// and a log entry, of its own. That is slow for job queues, which pipeline many scripts that stay in their partition. Such scripts
// therefore first run together as a tentative transaction. If one of them leaves the partition, that has no effect, and they run in stages.

// mayLeavePartition reports whether a call can end up in a workspace, although its keys do not show that.
func mayLeavePartition(c *command.Call) bool {
	return c.AvoidsLocks || (c.Spec.AccessesUndeclared != nil && !c.Cluster && c.Spec.AccessesUndeclared(c.Spec, c.Args))
}

// mergeScripts starts the first calls as one tentative transaction, and reports whether that was worthwhile.
func (p *pipeline) mergeScripts(v *View) bool {
	n, size := scriptsToMerge(v, p.calls)
	if n < 2 || !slices.ContainsFunc(p.calls[:n], mayLeavePartition) {
		return false
	}
	merged, ok := p.newMerged(v, command.Transaction{Tentative: true}, n, size)
	if ok {
		r := p.router
		b := localWrites{router: r, view: v, now: r.rt.Clock.Monotonic(), remaining: 1}
		r.startParts(v, &b, merged, r.deadlineOf(merged, b.now))
		b.send()
	}
	return ok
}

// scriptsToMerge returns the number and size of the scripts at the start of calls that are likely to stay in one partition.
func scriptsToMerge(v *View, calls []*command.Call) (n, size int) {
	isPlaced := func(key []byte) bool { return ring.HasDatabasePrefix(key) || ring.HasTag(key) }
	var first uint32
	for ; n < len(calls); n++ {
		c := calls[n]
		if c.Spec.Group != "scripting" || !c.Spec.HasKeys() || !c.Spec.IsWrite() || c.Cluster || c.Observer != nil || c.AvoidsLocks {
			break
		}
		partition, one := v.Keys.OnePartition(c.Spec, c.Args)
		if n == 0 {
			first = partition
		}
		more := batch.CommandSize(c.Args)
		if !one || partition != first || size+more > maxMergedBytes || v.SlotMap.Ranges[0] != ring.AllSlots && !c.Spec.AnyKey(c.Args, isPlaced) {
			break
		}
		size += more
	}
	return n, size
}
