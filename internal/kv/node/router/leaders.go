package router

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Leaders tracks the leader of every partition, from the local replicas and from leaders' announcements. It does not
// depend on the coordinator.
type Leaders struct {
	self      cluster.NodeID
	monotonic func() int64
	entries   atomic.Pointer[[]*routeEntry] // by partition; only grows
	changes   atomic.Uint64                 // counts changes visible to clients

	mu              sync.Mutex                   // held while an entry changes
	active          int                          // partitions that own slots; guarded by mu
	withLeader      int                          // active partitions with a known leader; guarded by mu
	incompleteSince int64                        // see leaderless; guarded by mu
	waiting         map[uint32]map[uint64]func() // run when the partition's entry changes; guarded by mu
	nextID          uint64                       // guarded by mu
}

// routeEntry is the routing state of one partition.
type routeEntry struct {
	leadership    atomic.Pointer[cluster.Leadership] // nil while unknown
	history       leaderHistory
	lastAnnounced atomic.Int64 // monotonic time of the last announcement by a remote leader
	// followedTerm is the last term in which the local replica knew the leader. Guarded by Leaders.mu.
	followedTerm uint64
	// merged is set once the partition is known to be merged into its parent. It then never has a leader again.
	merged atomic.Bool
}

// neverComplete is the value of incompleteSince until the node has known all leaders at once.
const neverComplete = math.MinInt64

// newLeaders returns an empty routing table. monotonic returns nanoseconds.
func newLeaders(self cluster.NodeID, partitions int, monotonic func() int64) *Leaders {
	t := &Leaders{
		self:            self,
		monotonic:       monotonic,
		active:          partitions,
		incompleteSince: neverComplete,
		waiting:         map[uint32]map[uint64]func(){},
	}
	t.entries.Store(new([]*routeEntry))
	t.grow(partitions)
	return t
}

// grow adds entries for new partitions, which own no slots yet.
func (l *Leaders) grow(partitions int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := slices.Clone(*l.entries.Load())
	for len(entries) < partitions {
		entries = append(entries, &routeEntry{})
	}
	l.entries.Store(&entries)
}

// setSlotMap counts the partitions that own slots, and so should have a leader.
func (l *Leaders) setSlotMap(d *ring.SlotMap) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active = 0
	for p := range d.Ranges {
		if d.Exists(uint32(p)) {
			l.active++
		}
		if at := l.at(uint32(p)); d.IsMerged(uint32(p)) {
			at.merged.Store(true)
			if l.Leader(uint32(p)) != "" {
				none := &cluster.Leadership{Partition: uint32(p), Term: at.leadership.Load().Term}
				at.leadership.Store(none)
				l.withLeader--
				l.recordHistory(none)
			}
		}
	}
}

// Active returns the number of partitions that own slots.
func (l *Leaders) Active() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.active
}

// Count returns the number of entries.
func (l *Leaders) Count() int { return len(*l.entries.Load()) }

// at returns the entry for a partition.
func (l *Leaders) at(partition uint32) *routeEntry { return (*l.entries.Load())[partition] }

// Leader returns the node that leads a partition, or "" when none is known.
func (l *Leaders) Leader(partition uint32) cluster.NodeID { return l.Leadership(partition).Leader.Node }

// Leadership returns a partition's leader and term. The node is "" if the leader is unknown.
func (l *Leaders) Leadership(partition uint32) *cluster.Leadership {
	if e := l.at(partition).leadership.Load(); e != nil {
		return e
	}
	return &noLeader
}

var noLeader cluster.Leadership

// update applies news if it is newer than the current entry, and reports whether the entry changed. It is newer if it
// has a later term or, within a term, names a previously unknown leader or has a later configuration. A local voting
// replica can also report that it has lost the leader. That is ignored if the replica never knew the leader in this
// term, as happens in a new partition. Otherwise only the leader itself reports that it has stepped down.
//
// A leader announces itself once it can serve. Other nodes may have learned of it earlier and had their calls rejected,
// so an announcement wakes waiting calls even if nothing changed.
func (l *Leaders) update(updates cluster.Leadership, local bool) bool {
	if int(updates.Partition) >= l.Count() {
		return false
	}
	at := l.at(updates.Partition)
	entry := &at.leadership
	l.mu.Lock()
	if at.merged.Load() {
		l.mu.Unlock()
		return false
	}
	old := entry.Load()
	isResignation := !local && updates.Leader.Node == ""
	if !local && !isResignation && (old == nil || updates.Term >= old.Term) {
		at.lastAnnounced.Store(l.monotonic())
	}
	if local && updates.Leader.Node != "" {
		at.followedTerm = updates.Term
	}
	changed := old == nil || newer(&updates, old, isResignation || (local && at.followedTerm == old.Term && l.votesIn(old)))
	if !changed && (local || updates.Term < old.Term) {
		l.mu.Unlock()
		return false
	}
	if changed {
		entry.Store(&updates)
		had, has := old != nil && old.Leader.Node != "", updates.Leader.Node != ""
		if has != had {
			l.countLeader(has)
		}
		l.recordHistory(&updates)
	}
	fns := l.waiting[updates.Partition]
	delete(l.waiting, updates.Partition)
	l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(fns)) {
		fns[id]()
	}
	return changed
}

// countLeader records that a partition has gained or lost its leader. l.mu must be held.
func (l *Leaders) countLeader(has bool) {
	if has {
		l.withLeader++
		return
	}
	if l.withLeader >= l.active {
		l.incompleteSince = l.monotonic()
	}
	l.withLeader--
}

// votesIn reports whether this node is a voter in the partition, as far as is known. A replica that was removed from
// its group may be unaware of that, and keeps reporting a missing leader until it is deleted, which can take long.
func (l *Leaders) votesIn(known *cluster.Leadership) bool {
	return len(known.Voters) == 0 || slices.ContainsFunc(known.Voters, func(v cluster.Replica) bool { return v.Node == l.self })
}

func newer(a, b *cluster.Leadership, mayRemoveLeader bool) bool {
	switch {
	case a.Term != b.Term:
		return a.Term > b.Term
	case a.Leader.Node != b.Leader.Node:
		// Within a term there is at most one leader.
		return b.Leader.Node == "" || mayRemoveLeader
	default:
		return a.ConfIndex > b.ConfIndex
	}
}

// onChange runs fn once, on any goroutine, when the partition's entry next changes. The returned function cancels the
// callback.
func (l *Leaders) onChange(partition uint32, fn func()) (cancel func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nextID++
	id := l.nextID
	if l.waiting[partition] == nil {
		l.waiting[partition] = map[uint64]func(){}
	}
	l.waiting[partition][id] = fn
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.waiting[partition], id)
	}
}

// Leaderless returns the number of partitions without a known leader, and the time since all last had one. The time is
// the maximum duration if the node has never known all leaders.
func (l *Leaders) Leaderless() (partitions int, since time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch missing := l.active - l.withLeader; {
	case missing <= 0:
		return 0, 0
	case l.incompleteSince == neverComplete:
		return missing, math.MaxInt64
	default:
		return missing, time.Duration(l.monotonic() - l.incompleteSince)
	}
}

// SmallestMajority returns the smallest quorum size of any partition. Every acknowledged write is stored on at least
// that many replicas.
func (l *Leaders) SmallestMajority() int {
	smallest := 0
	for _, at := range *l.entries.Load() {
		if at.merged.Load() {
			continue
		}
		e := at.leadership.Load()
		if e == nil || len(e.Voters) == 0 {
			return 1 // only the leader's replica is certain
		}
		if majority := len(e.Voters)/2 + 1; smallest == 0 || majority < smallest {
			smallest = majority
		}
	}
	return smallest
}
