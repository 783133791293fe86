package blocking

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A poll that is repeated after a whole batch misses the entries that the same batch trims or deletes. Polls for streams are therefore
// executed directly after the command that adds an entry. That needs no lease: the command is committed, and was not when the poll began.
//
// An entry that needs cold values is rolled back and applied again. Up to its first miss, an attempt passes through the same states as the
// last one will, so replies from that part remain valid. They must not be sent before other reads can see the entry.

// AwaitsStream implements replica.LongPolls.
func (svc *Service) AwaitsStream(partition uint32, key []byte) bool {
	svc.longPolls.mu.Lock()
	defer svc.longPolls.mu.Unlock()
	if h := svc.longPolls.partitions[partition]; h != nil {
		for req := range h.keys[string(key)] {
			if streams.IsTail(req.Call.Spec) {
				return true
			}
		}
	}
	return false
}

// ServeStreams implements replica.LongPolls. The polls stay parked with their replies, which are sent when they are woken.
func (svc *Service) ServeStreams(ctx *command.Context) {
	svc.longPolls.mu.Lock()
	defer svc.longPolls.mu.Unlock()
	h := svc.longPolls.partitions[ctx.Partition]
	if h == nil || ctx.Store.Access() != store.Writable {
		return
	}
	for _, key := range ctx.Appended {
		if _, served := h.served[key]; served {
			continue
		}
		all := true
		for _, req := range h.inOrder(h.keys[key]) {
			all = (!streams.IsTail(req.Call.Spec) || hasReply(req) || svc.readTail(ctx, req.Call)) && all
		}
		if all && len(h.keys[key]) > 0 {
			h.served[key] = struct{}{}
		}
	}
}

// readTail executes a poll, and reports whether it has a reply now. A long read is left for later, and one that misses for the entry's
// next attempt.
func (svc *Service) readTail(ctx *command.Context, c *command.Call) bool {
	read := func() { svc.contexts.Read(c, ctx.Store, ctx.Now, ctx.Partition, ctx.Partitions, ctx.Databases) }
	start := c.Out.Mark()
	c.Inline = true
	if l := ctx.Store.Tiering.Loads(); l != nil {
		l.Try(read)
	} else {
		read()
	}
	c.Inline, c.NeedsOffload, c.Locked, c.WrongPartition = false, false, false, false
	if ctx.Store.Tiering.Missed() || streams.IsEmptyTail(c.Out.Buf) {
		c.Out.Rewind(start)
	}
	return len(c.Out.Buf) > 0
}

func hasReply(req *replica.Request) bool {
	return streams.IsTail(req.Call.Spec) && len(req.Call.Out.Buf) > 0
}

// resume continues a poll that is no longer parked.
func (svc *Service) resume(req *replica.Request) {
	if hasReply(req) {
		if r := svc.replicas.Get(req.Partition); r != nil && r.State().Revision() >= req.Call.ReadAt.Revision {
			svc.router.OnReplicaOutcome(req, replica.Done)
			return
		}
		req.Call.Out.Reset() // its entry is waiting for cold values
	}
	svc.router.Execute(req)
}
