package node

import (
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/types/streams"
)

// blockingRead is an XREAD BLOCK in progress; see streams.Read. The client's node polls each partition that has one of
// the keys, and the first non-empty reply completes the command.
type readWait struct {
	node     *Node
	call     *command.Call
	read     *streams.Read
	until    int64 // monotonic
	spec     *command.Spec
	proto    uint8
	cluster  bool // the client follows redirections
	audience command.Audience

	mu   sync.Mutex
	over bool // the client has its reply
	open int  // polls in flight
}

func (n *Node) startRead(c *command.Call) {
	n.nowhere.Read(c, emptyStore, n.clock.WallMillis(), 0, 1, ring.Spread)
	if c.Out.IsError() { // invalid arguments, whatever the keys contain
		c.Finish()
		return
	}
	c.Out.Reset()
	w := &readWait{
		node: n, call: c, spec: c.Spec, proto: c.Out.Proto, cluster: c.Cluster, audience: c.Audience,
		read: streams.NewRead(c.Args), until: after(n.clock.Monotonic(), c.Spec.Pause(c.Args)),
	}
	last, args := w.read.Last()
	if last == nil {
		w.wait()
		return
	}
	w.ask(last, args, func(r *command.Reply) {
		if w.read.Learn(r.Buf) {
			w.wait()
		} else {
			w.finish(r.Buf)
		}
	})
}

// wait blocks the client. It must be called only after the start IDs are fixed, because another client that sees this
// one blocked may add an entry and expect it to be delivered.
func (w *readWait) wait() {
	w.call.Client.Block(func() { w.finish(nil) })
	w.look()
}

// readCurrent reads the entries that already exist, and starts polling if there are none.
func (w *readWait) look() {
	w.ask(w.spec, w.read.Now(), func(r *command.Reply) {
		if r.IsNull() {
			w.cluster = false // too late to redirect the client
			w.follow()
		} else {
			w.finish(r.Buf)
		}
	})
}

// send submits a read and calls then with the reply.
func (w *readWait) ask(spec *command.Spec, args [][]byte, then func(*command.Reply)) {
	cluster := w.cluster
	r := &chargedRead{node: w.node, then: then, isAbandoned: w.isOver}
	r.newCall = func() *command.Call {
		c := command.NewCall(spec, args, w.proto)
		c.Cluster, c.Audience = cluster, w.audience
		return c
	}
	r.start()
}

func (w *readWait) isOver() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.over
}

// follow long-polls the leaders for new entries: with one request if all keys share a partition, otherwise with one per
// key.
func (w *readWait) follow() {
	left := time.Duration(w.until - w.node.clock.Monotonic())
	if left <= 0 {
		w.finish(nil)
		return
	}
	v := w.node.view.Load()
	var questions [][]int
	partition, together := uint32(0), true
	for i, key := range w.read.Keys() {
		p := v.router.Partition(v.router.Slot(key))
		together = together && (i == 0 || p == partition)
		partition, questions = p, append(questions, []int{i})
	}
	if together {
		for _, q := range questions[1:] {
			questions[0] = append(questions[0], q...)
		}
		questions = questions[:1]
	}
	w.mu.Lock()
	w.open = len(questions)
	w.mu.Unlock()
	for _, keys := range questions {
		spec, args := w.read.Tail(left, keys)
		w.ask(spec, args, w.heard)
	}
}

// onReply handles the reply to a poll. If all polls come back empty, it starts new ones.
func (w *readWait) heard(r *command.Reply) {
	if !streams.IsNothing(r.Buf) {
		w.finish(r.Buf)
		return
	}
	w.mu.Lock()
	w.open--
	again := w.open == 0 && !w.over
	w.mu.Unlock()
	if again {
		w.follow()
	}
}

// finish completes the client's call, with a null array if reply is nil. Only the first call has an effect.
func (w *readWait) finish(reply []byte) {
	w.mu.Lock()
	first := !w.over
	w.over = true
	w.mu.Unlock()
	if !first {
		return
	}
	if reply == nil {
		nothing := command.Reply{Proto: w.proto}
		nothing.NullArray()
		reply = nothing.Buf
	}
	w.call.Client.Block(nil)
	w.call.Adopt(reply)
}
