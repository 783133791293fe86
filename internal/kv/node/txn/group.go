package txn

import (
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/workspace"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/strategy"
)

// gatedGroups is the number of groups that lock a lane's gate first after a conflict.
const gatedGroups = 64

// maxClockLead is how far a participant's time may be ahead of this node's, in milliseconds, before a group executes again at that time.
const maxClockLead = 100

// commitGroup runs calls of one lane in a workspace, and commits them as one transaction:
//
//	  +----------------- a key has changed: keep the locks -----------------+
//	  v                                                                     |
//	execute --> lock the keys that were used, and check that they are unchanged --> commit --> reply
//	  ^                         |
//	  +-- wait at the gate <----+ an older transaction holds a key: release all locks
//
// Each round that finds a change leaves more keys locked, and locked keys do not change, so a script that derives its keys from
// others finishes. A group that yields keeps its age, so it eventually is the oldest and yields to none; see command.Lock.WaitDie.
type commitGroup struct {
	driver
	lane *lane

	members  []*member    // not answered yet, in order of execution
	finished [][]*laneKey // of each member that has left
	limit    int          // of len(members)

	router *routing.Router // fixed while locks are held
	gate   [][]byte        // keys of one partition, to be locked before anything else
	cache  workspace.Cache
	now    int64 // the time of the next execution; no earlier than any lock's time

	reads     int             // attempts without locks
	yielded   bool            // it waits at the gate because another transaction had one of its keys
	lastError twophase.Result // why the last attempt timed out, if a partition gave a reason

	memory       budget.Account
	waited       time.Duration // in pauseWhile
	neededPermit int64         // what the last execution needed when it stopped for lack of a permit, or 0

	watchdog       *stall.Watchdog
	computingSince int64        // monotonic
	reportedAt     atomic.Int64 // monotonic; 0 while the group holds no locks; see reportProgress
}

func newGroup(s *Service, l *lane, t *task) *commitGroup {
	g := &commitGroup{lane: l, members: s.lanes.take(l, maxGroup), limit: maxGroup}
	g.svc, g.task, g.clients = s, t, g
	g.memory.Init(s.budget, budget.Replies)
	for _, m := range g.members {
		if m.txn.facts.IsContended() {
			g.reads = strategy.MaxReads
		}
	}
	return g
}

// run makes attempts until the group's calls are answered or back in the lane. It returns the keys of those that have left the lane.
func (g *commitGroup) run(attempt func()) [][]*laneKey {
	g.restart()
	if g.lane.gated > 0 {
		g.lane.gated--
		_, declared := workspace.ByPartition(g.router, g.declaredKeys())
		g.gate = declared[g.lane.gate]
	}
	for g.dropExpired(); len(g.members) > 0; g.dropExpired() {
		attempt()
	}
	g.release()
	g.memory.Close()
	g.releaseMemory()
	return g.finished
}

func (g *commitGroup) attempt() {
	withoutLocks := g.svc.mayBeStandby() && g.requester().onStandby
	if withoutLocks {
		g.gate, g.reads = nil, 0
	} else if g.isExclusive() {
		g.attemptExclusively()
		return
	}
	if g.locks.IsEmpty() && len(g.gate) > 0 && !g.passGate() {
		return
	}
	if i := slices.IndexFunc(g.members, (*member).commitsAlone); i >= 0 {
		g.shrink(max(i, 1))
	}
	r := g.execute()
	switch {
	case errors.Is(r.Err, workspace.ErrStale) && withoutLocks:
		g.cache.Drop(r.Keys...)
		return
	case errors.Is(r.Err, workspace.ErrStale):
		g.svc.countRetry(RetryChanged)
		g.lock(r.Keys)
		return
	case r.Err != nil:
		g.handleStop(len(r.Outcomes), r.Err)
		return
	}
	g.shrink(len(r.Outcomes))
	if !g.passesFullNodes(r) || !g.fitsReplicas(r) {
		return
	}
	g.announceReads(r)
	if len(r.Writes) == 0 && g.locks.IsEmpty() && g.reads < strategy.MaxReads {
		if g.reads++; g.validate(r.Keys) {
			g.succeed(r)
		}
	} else if _, unchanged := g.lock(r.Keys); unchanged {
		g.commitIfFits(r)
	}
}

// passGate locks the gate, and reports whether that succeeded. The calls that have arrived in the meantime join the group.
func (g *commitGroup) passGate() bool {
	if granted, _ := g.lock(g.gate); !granted {
		return false
	}
	declared := g.declaredKeys()
	g.cache.Drop(declared...) // the previous holders of the gate have probably changed them
	if declared = slices.DeleteFunc(declared, func(key []byte) bool { return !g.locks.Has(key) }); len(declared) == 0 {
		declared = g.gate
	}
	g.locks.SetGate(slices.MinFunc(declared, bytes.Compare))
	g.members = append(g.members, g.svc.lanes.take(g.lane, g.limit-len(g.members))...)
	return true
}

// moveGate records a conflict on some of the keys. It reports whether the lane's next groups can avoid it, which they do by locking
// their declared keys in the lowest of those partitions first. Undeclared keys usually differ from call to call.
func (g *commitGroup) moveGate(keys [][]byte) bool {
	inConflict := map[string]bool{}
	for _, key := range keys {
		inConflict[string(key)] = true
	}
	declared := slices.DeleteFunc(g.declaredKeys(), func(key []byte) bool { return !inConflict[string(key)] })
	partitions, _ := workspace.ByPartition(g.router, declared)
	if len(partitions) > 0 {
		g.lane.gate, g.lane.gated = partitions[0], gatedGroups
	}
	return len(partitions) > 0
}

func (g *commitGroup) execute() *workspace.Result {
	g.now = max(g.now, g.svc.rt.Time.WallMillis())
	t := workspace.Transaction{Router: g.router, Cluster: g, Cache: &g.cache, Now: g.now, BlockBytes: g.svc.blockBytes}
	t.Micros = g.svc.scriptTime(g.now)
	t.Format = g.svc.router.Map().Format()
	t.Exclusive = g.isExclusive()
	for _, m := range g.members {
		t.Calls = append(t.Calls, &m.Call)
	}
	g.beginComputation()
	defer g.endComputation()
	return t.Execute()
}

// handleStop handles an execution that stopped in member i.
func (g *commitGroup) handleStop(i int, err error) {
	m := g.members[i]
	var failure *workspace.Failure
	switch {
	case errors.Is(err, workspace.ErrServerQuery):
		g.restart() // the answer may have to read locked keys
		g.task.aside(func(done func()) {
			m.Queries.Answer(m.txn.call.Client)
			done()
		})
	case errors.Is(err, workspace.ErrNotExclusive):
		g.learn(i, strategy.UsesAllKeys)
	case errors.Is(err, workspace.ErrNoMemory):
		g.makeRoom(i)
	case !errors.As(err, &failure):
		g.learn(i, strategy.Unsupported)
	case failure.IsFinal():
		g.remove(i).txn.reject(failure.Result)
	default:
		g.retry(failure.Result)
	}
}

// learn adds to the facts of member i, and reports whether it still belongs in a workspace. If not, it continues on its own.
func (g *commitGroup) learn(i int, l strategy.Lesson) (stays bool) {
	t := g.members[i].txn
	if t.strategy = t.learn(l); t.strategy == strategy.Workspace || t.strategy == strategy.Exclusive {
		return true
	}
	g.restart() // it needs the same keys
	g.remove(i)
	t.due.Join(nil)
	g.svc.idle.runInline(g.svc.rt, t.run)
	return false
}

// announceReads tells client-side caching which keys the scripts have read. The keys are validated afterwards, so no change can fall
// between the read and the start of tracking.
func (g *commitGroup) announceReads(r *workspace.Result) {
	for i, m := range g.members {
		reads, seen := m.txn.call.ReadSet(), r.Outcomes[i].Reads
		if reads == nil || reads.Expect == nil {
			continue
		}
		if seen == nil { // nothing was executed, as after a change to a watched key
			seen = &command.ReadSet{Known: true}
		}
		keys := make([][]byte, 0, len(seen.Keys))
		for key := range seen.Keys {
			keys = append(keys, []byte(key))
		}
		reads.Reset()
		reads.Known = seen.Known
		reads.Expect(keys)
	}
}

// validate reports whether keys are unchanged since they were fetched, without locking them. All fetches precede all checks, so the
// keys then had their values at the same instant.
func (g *commitGroup) validate(keys [][]byte) (unchanged bool) {
	partitions, groups := workspace.ByPartition(g.router, keys)
	checks, requests := make([]*twophase.Check, len(partitions)), make([]twophase.Request, len(partitions))
	for i, p := range partitions {
		checks[i] = g.cache.Check(groups[p], g.now)
		requests[i] = checks[i].Request(p)
	}
	unchanged = true
	for i, r := range g.step(requests...) {
		same, ok := g.handleCheck(checks[i], r.Reply)
		if !ok {
			g.fail(r)
			return false
		}
		unchanged = unchanged && same
	}
	g.countChange(unchanged)
	return unchanged
}

func (g *commitGroup) countChange(unchanged bool) {
	if !unchanged {
		g.svc.countRetry(RetryChanged)
	}
}

// lock locks those keys that are not locked yet, and reports whether their cached records are current. If a lock is not granted, the
// group starts over.
func (g *commitGroup) lock(keys [][]byte) (granted, unchanged bool) {
	partitions, groups := workspace.ByPartition(g.router, slices.DeleteFunc(slices.Clone(keys), g.locks.Has))
	alone, yielded := g.locks.IsEmpty() && len(partitions) == 1, g.yielded
	g.yielded = false
	checks, requests := make([]*twophase.Check, len(partitions)), make([]twophase.Request, len(partitions))
	for i, p := range partitions {
		checks[i] = g.cache.Check(groups[p], g.now)
		requests[i] = g.locks.Lock(p, groups[p], checks[i], alone)
	}
	unchanged = true
	results := g.step(requests...)
	for i, r := range results {
		same, ok := g.handleCheck(checks[i], twophase.CheckReply(r.Reply))
		switch {
		case r.Status == twophase.Locked:
			g.yield(partitions, groups, results)
			return false, false
		case !ok && yielded && !r.IsFinal() && !g.svc.canRetry(g.deadline()):
			g.fail(twophase.Refusal(command.ErrLockTimeout)) // a busy leader may report that too late
			return false, false
		case !ok:
			g.fail(r)
			return false, false
		}
		unchanged = unchanged && same
	}
	g.countChange(unchanged)
	return true, unchanged
}

// yield releases all locks after other transactions had some of the requested keys. The next attempt waits for those of one partition.
func (g *commitGroup) yield(partitions []uint32, keys map[uint32][][]byte, results []twophase.Result) {
	g.svc.countRetry(RetryLocked)
	var refused [][]byte
	for i, p := range partitions {
		if results[i].Status == twophase.Locked {
			refused = append(refused, keys[p]...)
		}
	}
	gate := g.router.Partition(g.router.Slot(refused[0]))
	if g.moveGate(refused) {
		gate = g.lane.gate
	}
	g.gate, g.yielded = keys[gate], true
	g.restart()
}

func (g *commitGroup) handleCheck(check *twophase.Check, reply []byte) (unchanged, ok bool) {
	changed, now, ok := check.Changed(reply)
	if g.cache.Drop(changed...); len(changed) > 0 && g.lane.gated == 0 {
		g.moveGate(changed)
	}
	// An execution at a time long before the participant's would write keys that have already expired.
	isBackdated := now > max(g.now, g.svc.rt.Time.WallMillis())+maxClockLead
	g.now = max(g.now, now)
	return len(changed) == 0 && !isBackdated, ok
}

// commitResult commits the writes of an execution whose keys are all locked and unchanged. Even without writes it asks the primary, which
// knows whether recovery has taken a lock away.
func (g *commitGroup) commitResult(r *workspace.Result) {
	if slices.ContainsFunc(g.members, (*member).isAbandoned) {
		g.restart() // without those members
		return
	}
	commit, finishes := g.locks.Commit(r.Writes)
	r.Writes, r.Transfers = nil, nil // the steps have copies; see workspace.Memory
	if g.memory.Reserved() > growthWhenFull {
		g.cache = workspace.Cache{}
		defer func() { g.svc.recordsFreedAt.Store(g.svc.rt.Clock.Monotonic() + recordLifetime.Nanoseconds()) }()
	}
	if decision, _ := g.commit(commit, finishes); decision.Status == twophase.OK {
		g.succeed(r)
	} else {
		g.fail(decision)
	}
}

func (g *commitGroup) succeed(r *workspace.Result) {
	members, outcomes := g.members, r.Outcomes
	g.afterServed(func() {
		for i, m := range members {
			m.txn.complete(outcomes[i])
		}
	})
	for _, m := range g.members {
		g.finished = append(g.finished, m.laneKeys)
	}
	g.members = nil
}

// fail handles the result of a failed step, after which the transaction cannot commit.
func (g *commitGroup) fail(r twophase.Result) {
	if !r.IsFinal() {
		g.retry(r)
		return
	}
	g.restart()
	if len(g.members) > 1 {
		g.shrink(1) // find the call that is at fault
	} else {
		g.reject(r)
	}
}

// retry starts over after a pause, for the members that have time left.
func (g *commitGroup) retry(why twophase.Result) {
	g.restart()
	switch {
	case g.lastError.Status == twophase.Contended: // later attempts had too little time to tell more
	case why.Status == twophase.Contended, why.Status == twophase.Unavailable:
		g.lastError = why
	case why.Status == twophase.Unknown:
		g.lastError = twophase.Refusal(command.ClusterDown + " a partition did not respond in time: the command was not executed")
	}
	g.gate = nil // the partition may have split
	if g.dropExpired(); len(g.members) > 0 {
		g.backOff()
		g.router = g.svc.router.Keys()
	}
}

// restart releases all locks and begins a new transaction.
func (g *commitGroup) restart() {
	g.reportedAt.Store(0)
	g.release()
	age := uint64(0)
	if len(g.members) > 0 && !g.isExclusive() { // like a plan, an exclusive group locks the partitions in order
		age = g.members[0].age
	}
	g.router, g.locks = g.svc.router.Keys(), twophase.NewLockSet(g.svc.newID(), age, digestOf(g.svc.rt.ID))
}

// shrink returns all but the first n members to the lane.
func (g *commitGroup) shrink(n int) {
	if n < len(g.members) {
		g.svc.lanes.putBack(g.lane, g.members[n:])
		g.members, g.limit = g.members[:n:n], n
	}
}

func (g *commitGroup) remove(i int) *member {
	m := g.members[i]
	g.members, g.finished = slices.Delete(g.members, i, i+1), append(g.finished, m.laneKeys)
	return m
}

func (g *commitGroup) reject(r twophase.Result) {
	for len(g.members) > 0 {
		g.remove(0).txn.reject(r)
	}
}

// dropExpired answers the members that are abandoned, or have no time for another attempt.
func (g *commitGroup) dropExpired() {
	for i := 0; i < len(g.members); {
		switch m := g.members[i]; {
		case m.isAbandoned():
			g.remove(i).txn.refuse(command.ErrAbandoned)
		case g.svc.canRetry(m.txn.due.At()) && (g.retries == 0 || !m.txn.call.Client.IsDisconnected()):
			i++
		case g.lastError.Reply != nil:
			g.remove(i).txn.reject(g.lastError)
		default:
			g.remove(i).txn.refuse(command.ErrLockTimeout)
		}
	}
}

func (g *commitGroup) declaredKeys() (keys [][]byte) {
	seen := map[string]bool{}
	for _, m := range g.members {
		m.Spec.AnyKey(m.Args, func(key []byte) bool {
			if !seen[string(key)] {
				seen[string(key)], keys = true, append(keys, bytes.Clone(key))
			}
			return false
		})
	}
	return keys
}

// requester has no allowance, because the group reserves its own memory.
func (g *commitGroup) requester() *requester {
	from := &requester{onStandby: true, noTouch: true, hasReplies: true}
	for _, m := range g.members {
		from.onStandby, from.noTouch = from.onStandby && m.txn.call.OnStandby, from.noTouch && m.txn.call.NoTouch
		from.layoutChanges = m.txn.call.Layout.Changes // only a group of one locks whole partitions
		if o := m.txn.observer(); o != nil {
			from.observers = append(from.observers, o)
		}
	}
	return from
}
