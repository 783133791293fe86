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
type blockingRead struct {
	node     *Node
	call     *command.Call
	read     *streams.BlockingRead
	until    int64 // monotonic
	spec     *command.Spec
	proto    uint8
	cluster  bool // the client follows redirections
	audience command.Listener

	mu       sync.Mutex
	finished bool // the client has its reply
	pending  int  // polls in flight
}

func (n *Node) startBlockingRead(c *command.Call) {
	n.validator.Read(c, emptyStore, n.clock.WallMillis(), 0, 1, ring.Spread)
	if c.Out.IsError() { // invalid arguments, whatever the keys contain
		c.Finish()
		return
	}
	c.Out.Reset()
	w := &blockingRead{
		node: n, call: c, spec: c.Spec, proto: c.Out.Proto, cluster: c.Cluster, audience: c.Listener,
		read: streams.NewBlockingRead(c.Args), until: addSaturating(n.clock.Monotonic(), c.Spec.BlockTimeout(c.Args)),
	}
	last, args := w.read.LastIDsCommand()
	if last == nil {
		w.wait()
		return
	}
	w.send(last, args, func(r *command.Reply) {
		if w.read.SetLastIDs(r.Buf) {
			w.wait()
		} else {
			w.finish(r.Buf)
		}
	})
}

// wait blocks the client. It must be called only after the start IDs are fixed, because another client that sees this
// one blocked may add an entry and expect it to be delivered.
func (w *blockingRead) wait() {
	w.call.Client.Block(func() { w.finish(nil) })
	w.readCurrent()
}

// readCurrent reads the entries that already exist, and starts polling if there are none.
func (w *blockingRead) readCurrent() {
	w.send(w.spec, w.read.NonblockingArgs(), func(r *command.Reply) {
		if r.IsNull() {
			w.cluster = false // too late to redirect the client
			w.follow()
		} else {
			w.finish(r.Buf)
		}
	})
}

// send submits a read and calls then with the reply.
func (w *blockingRead) send(spec *command.Spec, args [][]byte, then func(*command.Reply)) {
	cluster := w.cluster
	r := &chargedRead{node: w.node, done: then, isAbandoned: w.isFinished}
	r.newCall = func() *command.Call {
		c := command.NewCall(spec, args, w.proto)
		c.Cluster, c.Listener = cluster, w.audience
		return c
	}
	r.start()
}

func (w *blockingRead) isFinished() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.finished
}

// follow long-polls the leaders for new entries: with one request if all keys share a partition, otherwise with one per
// key.
func (w *blockingRead) follow() {
	left := time.Duration(w.until - w.node.clock.Monotonic())
	if left <= 0 {
		w.finish(nil)
		return
	}
	v := w.node.view.Load()
	var groups [][]int
	partition, samePartition := uint32(0), true
	for i, key := range w.read.Keys() {
		p := v.router.Partition(v.router.Slot(key))
		samePartition = samePartition && (i == 0 || p == partition)
		partition, groups = p, append(groups, []int{i})
	}
	if samePartition {
		for _, q := range groups[1:] {
			groups[0] = append(groups[0], q...)
		}
		groups = groups[:1]
	}
	w.mu.Lock()
	w.pending = len(groups)
	w.mu.Unlock()
	for _, keys := range groups {
		spec, args := w.read.TailCommand(left, keys)
		w.send(spec, args, w.onReply)
	}
}

// onReply handles the reply to a poll. If all polls come back empty, it starts new ones.
func (w *blockingRead) onReply(r *command.Reply) {
	if !streams.IsEmptyTail(r.Buf) {
		w.finish(r.Buf)
		return
	}
	w.mu.Lock()
	w.pending--
	again := w.pending == 0 && !w.finished
	w.mu.Unlock()
	if again {
		w.follow()
	}
}

// finish completes the client's call, with a null array if reply is nil. Only the first call has an effect.
func (w *blockingRead) finish(reply []byte) {
	w.mu.Lock()
	first := !w.finished
	w.finished = true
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
