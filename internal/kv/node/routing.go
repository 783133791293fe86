package node

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// routing tracks the leader of every partition, from the local replicas and from leaders' announcements. It does not
// depend on the coordinator.
type routing struct {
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
	// followedTerm is the last term in which the local replica knew the leader. Guarded by routing.mu.
	followedTerm uint64
}

// neverComplete is the value of incompleteSince until the node has known all leaders at once.
const neverComplete = math.MinInt64

// newRouting returns an empty routing table. monotonic returns nanoseconds.
func newRouting(self cluster.NodeID, partitions int, monotonic func() int64) *routing {
	t := &routing{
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
func (t *routing) grow(partitions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	places := slices.Clone(*t.entries.Load())
	for len(places) < partitions {
		places = append(places, &routeEntry{})
	}
	t.entries.Store(&places)
}

// setDivision counts the partitions that own slots, and so should have a leader.
func (t *routing) setDivision(d *ring.SlotMap) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.active = 0
	for p := range d.Ranges {
		if d.Exists(uint32(p)) {
			t.active++
		}
	}
}

// total returns the number of partitions that own slots.
func (t *routing) total() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.active
}

// count returns the number of entries.
func (t *routing) count() int { return len(*t.entries.Load()) }

// at returns the entry for a partition.
func (t *routing) at(partition uint32) *routeEntry { return (*t.entries.Load())[partition] }

// leader returns the node that leads a partition, or "" when none is known.
func (t *routing) leader(partition uint32) cluster.NodeID { return t.leadership(partition).Leader.Node }

// leadership returns a partition's leader and term. The node is "" if the leader is unknown.
func (t *routing) leadership(partition uint32) *cluster.Leadership {
	if e := t.at(partition).leadership.Load(); e != nil {
		return e
	}
	return &noLeader
}

var noLeader cluster.Leadership

// update applies news if it is newer than the current entry, and reports whether the entry changed. It is newer if it
// has a later term or, within a term, names a previously unknown leader or has a later configuration. A local voting
// replica can also report that it has lost the leader. That is ignored if the replica never knew the leader in this
// term, as happens in a new partition.
//
// A leader announces itself once it can serve. Other nodes may have learned of it earlier and had their calls rejected,
// so an announcement wakes waiting calls even if nothing changed.
func (t *routing) update(news cluster.Leadership, local bool) bool {
	if int(news.Partition) >= t.count() {
		return false
	}
	at := t.at(news.Partition)
	entry := &at.leadership
	t.mu.Lock()
	old := entry.Load()
	if !local && (old == nil || news.Term >= old.Term) {
		at.lastAnnounced.Store(t.monotonic())
	}
	if local && news.Leader.Node != "" {
		at.followedTerm = news.Term
	}
	changed := old == nil || newer(&news, old, local && at.followedTerm == old.Term && t.votesIn(old))
	if !changed && (local || news.Term < old.Term) {
		t.mu.Unlock()
		return false
	}
	if changed {
		entry.Store(&news)
		had, has := old != nil && old.Leader.Node != "", news.Leader.Node != ""
		if has != had {
			t.countLeader(has)
		}
		t.recordHistory(&news)
	}
	fns := t.waiting[news.Partition]
	delete(t.waiting, news.Partition)
	t.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(fns)) {
		fns[id]()
	}
	return changed
}

// countLeader records that a partition has gained or lost its leader. t.mu must be held.
func (t *routing) countLeader(has bool) {
	if has {
		t.withLeader++
		return
	}
	if t.withLeader >= t.active {
		t.incompleteSince = t.monotonic()
	}
	t.withLeader--
}

// votesIn reports whether this node is a voter in the partition, as far as is known. A replica that was removed from
// its group may be unaware of that, and keeps reporting a missing leader until it is deleted, which can take long.
func (t *routing) votesIn(known *cluster.Leadership) bool {
	return len(known.Voters) == 0 || slices.ContainsFunc(known.Voters, func(v cluster.Replica) bool { return v.Node == t.self })
}

func newer(a, b *cluster.Leadership, local bool) bool {
	switch {
	case a.Term != b.Term:
		return a.Term > b.Term
	case a.Leader.Node != b.Leader.Node:
		// Within a term there is at most one leader.
		return b.Leader.Node == "" || local
	default:
		return a.ConfIndex > b.ConfIndex
	}
}

// onChange runs fn once, on any goroutine, when the partition's entry next changes. The returned function cancels the
// callback.
func (t *routing) onChange(partition uint32, fn func()) (cancel func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nextID++
	id := t.nextID
	if t.waiting[partition] == nil {
		t.waiting[partition] = map[uint64]func(){}
	}
	t.waiting[partition][id] = fn
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.waiting[partition], id)
	}
}

// leaderless returns the number of partitions without a known leader, and the time since all last had one. The time is
// the maximum duration if the node has never known all leaders.
func (t *routing) leaderless() (partitions int, since time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch missing := t.active - t.withLeader; {
	case missing <= 0:
		return 0, 0
	case t.incompleteSince == neverComplete:
		return missing, math.MaxInt64
	default:
		return missing, time.Duration(t.monotonic() - t.incompleteSince)
	}
}

// smallestMajority returns the smallest quorum size of any partition. Every acknowledged write is stored on at least
// that many replicas.
func (t *routing) smallestMajority() int {
	smallest := 0
	for _, at := range *t.entries.Load() {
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
