package waiters

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A batch has each waiter at most once, and is built from an upper bound on the elements that a write adds. So a waiter can find nothing
// just before a blocked move in the same batch fills its key. It is then served in a later batch, and the write reserves the keys of the
// chain until then; see reservations.go.

// destination returns the key to which a move adds its element.
func (w *waiter) destination() []byte { return w.Call.Args[2] }

// cannotMove reports whether w is a move that fails, and takes no element, because only its destination has the wrong type.
func (s *Set) cannotMove(w *waiter) (fails bool) {
	if !w.isMove() {
		return false
	}
	now := s.leader.Now()
	s.leader.State().View(func(st *store.Store) {
		isWrong := func(key []byte) bool {
			it, ok := st.Head(key)
			return ok && !it.Expired(now) && it.Kind != store.List
		}
		fails = isWrong(w.destination()) && !isWrong(w.keys[0])
	})
	return fails
}

// countMove adds n to the number of blocked moves to a key.
func (x *index) countMove(destination []byte, n int) {
	key := string(destination)
	x.countLink(key, -1)
	if x.destinations[key] += n; x.destinations[key] == 0 {
		delete(x.destinations, key)
	}
	x.countLink(key, 1)
}

// countLink adds n to x.links if key is one of them.
func (x *index) countLink(key string, n int) {
	if x.destinations[key] > 0 && x.keys[key] != nil {
		x.links += n
	}
}

// followMoves appends the queues that elements can reach from the given ones through blocked moves. refills reports whether a queue other
// than the first feeds one of them. The moves of the first do not count: if a waiter before them has found nothing, so will they.
func (x *index) followMoves(queues []*waitQueue) (reached []*waitQueue, refills bool) {
	for i := 0; i < len(queues) && x.links > 0; i++ {
		if queues[i].moves == 0 {
			continue
		}
		for _, w := range queues[i].waiters {
			if !w.isMove() {
				continue
			}
			next := x.keys[string(w.destination())]
			refills = refills || next != nil && i > 0
			if next != nil && !slices.Contains(queues, next) {
				queues = append(queues, next)
			}
		}
	}
	return queues, refills
}

// chainKeys returns the keys to reserve for a write that adds up to maxElements to the pushed queues, or nil if one batch is sure to serve
// their waiters. That is so for a single element, for which each waiter directly follows the command that fills its key.
func (s *Set) chainKeys(pushed []*waitQueue, maxElements int) (keys []string) {
	if maxElements <= 1 {
		return nil
	}
	if reached, refills := s.followMoves(pushed); refills {
		for _, q := range reached {
			keys = append(keys, q.key)
		}
	}
	return keys
}

// missesMove reports whether w was proposed too early for the move that has caused a signal, and the key is reserved for its retry.
func (s *Set) missesMove(w *waiter, signal keySignal) bool {
	return w.state == waitProposed && w.triedAt < signal.movedAt && s.reserved[signal.queue.key].holdsChain()
}

// holdsChain reports whether r, which may be nil, includes the result of chainKeys.
func (r *reservation) holdsChain() bool { return r != nil && r.hasChain }
