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

// routing knows the leader of every partition: from the node's own replicas, and
// from what leaders tell everybody. It works without the coordinator.
type routing struct {
	self      cluster.NodeID
	monotonic func() int64
	places    atomic.Pointer[[]*place] // by partition; it grows
	changes   atomic.Uint64            // of what clients are told

	mu      sync.Mutex                   // held while an entry changes
	there   int                          // partitions that have slots; guarded by mu
	known   int                          // those of them with a leader; guarded by mu
	broken  int64                        // since when not all have one, see leaderless; guarded by mu
	waiting map[uint32]map[uint64]func() // run when the partition's entry changes; guarded by mu
	nextID  uint64                       // guarded by mu
}

// place is what is known of a partition.
type place struct {
	news    atomic.Pointer[cluster.Leadership] // nil while unknown
	history leaderHistory
	said    atomic.Int64 // when another node last said that it leads, monotonic
	// followed is the last term in which the replica here knew the leader; guarded by routing.mu.
	followed uint64
}

// neverWhole is the time since when partitions lack a leader on a node that has not
// known all leaders yet.
const neverWhole = math.MinInt64

// newRouting takes a clock in nanoseconds.
func newRouting(self cluster.NodeID, partitions int, monotonic func() int64) *routing {
	t := &routing{
		self:      self,
		monotonic: monotonic,
		there:     partitions,
		broken:    neverWhole,
		waiting:   map[uint32]map[uint64]func(){},
	}
	t.places.Store(new([]*place))
	t.grow(partitions)
	return t
}

// grow makes room for more partitions, which have no slots yet.
func (t *routing) grow(partitions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	places := slices.Clone(*t.places.Load())
	for len(places) < partitions {
		places = append(places, &place{})
	}
	t.places.Store(&places)
}

// expect says which partitions have slots: those should have a leader.
func (t *routing) expect(d *ring.Division) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.there = 0
	for p := range d.Ranges {
		if d.Exists(uint32(p)) {
			t.there++
		}
	}
}

// total returns how many partitions have slots.
func (t *routing) total() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.there
}

// count returns how many partitions there is room for.
func (t *routing) count() int { return len(*t.places.Load()) }

// at returns what is known of a partition.
func (t *routing) at(partition uint32) *place { return (*t.places.Load())[partition] }

// leader returns the node that leads a partition, or "" when none is known.
func (t *routing) leader(partition uint32) cluster.NodeID { return t.leading(partition).Leader.Node }

// leading returns who leads a partition and since which term; no node when none is known.
func (t *routing) leading(partition uint32) *cluster.Leadership {
	if e := t.at(partition).news.Load(); e != nil {
		return e
	}
	return &nobodyLeads
}

var nobodyLeads cluster.Leadership

// learn takes over news that are newer than what is known: of a later term, or of
// the same term with a leader where none was known or with a later configuration.
// A replica of this node (local) that votes can also say that it no longer knows the leader. One that has yet to
// hear of the leader, as that of a new partition, says nothing by that.
// It tells whether anything changed.
//
// A leader also says that it leads when it can serve. Others may know by then who it is, and may have asked it too early:
// they need not wait any longer.
func (t *routing) learn(news cluster.Leadership, local bool) bool {
	if int(news.Partition) >= t.count() {
		return false
	}
	at := t.at(news.Partition)
	entry := &at.news
	t.mu.Lock()
	old := entry.Load()
	if !local && (old == nil || news.Term >= old.Term) {
		at.said.Store(t.monotonic())
	}
	if local && news.Leader.Node != "" {
		at.followed = news.Term
	}
	changed := old == nil || newer(&news, old, local && at.followed == old.Term && t.votesIn(old))
	if !changed && (local || news.Term < old.Term) {
		t.mu.Unlock()
		return false
	}
	if changed {
		entry.Store(&news)
		had, has := old != nil && old.Leader.Node != "", news.Leader.Node != ""
		if has != had {
			t.tally(has)
		}
		t.note(&news)
	}
	fns := t.waiting[news.Partition]
	delete(t.waiting, news.Partition)
	t.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(fns)) {
		fns[id]()
	}
	return changed
}

// tally notes that a partition has a leader now, or has none any more. The caller
// holds mu.
func (t *routing) tally(has bool) {
	if has {
		t.known++
		return
	}
	if t.known >= t.there {
		t.broken = t.monotonic()
	}
	t.known--
}

// votesIn tells whether this node has a vote in a partition, as far as is known. A replica that was taken out of its group
// may not know, and misses a leader that others have. It says so until it is deleted, which can take long.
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

// onChange runs fn once, when the partition's entry next changes, on any
// goroutine. The returned function takes that back.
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

// leaderless returns how many partitions have no known leader, and for how long not
// all have had one: for ever on a node that never knew all.
func (t *routing) leaderless() (partitions int, since time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch missing := t.there - t.known; {
	case missing <= 0:
		return 0, 0
	case t.broken == neverWhole:
		return missing, math.MaxInt64
	default:
		return missing, time.Duration(t.monotonic() - t.broken)
	}
}

// smallestMajority returns the smallest number of voters that make a majority of
// their partition: on so many replicas every acknowledged write certainly is.
func (t *routing) smallestMajority() int {
	smallest := 0
	for _, at := range *t.places.Load() {
		e := at.news.Load()
		if e == nil || len(e.Voters) == 0 {
			return 1 // the leader's own, more is not known
		}
		if majority := len(e.Voters)/2 + 1; smallest == 0 || majority < smallest {
			smallest = majority
		}
	}
	return smallest
}
