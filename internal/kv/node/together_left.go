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
	// lockPatience is for how long a transaction over several partitions is left to the node that leads it.
	// Most take a few milliseconds; calls end after DefaultCallTimeout.
	lockPatience = 3 * time.Second
	// lostPatience is the same when there is no connection to that node.
	lostPatience = 300 * time.Millisecond
	// decisionMemory is for how long it is remembered how a transaction ended if nobody says that it can
	// be forgotten.
	decisionMemory = 24 * time.Hour
)

// unfinished is what there is to do about transactions over several partitions that somebody began: what
// can be forgotten, and those whose node does not go on. Leaders see to those with a part in their partition.
type unfinished struct {
	seen map[leftKey]int64 // since when there is something to see to, monotonic; keepHouse's

	mu      sync.Mutex
	forgets map[forgetKey][][]byte // IDs; guarded by mu
}

// leftKey names a part of a transaction.
type leftKey struct {
	partition uint32
	shelf     store.Shelf
	id        string
}

type forgetKey struct {
	partition uint32
	how       string
}

// forget has a partition forget a decision with the next look after the house.
func (u *unfinished) forget(partition uint32, how []byte, ids ...[]byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.forgets == nil {
		u.forgets = map[forgetKey][][]byte{}
	}
	k := forgetKey{partition, string(how)}
	u.forgets[k] = append(u.forgets[k], ids...)
}

// lookAfterTogether does what is to be done about such transactions.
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
				since = active // and again, if that does not help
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
		n.insist(k.partition, spec, args, now+clearingTime.Nanoseconds(), func([]byte) {}) // else it is found later
	}
}

// patienceWith is for how long a transaction is left to the node that leads it; "" is any.
func (n *Node) patienceWith(node string) time.Duration {
	if id := cluster.NodeID(node); id != "" && id != n.id && !n.transport.Linked(id) {
		return lostPatience
	}
	return lockPatience
}

// left is a part of a transaction that may be left over.
type left struct {
	leftKey
	node     string   // that leads it; "": unknown
	lock     [][]byte // the keys that are locked; nil: it is a decision
	decider  uint32
	decision command.Decision
	isOld    bool // the decision
}

// leftIn returns what transactions have left in the state of a replica. Decisions of before old, in
// milliseconds since the Unix epoch, can go.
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

// end ends a transaction whose node does not.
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
			if string(reply) == ":0\r\n" { // else the leader of that partition sees to it
				spec, args := command.Release(id, x.lock)
				n.insist(x.partition, spec, args, deadline, func([]byte) {})
			}
		})
	}
}

// carryOut has the other partitions do what is decided.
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
				return // it is tried again
			}
			if open--; open == 0 {
				n.together.forget(x.partition, command.KeepWord, []byte(x.id))
			}
		})
	}
}
