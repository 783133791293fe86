package waiters

import (
	"cmp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// waiter is a blocking command at the leader.
type waiter struct {
	*replica.Request
	keys     [][]byte     // awaited keys
	queues   []*waitQueue // one for each key
	state    waitState
	triedAt  uint64         // index.clock at the last attempt
	reader   streams.Reader // of a group read
	reported bool           // the host was told Waiting
	joinedAt uint64         // index.clock when it joined its queues
	hasTurn  bool           // it is the pop of a client that was called

	// Most commands wait for one key, and then need no further allocations.
	oneKey   [1][]byte
	oneQueue [1]*waitQueue
}

// waitState is the state of a waiter.
type waitState uint8

const (
	waitUnregistered waitState = iota // not in the index
	waitBlocked                       // until one of its keys is signaled
	waitReady                         // to be retried in the next batch
	waitProposed                      // proposed and not yet applied
	waitCalled                        // a watch that has been answered, and keeps its place until its client has taken its turn
	waitBehind                        // to be retried once the older waiters have had their turn
)

func newWaiter(req *replica.Request) *waiter {
	w := &waiter{Request: req}
	w.keys, w.queues = appendAwaitedKeys(w.oneKey[:0], req.Call), w.oneQueue[:0]
	if w.isGroupRead() {
		w.reader = streams.ReaderOf(req.Call.Args)
	}
	return w
}

// isGroupRead reports whether w waits for stream entries on behalf of a consumer group.
func (w *waiter) isGroupRead() bool { return w.Call.Spec.Awaits == store.Stream }

// isWatch reports whether w only watches its keys, for a client that pops with another command; see turns.go.
func (w *waiter) isWatch() bool { return w.Call.Spec.Flags&command.Internal != 0 }

// isMove reports whether w adds what it pops to another key of the partition.
func (w *waiter) isMove() bool { return w.Call.Spec.NonBlockingArgs != nil }

// wasSignaled reports whether one of w's keys was signaled since its last attempt.
func (w *waiter) wasSignaled() bool {
	return slices.ContainsFunc(w.queues, func(q *waitQueue) bool { return q.signaledAt > w.triedAt })
}

// compareWaiters orders waiters by priority, oldest first. Clients with a ticket have the same order in all partitions.
func compareWaiters(a, b *waiter) int {
	return cmp.Or(cmp.Compare(a.Wait.Start, b.Wait.Start),
		cmp.Compare(cmp.Or(a.Wait.Ticket, a.Wait.ID), cmp.Or(b.Wait.Ticket, b.Wait.ID)), cmp.Compare(a.Wait.ID, b.Wait.ID))
}

// index finds the waiters by priority, key and ID.
type index struct {
	all      []*waiter // in priority order
	keys     map[string]*waitQueue
	byID     map[uint64]*waiter
	grouped  int    // number of consumer group reads
	claiming int    // number of those that claim idle entries
	watches  int    // number of waiters with isWatch
	clock    uint64 // logical time of attempts and signals
	// destinations has the number of blocked moves to each key, and links is the number of those keys that have waiters.
	destinations map[string]int
	links        int
	// touched are the queues whose watches may have to be called.
	touched []*waitQueue
}

// waitQueue holds the commands blocked on one key.
type waitQueue struct {
	key        string
	waiters    []*waiter // in priority order
	signaledAt uint64    // index.clock when the key last may have received elements
	// groups has a subqueue for each reader of a stream.
	groups []*waitQueue
	reader streams.Reader

	watches, moves int // numbers of waiters with isWatch and isMove
	isTouched      bool
}

// find returns the waiter of a request, or nil if the request is not registered.
func (x *index) find(req *replica.Request) *waiter {
	if req.Wait != nil {
		if w := x.byID[req.Wait.ID]; w != nil && w.Request == req {
			return w
		}
	}
	return nil
}

func (x *index) add(w *waiter) {
	if x.keys == nil {
		x.keys, x.byID, x.destinations = map[string]*waitQueue{}, map[uint64]*waiter{}, map[string]int{}
	}
	x.clock++
	w.state, w.joinedAt = waitReady, x.clock
	x.all, x.byID[w.Wait.ID] = insert(x.all, w), w
	for _, key := range w.keys {
		q := x.queueFor(w, key)
		q.waiters = insert(remove(q.waiters, w), w) // it may name a key twice
		w.queues = append(w.queues, q)
	}
	x.count(w, 1)
}

// count adds n to the counters that include w.
func (x *index) count(w *waiter, n int) {
	if w.isGroupRead() {
		x.grouped += n
	}
	if w.reader.Claims {
		x.claiming += n
	}
	if w.isWatch() {
		x.watches += n
		w.queues[0].watches += n
	}
	if w.isMove() {
		w.queues[0].moves += n
		x.countMove(w.destination(), n)
	}
}

// touch schedules a queue for Set.offer.
func (x *index) touch(q *waitQueue) {
	if !q.isTouched {
		q.isTouched, x.touched = true, append(x.touched, q)
	}
}

// touchQueues touches those queues of w in which another waiter may have been waiting for w's turn to end.
func (x *index) touchQueues(w *waiter) {
	for _, q := range w.queues {
		if q.watches > 0 || w.state == waitBehind {
			x.touch(q)
		}
	}
}

func (x *index) remove(w *waiter) {
	if w.state == waitUnregistered {
		return
	}
	x.touchQueues(w)
	w.state = waitUnregistered
	x.all = remove(x.all, w)
	delete(x.byID, w.Wait.ID)
	for i, q := range w.queues {
		q.waiters = remove(q.waiters, w)
		x.pruneQueues(w.keys[i])
	}
	x.count(w, -1)
}

// queueFor returns the queue in which w waits for key, creating it if necessary.
func (x *index) queueFor(w *waiter, key []byte) *waitQueue {
	q := x.keys[string(key)]
	if q == nil {
		q = &waitQueue{key: string(key)}
		x.keys[q.key] = q
		x.countLink(q.key, 1)
	}
	if !w.isGroupRead() {
		return q
	}
	i := slices.IndexFunc(q.groups, func(g *waitQueue) bool { return g.reader == w.reader })
	if i < 0 {
		i, q.groups = len(q.groups), append(q.groups, &waitQueue{key: q.key, reader: w.reader})
	}
	return q.groups[i]
}

// pruneQueues deletes the empty queues of a key.
func (x *index) pruneQueues(key []byte) {
	q := x.keys[string(key)]
	if q == nil {
		return
	}
	q.groups = slices.DeleteFunc(q.groups, func(g *waitQueue) bool { return len(g.waiters) == 0 })
	if len(q.waiters) == 0 && len(q.groups) == 0 {
		x.countLink(q.key, -1)
		delete(x.keys, q.key)
	}
}

func insert(waiters []*waiter, w *waiter) []*waiter {
	i, _ := slices.BinarySearchFunc(waiters, w, compareWaiters)
	return slices.Insert(waiters, i, w)
}

func remove(waiters []*waiter, w *waiter) []*waiter {
	if i, found := slices.BinarySearchFunc(waiters, w, compareWaiters); found {
		return slices.Delete(waiters, i, i+1)
	}
	return waiters
}
