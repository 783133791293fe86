package replica

import (
	"math"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
)

// Outcome is the result of submitting a request.
type Outcome uint8

// The outcomes.
const (
	// Done means that the command was executed and the reply is set.
	Done Outcome = iota
	// NotExecuted means that the command was not executed and never will be.
	NotExecuted
	// Unknown means that the command may have been executed, or may be later.
	Unknown
	// Waiting means that a blocking command is now blocked at this replica. A final outcome follows.
	Waiting
)

// Request is a command call with its routing state.
type Request struct {
	Call      *command.Call
	Partition uint32
	// Deadline is the monotonic time at which the caller stops waiting.
	Deadline int64
	// BaseDeadline is for the host's use. It is the first Deadline minus the stall time of the partition until then; see ExtendedDeadline.
	BaseDeadline int64
	// Waited is set if the request was delayed because its partition had no known leader.
	Waited bool
	// Origin, Sequence and LastNode, the node that the request was last sent to, are for the host's use.
	Origin   any
	Sequence uint64
	LastNode cluster.NodeID
	// Peer is the node that forwarded the call; empty if its client is connected to this one.
	Peer cluster.NodeID
	// PeerID is the ID of the request with which another node has sent the call, or 0.
	PeerID uint64
	// ReceivedAt is the monotonic time at which the call arrived from Peer.
	ReceivedAt int64
	// PollUntil is the monotonic time until which the host may hold a long poll that has no result yet. For a
	// forwarded read, it is 0 until the read has run once.
	PollUntil int64
	// Wait is set for a blocking command.
	Wait *Wait
	// Forwarding is set for a write that was forwarded from or to another node, or may have to be; see identifyOwnWrites.
	Forwarding *Forwarding
	// Published is set if a script in the call published messages. The host receives them before Finish.
	Published bool
	// Reserves is set if keys were reserved for the clients that the write may wake. Its outcome then goes to Waiters.Finish.
	Reserves bool
	// ParkedAt is when a write first had to wait for a lock or a reserved key, in Unix milliseconds.
	ParkedAt int64
	// Delay is for the Gate's use. It tracks how long the write has waited for capacity.
	Delay capacity.Delay
}

// IsWrite reports whether the command goes through the log.
func (r *Request) IsWrite() bool { return r.Call.Spec.IsWrite() }

// ExtendedDeadline returns the deadline once the node has counted the given stall time. Deadline itself lacks the stalls during which
// the request was not in a replica.
func (r *Request) ExtendedDeadline(stalled int64) int64 {
	return max(r.Deadline, min(r.BaseDeadline, math.MaxInt64-stalled)+stalled)
}

// ExtendDeadlines adds by nanoseconds to the deadlines of requests, some of which may be nil.
func ExtendDeadlines(requests []*Request, by int64) {
	for _, req := range requests {
		// A blocking command has the timeout that its client chose, but cannot report that it found nothing while its keys are locked.
		if req != nil && (req.Wait == nil || req.ParkedAt != 0) {
			req.Deadline = min(req.Deadline, math.MaxInt64-by) + by
		}
	}
}

// expirySample is about the number of calls that mayHaveExpired checks.
const expirySample = 4096

// mayHaveExpired reports whether a sample of the calls has one whose deadline has passed. The sample depends on the time.
func mayHaveExpired(calls []*Request, now int64) bool {
	const scatter = 0x9e3779b97f4a7c15 // so that regular ticks do not repeat a sample
	stride := len(calls)/expirySample + 1
	for i := int(uint64(now) * scatter >> 32 % uint64(stride)); i < len(calls); i += stride {
		if calls[i].Deadline <= now {
			return true
		}
	}
	return false
}

// TakeExpired removes and returns the calls whose deadline has passed. If there are very many, it may leave a few for a later call,
// because an overloaded replica cannot afford to scan them all in every tick.
func TakeExpired(calls *[]*Request, now int64) []*Request {
	if !mayHaveExpired(*calls, now) {
		return nil
	}
	var expired []*Request
	kept := (*calls)[:0]
	for _, req := range *calls {
		if req.Deadline <= now {
			expired = append(expired, req)
		} else {
			kept = append(kept, req)
		}
	}
	clear((*calls)[len(kept):])
	*calls = kept
	return expired
}
