package node

import (
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// remoteOrigin marks a request that another node forwarded.
type remoteOrigin struct {
	from  cluster.NodeID
	id    uint64
	first bool // the sender had no earlier write to the partition in flight
	// account is charged for the reply; it may be nil.
	account *command.Account
}

// remoteCall holds the leader's state for a forwarded call in one allocation.
type remoteCall struct {
	request replica.Request
	call    command.Call // has no waiter: it ends in replyToRemote
	origin  remoteOrigin
	sent    replica.Forwarding
	record  command.RevisionRecorder
	account command.Account
	reply   [24]byte
}

// forwarded is a call in flight to another node.
type forwarded struct {
	request *replica.Request
	to      cluster.NodeID
}

// forward sends a call to the node that leads its partition.
func (n *Node) forward(leads *cluster.Leadership, c *replica.Request) {
	left := time.Duration(c.Deadline - n.clock.Monotonic())
	if left < time.Millisecond {
		n.handleOutcome(c, replica.NotExecuted)
		return
	}
	own, _ := c.Origin.(localWrite)
	args := c.Call.Args
	if c.Wait != nil {
		args = n.waitArgs(c)
	}
	id, to, format := n.forwards.nextID(), leads.Leader.Node, n.view.Load().m.Format()
	request := transport.ForwardRequest{
		ID: id, Partition: c.Partition, Write: c.IsWrite(), ReadAny: c.Call.ReadAny, First: own.first, Proto: c.Call.Out.Proto, Splits: c.Call.Splits,
		Revisions: (c.Call.Observer != nil || c.Call.Ordered && !c.IsWrite()) && format >= formats.Revisions,
		Ordered:   c.Call.Ordered && c.IsWrite() && format >= formats.OrderedPipelines,
		TimeoutMs: uint32(min(left.Milliseconds(), math.MaxUint32)), Args: args,
	}
	if c.IsWrite() && c.Wait == nil && !isPriority(c) && format >= formats.RequestIDs {
		n.setTargetTerm(leads.Term, c, &request)
	}
	if format >= formats.ReplyLimits {
		request.ReplyLimit = uint32(c.Call.ForwardLimit())
	}
	n.forwards.put(id, forwarded{request: c, to: to})
	err := n.transport.SendForward(to, &request)
	if err == nil {
		return
	}
	if _, ok := n.forwards.take(id); !ok {
		return
	}
	if errors.Is(err, transport.ErrTooLarge) {
		c.Call.Out.Error("ERR the command is too large to forward to the leader of its partition")
		n.handleOutcome(c, replica.Done)
		return
	}
	n.handleOutcome(c, replica.NotExecuted) // it was never sent
}

// Forward implements transport.Handler. It executes a request from a node that believes this one to be the leader.
func (n *Node) Forward(from cluster.NodeID, req *transport.ForwardRequest) {
	origin := remoteOrigin{from: from, id: req.ID, first: req.First}
	v := n.view.Load()
	var spec *command.Spec
	if len(req.Args) > 0 {
		spec = catalog.Commands.Executable(req.Args)
	}
	if spec == nil && (n.handlePubSubRequest(from, req) || n.handleUsersRequest(from, req) || n.handleBlockingRequest(from, req)) {
		return
	}
	if v == nil || int(req.Partition) >= v.m.Count() || spec == nil {
		n.replyToRemote(origin, nil, replica.NotExecuted)
		return
	}
	a := &remoteCall{origin: origin, call: command.Call{Spec: spec, Args: req.Args, Splits: req.Splits, Ordered: req.Ordered}}
	a.call.Out.Buf, a.call.Out.Proto = a.reply[:0], req.Proto
	chargeForwarded(n.budget, a, req.ReplyLimit)
	c := &a.request
	*c = replica.Request{
		Call: &a.call, Partition: req.Partition, Origin: &a.origin, Peer: from,
		Deadline: n.clock.Monotonic() + (time.Duration(req.TimeoutMs) * time.Millisecond).Nanoseconds(),
	}
	if req.Revisions {
		c.Call.Observer = &a.record
		if v.m.Format() >= formats.ReadSets && spec.RunsUndeclaredScript(req.Args) {
			a.record.Reads = new(command.ReadSet)
		}
	}
	if c.IsWrite() && (v.routing.leader(c.Partition) != n.id || !n.acceptTargetTerm(from, req, a)) {
		// A replica that has just lost leadership would queue the write. It must wait on the sender instead, which
		// notices if the client disconnects.
		n.handleOutcome(c, replica.NotExecuted)
		return
	}
	n.execute(c)
}

// replyToRemote sends the outcome of a forwarded call back to its sender.
func (n *Node) replyToRemote(o remoteOrigin, c *replica.Request, outcome replica.Outcome) {
	reply := &transport.ForwardReply{ID: o.id}
	switch outcome {
	case replica.Done:
		reply.Status, reply.Reply = transport.ForwardOK, c.Call.Out.Buf
		if seen, ok := c.Call.Observer.(*command.RevisionRecorder); ok {
			reply.Before, reply.Seen, reply.After = seen.Before, seen.Seen, seen.After
			reply.ReadSet = seen.Reads.Encode()
		}
		deferForwarded(n.budget, c.Call, reply)
	case replica.Unknown:
		reply.Status = transport.ForwardUnknown
	case replica.NotExecuted:
		reply.Status = transport.ForwardNotExecuted
		n.rejectedForwards.Add(1)
	}
	if size := len(reply.Reply); size >= announceThreshold {
		n.transport.SendForwardReply(o.from, announcement(o.id, size))
	}
	n.sendCharged(o, reply)
}

// ForwardReply implements transport.Handler.
func (n *Node) ForwardReply(from cluster.NodeID, reply *transport.ForwardReply) {
	f, ok := n.forwards.take(reply.ID)
	if !ok {
		f, ok = n.blockedForwards.take(reply.ID)
	}
	if !ok {
		if !n.stalls.receive(reply) && !n.admission.receive(string(from), reply) &&
			!n.handlePubSubReply(from, reply) && !n.handleUsersReply(from, reply) && !n.handleBlockedNotice(reply) {
			n.forwards.extendForAnnounced(reply) // a size announcement, or a reply to an abandoned call
		}
		return
	}
	switch reply.Status {
	case transport.ForwardOK:
		f.request.Call.Receive(f.request.Partition, reply.Reply)
		if !f.request.IsWrite() {
			f.request.Call.ReadAt = command.Position{Known: true, Partition: f.request.Partition, Revision: reply.After}
		}
		if reads := f.request.Call.ReadSet(); reads != nil {
			reads.Decode(reply.ReadSet)
		}
		if w := f.request.Call.Observer; w != nil && reply.After > 0 {
			w.Executed(f.request.Partition, command.Revisions{Before: reply.Before, Seen: reply.Seen, After: reply.After})
		}
		n.handleOutcome(f.request, replica.Done)
	case transport.ForwardDeferred:
		size, _ := strconv.ParseInt(string(reply.Reply), 10, 64) // 0 if malformed; the call is retried anyway
		f.request.Call.Defer(f.request.Partition, size)
		n.handleOutcome(f.request, replica.Done)
	case transport.ForwardUnknown:
		n.forwardLost(f)
	default:
		n.handleOutcome(f.request, replica.NotExecuted)
	}
}

// forwardLost handles a forwarded call whose reply will never arrive. Reads can be retried, and so can writes with a
// request ID. Other writes have an unknown outcome.
func (n *Node) forwardLost(f forwarded) {
	switch c := f.request; {
	case !c.IsWrite():
		n.handleOutcome(c, replica.NotExecuted)
	case c.Forwarding != nil:
		c.Forwarding.MarkLost(n.clock.Monotonic())
		n.handleOutcome(c, replica.NotExecuted)
	default:
		n.handleOutcome(c, replica.Unknown)
	}
}
