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
	lockPatience = 3 * time.Second
	// disconnectedTxnTimeout replaces abandonedTxnTimeout if the coordinator is not connected.
	lostPatience = 300 * time.Millisecond
	// commitRecordTTL is how long a transaction's outcome is kept if it is never deleted explicitly.
	decisionMemory = 24 * time.Hour
)

// txnRecovery is the state for deleting commit records and resolving abandoned cross-partition transactions. Each
// leader resolves the transactions that left locks or commit records in its partition.
type unfinished struct {
	seen map[leftKey]int64 // monotonic time first seen; owned by housekeeping

	mu      sync.Mutex
	forgets map[forgetKey][][]byte // transaction IDs; guarded by mu
}

// pendingTxnKey identifies a transaction's locks or commit record in one partition.
type leftKey struct {
	partition uint32
	shelf     store.Shelf
	id        string
}

type forgetKey struct {
	partition uint32
	how       string
}

// queueCleanup queues commit records for cleanup on the next housekeeping tick.
func (u *unfinished) forget(partition uint32, how []byte, ids ...[]byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.forgets == nil {
		u.forgets = map[forgetKey][][]byte{}
	}
	k := forgetKey{partition, string(how)}
	u.forgets[k] = append(u.forgets[k], ids...)
}

// recoverTxns sends the queued cleanups and resolves abandoned transactions.
func (n *Node) lookAfterTogether(now int64) {
	n.sendForgets(now)
	seen := map[leftKey]int64{}
	active := now - n.stalls.elapsed() // a transaction that waits for a long command is not abandoned
	for _, r := range n.allReplicas() {
		if _, leading := r.Leadership(); !leading {
			continue
		}
		for _, x := range leftIn(r, n.clock.WallMillis()-decisionMemory.Milliseconds()) {
			since, known := n.together.seen[x.leftKey]
			if !known {
				since = active
			}
			if active-since >= n.patienceWith(x.node).Nanoseconds() {
				since = active // retry after another timeout if this fails
				x.end(n, now+clearingTime.Nanoseconds())
			}
			seen[x.leftKey] = since
		}
	}
	n.together.seen = seen
}

func (n *Node) sendForgets(now int64) {
	n.together.mu.Lock()
	forgets := n.together.forgets
	n.together.forgets = nil
	n.together.mu.Unlock()
	for _, k := range slices.SortedFunc(maps.Keys(forgets), func(a, b forgetKey) int {
		if a.partition != b.partition {
			return int(a.partition) - int(b.partition)
		}
		return len(a.how) - len(b.how)
	}) {
		spec, args := command.Forget([]byte(k.how), forgets[k])
		n.insist(k.partition, spec, args, now+clearingTime.Nanoseconds(), func([]byte) {}) // on failure, a later pass finds the record
	}
}

// abandonTimeout returns how long a transaction is left to its coordinator node, which is "" if unknown.
func (n *Node) patienceWith(node string) time.Duration {
	if id := cluster.NodeID(node); id != "" && id != n.id && !n.transport.Linked(id) {
		return lostPatience
	}
	return lockPatience
}

// pendingTxn is a transaction's locks or commit record in one partition, possibly abandoned.
type left struct {
	leftKey
	node     string   // the coordinator; "" if unknown
	lock     [][]byte // nil for a commit record
	decider  uint32
	decision command.Decision
	isOld    bool // the commit record has outlived commitRecordTTL
}

// pendingTxns returns the locks and commit records in a replica. Records written before old, in Unix milliseconds, are
// marked as expired.
func leftIn(r *replica.Replica, old int64) (all []*left) {
	st := r.Store()
	st.RLock()
	defer st.RUnlock()
	if st.Documents(store.Transactions) == 0 && st.Documents(store.Decisions) == 0 {
		return nil
	}
	locks := map[string]*left{}
	for key, document := range st.EachDocument(store.Transactions) {
		l, ok := command.ParseLock(document)
		if !ok {
			continue
		}
		x := locks[string(l.ID)]
		if x == nil {
			x = &left{leftKey: leftKey{r.Partition(), store.Transactions, string(l.ID)}, node: l.Node, decider: l.Decider}
			locks[x.id] = x
			all = append(all, x)
		}
		x.lock = append(x.lock, []byte(key))
	}
	for id, document := range st.EachDocument(store.Decisions) {
		if d, ok := command.ParseDecision(document); ok && (d.Kind == command.Decided || d.Time < old) {
			all = append(all, &left{leftKey: leftKey{r.Partition(), store.Decisions, id}, decision: d, isOld: d.Time < old})
		}
	}
	return all
}

// resolve completes or aborts an abandoned transaction.
func (x *left) end(n *Node, deadline int64) {
	id := []byte(x.id)
	switch {
	case x.isOld:
		n.together.forget(x.partition, command.DropWord, id)
	case x.lock == nil:
		x.carryOut(n, deadline)
	default:
		spec, args := command.Settle(id)
		n.insist(x.decider, spec, args, deadline, func(reply []byte) {
			if string(reply) == ":0\r\n" { // aborted; if committed, the primary's leader rolls it forward
				spec, args := command.Release(id, x.lock)
				n.insist(x.partition, spec, args, deadline, func([]byte) {})
			}
		})
	}
}

// rollForward applies a committed transaction to the remaining participants.
func (x *left) carryOut(n *Node, deadline int64) {
	orders := x.decision.Orders()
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
		n.insist(router.Partition(slot), spec, args, deadline, func(reply []byte) {
			mu.Lock()
			defer mu.Unlock()
			if len(reply) == 0 || reply[0] == '-' {
				return // retried by a later pass
			}
			if open--; open == 0 {
				n.together.forget(x.partition, command.KeepWord, []byte(x.id))
			}
		})
	}
}
