package node

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	// abandonedTxnTimeout is how long a cross-partition transaction is left to its coordinator before it is considered
	// abandoned. Most take a few milliseconds, and calls time out after DefaultCallTimeout.
	abandonedTxnTimeout = 3 * time.Second
	// disconnectedTxnTimeout replaces abandonedTxnTimeout if the coordinator is not connected.
	disconnectedTxnTimeout = 300 * time.Millisecond
	// commitRecordTTL is how long a transaction's outcome is kept if it is never deleted explicitly.
	commitRecordTTL = 24 * time.Hour
)

// txnRecovery is the state for deleting commit records and resolving abandoned cross-partition transactions. Each
// leader resolves the transactions that left locks or commit records in its partition.
type txnRecovery struct {
	seen map[pendingTxnKey]int64 // monotonic time first seen; owned by housekeeping

	mu       sync.Mutex
	cleanups map[cleanupKey][][]byte // transaction IDs; guarded by mu
}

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
func (u *txnRecovery) queueCleanup(partition uint32, how []byte, ids ...[]byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.cleanups == nil {
		u.cleanups = map[cleanupKey][][]byte{}
	}
	k := cleanupKey{partition, string(how)}
	u.cleanups[k] = append(u.cleanups[k], ids...)
}

// recoverTxns sends the queued cleanups and resolves abandoned transactions.
func (n *Node) recoverTxns(now int64) {
	n.flushRecordCleanups(now)
	seen := map[pendingTxnKey]int64{}
	active := now - n.stalls.elapsed() // a transaction that waits for a long command is not abandoned
	for _, r := range n.allReplicas() {
		if _, leading := r.Leadership(); !leading {
			continue
		}
		for _, x := range pendingTxns(r, n.clock.WallMillis()-commitRecordTTL.Milliseconds()) {
			since, known := n.txnRecovery.seen[x.pendingTxnKey]
			if !known {
				since = active
			}
			if active-since >= n.abandonTimeout(x.node).Nanoseconds() {
				since = active // retry after another timeout if this fails
				x.resolve(n, now+cleanupTimeout.Nanoseconds())
			}
			seen[x.pendingTxnKey] = since
		}
	}
	n.txnRecovery.seen = seen
}

func (n *Node) flushRecordCleanups(now int64) {
	n.txnRecovery.mu.Lock()
	forgets := n.txnRecovery.cleanups
	n.txnRecovery.cleanups = nil
	n.txnRecovery.mu.Unlock()
	for _, k := range slices.SortedFunc(maps.Keys(forgets), func(a, b cleanupKey) int {
		if a.partition != b.partition {
			return int(a.partition) - int(b.partition)
		}
		return len(a.mode) - len(b.mode)
	}) {
		spec, args := command.DeleteRecords([]byte(k.mode), forgets[k])
		n.sendIdempotent(k.partition, spec, args, now+cleanupTimeout.Nanoseconds(), func([]byte) {}) // on failure, a later pass finds the record
	}
}

// abandonTimeout returns how long a transaction is left to its coordinator node, which is "" if unknown.
func (n *Node) abandonTimeout(node string) time.Duration {
	if id := cluster.NodeID(node); id != "" && id != n.id && !n.transport.Linked(id) {
		return disconnectedTxnTimeout
	}
	return abandonedTxnTimeout
}

// pendingTxn is a transaction's locks or commit record in one partition, possibly abandoned.
type pendingTxn struct {
	pendingTxnKey
	node       string   // the coordinator; "" if unknown
	lockedKeys [][]byte // nil for a commit record
	primary    uint32
	decision   command.CommitRecord
	isExpired  bool // the commit record has outlived commitRecordTTL
}

// pendingTxns returns the locks and commit records in a replica. Records written before old, in Unix milliseconds, are
// marked as expired.
func pendingTxns(r *replica.Replica, old int64) (all []*pendingTxn) {
	st := r.Store()
	st.RLock()
	defer st.RUnlock()
	if st.MetadataCount(store.Transactions) == 0 && st.MetadataCount(store.CommitRecords) == 0 {
		return nil
	}
	locks := map[string]*pendingTxn{}
	for key, document := range st.AllMetadata(store.Transactions) {
		l, ok := command.ParseLock(document)
		if !ok {
			continue
		}
		x := locks[string(l.ID)]
		if x == nil {
			x = &pendingTxn{pendingTxnKey: pendingTxnKey{r.Partition(), store.Transactions, string(l.ID)}, node: l.Coordinator, primary: l.Primary}
			locks[x.id] = x
			all = append(all, x)
		}
		x.lockedKeys = append(x.lockedKeys, []byte(key))
	}
	for id, document := range st.AllMetadata(store.CommitRecords) {
		if d, ok := command.ParseCommitRecord(document); ok && (d.Status == command.TxnCommitted || d.Time < old) {
			all = append(all, &pendingTxn{pendingTxnKey: pendingTxnKey{r.Partition(), store.CommitRecords, id}, decision: d, isExpired: d.Time < old})
		}
	}
	return all
}

// resolve completes or aborts an abandoned transaction.
func (x *pendingTxn) resolve(n *Node, deadline int64) {
	id := []byte(x.id)
	switch {
	case x.isExpired:
		n.txnRecovery.queueCleanup(x.partition, command.DropRecord, id)
	case x.lockedKeys == nil:
		x.rollForward(n, deadline)
	default:
		spec, args := command.Resolve(id)
		n.sendIdempotent(x.primary, spec, args, deadline, func(reply []byte) {
			if string(reply) == ":0\r\n" { // aborted; if committed, the primary's leader rolls it forward
				spec, args := command.Release(id, x.lockedKeys)
				n.sendIdempotent(x.partition, spec, args, deadline, func([]byte) {})
			}
		})
	}
}

// rollForward applies a committed transaction to the remaining participants.
func (x *pendingTxn) rollForward(n *Node, deadline int64) {
	orders := x.decision.SecondaryCommands()
	var mu sync.Mutex
	open := len(orders)
	for _, args := range orders {
		spec := catalog.Commands.Executable(args)
		router := &n.view.Load().router
		slot, hasKey := uint16(0), false
		if spec != nil {
			slot, hasKey = router.KeySlot(&command.Call{Spec: spec, Args: args})
		}
		if !hasKey {
			n.logger.Error("this version cannot complete a cross-partition transaction", "partition", x.partition)
			return
		}
		n.sendIdempotent(router.Partition(slot), spec, args, deadline, func(reply []byte) {
			mu.Lock()
			defer mu.Unlock()
			if len(reply) == 0 || reply[0] == '-' {
				return // retried by a later pass
			}
			if open--; open == 0 {
				n.txnRecovery.queueCleanup(x.partition, command.KeepStatus, []byte(x.id))
			}
		})
	}
}
