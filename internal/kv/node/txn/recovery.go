package txn

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// abandonedTxnTimeout is how long a cross-partition transaction is left to its coordinator before it is considered
	// abandoned. Most take a few milliseconds, and calls time out after node.DefaultCallTimeout.
	abandonedTxnTimeout = 3 * time.Second
	// disconnectedTxnTimeout replaces abandonedTxnTimeout if the coordinator is not connected.
	disconnectedTxnTimeout = 300 * time.Millisecond
	// commitRecordTTL is how long a transaction's outcome is kept if it is never deleted explicitly.
	commitRecordTTL = 24 * time.Hour
	// A scan visits every lock, so the next one waits for scanPausePerLock for each, up to maxScanPause.
	scanPausePerLock = 20 * time.Microsecond
	maxScanPause     = 2 * time.Second
	// The commit records that await their deletion may take a queuedRecordsShare-th of the memory limit, within these bounds.
	queuedRecordsShare                 = 64
	minQueuedRecords, maxQueuedRecords = 64 << 10, 1 << 20
)

// recovery is the state for deleting commit records and resolving abandoned cross-partition transactions. Each
// leader resolves the transactions that left locks or commit records in its partition.
type recovery struct {
	seen     map[pendingTxnKey]sighting // owned by housekeeping
	nextScan int64                      // monotonic; owned by housekeeping

	queuedBytes atomic.Int64                            // see dropRecord
	stranded    atomic.Pointer[[]cluster.StrandedLocks] // as of the last scan

	mu       sync.Mutex
	cleanups map[cleanupKey][][]byte // transaction IDs; guarded by mu
}

// sighting is when a transaction was first seen, and since when it counts as abandoned. The times omit long commands.
type sighting struct{ first, since int64 }

// pendingTxnKey identifies a transaction's locks or commit record in one partition.
type pendingTxnKey struct {
	partition uint32
	namespace store.Namespace
	id        string
}

type cleanupKey struct {
	partition uint32
	mode      string
}

// queueCleanup queues commit records for cleanup on the next housekeeping tick.
func (r *recovery) queueCleanup(partition uint32, how []byte, ids ...[]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cleanups == nil {
		r.cleanups = map[cleanupKey][][]byte{}
	}
	k := cleanupKey{partition, string(how)}
	r.cleanups[k] = append(r.cleanups[k], ids...)
}

// dropRecord queues the deletion of a finished transaction's commit record, which has the data of the other participants. If the queued
// records would take much memory, or displace much of a cache, it does not wait for the next tick.
func (s *Service) dropRecord(commit twophase.Request, id []byte) {
	s.recovery.queueCleanup(commit.Partition, twophase.DropRecord, id)
	bytes := s.recovery.queuedBytes.Add(int64(batch.CommandSize(commit.Args)))
	if bytes < minQueuedRecords {
		return
	}
	if limit := s.ledger.Usage().Limit; bytes > maxQueuedRecords || limit > 0 && bytes > limit/queuedRecordsShare {
		s.flushRecordCleanups(func() {})
	}
}

// recoverAbandoned sends the queued cleanups and resolves abandoned transactions.
func (s *Service) recoverAbandoned(now int64) {
	s.flushRecordCleanups(func() {})
	if now < s.recovery.nextScan {
		return
	}
	seen, locks := map[pendingTxnKey]sighting{}, 0
	var stranded []cluster.StrandedLocks
	active := now - s.stalls.InCommands() // a transaction that waits for a long command is not abandoned
	for _, r := range s.replicas.All() {
		if _, leading := r.Leadership(); !leading {
			continue
		}
		var pending []*pendingTxn
		old := s.rt.Time.WallMillis() - commitRecordTTL.Milliseconds()
		r.State().View(func(st *store.Store) { pending = pendingTxnsIn(st, r.Partition(), old) })
		for _, x := range pending {
			at, known := s.recovery.seen[x.pendingTxnKey]
			if !known {
				at = sighting{first: active, since: active}
				if x.decision.IsEpoch() { // many calls wait for its keys, and its sequencer loses no reply to recovery
					at.since -= (abandonedTxnTimeout - disconnectedTxnTimeout).Nanoseconds()
				}
			}
			if x.isStranded(time.Duration(active - at.first)) {
				stranded = x.addTo(stranded)
			}
			if active-at.since >= s.abandonTimeout(x).Nanoseconds() {
				at.since = active // retry after another timeout if this fails
				x.resolve(s)
			}
			seen[x.pendingTxnKey] = at
			locks += len(x.lockedKeys)
		}
	}
	s.recovery.stranded.Store(&stranded)
	s.recovery.seen, s.recovery.nextScan = seen, now+min(time.Duration(locks)*scanPausePerLock, maxScanPause).Nanoseconds()
}

// flushRecordCleanups sends the queued cleanups, and calls then when they have ended. If one fails, a later pass finds the record.
func (s *Service) flushRecordCleanups(then func()) {
	s.recovery.queuedBytes.Store(0)
	s.recovery.mu.Lock()
	forgets := s.recovery.cleanups
	s.recovery.cleanups = nil
	s.recovery.mu.Unlock()
	var requests []twophase.Request
	for _, k := range slices.SortedFunc(maps.Keys(forgets), func(a, b cleanupKey) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.mode, b.mode))
	}) {
		requests = append(requests, twophase.DeleteRecords(k.partition, []byte(k.mode), forgets[k]))
	}
	s.sendAll(&requester{repeats: true}, requests, s.cleanupDeadline(), func([]twophase.Result) { then() })
}

// abandonTimeout returns how long a transaction is left to its coordinator.
func (s *Service) abandonTimeout(x *pendingTxn) time.Duration {
	id, isDeposed := cluster.NodeID(x.node), false
	for _, m := range s.router.Map().Members {
		if digestOf(m.ID) == x.node {
			// Only an epoch has a digest and no age. An election shows sooner than a silent connection that its sequencer has failed.
			id, isDeposed = m.ID, x.age == 0 && s.router.Leader(x.primary) != m.ID
		}
	}
	if isDeposed || id != "" && id != s.rt.ID && !s.peers.Linked(id) {
		return disconnectedTxnTimeout
	}
	return abandonedTxnTimeout
}

// digestOf returns what stands for a node's ID in the locks of a workspace or an epoch. The ID would be a third of each log entry.
func digestOf(id cluster.NodeID) string {
	digest := fnv.New64a()
	_, _ = digest.Write([]byte(id))
	return string(digest.Sum(nil))
}

// pendingTxn is a transaction's locks or commit record in one partition, possibly abandoned.
type pendingTxn struct {
	pendingTxnKey
	node       string   // as command.Lock.Coordinator; "" if unknown
	age        uint64   // as in command.Lock
	lockedKeys [][]byte // nil for a commit record
	primary    uint32
	decision   twophase.CommitRecord
	isExpired  bool // the commit record has outlived commitRecordTTL
}

// pendingTxnsIn returns the locks and commit records of a partition. Records written before old, in Unix milliseconds, are expired.
func pendingTxnsIn(st *store.Store, partition uint32, old int64) (all []*pendingTxn) {
	if st.MetadataCount(store.Transactions) == 0 && st.MetadataCount(store.CommitRecords) == 0 {
		return nil
	}
	locks := map[string]*pendingTxn{}
	for key, encoded := range st.AllMetadata(store.Transactions) {
		l, ok := command.ParseLock(encoded)
		if !ok {
			continue
		}
		x := locks[string(l.ID)]
		if x == nil {
			name := pendingTxnKey{partition, store.Transactions, string(l.ID)}
			x = &pendingTxn{pendingTxnKey: name, node: l.Coordinator, age: l.Age, primary: l.Primary}
			locks[x.id] = x
			all = append(all, x)
		}
		x.lockedKeys = append(x.lockedKeys, []byte(key))
	}
	for id, encoded := range st.AllMetadata(store.CommitRecords) {
		if d, ok := twophase.ParseCommitRecord(encoded); ok && (d.Status == twophase.TxnCommitted || d.Time < old) {
			key := pendingTxnKey{partition, store.CommitRecords, id}
			all = append(all, &pendingTxn{pendingTxnKey: key, decision: d, isExpired: d.Time < old})
		}
	}
	return all
}

// resolve completes or aborts an abandoned transaction.
func (x *pendingTxn) resolve(s *Service) {
	id := []byte(x.id)
	// A participant that has been unavailable since the commit would abort its part without the record.
	mayBeNeeded := x.decision.Status == twophase.TxnCommitted && len(x.decision.SecondaryCommands()) > 0
	switch {
	case x.isExpired && !mayBeNeeded:
		s.recovery.queueCleanup(x.partition, twophase.DropRecord, id)
	case x.lockedKeys == nil:
		x.rollForward(s)
	default:
		for i, key := range x.lockedKeys {
			if ring.IsWholePartitionKey(key) { // the name of the lock lacks the extent, which a request must have
				x.lockedKeys[i] = s.router.Keys().PartitionLockKey(x.partition)
			}
		}
		s.cleanUp(twophase.Resolve(x.primary, id), func(r twophase.Result) {
			if r.Status == twophase.Aborted { // if it has committed, the primary's leader rolls it forward
				s.cleanUp(twophase.Release(x.partition, id, x.lockedKeys), ignore)
			}
		})
	}
}

// rollForward applies a committed transaction to the remaining participants. If that fails, a later pass tries again.
func (x *pendingTxn) rollForward(s *Service) {
	var finishes []twophase.Request
	for _, args := range x.decision.SecondaryCommands() {
		spec, router := catalog.Commands.Executable(args), s.router.Keys()
		slot, hasKey := uint16(0), false
		if spec != nil {
			slot, hasKey = router.KeySlot(&command.Call{Spec: spec, Args: args})
		}
		if !hasKey {
			s.rt.Logger.Error("this version cannot complete a cross-partition transaction", "partition", x.partition)
			return
		}
		finishes = append(finishes, twophase.Request{Partition: router.Partition(slot), Spec: spec, Args: args})
	}
	keep := twophase.KeepStatus
	if x.decision.IsEpoch() {
		keep = twophase.KeepReply
	}
	// A participant splits or merges only after it has finished. Until the record is old, this node's routing may be outdated instead.
	isPending := func(r twophase.Result) bool { return r.HasFailed() && (!x.isExpired || r.Status != twophase.Paused) }
	s.sendAll(&requester{repeats: true}, finishes, s.cleanupDeadline(), func(results []twophase.Result) {
		if len(results) > 0 && !slices.ContainsFunc(results, isPending) {
			s.recovery.queueCleanup(x.partition, keep, []byte(x.id))
		}
	})
}
