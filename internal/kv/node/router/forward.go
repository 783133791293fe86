package router

import (
	"bytes"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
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

// forward sends a call to the node that leads its partition.
func (r *Router) forward(leads *cluster.Leadership, req *replica.Request) {
	left := time.Duration(req.Deadline - r.rt.Clock.Monotonic())
	if left < time.Millisecond {
		r.handleOutcome(req, replica.NotExecuted)
		return
	}
	own, _ := req.Origin.(localWrite)
	args := req.Call.Args
	if req.Wait != nil {
		args = r.services.Blocking.ForwardArgs(req)
	} else if req.PollUntil != 0 { // a new leader that started the wait over would reply after the deadline
		args = req.Call.Spec.LongPoll.WithWait(args, time.Duration(req.PollUntil-r.rt.Clock.Monotonic()))
	}
	id, to := r.mux.NextID(), leads.Leader.Node
	request := transport.ForwardRequest{
		ID: id, Partition: req.Partition, Write: req.IsWrite(), ReadAny: req.Call.ReadAny || req.Call.OnStandby, First: own.first,
		Proto: req.Call.Out.Proto, Extent: req.Call.Extent, NoTouch: req.Call.NoTouch,
		Revisions: req.Call.Observer != nil || (req.Call.Ordered && !req.IsWrite()),
		Ordered:   req.Call.Ordered && req.IsWrite(),
		TimeoutMs: uint32(min(left.Milliseconds(), math.MaxUint32)), Args: args, LayoutChanges: uint32(req.Call.Layout.Changes),
		ReplyLimit: uint32(req.Call.ForwardLimit()),
	}
	if req.TakesRequestID() {
		r.setTargetTerm(leads.Term, req, &request)
	}
	if req.Wait != nil && req.Wait.Lost {
		markAsRetry(&request, &req.Wait.Attempts)
	}
	err := r.mux.Call(peer.Call{To: to, Caller: r, State: req, Deadline: &req.BaseDeadline}, &request)
	if err == nil {
		return
	}
	if errors.Is(err, transport.ErrTooLarge) {
		req.Call.Out.Error("ERR the command is too large to forward to the leader of its partition")
		r.handleOutcome(req, replica.Done)
		return
	}
	r.handleOutcome(req, replica.NotExecuted) // it was never sent
}

// handleForwarded executes a request from a node that believes this one to be the leader.
func (r *Router) handleForwarded(from cluster.NodeID, req *transport.ForwardRequest) {
	origin := remoteOrigin{from: from, id: req.ID, first: req.First}
	v := r.view.Load()
	var spec *command.Spec
	if len(req.Args) > 0 {
		spec = catalog.Commands.Executable(req.Args)
	}
	if v == nil || int(req.Partition) >= v.Map.Count() || spec == nil {
		r.replyToRemote(origin, nil, replica.NotExecuted)
		return
	}
	a := &remoteCall{origin: origin, call: command.Call{Spec: spec, Args: req.Args, Extent: req.Extent, Ordered: req.Ordered}}
	a.call.Out.Buf, a.call.Out.Proto, a.call.NoTouch = a.reply[:0], req.Proto, req.NoTouch
	a.call.Layout.Changes, a.call.OnStandby = int(req.LayoutChanges), req.ReadAny
	chargeForwarded(r.budget, a, req.ReplyLimit)
	c, now := &a.request, r.rt.Clock.Monotonic()
	*c = replica.Request{
		Call: &a.call, Partition: req.Partition, Origin: &a.origin, Peer: from, PeerID: req.ID, ReceivedAt: now,
		Deadline: now + (time.Duration(req.TimeoutMs) * time.Millisecond).Nanoseconds(),
	}
	if req.Revisions {
		c.Call.Observer = &a.record
		if spec.RunsUndeclaredScript(req.Args) {
			a.record.Reads = new(command.ReadSet)
		}
	}
	if c.IsWrite() && (v.Leaders.Leader(c.Partition) != r.rt.ID || !r.acceptTargetTerm(from, req, a)) {
		// A replica that has just lost leadership would queue the write. It must wait on the sender instead, which
		// notices if the client disconnects.
		r.handleOutcome(c, replica.NotExecuted)
		return
	}
	r.Execute(c)
}

// ExecuteFor executes a call that a service has received from another node, and sends the outcome as the reply to the
// request with the given ID. The call is rejected unless this node leads its partition.
func (r *Router) ExecuteFor(from cluster.NodeID, id uint64, req *replica.Request) {
	origin := &remoteOrigin{from: from, id: id}
	origin.charge(r.budget, new(command.Account), req.Call, false)
	req.Origin = origin
	req.Peer, req.PeerID = from, id
	req.ReceivedAt = r.rt.Clock.Monotonic()
	if r.Leader(req.Partition) != r.rt.ID {
		r.Reject(req)
		return
	}
	r.Execute(req)
}

// ForwardedBy returns the node that forwarded a call, or "" if it comes from a local client.
func ForwardedBy(req *replica.Request) cluster.NodeID {
	if o, ok := req.Origin.(*remoteOrigin); ok {
		return o.from
	}
	return ""
}

// replyToRemote sends the outcome of a forwarded call back to its sender.
func (r *Router) replyToRemote(o remoteOrigin, req *replica.Request, outcome replica.Outcome) {
	reply := &transport.ForwardReply{ID: o.id}
	switch outcome {
	case replica.Done:
		reply.Status, reply.Reply = transport.ForwardOK, req.Call.Out.Buf
		if seen, ok := req.Call.Observer.(*command.RevisionRecorder); ok {
			reply.Before, reply.Seen, reply.After = seen.Before, seen.Seen, seen.After
			reply.ReadSet = seen.Reads.Encode()
		}
		reply.Denials = req.Call.Out.Denials
		deferForwarded(r.budget, req.Call, reply)
	case replica.Unknown:
		reply.Status = transport.ForwardUnknown
	case replica.NotExecuted:
		reply.Status = transport.ForwardNotExecuted
		r.rejectedForwards.Add(1)
	}
	r.mux.AnnounceSize(o.from, o.id, len(reply.Reply))
	r.sendCharged(o, reply)
}

// OnReply implements peer.Caller. It handles the leader's reply to a forwarded call.
func (r *Router) OnReply(call peer.Call, reply *transport.ForwardReply) {
	req := call.State.(*replica.Request)
	switch reply.Status {
	case transport.ForwardOK:
		req.Call.Receive(req.Partition, reply.Reply)
		req.Call.Out.Denials = bytes.Clone(reply.Denials)
		if !req.IsWrite() {
			req.Call.ReadAt = command.Position{Known: true, Partition: req.Partition, Revision: reply.After}
		}
		if reads := req.Call.ReadSet(); reads != nil {
			reads.Decode(reply.ReadSet)
		}
		if w := req.Call.Observer; w != nil && reply.After > 0 {
			w.Executed(req.Partition, command.Revisions{Before: reply.Before, Seen: reply.Seen, After: reply.After})
		}
		r.handleOutcome(req, replica.Done)
	case transport.ForwardDeferred:
		size, _ := strconv.ParseInt(string(reply.Reply), 10, 64) // 0 if malformed; the call is retried anyway
		req.Call.Defer(req.Partition, size)
		r.handleOutcome(req, replica.Done)
	case transport.ForwardUnknown:
		r.forwardLost(req)
	default:
		r.handleOutcome(req, replica.NotExecuted)
	}
}

// OnLost implements peer.Caller.
func (r *Router) OnLost(call peer.Call) { r.forwardLost(call.State.(*replica.Request)) }

// forwardLost handles a forwarded call whose reply will never arrive. Reads can be retried, and so can writes with a
// request ID. Other writes have an unknown outcome.
func (r *Router) forwardLost(req *replica.Request) {
	switch {
	case !req.IsWrite():
		r.handleOutcome(req, replica.NotExecuted)
	case req.Forwarding != nil:
		req.Forwarding.MarkLost(r.rt.Clock.Monotonic())
		r.handleOutcome(req, replica.NotExecuted)
	default:
		r.handleOutcome(req, replica.Unknown)
	}
}

// sendBlockedNotice tells the client's node that its call is blocked here.
func (r *Router) sendBlockedNotice(o remoteOrigin, req *replica.Request) {
	r.mux.ReplyBlocked(o.from, o.id, strconv.AppendUint(nil, req.Wait.Since, 10))
}

// OnBlocked implements peer.BlockingCaller. It handles a leader's report that a call is blocked.
func (r *Router) OnBlocked(call peer.Call, body []byte) {
	req := call.State.(*replica.Request)
	since, err := strconv.ParseUint(string(body), 10, 64)
	if req.Wait == nil || err != nil {
		r.forwardLost(req)
		return
	}
	req.Wait.Since, req.Wait.Waited, req.Wait.Lost = since, true, false
	r.mux.KeepBlocked(call)
	r.services.Blocking.OnBlocked(req)
}
