package sim

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// layouts keeps changing the layout of database 0 while the clients run; see Config.Layouts.
type layouts struct {
	w      *world
	wanted ring.Layout
	// applied is the number of changes that each partition's log has had.
	applied map[uint32]int
	// writtenAt is the timestamp of the latest logged write of each key, in Unix milliseconds.
	writtenAt map[string]int64
	// nextFault is the earliest time at which another fault may hit a change.
	nextFault int64
	// faults counts those that did.
	faults int
}

// allLayouts has rules that group a few of the clients' keys, and rules that group most. A shared list keeps its slot, because the oracle
// looks for a BLMOVE in one partition.
var allLayouts = []ring.Layout{
	ring.Spread, ring.Whole, fixture.Grouped("*1", "*3"), fixture.Grouped("*i", "o", "k", "c", "b", "a", "*3", "*:", "queue0"),
}

// next asks for another layout after a while, unless the previous change is still outstanding.
func (l *layouts) next() {
	l.w.after(between(l.w.random("layouts"), 100*time.Millisecond, 2*time.Second), nil, func() {
		if l.w.now > int64(l.w.config.Duration) {
			return
		}
		if m := l.w.store.record.Map; m != nil && m.Layout() == l.wanted {
			others := slices.DeleteFunc(slices.Clone(allLayouts), func(other ring.Layout) bool { return other == l.wanted })
			l.wanted = others[l.w.random("layouts").IntN(len(others))]
			l.w.logf("database 0 is to be %s", l.wanted)
		}
		l.next()
	})
}

// withdrawIfStalled asks for the current layout again if the nodes lack the memory for the wanted one, as they may with tiering. It also
// does so late in the recovery, because a node that was stopped during an attempt waits twenty times as long before the next.
func (l *layouts) withdrawIfStalled(blocked []coordinator.Blocked) {
	isRefusal := func(b coordinator.Blocked) bool { return b.Reason == coordinator.ReasonDatabasesUnchanged }
	isLate := l.w.config.Layouts && l.w.now > int64(l.w.config.Duration+recoveryTimeout/2)
	if isLate || (l.w.config.Tiering && slices.ContainsFunc(blocked, isRefusal)) {
		l.wanted = l.w.store.record.Map.Layout()
	}
}

// inject injects a fault. Half of them wait until a change holds its locks, which random times would rarely hit, and then strike the
// leader of partition 0, which runs the change.
func (l *layouts) inject(f Fault) {
	w := l.w
	if !w.config.Layouts || f.N%2 == 0 {
		w.injectAtMerge(f)
		return
	}
	if w.now >= int64(w.config.Duration) {
		return
	}
	if i := slices.IndexFunc(w.machines, isChangingLayout); i >= 0 && w.now >= l.nextFault {
		f.Machine, l.nextFault = i, w.now+int64(between(w.random("layout faults"), 0, 3*time.Second))
		l.faults++
		w.inject(f)
		return
	}
	w.after(between(w.random("layout faults"), time.Millisecond, 20*time.Millisecond), nil, func() { l.inject(f) })
}

func isChangingLayout(m *machine) (changing bool) {
	if m.running() == nil || !isLeader(m.process.replicaOf(0)) {
		return false
	}
	m.process.replicaOf(0).State().View(func(st *store.Store) {
		lock, _ := command.LockOn(st, ring.WholePartitionKey(0, 0))
		changing = lock.Databases == 1
	})
	return changing
}

// latest returns the latest change according to the coordinator's map.
func (l *layouts) latest() ring.LayoutChange {
	if m := l.w.store.record.Map; m != nil {
		return m.LayoutChange
	}
	return ring.LayoutChange{}
}

// stored returns the name under which a key is stored, according to the coordinator's map.
func (l *layouts) stored(key string) []byte { return l.latest().Layout.Convert([]byte(key)) }

// recordCommit counts a change of layout in a step that took effect.
func (l *layouts) recordCommit(partition uint32, step [][]byte) {
	program, _ := catalog.Commands.Lookup(step[0]).Program(step)
	if first, _ := program.Next(nil); len(first) > 1 && slices.Contains([]string{"ringkv.layout", "ringkv.regroup"}, string(first[1])) {
		l.applied[partition]++
	}
}

// recordSplit lets the child of a split inherit its parent's number of changes.
func (l *layouts) recordSplit(partition uint32, b batch.Batch) {
	if child, ok := command.SplitChild(b); ok {
		l.applied[child] = max(l.applied[child], l.applied[partition])
	}
}

// clientNames returns args with the keys of database 0 named as by a client.
func clientNames(args [][]byte) [][]byte {
	names := make([][]byte, len(args))
	for i, a := range args {
		names[i] = ring.Spread.Convert(a)
	}
	return names
}
