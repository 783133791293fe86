package txn

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// minLayoutBackoff is the least time between a failed change of layout and the next attempt. layoutBackoffFactor keeps attempts
	// that fail late from pausing database 0 for more than a small share of the time.
	minLayoutBackoff    = time.Second
	layoutBackoffFactor = 20
	// layoutRevisionGap exceeds the number of writes that the other databases of a partition can get during a change.
	layoutRevisionGap = 1 << 32
	// keyOverhead estimates the memory of a key beyond store.Store.SizeOf: its index entry, and the prefix of a database or key group.
	keyOverhead = 24
)

// LayoutChanger changes the layout of database 0, one attempt at a time. It keeps no durable state: the change is one transaction,
// which recovery completes or aborts if this node fails. It is safe for concurrent use.
//
// The change moves keys under running clients, which it must not disturb:
//
//   - A call's keys may not show its layout, as for KEYS or a lock on a partition, so calls carry the number of changes that their node
//     knew. If a pipeline is rejected, all its writes start again one at a time.
//   - An epoch's lock could follow the commit in the log before the leader has applied that. It therefore fails while a lock on the
//     partition covers one of its keys.
//   - Keys keep their versions, and all partitions skip to one revision above all earlier ones.
//   - A partition that gets keys takes over the time of their old partitions, if that is later, so expired keys do not reappear.
//   - The history has a marker instead of the moved keys. A watch drains the old partitions up to it, and then follows the new ones.
//   - Cursors carry the number of changes, and a scan starts over if it differs.
//   - For two seconds after it learns of a change, a node forwards the calls of cluster clients, because other nodes may disagree.
//
// LayoutRepairer repeats the change in a partition that has lost it.
type LayoutChanger struct {
	svc *Service

	mu      sync.Mutex
	attempt cluster.LayoutAttempt
	to      ring.Layout // the goal of the attempt
	retryAt int64       // monotonic
}

// NewLayoutChanger returns a LayoutChanger that runs its transactions in s.
func NewLayoutChanger(s *Service) *LayoutChanger { return &LayoutChanger{svc: s} }

// Attempt describes the latest attempt.
func (l *LayoutChanger) Attempt() cluster.LayoutAttempt {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.attempt
}

// Start begins the change that follows the given number of changes. It does nothing while an attempt runs, or shortly after one.
func (l *LayoutChanger) Start(from, to ring.Layout, after int) {
	s := l.svc
	began := s.rt.Clock.Monotonic()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.attempt.Running || began < l.retryAt && l.attempt.After == after && l.to == to {
		return
	}
	if l.attempt.After != after || l.to != to {
		l.attempt.Refusal = ""
	}
	l.attempt.After, l.attempt.Running, l.to = after, true, to
	change, fits := ring.NewLayoutChange(after+1, from, to), false
	s.runLayoutTxn(change, func(x *layoutTxn) {
		if !fits {
			fits = x.fits()
			return
		}
		x.move(x.router.AllPartitions(), from, after)
	}, func(r twophase.Result) { l.end(to, began, r) })
}

func (l *LayoutChanger) end(to ring.Layout, began int64, r twophase.Result) {
	now := l.svc.rt.Clock.Monotonic()
	took, problem := time.Duration(now-began), strings.TrimSpace(string(r.Reply[1:]))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempt.Running, l.attempt.Refusal = false, ""
	l.retryAt = now + max(minLayoutBackoff, layoutBackoffFactor*(took-l.svc.rt.CallTimeout)).Nanoseconds()
	switch r.Status {
	case twophase.OK:
		l.svc.rt.Logger.Info("changed the layout of database 0", "databases", to, "took", took.Round(time.Millisecond))
	case twophase.NoMemory, twophase.NoDisk:
		_, l.attempt.Refusal, _ = strings.Cut(problem, " ")
		l.retryAt = now + max(minLayoutBackoff, layoutBackoffFactor*took).Nanoseconds()
	default:
		l.svc.rt.Logger.Warn("an attempt to change the layout of database 0 was interrupted", "databases", to, "error", problem)
	}
}

// layoutTxn is a transaction that moves keys of database 0 like a streamed SWAPDB, and records the new layout in the same commit.
type layoutTxn struct {
	*commitGroup
	txn    *txn
	change ring.LayoutChange // its Revision is 0 until a partition has applied it
}

// runLayoutTxn calls attempt, in a task of its own, until the transaction is answered. It then calls done with the result.
func (s *Service) runLayoutTxn(change ring.LayoutChange, attempt func(*layoutTxn), done func(twophase.Result)) {
	spec, args := twophase.ChangeLayout(nil, change, false, 0, 0)
	t := s.newTxn(command.NewCall(spec, args, 2), s.rt.Clock.Monotonic()+s.rt.CallTimeout.Nanoseconds())
	t.call.OnComplete = func(c *command.Call) { done(twophase.ResultOf(c)) }
	spawn(s.rt, func(task *task) {
		x := &layoutTxn{newGroup(s, ownLane(t), task), t, change}
		x.memory.Force(swapMemory)
		x.run(func() {
			t.call.Layout.Changes = 0 // any partition can be measured
			attempt(x)
		})
	})
}

// move makes the change in the given partitions, which have the layout from. Those that have not had exactly the given number of changes
// refuse their locks.
func (x *layoutTxn) move(partitions []uint32, from ring.Layout, after int) {
	x.txn.call.Layout.Changes = after
	change, target := x.change, *x.router
	target.Databases = change.Layout
	swap := workspace.Swap{Router: &target, Partitions: partitions, BlockBytes: x.svc.blockBytes, KeepsVersions: true}
	if swap.Regrouping = ring.RegroupingOf(from, change.Layout); !x.lockDatabases(&swap) {
		return
	}
	// The idempotency records and the time of the old partitions follow the keys, so that a retry finds its result, and a key that has
	// expired does not reappear in a partition whose clock is behind.
	home := target.Partition(ring.Whole.DefaultDatabaseSlot(0))
	holdsKeys := func(p uint32, l ring.Layout) bool { return l != ring.Whole || p == home }
	replies, sourceTime := store.New(0), int64(0)
	for _, p := range partitions {
		size, ok := x.measure(p, store.CursorEnd)
		if !ok {
			return
		}
		if x.change.Revision == 0 {
			change.Revision = max(change.Revision, size.Revision+layoutRevisionGap)
		}
		if holdsKeys(p, from) {
			replies.ImportReplies(size.Replies)
			sourceTime = max(sourceTime, size.Now)
		}
	}
	if records := replies.ExportReplies(); len(records) > 0 {
		step := twophase.RepliesStep(records)
		swap.Extra = map[uint32][]byte{}
		for _, p := range partitions {
			if holdsKeys(p, change.Layout) {
				swap.Extra[p] = step
			}
		}
	}
	swap.Commit = func(p, steps uint32) [][]byte {
		notBefore := sourceTime
		if !holdsKeys(p, change.Layout) {
			notBefore = 0 // it gets no keys, and the keys in its other databases must not expire early
		}
		_, args := twophase.ChangeLayout(target.PartitionLockKey(p), change, !swap.Regrouping.IsZero(), notBefore, steps)
		return args
	}
	x.stageSwap(&swap)
}

// measure returns the size of a page of database 0. If that fails, the group starts over or is answered.
func (x *layoutTxn) measure(partition uint32, cursor uint64) (twophase.LayoutSize, bool) {
	r := x.query(twophase.FetchLayoutSize(partition, x.router.PartitionLockKey(partition), x.change, cursor))[0]
	size, ok := twophase.ParseLayoutSize(r.Reply)
	if !ok {
		x.fail(r)
	}
	return size, ok
}

// growth returns the memory that each partition needs for a second copy of the keys that move to it. If that fails, the group starts over
// or is answered.
func (x *layoutTxn) growth() (bytes map[uint32]int64, ok bool) {
	memory := func(keys, bytes int64) int64 { return bytes + bytes/16 + keys*keyOverhead }
	partitions, ungrouped := x.router.AllPartitions(), int64(0)
	bytes = map[uint32]int64{}
	for _, p := range partitions {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			size, ok := x.measure(p, cursor)
			if !ok {
				return nil, false
			}
			cursor, ungrouped = size.Next, ungrouped+memory(size.Keys, size.Bytes)
			for _, g := range size.Groups {
				bytes[x.router.Partition(g.Slot)] += memory(g.Keys, g.Bytes)
				ungrouped -= memory(g.Keys, g.Bytes)
			}
			x.txn.renewDeadline()
		}
	}
	if to := x.change.Layout; to.IsSinglePartition(0) {
		partitions = []uint32{x.router.Partition(to.DefaultDatabaseSlot(0))}
	}
	for _, p := range partitions {
		bytes[p] += ungrouped / int64(len(partitions))
	}
	return bytes, true
}

// fits reports whether a second copy of the keys that move fits where the layout puts them. It takes no locks, so a change that cannot
// succeed pauses no client and evicts no key.
func (x *layoutTxn) fits() bool {
	growth, ok := x.growth()
	if !ok {
		return false
	}
	s, demands := x.svc, make([]capacity.Demand, len(growth))
	for i, p := range slices.Sorted(maps.Keys(growth)) {
		demands[i] = capacity.Demand{Partition: p, Growth: growth[p]}
		if free := max(0, s.ledger.Headroom(s.rt.Clock.Monotonic(), p)); demands[i].Growth > free {
			x.reject(twophase.Refusal(fmt.Sprintf(
				"OOM the nodes of partition %d need %s of free memory for the keys that move, and one has only %s",
				p, units.Bytes(uint64(demands[i].Growth)), units.Bytes(uint64(free)))))
			return false
		}
	}
	switch v := x.reserve(demands, new(capacity.Delay)); v.Outcome {
	case capacity.Admit:
		s.ledger.ReleaseTxn(demands) // each block reserves its own
	case capacity.Refuse:
		x.reject(s.resultOf(v))
		return false
	}
	x.txn.renewDeadline()
	return true
}
