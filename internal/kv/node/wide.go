package node

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// wideWrites keeps the order of the writes of one Submit where some of them are transactions over several
// partitions, which take more than one step: a later write of the same key waits until all of those are
// answered, and so does whatever follows it in turn, by key or on its connection.
// Those of the next Submit come later anyway.
type wideWrites struct {
	node *Node

	mu      sync.Mutex
	open    int                      // transactions that are not answered, and the Submit itself until it has seen all its calls
	keys    map[string]struct{}      // of them, and of those behind them
	clients map[*command.Client]bool // of those behind them
	behind  []*command.Call
}

// noteWide notes that such a write begins, and returns what is to be called when it is answered.
func (b *batch) noteWide(c *command.Call) (answered func()) {
	if b.coming <= 1 {
		return func() {} // nothing follows
	}
	if b.wide == nil {
		b.wide = &wideWrites{node: b.node, open: 1, keys: map[string]struct{}{}, clients: map[*command.Client]bool{}}
	}
	w := b.wide
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open++
	w.add(c)
	return w.answered
}

func (w *wideWrites) add(c *command.Call) {
	c.Spec.AnyKey(c.Args, func(key []byte) bool {
		w.keys[string(key)] = struct{}{}
		return false
	})
}

// follows tells whether a call has to wait, and sees to it that it is submitted then.
func (w *wideWrites) follows(c *command.Call) bool {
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
	w.behind = append(w.behind, c)
	return true
}

func (w *wideWrites) answered() {
	w.mu.Lock()
	w.open--
	var next []*command.Call
	if w.open == 0 {
		next, w.behind = w.behind, nil
	}
	w.mu.Unlock()
	if len(next) > 0 {
		w.node.Submit(next)
	}
}
