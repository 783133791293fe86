package blocking

import (
	"bytes"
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
	partial  bool // each of them covers only some of the keys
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

// follow long-polls the leaders for new entries: with one request if all keys share a partition, otherwise with one per
// key.
func (b *blockingRead) follow() {
	left := time.Duration(b.until - b.service.rt.Clock.Monotonic())
	if left <= 0 {
		b.finish(nil)
		return
	}
	v := b.service.router.View()
	var groups [][]int
	partition, samePartition := uint32(0), true
	for i, key := range b.read.Keys() {
		p := v.Keys.Partition(v.Keys.Slot(v.Keys.Databases.Convert(key)))
		samePartition = samePartition && (i == 0 || p == partition)
		partition, groups = p, append(groups, []int{i})
	}
	if samePartition {
		for _, q := range groups[1:] {
			groups[0] = append(groups[0], q...)
		}
		groups = groups[:1]
	}
	b.mu.Lock()
	b.pending, b.partial = len(groups), len(groups) > 1
	b.mu.Unlock()
	for _, keys := range groups {
		spec, args := b.read.TailCommand(left, keys)
		spec, args = spec.Convert(args, v.Keys.Databases, false)
		b.send(spec, args, b.onReply)
	}
}

// onReply handles the reply to a poll. If all polls come back empty, it starts new ones.
func (b *blockingRead) onReply(r *command.Reply) {
	if !streams.IsEmptyTail(r.Buf) && !command.IsLayoutError(r.Buf) {
		b.onEntries(r.Buf)
		return
	}
	b.mu.Lock()
	b.pending--
	again := b.pending == 0 && !b.finished
	b.mu.Unlock()
	if again {
		b.follow()
	}
}

// onEntries handles a poll's entries or error.
func (b *blockingRead) onEntries(polled []byte) {
	b.mu.Lock()
	partial, first := b.partial, !b.woken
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
