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

// A blocking command is forwarded and canceled with these internal requests:
//
//	RINGKV.WAIT header command [argument ...]
//	RINGKV.ENDWAIT id
//
//	 0    8       16     24      32
//	+----+-------+------+-------+-------+
//	| id | began | left | since | flags |   header, little endian; see replica.Wait
//	+----+-------+------+-------+-------+
//
//	left   remaining milliseconds, -1 for no timeout
//	flags  bit 0: it has blocked before, bit 1: a leader was lost
//
// The leader reports that the call is blocked with an unsolicited reply, whose ID is the request ID with waitingBit
// flipped and whose body is the partition's revision. The real reply follows when the command completes, possibly days
// later.
const (
	waitRequest    = "RINGKV.WAIT"
	endWaitRequest = "RINGKV.ENDWAIT"

	waitHeader = 33
	waitedFlag = 1 << 0
	lostFlag   = 1 << 1

	waitingBit = 1 << 62
)

// blockedCheckInterval is how often calls that are blocked on other nodes are checked if no leader has changed.
const blockedCheckInterval = time.Second

func appendWait(b []byte, w *replica.Wait, now int64) []byte {
	flags := byte(0)
	if w.Waited {
		flags |= waitedFlag
	}
	if w.Lost {
		flags |= lostFlag
	}
	for _, n := range []uint64{w.ID, uint64(w.Start), uint64(w.Remaining(now)), w.Since} {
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
		until = addSaturating(now, time.Duration(left)*time.Millisecond)
	}
	return &replica.Wait{
		ID: number(0), Start: int64(number(1)), Until: until, Since: number(3),
		Waited: flags&waitedFlag != 0, Lost: flags&lostFlag != 0,
	}, true
}

// waitArgs returns the arguments of the request that forwards a blocking command.
func (n *Node) waitArgs(c *replica.Request) [][]byte {
	header := appendWait(make([]byte, 0, waitHeader), c.Wait, n.clock.Monotonic())
	return append([][]byte{[]byte(waitRequest), header}, c.Call.Args...)
}

// sendUnblock makes a call that is blocked on a remote leader time out now. If the request is lost, the connection is
// reported as broken and the call is resent.
func (n *Node) sendUnblock(leader cluster.NodeID, c *replica.Request) {
	_ = n.transport.SendForward(leader, &transport.ForwardRequest{
		ID: n.forwards.nextID(), Partition: c.Partition, Proto: 2, TimeoutMs: uint32(n.callTimeout.Milliseconds()),
		Args: [][]byte{[]byte(endWaitRequest), binary.LittleEndian.AppendUint64(nil, c.Wait.ID)},
	})
}

// handleBlockingRequest handles RINGKV.WAIT and RINGKV.ENDWAIT. It returns false for any other request.
func (n *Node) handleBlockingRequest(from cluster.NodeID, req *transport.ForwardRequest) bool {
	v := n.view.Load()
	if v == nil || int(req.Partition) >= v.m.Count() || len(req.Args) < 2 {
		return false
	}
	if string(req.Args[0]) == endWaitRequest && len(req.Args[1]) == 8 {
		n.unblockLocal(req.Partition, binary.LittleEndian.Uint64(req.Args[1]))
		return true
	}
	if string(req.Args[0]) != waitRequest || len(req.Args) < 3 {
		return false
	}
	w, ok := parseWait(req.Args[1], n.clock.Monotonic())
	spec := catalog.Commands.Executable(req.Args[2:])
	if !ok || spec == nil || !spec.IsBlockingWrite() {
		return false
	}
	args := make([][]byte, len(req.Args)-2) // copy: the call may block for days, and the buffer is shared
	for i, a := range req.Args[2:] {
		args[i] = bytes.Clone(a)
	}
	c := &replica.Request{
		Call: command.NewCall(spec, args, req.Proto), Partition: req.Partition, Origin: &remoteOrigin{from: from, id: req.ID},
		Deadline: addSaturating(w.Until, n.callTimeout), Wait: w,
	}
	c.Call.Splits = req.Splits
	if v.routing.leader(c.Partition) != n.id {
		n.handleOutcome(c, replica.NotExecuted)
	} else {
		n.execute(c)
	}
	return true
}

// sendBlockedNotice tells the client's node that its call is blocked here.
func (n *Node) sendBlockedNotice(o remoteOrigin, c *replica.Request) {
	n.transport.SendForwardReply(o.from, &transport.ForwardReply{
		ID: o.id ^ waitingBit, Status: transport.ForwardOK, Reply: strconv.AppendUint(nil, c.Wait.Since, 10),
	})
}

// handleBlockedNotice handles a leader's notice that a call is blocked. It returns false for any other reply.
func (n *Node) handleBlockedNotice(reply *transport.ForwardReply) bool {
	id := reply.ID ^ waitingBit
	f, ok := n.forwards.take(id)
	if !ok {
		return false
	}
	since, err := strconv.ParseUint(string(reply.Reply), 10, 64)
	if w := f.request.Wait; w != nil && err == nil {
		w.Since, w.Waited, w.Lost = since, true, false
		n.blockedForwards.put(id, f)
		n.markBlocked(f.request)
	}
	return true
}

// checkBlockedForwards resends calls that are blocked on a former leader, and ends those whose deadline has passed.
func (n *Node) checkBlockedForwards(now int64) {
	if now < n.nextBlockedCheck && !n.leadersChanged.Swap(false) {
		return
	}
	n.nextBlockedCheck = now + blockedCheckInterval.Nanoseconds()
	v := n.view.Load()
	for _, f := range n.blockedForwards.takeAll(func(f forwarded) bool {
		leader := v.routing.leader(f.request.Partition)
		return f.request.Deadline <= now || leader != "" && leader != f.to
	}) {
		n.forwardLost(f)
	}
}

// releasePeerWaiters releases the calls of a disconnected peer that are blocked here. The peer resends them if it is
// alive.
func (n *Node) releasePeerWaiters(s *shard, to cluster.NodeID) {
	for _, r := range s.inOrder {
		r.ReturnWaits(func(c *replica.Request) bool {
			o, ok := c.Origin.(*remoteOrigin)
			return ok && o.from == to
		})
	}
}
