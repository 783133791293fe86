// Package evictor deletes keys when memory is full, according to the eviction policy of their database.
//
// Only the leader chooses keys, and it deletes them through the log, so all replicas evict the same keys at the same index.
package evictor

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// An entry evicts 1/extraShare of the partition more than it must, up to maxExtraBytes, so that not every batch of writes
	// needs one.
	extraShare    = 50
	maxExtraBytes = 1 << 20
	// Turnover is at most 1/turnoverShare of the partition plus maxExtraBytes, and loses 1/turnoverDecay with every tick.
	turnoverShare = 8
	turnoverDecay = 16
	// maxFruitlessPasses is how often the hand passes over all keys in vain before the evictor waits for the next tick.
	maxFruitlessPasses = 6
)

// Node is what the evictors of a node share.
type Node interface {
	// EvictionConfig returns the settings that do not come from clients. It returns false if the cluster's format has no eviction.
	EvictionConfig() (eviction.Config, bool)
	// Ledger returns the ledger that divides the memory among the partitions.
	Ledger() *capacity.Ledger
	// CountEvicted records that this node has evicted keys as a leader.
	CountEvicted(database int, keys uint64)
}

// Evictor is the replica.Hook that evicts keys.
type Evictor struct {
	replica.BaseHook
	leader *replica.Leader
	node   Node

	settings eviction.Settings // in effect
	policies eviction.Policies
	stored   eviction.Settings // the part of them that the state holds
	usage    capacity.Eviction
	sampled  uint64 // the revision of the last sample
	observed int64  // the evictable bytes when the outlook was updated

	second      int64 // of the monotonic clock, at the last tick
	wall        int64 // Unix milliseconds when that second began
	isAging     bool  // the store has more of that work
	hasCaughtUp bool  // with the log, since the replica started

	proposal replica.Proposal
	proposed bool                   // proposal has not been counted yet
	before   [ring.Databases]uint64 // the evicted keys before it
	hadTurn  bool                   // the last entry was an eviction, so queued writes go next
	passes   float64                // over the keys without finding a victim, since the last tick
}

// New returns the evictor of a replica.
func New(l *replica.Leader, n Node) *Evictor { return &Evictor{leader: l, node: n} }

// Tick implements replica.Hook. Followers also need the policies, to record uses, and report what they could evict.
func (e *Evictor) Tick(now int64) {
	e.usage.Turnover, e.passes = e.usage.Turnover*(turnoverDecay-1)/turnoverDecay, min(e.passes, maxFruitlessPasses-1)
	l, second := e.leader, now/int64(time.Second)
	e.hasCaughtUp = e.hasCaughtUp || l.IsLogApplied() || l.IsServing()
	if second != e.second || e.wall == 0 { // the outlooks of an idle node change together, and so cause no additional reports
		e.second, e.wall, e.isAging = second, l.Now(), true
	}
	if e.usage.Enabled && (e.isAging || e.sampled != l.State().Revision()) {
		l.State().Update(e.observe)
	}
	e.refresh()
}

// observe ages the store's uses, and updates what is known about its evictable keys. It needs the write lock.
func (e *Evictor) observe(st *store.Store) {
	if e.sampled != st.Revision() {
		st.Evictor.SampleEvictable()
		e.sampled = st.Revision()
	}
	e.isAging = st.Evictor.AgeUses(e.second, !e.hasCaughtUp)
	e.updateOutlook(st)
}

func (e *Evictor) updateOutlook(st *store.Store) {
	if e.usage.Outlook, e.observed = (eviction.Outlook{}), st.Evictor.EvictableBytes(); e.leader.IsLeading() {
		e.usage.Outlook = st.Evictor.Outlook(e.wall)
	}
}

// refresh passes the current policies to the store, and the size of the keys that they allow to evict to the ledger.
func (e *Evictor) refresh() {
	var current eviction.Policies
	state, wasEnabled := e.leader.State(), e.usage.Enabled
	state.View(func(st *store.Store) {
		e.stored, current, e.usage.Bytes = st.EvictionSettings(), st.Evictor.Policies(), st.Evictor.EvictableBytes()
	})
	var settings eviction.Settings
	if config, ok := e.node.EvictionConfig(); ok {
		settings = config.Resolve(e.stored)
	}
	if settings != e.settings {
		e.settings, e.policies = settings, settings.Policies()
	}
	if current != e.policies {
		state.Update(func(st *store.Store) {
			st.SetEvictionPolicies(e.policies)
			e.sampled = 0
			e.observe(st)
			e.usage.Bytes = st.Evictor.EvictableBytes()
		})
	}
	if e.usage.Enabled = e.policies != (eviction.Policies{}); e.usage.Enabled || wasEnabled {
		e.usage.Turnover = min(e.usage.Turnover, e.usage.Bytes/turnoverShare+maxExtraBytes)
		e.node.Ledger().SetEviction(e.leader.Partition(), e.usage)
	}
}

// Prepare implements replica.Hook. It proposes an eviction if the partition exceeds its share of a node's memory.
func (e *Evictor) Prepare() {
	l := e.leader
	hadTurn := e.hadTurn
	e.hadTurn = false
	if e.refresh(); e.usage.Bytes == 0 || l.InFlight(e.proposal) || e.passes >= maxFruitlessPasses {
		return
	}
	if e.usage.Bytes > 2*e.observed { // a burst can fill an empty partition before the next tick
		l.State().Update(e.updateOutlook)
		e.refresh()
	}
	hasWrites := l.HasQueuedWrites()
	excess := e.node.Ledger().Excess(l.Clock().Monotonic(), l.Partition(), hasWrites)
	target := store.InMemory
	if excess <= 0 {
		excess, target = e.node.Ledger().ColdExcess(l.Clock().Monotonic(), l.Partition()), store.InValueFiles
	} else if e.node.Ledger().CannotSpill(l.Partition()) {
		target = store.InResidentValues
	}
	switch {
	case excess <= 0:
	case hadTurn && hasWrites, l.State().Reclaim(): // deleted collections count as data until they are reclaimed
		l.Wake()
	default:
		e.propose(target, excess+min(e.usage.Bytes/extraShare, maxExtraBytes))
	}
}

// propose chooses keys of about that size, and proposes their eviction.
func (e *Evictor) propose(target store.VictimTarget, bytes int64) {
	var v store.Victims
	l, now := e.leader, e.leader.NextBatchTime()
	l.State().Update(func(st *store.Store) {
		v = st.Evictor.ChooseVictims(target, now, bytes, func(key []byte) bool { return command.IsLocked(st, key, nil) })
		e.before = st.EvictedKeys()
	})
	if e.passes += v.Passes; len(v.Keys) > 0 {
		e.passes = 0
	} else if len(v.Hints) == 0 {
		l.Wake()
		return
	}
	p, err := l.Propose(now, formats.Minimum, keys.EvictArgs(e.stored, &v))
	if err != nil {
		return // the next attempt chooses other keys
	}
	e.proposal, e.proposed, e.hadTurn = p, true, true
	e.usage.Turnover += v.Bytes
}

// Applied implements replica.Hook.
func (e *Evictor) Applied(replica.Applied) {
	if !e.proposed || e.leader.InFlight(e.proposal) {
		return
	}
	e.proposed = false
	e.leader.State().Update(func(st *store.Store) {
		e.updateOutlook(st)
		for database, n := range st.EvictedKeys() {
			if n > e.before[database] {
				e.node.CountEvicted(database, n-e.before[database])
			}
		}
	})
	e.leader.Wake()
}
