package blocking

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
)

// blockingRead is an XREAD BLOCK in progress; see streams.Read. The client's node polls each partition that has one of
// the keys. After the first non-empty reply, it reads all keys again, because a transaction may have added entries to several.
type blockingRead struct {
	service  *Service
	call     *command.Call
	read     *streams.BlockingRead
	until    int64 // monotonic
	spec     *command.Spec
	proto    uint8
	cluster  bool // the client follows redirections
	listener command.Listener

	mu       sync.Mutex
	finished bool // the client has its reply
	pending  int  // polls in flight
	woken    bool // one of them has found entries
}

func (svc *Service) startBlockingRead(c *command.Call) {
	svc.validate(c, svc.rt.Time.WallMillis())
	if c.Out.IsError() { // invalid arguments, whatever the keys contain
		c.Finish()
		return
	}
	c.Out.Reset()
	w := &blockingRead{
		service: svc, call: c, spec: c.Spec, proto: c.Out.Proto, cluster: c.Cluster, listener: c.Listener,
		read: streams.NewBlockingRead(c.Args), until: addSaturating(svc.rt.Clock.Monotonic(), c.Spec.BlockTimeout(c.Args)),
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

// wait reads the existing entries, and blocks the client if there are none. The start IDs must be fixed, because another client that
// sees this one blocked may add an entry and expect it to be delivered.
func (b *blockingRead) wait() {
	client := b.call.Client
	var hasRead atomic.Bool
	client.PrepareToBlock(func() {
		if hasRead.Load() || !client.IsDisconnected() { // a client that has closed its sending side still gets the existing entries
			b.finish(nil)
		}
	})
	b.send(b.spec, b.read.NonblockingArgs(), func(r *command.Reply) {
		if hasRead.Store(true); !r.IsNull() || client.IsDisconnected() {
			b.finish(r.Buf)
			return
		}
		b.cluster = false // too late to redirect the client
		b.follow()
		b.confirmBlocked()
	})
}

// send submits a read and calls then with the reply.
func (b *blockingRead) send(spec *command.Spec, args [][]byte, then func(*command.Reply)) {
	cluster := b.cluster
	r := &chargedRead{service: b.service, done: then, isAbandoned: b.isFinished}
	r.newCall = func() *command.Call {
		c := command.NewCall(spec, args, b.proto)
		c.Cluster, c.Listener, c.Atomic = cluster, b.listener, !cluster && spec.IsAtomicOnRequest(args)
		b.service.router.Adapt(c)
		return c
	}
	r.start()
}

func (b *blockingRead) confirmBlocked() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.finished {
		b.call.Client.ConfirmBlocked()
	}
}

func (b *blockingRead) isFinished() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.finished
}

// follow long-polls the leaders for new entries of all keys.
func (b *blockingRead) follow() {
	all := make([]int, len(b.read.Keys()))
	for i := range all {
		all[i] = i
	}
	b.poll(all, 0)
}

// poll polls the keys with the given indexes: with one request if they share a partition, otherwise with one per key. The requests replace
// the given number of others.
func (b *blockingRead) poll(indexes []int, replaced int) {
	left := time.Duration(b.until - b.service.rt.Clock.Monotonic())
	if left <= 0 {
		b.finish(nil)
		return
	}
	v, keys := b.service.router.View(), b.read.Keys()
	partitionOf := func(i int) uint32 { return v.Keys.Partition(v.Keys.Slot(v.Keys.Databases.Convert(keys[i]))) }
	groups := [][]int{indexes}
	if slices.ContainsFunc(indexes, func(i int) bool { return partitionOf(i) != partitionOf(indexes[0]) }) {
		groups = slices.Collect(slices.Chunk(indexes, 1))
	}
	b.mu.Lock()
	b.pending += len(groups) - replaced
	b.mu.Unlock()
	for _, group := range groups {
		spec, args := b.read.TailCommand(left, group)
		spec, args = spec.Convert(args, v.Keys.Databases, false)
		b.send(spec, args, func(r *command.Reply) { b.onReply(group, r) })
	}
}

// onReply handles the reply to the poll of some keys. If all polls come back empty, it starts new ones.
func (b *blockingRead) onReply(indexes []int, r *command.Reply) {
	switch {
	case b.isFinished():
	case command.IsLayoutError(r.Buf): // the other keys may have stayed, and their polls then continue
		b.poll(indexes, 1)
	case !streams.IsEmptyTail(r.Buf):
		b.onEntries(r.Buf, len(indexes) < len(b.read.Keys()))
	default:
		b.mu.Lock()
		b.pending--
		again := b.pending == 0
		b.mu.Unlock()
		if again {
			b.follow()
		}
	}
}

// onEntries handles a poll's entries or error. partial is set if it covers only some of the keys.
func (b *blockingRead) onEntries(polled []byte, partial bool) {
	b.mu.Lock()
	first := !b.woken
	b.woken = true
	b.mu.Unlock()
	switch {
	case !first:
	case !partial || polled[0] == '-':
		b.finish(polled)
	default:
		// The other partitions keep a transaction's keys locked until it has changed them, so this read sees all of its entries.
		polled = bytes.Clone(polled)
		b.send(b.spec, b.read.NewEntriesArgs(), func(r *command.Reply) {
			if !streams.Includes(r.Buf, polled) { // the entries have been deleted since, or a partition is unavailable
				b.finish(polled)
			} else {
				b.finish(r.Buf)
			}
		})
	}
}

// finish completes the client's call, with a null array if reply is nil. Only the first call has an effect.
func (b *blockingRead) finish(reply []byte) {
	b.mu.Lock()
	first := !b.finished
	b.finished = true
	b.mu.Unlock()
	if !first {
		return
	}
	if reply == nil {
		nothing := command.Reply{Proto: b.proto}
		nothing.NullArray()
		reply = nothing.Buf
	}
	b.call.Client.Block(nil)
	b.call.Adopt(reply)
}
