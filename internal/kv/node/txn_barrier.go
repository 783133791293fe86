package node

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// txnBarrier preserves the order of the writes in one Submit call when some are cross-partition transactions, which
// take several steps. A later write to one of their keys is deferred until all of the transactions have completed, and
// so is any write that depends on a deferred one by key or connection. Writes in the next Submit call are ordered later
// anyway.
type txnBarrier struct {
	node *Node

	mu       sync.Mutex
	pending  int                      // running transactions, plus one until Submit has seen all its calls
	keys     map[string]struct{}      // keys of the transactions and deferred writes
	clients  map[*command.Client]bool // clients with deferred writes
	deferred []*command.Call
}

// addToBarrier registers a cross-partition write, and returns the function to call when it completes.
func (b *batch) addToBarrier(c *command.Call) (answered func()) {
	if b.remaining <= 1 {
		return func() {} // no calls follow
	}
	if b.barrier == nil {
		b.barrier = &txnBarrier{node: b.node, pending: 1, keys: map[string]struct{}{}, clients: map[*command.Client]bool{}}
	}
	w := b.barrier
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending++
	w.add(c)
	return w.release
}

func (w *txnBarrier) add(c *command.Call) {
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		w.keys[string(key)] = struct{}{}
		return false
	})
}

// deferIfDependent defers c until the barrier is released if it depends on an earlier write, and reports whether it
// did.
func (w *txnBarrier) deferIfDependent(c *command.Call) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	sharesKey := c.Spec.AnyKey(c.Args, func(key []byte) bool {
		_, known := w.keys[string(key)]
		return known
	})
	if !c.Spec.IsWrite() || !sharesKey && !(c.Ordered && w.clients[c.Client]) {
		return false
	}
	w.add(c)
	w.clients[c.Client] = true
	w.deferred = append(w.deferred, c)
	return true
}

func (w *txnBarrier) release() {
	w.mu.Lock()
	w.pending--
	var next []*command.Call
	if w.pending == 0 {
		next, w.deferred = w.deferred, nil
	}
	w.mu.Unlock()
	if len(next) > 0 {
		w.node.Submit(next)
	}
}
