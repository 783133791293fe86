package node

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/transport"
)

// A call that may wait goes to another node as a request that names no command:
//
//	RINGKV.WAIT header command [argument ...]
//	RINGKV.ENDWAIT id
//
//	 0    8       16     24      32
//	+----+-------+------+-------+-------+
//	| id | began | left | since | flags |   header, little endian; see replica.Wait
//	+----+-------+------+-------+-------+
//
//	left   milliseconds, -1 without an end
//	flags  bit 0: it has waited before, bit 1: a leader was lost
//
// The leader says that it waits with a reply to a request that was never sent, whose ID is that of
// the request but for one bit, and whose text is the partition's revision. The reply to the
// request itself follows when there is one, be it after days.
const (
	waitRequest    = "RINGKV.WAIT"
	endWaitRequest = "RINGKV.ENDWAIT"

	waitHeader = 33
	waitedFlag = 1 << 0
	lostFlag   = 1 << 1

	waitingBit = 1 << 62
)

// lookAway is how often a node looks whether the leaders at which its calls wait still lead, if it has not heard of others.
const lookAway = time.Second

func appendWait(b []byte, w *replica.Wait, now int64) []byte {
	flags := byte(0)
	if w.Waited {
		flags |= waitedFlag
	}
	if w.Lost {
		flags |= lostFlag
	}
	for _, n := range []uint64{w.ID, uint64(w.Began), uint64(w.Left(now)), w.Since} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return append(b, flags)
}

func parseWait(b []byte, now int64) (*replica.Wait, bool) {
	if len(b) != waitHeader {
		return nil, false
	}
	number := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	flags, until := b[32], int64(math.MaxInt64)
	if left := int64(number(2)); left >= 0 && left < math.MaxInt64/int64(time.Millisecond) {
		until = after(now, time.Duration(left)*time.Millisecond)
	}
	return &replica.Wait{
		ID: number(0), Began: int64(number(1)), Until: until, Since: number(3),
		Waited: flags&waitedFlag != 0, Lost: flags&lostFlag != 0,
	}, true
}

// waitArgs are the arguments by which a call that may wait is forwarded.
func (n *Node) waitArgs(c *replica.Request) [][]byte {
	header := appendWait(make([]byte, 0, waitHeader), c.Wait, n.clock.Monotonic())
	return append([][]byte{[]byte(waitRequest), header}, c.Call.Args...)
}

// sendEndWait ends the time of a call at the leader where it waits. If that does not arrive, the
// node hears that the connection broke, and asks anew.
func (n *Node) sendEndWait(leader cluster.NodeID, c *replica.Request) {
	_ = n.transport.SendForward(leader, &transport.ForwardRequest{
		ID: n.forwards.number(), Partition: c.Partition, Proto: 2, TimeoutMs: uint32(n.callTimeout.Milliseconds()),
		Args: [][]byte{[]byte(endWaitRequest), binary.LittleEndian.AppendUint64(nil, c.Wait.ID)},
	})
}

// hearWait takes a request about a call that may wait, and tells whether it is one.
func (n *Node) hearWait(from cluster.NodeID, req *transport.ForwardRequest) bool {
	v := n.view.Load()
	if v == nil || int(req.Partition) >= v.m.Count() || len(req.Args) < 2 {
		return false
	}
	if string(req.Args[0]) == endWaitRequest && len(req.Args[1]) == 8 {
		n.endWaitHere(req.Partition, binary.LittleEndian.Uint64(req.Args[1]))
		return true
	}
	if string(req.Args[0]) != waitRequest || len(req.Args) < 3 {
		return false
	}
	w, ok := parseWait(req.Args[1], n.clock.Monotonic())
	spec := catalog.Commands.Executable(req.Args[2:])
	if !ok || spec == nil || !spec.AwaitsElements() {
		return false
	}
	args := make([][]byte, len(req.Args)-2) // it may stay for days, and others came in the same memory
	for i, a := range req.Args[2:] {
		args[i] = bytes.Clone(a)
	}
	c := &replica.Request{
		Call: command.NewCall(spec, args, req.Proto), Partition: req.Partition, Origin: &remoteOrigin{from: from, id: req.ID},
		Deadline: after(w.Until, n.callTimeout), Wait: w,
	}
	c.Call.Splits = req.Splits
	if v.routing.leader(c.Partition) != n.id {
		n.settle(c, replica.NotExecuted)
	} else {
		n.execute(c)
	}
	return true
}

// tellWaiting says that a call waits here, to the node that has its client.
func (n *Node) tellWaiting(o remoteOrigin, c *replica.Request) {
	n.transport.SendForwardReply(o.from, &transport.ForwardReply{
		ID: o.id ^ waitingBit, Status: transport.ForwardOK, Reply: strconv.AppendUint(nil, c.Wait.Since, 10),
	})
}

// heardOfWait takes what a leader tells of a call that waits there, and tells whether it is that.
func (n *Node) heardOfWait(reply *transport.ForwardReply) bool {
	id := reply.ID ^ waitingBit
	f, ok := n.forwards.take(id)
	if !ok {
		return false
	}
	since, err := strconv.ParseUint(string(reply.Reply), 10, 64)
	if w := f.request.Wait; w != nil && err == nil {
		w.Since, w.Waited, w.Lost = since, true, false
		n.away.put(id, f)
		n.blocks(f.request)
	}
	return true
}

// lookAfterAway asks anew for calls that wait where nobody leads any more, and ends those that were
// not answered in time.
func (n *Node) lookAfterAway(now int64) {
	if now < n.nextAway && !n.newLeaders.Swap(false) {
		return
	}
	n.nextAway = now + lookAway.Nanoseconds()
	v := n.view.Load()
	for _, f := range n.away.takeAll(func(f forwarded) bool {
		leader := v.routing.leader(f.request.Partition)
		return f.request.Deadline <= now || leader != "" && leader != f.to
	}) {
		n.forwardLost(f)
	}
}

// returnWaits gives the calls of a node back that wait here, when the connection to it broke: it
// asks anew if it lives.
func (n *Node) returnWaits(s *shard, to cluster.NodeID) {
	for _, r := range s.inOrder {
		r.ReturnWaits(func(c *replica.Request) bool {
			o, ok := c.Origin.(*remoteOrigin)
			return ok && o.from == to
		})
	}
}
