package blocking

import (
	"bytes"
	"encoding/binary"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// A blocking command is forwarded and canceled with these internal requests:
//
//	RINGKV.WAIT header command [argument ...]
//	RINGKV.ENDWAIT id
//
//	 0    8       16     24      32      33
//	+----+-------+------+-------+-------+--------+
//	| id | began | left | since | flags | ticket |   header, little endian; see replica.Wait
//	+----+-------+------+-------+-------+--------+
//
//	left    remaining milliseconds, -1 for no timeout
//	flags   bit 0: it has blocked before, bit 1: a leader was lost, bit 2: a transaction follows
//	ticket  omitted if it is 0, which it is before batch format 6
//
// The leader reports that the call is blocked with an interim reply, whose body is the partition's revision.
const (
	waitRequest    = "RINGKV.WAIT"
	endWaitRequest = "RINGKV.ENDWAIT"

	waitHeader    = 33
	ticketSize    = 8
	waitedFlag    = 1 << 0
	lostFlag      = 1 << 1
	transactsFlag = 1 << 2
)

func appendWait(b []byte, w *replica.Wait, now int64) []byte {
	flags := byte(0)
	if w.Waited {
		flags |= waitedFlag
	}
	if w.Lost {
		flags |= lostFlag
	}
	if w.Transacts {
		flags |= transactsFlag
	}
	for _, n := range []uint64{w.ID, uint64(w.Start), uint64(w.Remaining(now)), w.Since} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	if b = append(b, flags); w.Ticket != 0 {
		b = binary.LittleEndian.AppendUint64(b, w.Ticket)
	}
	return b
}

func parseWait(b []byte, now int64) (*replica.Wait, bool) {
	ticket := uint64(0)
	if len(b) == waitHeader+ticketSize {
		ticket = binary.LittleEndian.Uint64(b[waitHeader:])
	} else if len(b) != waitHeader {
		return nil, false
	}
	number := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	flags, until := b[32], int64(math.MaxInt64)
	if left := int64(number(2)); left >= 0 && left < math.MaxInt64/int64(time.Millisecond) {
		until = addSaturating(now, time.Duration(left)*time.Millisecond)
	}
	return &replica.Wait{
		ID: number(0), Start: int64(number(1)), Until: until, Since: number(3),
		Waited: flags&waitedFlag != 0, Lost: flags&lostFlag != 0, Transacts: flags&transactsFlag != 0, Ticket: ticket,
	}, true
}

// ForwardArgs implements router.Blocking.
func (svc *Service) ForwardArgs(req *replica.Request) [][]byte {
	header := appendWait(make([]byte, 0, waitHeader+ticketSize), req.Wait, svc.rt.Clock.Monotonic())
	return append([][]byte{[]byte(waitRequest), header}, req.Call.Args...)
}

// sendUnblock makes a call that is blocked on a remote leader time out now. If the request is lost, the connection is
// reported as broken and the call is resent.
func (svc *Service) sendUnblock(leader cluster.NodeID, c *replica.Request) {
	req := svc.mux.NewRequest(svc.rt.CallTimeout, [][]byte{[]byte(endWaitRequest), binary.LittleEndian.AppendUint64(nil, c.Wait.ID)})
	req.Partition = c.Partition
	_ = svc.mux.Send(leader, req)
}

// hasPartition reports whether a peer's request names a partition that this node knows.
func (svc *Service) hasPartition(req *transport.ForwardRequest) bool {
	v := svc.router.View()
	return v != nil && int(req.Partition) < v.Map.Count()
}

// handleEndWait serves endWaitRequest.
func (svc *Service) handleEndWait(_ cluster.NodeID, req *transport.ForwardRequest) bool {
	if !svc.hasPartition(req) || len(req.Args) < 2 || len(req.Args[1]) != 8 {
		return false
	}
	svc.unblockLocal(req.Partition, binary.LittleEndian.Uint64(req.Args[1]))
	return true
}

// handleWait serves waitRequest.
func (svc *Service) handleWait(from cluster.NodeID, req *transport.ForwardRequest) bool {
	if !svc.hasPartition(req) || len(req.Args) < 3 {
		return false
	}
	w, ok := parseWait(req.Args[1], svc.rt.Clock.Monotonic())
	spec := catalog.Commands.Executable(req.Args[2:])
	if !ok || spec == nil || !spec.IsBlockingWrite() {
		return false
	}
	if req.RetryOf != 0 {
		w.Attempts.Term, w.Attempts.Age = req.Term, router.RetryAge(req)
	}
	args := make([][]byte, len(req.Args)-2) // copy: the call may block for days, and the buffer is shared
	for i, a := range req.Args[2:] {
		args[i] = bytes.Clone(a)
	}
	c := &replica.Request{
		Call: command.NewCall(spec, args, req.Proto), Partition: req.Partition,
		Deadline: addSaturating(w.Until, svc.rt.CallTimeout), Wait: w,
	}
	c.Call.Extent = req.Extent
	svc.router.ExecuteFor(from, req.ID, c)
	return true
}
