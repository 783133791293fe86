package txn

import (
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// Calls that share a key cannot commit concurrently, so they queue in the same lane. The lane takes all waiting calls as a group,
// executes them one after another in a workspace, and commits them as one transaction. Lanes only save work: locks keep
// transactions correct however calls are assigned.

const (
	// maxGroup is the number of calls that commit together.
	maxGroup = 256
	// maxLaneKeys is the number of a call's keys that are used to find its lane.
	maxLaneKeys = 32
	// laneLinger is how long an idle lane keeps its keys after contention, because the same clients are about to call again.
	laneLinger = 100 * time.Millisecond
)

// contendedReads is the lane key of the reads that need locks. Locks are exclusive, so many readers of a hot key would time out if each
// took its own.
var contendedReads = []byte("\x00contended reads")

// lanes assigns calls to lanes. The zero value is ready for use.
type lanes struct {
	mu      sync.Mutex
	byKey   map[string]*laneKey
	lastAge uint64
}

type laneKey struct {
	name  string
	lane  *lane
	users int // queued, running and recent members
}

type lane struct {
	// These fields are guarded by lanes.mu.
	queue   []*member
	recent  [][]*laneKey // the keys of the last group's members; the members themselves would keep their replies in memory
	running bool
	groups  int

	// credit is the time for round trips, execution and large commits. It extends the deadlines of all members.
	credit stall.Credit
	// gate is the partition of the last conflict with another lane. The next gated groups lock their keys in it before they
	// execute. Both fields are owned by the running group.
	gate  uint32
	gated int
}

// member is a call in a lane.
type member struct {
	workspace.Call
	txn      *txn
	age      uint64 // see command.Lock.Age
	laneKeys []*laneKey
	whenFull bool // the script runs as it would on a full node
}

func (m *member) isExclusive() bool { return m.txn.strategy == strategy.Exclusive }

func (m *member) isAbandoned() bool { return m.txn.call.MustNotCommit() }

func (m *member) commitsAlone() bool {
	o := m.txn.observer()
	return m.isExclusive() || o != nil && o.NeedsOwnRevisions()
}

// laneKeysOf returns the keys that decide the lane of a call.
func laneKeysOf(c *command.Call) (keys [][]byte) {
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		keys = append(keys, key)
		return len(keys) == maxLaneKeys
	})
	if len(keys) == 0 {
		return [][]byte{nil} // scripts that declare no keys share a lane
	}
	return keys
}

// has reports whether a lane has one of a call's keys.
func (ls *lanes) has(c *command.Call) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.byKey) > 0 && ls.find(laneKeysOf(c)) != nil
}

// join queues a call in the lane that has one of its keys, or else in a new one.
func (s *Service) join(t *txn) {
	t.plan = nil
	s.memory.release(&t.held.grant) // the group may wait for it
	all, keys := &s.lanes, laneKeysOf(t.call)
	all.mu.Lock()
	// Reads without locks do not conflict with each other. A call that could share an epoch must not draw others of its kind into the lane.
	l, claims := all.find(keys), t.facts.Writes && !t.facts.Shares()
	if l == nil && t.facts.IsContended() {
		keys, claims = [][]byte{contendedReads}, true
		l = all.find(keys)
	}
	if l == nil {
		l = new(lane)
	}
	all.lastAge = max(all.lastAge+1, uint64(s.rt.Time.WallMillis())*1000)
	m := &member{Call: workspace.Call{Call: t.call, Seed: s.peers.NextID()}, txn: t, age: all.lastAge}
	t.due.Join(&l.credit)
	if claims {
		m.laneKeys = all.claim(l, keys)
	}
	wasRunning := l.running
	l.queue, l.running = append(l.queue, m), true
	all.mu.Unlock()
	if !wasRunning {
		spawn(s.rt, func(t *task) { s.runLane(l, t) })
	}
}

// ownLane returns a lane that has only one call.
func ownLane(t *txn) *lane {
	l := &lane{queue: []*member{{Call: workspace.Call{Call: t.call}, txn: t}}}
	t.due.Join(&l.credit)
	return l
}

func (ls *lanes) find(keys [][]byte) *lane {
	for _, key := range keys {
		if k := ls.byKey[string(key)]; k != nil {
			return k.lane
		}
	}
	return nil
}

// claim assigns to a lane those keys that no other lane has.
func (ls *lanes) claim(l *lane, keys [][]byte) (claimed []*laneKey) {
	if ls.byKey == nil {
		ls.byKey = map[string]*laneKey{}
	}
	for _, key := range keys {
		k := ls.byKey[string(key)]
		if k == nil {
			k = &laneKey{name: string(key), lane: l}
			ls.byKey[k.name] = k
		}
		if k.lane == l {
			k.users++
			claimed = append(claimed, k)
		}
	}
	return claimed
}

// setRecent replaces a lane's recent keys, and frees those that are no longer used.
func (ls *lanes) setRecent(l *lane, recent [][]*laneKey) {
	for _, keys := range l.recent {
		for _, k := range keys {
			if k.users--; k.users == 0 {
				delete(ls.byKey, k.name)
			}
		}
	}
	l.recent = recent
}

// enqueue adds a call to a lane without keys, and reports whether the caller must run the lane.
func (ls *lanes) enqueue(l *lane, m *member) (wasIdle bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	wasIdle, l.queue, l.running = !l.running, append(l.queue, m), true
	return wasIdle
}

// stopIfEmpty marks such a lane as idle if no call waits in it, and reports whether it did.
func (ls *lanes) stopIfEmpty(l *lane) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l.running = len(l.queue) > 0
	return !l.running
}

// take removes up to n calls from the front of a lane's queue.
func (ls *lanes) take(l *lane, n int) []*member {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	taken := slices.Clone(l.queue[:min(n, len(l.queue))])
	l.queue = slices.Delete(l.queue, 0, len(taken))
	return taken
}

// putBack undoes take.
func (ls *lanes) putBack(l *lane, members []*member) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l.queue = slices.Insert(l.queue, 0, members...)
}

// runLane runs groups until the lane's queue is empty.
func (s *Service) runLane(l *lane, t *task) {
	all := &s.lanes
	for running := true; running; {
		g := newGroup(s, l, t)
		finished := g.run(g.attempt)
		contended := len(finished) > 1 || l.gated > 0

		all.mu.Lock()
		contended = contended || len(l.recent) > 1
		all.setRecent(l, finished)
		l.groups++
		groups := l.groups
		running = len(l.queue) > 0
		if l.running = running; !running && !contended {
			all.setRecent(l, nil)
		}
		all.mu.Unlock()

		if !running && contended {
			s.rt.AfterFunc(laneLinger, func() {
				all.mu.Lock()
				defer all.mu.Unlock()
				if l.groups == groups {
					all.setRecent(l, nil)
				}
			})
		}
	}
}
