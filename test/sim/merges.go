package sim

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// mergePeriod is the longest that a run with merges wants many partitions, or few.
const mergePeriod = 6 * time.Second

// mergeDriver is the state of a run with merges.
type mergeDriver struct {
	shrinking bool
	turnAt    int64
	// faults counts the faults that hit a merge, by stage. The next may do so at nextFault.
	faults    [mergeAbsorbed]int
	nextFault int64
}

// wantsMerges reports whether the cluster should now return to its fewest partitions. The answer changes when the goal is reached,
// and also at random, so that splits and merges overlap. It stays true once the faults have ended.
func (w *world) wantsMerges() bool {
	if !w.config.Merges {
		return false
	}
	d, have := &w.merges, w.slotMap().Partitions()
	isReached := have >= w.partitionsWith(w.config.mostPartitions())
	if d.shrinking {
		isReached = have == w.partitionsWith(w.config.leastPartitions())
	}
	if isReached || w.now >= d.turnAt {
		d.shrinking, d.turnAt = !d.shrinking, w.now+int64(between(w.random("merge turns"), time.Second, mergePeriod))
	}
	return d.shrinking || w.now >= int64(w.config.Duration)
}

// leastPartitions returns the lowest value of spec.partitions that is in effect during a run.
func (c *Config) leastPartitions() int {
	if c.Fewest {
		return 1
	}
	return c.Partitions
}

// mostPartitions returns the value to which Splits raises spec.partitions. It is more than the initial replica sets need.
func (c *Config) mostPartitions() int {
	most := 4 * c.Partitions
	for most <= coordinator.PartitionsFor(c.Machines, c.Replicas) {
		most *= 2
	}
	return most
}

// partitionsWith returns the number of partitions that a value of spec.partitions leads to: one for each arc in each equal range of slots.
func (w *world) partitionsWith(requested int) (count int) {
	size := ring.Slots / requested
	for first := 0; first < ring.Slots; first += size {
		count += len(w.store.record.Map.Placement.Within(ring.Range{First: first, End: first + size}))
	}
	return count
}

// limits returns the coordinators' limits.
func (w *world) limits() coordinator.Limits {
	switch {
	case w.config.Merges:
		return coordinator.Limits{MergeDelay: 200 * time.Millisecond}
	case w.config.Scaling:
		return coordinator.Limits{MergeDelay: scalingMergeDelay}
	}
	return coordinator.Limits{}
}

// unmergedReason returns why the cluster has not returned to its fewest partitions, or "" if it has or need not.
func (w *world) unmergedReason() string {
	if !w.config.Merges || w.config.Beyond {
		return ""
	}
	slots := w.slotMap()
	have := len(slots.Ranges) - slots.Merges()
	if have != w.partitionsWith(w.config.leastPartitions()) {
		return fmt.Sprintf("there are still %d partitions", have)
	}
	return ""
}

// isGivingKeysAway reports whether the coordinator has started to split a partition, or to merge it into another.
func (w *world) isGivingKeysAway(partition uint32) bool {
	m := w.store.record.Map
	if m == nil {
		return false
	}
	isPending := func(s ring.Split) bool { return s.Parent == partition && !s.Done }
	return m.MergeOf(partition).Number != 0 || slices.ContainsFunc(m.Splits, isPending)
}

// logPosition is a position in the log of a partition. The index is encoded like operation.index.
type logPosition struct {
	partition uint32
	index     uint64
}

// handover is an entry with which a partition gets the keys of another: the split that creates it, or a merge.
type handover struct {
	index uint64
	from  logPosition
	depth int // the result of oracle.handoversBefore after it, or 0 if that is not known yet
}

// recordReshape records a split or merge. For a merge, it first checks the child's last entries, because models execute entries in the
// order in which they are recorded.
func (o *oracle) recordReshape(partition uint32, index uint64, b batch.Batch) {
	if child, ok := command.SplitChild(b); ok {
		o.addHandover(child, &handover{from: logPosition{partition, index << 20}})
	}
	m := command.MergeOf(b)
	if m != nil {
		o.w.mixed.burst()
	}
	if m == nil || m.Step != command.MergeAbsorb {
		return
	}
	o.addHandover(partition, &handover{index: index << 20, from: logPosition{m.Child, math.MaxUint64}})
	for _, machine := range o.w.machines {
		if machine.running() == nil {
			continue
		}
		if r := machine.process.replicaOf(m.Child); r != nil && o.seen[r] != nil {
			o.checkEntries(machine.process, r, o.seen[r], r.Status().AppliedIndex)
		}
	}
}

func (o *oracle) addHandover(partition uint32, h *handover) {
	if !slices.ContainsFunc(o.handovers[partition], func(known *handover) bool { return known.index == h.index }) {
		o.handovers[partition] = append(o.handovers[partition], h)
	}
}

// handoversBefore returns the length of the longest chain of handovers that leads to a position, which grows whenever a key changes its
// partition. It returns false if the oracle has missed a handover.
func (o *oracle) handoversBefore(at logPosition) (depth int, known bool) {
	slots, expected := o.w.slotMap(), 0
	if int(at.partition) >= len(o.w.store.record.Map.Initial) {
		expected = 1
	}
	if len(o.handovers[at.partition]) < expected+slots.MergeCounts[at.partition] {
		return 0, false
	}
	for _, h := range o.handovers[at.partition] {
		if h.index > at.index {
			continue
		}
		if h.depth == 0 {
			before, known := o.handoversBefore(h.from)
			if !known {
				return 0, false
			}
			h.depth = before + 1
		}
		depth = max(depth, h.depth)
	}
	return depth, true
}

// loggedAfter reports whether a is known to follow b, which has the same key.
func (w *world) loggedAfter(a, b *operation) bool {
	switch {
	case a.layoutChanges != b.layoutChanges:
		return a.layoutChanges > b.layoutChanges
	case a.partition == b.partition:
		return a.index > b.index
	}
	x, knowsA := w.oracle.handoversBefore(logPosition{a.partition, a.index})
	y, knowsB := w.oracle.handoversBefore(logPosition{b.partition, b.index})
	return knowsA && knowsB && x > y
}

// sortByLog sorts logged writes of one key into the order in which they took effect.
func (w *world) sortByLog(writes []*operation) {
	slices.SortFunc(writes, func(a, b *operation) int {
		if w.loggedAfter(b, a) {
			return -1
		}
		return 1
	})
}

// mergeStage is the progress of a merge. The steps are milliseconds apart, so faults at random times would rarely hit them.
type mergeStage int

const (
	mergeStarted  mergeStage = 1 + iota // the child's leader has the map
	mergeCopying                        // a replica of the parent has a part of the child's snapshot
	mergeCopied                         // it has all of it, and the child is about to freeze
	mergeFrozen                         // a replica of the child has frozen
	mergeReady                          // a replica of the parent has a frozen copy
	mergeAbsorbed                       // a replica of the parent has absorbed the child, but the map does not say so
)

// injectAtMerge injects a fault when a merge reaches the fault's stage, on the machine that has just taken that step or on
// the leader of either partition. It drops the fault if no merge gets there soon.
func (w *world) injectAtMerge(f Fault) {
	if f.Merge == 0 {
		w.inject(f)
		return
	}
	if w.now >= int64(min(f.At+2*mergePeriod, w.config.Duration)) {
		return
	}
	machine, pending := w.findMergeAt(f.Merge, f.N%3)
	if machine >= 0 && w.now >= w.merges.nextFault {
		f.Machine, w.merges.nextFault = machine, w.now+int64(between(w.random("merge faults"), 0, time.Second))
		before := w.faults
		w.inject(f)
		w.merges.faults[f.Merge-mergeStarted] += w.faults - before
		return
	}
	delay := 10 * time.Millisecond
	if pending && w.now >= w.merges.nextFault {
		delay = 500 * time.Microsecond
	}
	w.after(delay, nil, func() { w.injectAtMerge(f) })
}

// findMergeAt returns a machine on which a merge is at the given stage, or -1, and whether any merge is pending. If target is 1 or
// 2, it prefers the leader of the parent or the child.
func (w *world) findMergeAt(stage mergeStage, target int) (machine int, pending bool) {
	m := w.store.record.Map
	if m == nil {
		return -1, false
	}
	for _, s := range m.Merges() {
		if s.Done {
			continue
		}
		pending = true
		reached, leader := -1, -1
		for n, x := range w.machines {
			if x.running() == nil {
				continue
			}
			child, parent := x.process.replicaOf(s.Child), x.process.replicaOf(s.Into)
			var copied store.CopyStatus
			if parent != nil && (stage == mergeCopying || stage == mergeCopied || stage == mergeReady) {
				copied = parent.State().CopyStatus()
			}
			switch {
			case copied.Merge == s.Number && (stage == mergeCopying && copied.Fragments > 0 && copied.Index == 0 ||
				stage == mergeCopied && copied.Index > 0 && !copied.Frozen || stage == mergeReady && copied.Frozen),
				stage == mergeStarted && isLeader(child) && !child.IsFrozen() && x.process.hasMap(s.Number),
				stage == mergeFrozen && child != nil && child.IsFrozen(),
				stage == mergeAbsorbed && parent != nil && parent.Status().Merge == s.Number:
				reached = n
			}
			if target == 1 && isLeader(parent) || target == 2 && isLeader(child) {
				leader = n
			}
		}
		if reached >= 0 && leader >= 0 {
			return leader, true
		}
		if reached >= 0 {
			return reached, true
		}
	}
	return -1, pending
}

// hasMap reports whether p's node has the cluster map of the given revision, or a later one.
func (p *process) hasMap(revision uint64) bool {
	placement, joined := p.node.Placement()
	return joined && placement.Map.Revision >= revision
}

func isLeader(r *replica.Replica) bool {
	if r == nil {
		return false
	}
	_, leading := r.Leadership()
	return leading
}
