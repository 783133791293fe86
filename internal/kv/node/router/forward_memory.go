package router

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// A forwarded read carries the maximum reply size that its sender has memory for. If the reply is larger, or the leader
// has no memory for it, the leader returns only the size, and the sender retries after reserving that much. The limit
// reserves nothing, so the sender also defers a reply that no longer fits when it arrives.

const (
	// queuedReplyBytes is how much memory the replies to other nodes may hold before long ones are deferred. It keeps the
	// transport's queue from filling up, which would drop the replies to writes.
	queuedReplyBytes = 32 << 20
	// shortReplyBytes is the size up to which a reply is not counted while it is in that queue.
	shortReplyBytes = 16 << 10
)

// chargeForwarded charges the reply to a forwarded call to the budget. Internal reads have no limit and are not
// charged, because they bound their own replies.
func chargeForwarded(b *budget.Budget, a *remoteCall, replyLimit uint32) {
	if replyLimit == 0 && !a.call.Spec.IsWrite() {
		return
	}
	a.origin.charge(b, &a.account, &a.call, replyLimit > 0)
	if replyLimit > 0 && b.UsedFor(budget.Forwarded) < queuedReplyBytes {
		a.account.Window = 2 * int64(replyLimit)
	}
}

// charge charges the reply to a call to a new account, until that reply has been sent.
func (o *remoteOrigin) charge(b *budget.Budget, account *command.Account, call *command.Call, repeatable bool) {
	account.Init(b, budget.Forwarded)
	o.account = account
	call.Charge(account, repeatable)
	call.Allowance().WillCopy()
}

// deferForwarded turns reply into a ForwardDeferred reply if the call was deferred.
func deferForwarded(b *budget.Budget, c *command.Call, reply *transport.ForwardReply) {
	size, need, deferred := c.Deferred()
	switch {
	case !deferred:
	case size > command.MaxReplyBytes, need <= b.Capacity():
		reply.Status, reply.Reply = transport.ForwardDeferred, strconv.AppendInt(nil, size, 10)
	default:
		b.CountRefusal() // it can never fit; the call's reply is already an error
	}
}

// sendCharged sends a reply, and keeps a long one charged to the budget until it has left the transport's queue.
func (r *Router) sendCharged(o remoteOrigin, reply *transport.ForwardReply) {
	if size := int64(len(reply.Reply)); size > shortReplyBytes {
		var paid int64
		if o.account != nil {
			paid, reply.Immutable = o.account.Detach(size), true // its call has ended, and nothing reuses the buffer
		}
		r.budget.Add(budget.Forwarded, size-paid)
		reply.OnRelease = func() { r.budget.Add(budget.Forwarded, -size) }
	}
	r.mux.SendReply(o.from, reply)
	if reply.OnRelease != nil {
		reply.OnRelease()
	}
	if o.account != nil {
		o.account.Close()
	}
}

var _ peer.StreamingCaller = (*Router)(nil)

// ReplyReader implements peer.StreamingCaller.
func (r *Router) ReplyReader(call peer.Call, size int) transport.ReplyReader {
	read, fits := call.State.(*replica.Request).Call.ReplyReader(size)
	if !fits {
		return transport.DeferReply
	}
	return read
}
