package txn

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
)

// submitted is a submission, as the node that has sent it sees it. Its calls execute at most once, because they are submitted again only
// after a receipt has refused them, or after the primary has recorded that it will not commit this submission.
type submitted struct {
	epochKind
	outbox    *outbox
	id        uint64
	sequencer cluster.NodeID
	sentAt    int64 // monotonic
	calls     []*sharedCall
	bytes     int

	// These fields are guarded by outbox.mu.
	isResolving bool
	receipt     *twophase.Receipt
}

func (s *submitted) send() {
	svc, encoded := s.outbox.svc, make([][]byte, len(s.calls))
	for i, c := range s.calls {
		encoded[i] = c.encoded
	}
	earliest, latest := s.deadlines()
	req := submissionHeader{s.epochKind, time.Duration(earliest - s.sentAt), time.Duration(latest - s.sentAt)}.request(s.id, encoded)
	if s.sequencer == svc.rt.ID {
		svc.sequencer.add(svc.rt.ID, req, s.onReceipt)
	} else if svc.peers.Call(peer.Call{To: s.sequencer, Caller: s}, req) != nil {
		s.onReceipt(twophase.Skipped(len(s.calls)))
	}
}

func (s *submitted) deadlines() (earliest, latest int64) {
	earliest = s.calls[0].due.At()
	for _, c := range s.calls {
		at := c.due.At()
		earliest, latest = min(earliest, at), max(latest, at)
	}
	return earliest, latest
}

// OnReply implements peer.Caller.
func (s *submitted) OnReply(_ peer.Call, reply *transport.ForwardReply) {
	switch reply.Status {
	case transport.ForwardOK:
		s.onReceipt(twophase.ParseReceipt(bytes.Clone(reply.Reply), len(s.calls)))
	case transport.ForwardNotExecuted:
		s.onReceipt(twophase.Skipped(len(s.calls)))
	default:
		s.resolve()
	}
}

// OnLost implements peer.Caller.
func (s *submitted) OnLost(peer.Call) { s.resolve() }

// isDoubted reports whether the sequencer is late, and has lost its partition. It can take longer to notice that a connection has failed.
func (s *submitted) isDoubted(now int64) bool {
	leader := s.outbox.svc.router.Leader(s.primary)
	return now-s.sentAt > minStall.Nanoseconds() && leader != "" && leader != s.sequencer
}

// resolve asks the primary for the receipt. If it has none, it records that it will not commit the submission.
func (s *submitted) resolve() {
	o := s.outbox
	o.mu.Lock()
	isNeeded := !s.isResolving && s.receipt == nil
	s.isResolving = true
	o.mu.Unlock()
	if !isNeeded {
		return
	}
	_, latest := s.deadlines()
	o.svc.send(&requester{repeats: true}, twophase.Resolve(s.primary, recordID(s.id)), latest, func(r twophase.Result) {
		if stored, _ := command.Text(r.Reply); r.Status == twophase.Aborted {
			s.onReceipt(twophase.Skipped(len(s.calls)))
		} else if receipt := twophase.ParseReceipt(stored, len(s.calls)); receipt != nil {
			s.onReceipt(receipt)
		} else {
			o.update(func(_ int64, ended *endings) { s.expire(math.MaxInt64, ended) })
		}
	})
}

// onReceipt handles the outcome of the submission, which is nil if the sequencer does not know it. The first one decides, because it
// leads to the deletion of the stored receipt. The primary would then report an abort. But if the sequencer's comes second, it has the only
// copy of the replies, since the sequencer lets the participants delete theirs.
func (s *submitted) onReceipt(r *twophase.Receipt) {
	if r == nil {
		s.resolve()
		return
	}
	o := s.outbox
	s.deliver(func(now int64) bool {
		if s.receipt != nil {
			return s.receipt.AddRepliesOf(r)
		}
		s.receipt, o.spacing = r, min((now-s.sentAt)/submissionsPerCommit, maxSpacing.Nanoseconds())
		if r.HasCommitted() {
			o.svc.recovery.queueCleanup(s.primary, twophase.DropRecord, recordID(s.id))
		}
		return true
	})
}

// deliver calls complete with the outbox locked. If that returns true, it ends the calls whose outcome is in the receipt, and fetches the
// replies that the others lack.
func (s *submitted) deliver(complete func(now int64) bool) {
	o, shared := s.outbox, make([]twophase.SharedCall, len(s.calls))
	for i, c := range s.calls {
		shared[i] = c.SharedCall
	}
	var missing []twophase.Request
	o.update(func(now int64, ended *endings) {
		if !complete(now) {
			return
		}
		var outcomes []twophase.Outcome
		outcomes, missing = s.receipt.Outcomes(shared, s.primary)
		for i, outcome := range outcomes {
			if outcome.Status != twophase.Unknown {
				ended.add(s.calls[i], outcome)
			}
		}
		if s.removeIfDone() {
			missing = nil
		}
	})
	if _, latest := s.deadlines(); len(missing) > 0 && o.svc.canRetry(latest) {
		o.svc.rt.AfterFunc(service.RetryAfter, func() { s.fetchReplies(missing, latest) })
	}
}

func (s *submitted) fetchReplies(missing []twophase.Request, deadline int64) {
	s.outbox.svc.sendAll(new(requester), missing, deadline, func(results []twophase.Result) {
		s.deliver(func(int64) bool {
			for i, r := range results {
				s.receipt.AddReplies(missing[i].Partition, r)
			}
			return true
		})
	})
}

// expire ends the calls whose deadline is not after the given time, and reports whether none is left.
func (s *submitted) expire(at int64, ended *endings) (isDone bool) {
	for _, c := range s.calls {
		if c.due.At() <= at {
			ended.add(c, withStatus(twophase.Unknown))
		}
	}
	return s.removeIfDone()
}

// removeIfDone forgets the submission if all its calls have their outcomes, and reports whether they have.
func (s *submitted) removeIfDone() bool {
	if slices.ContainsFunc(s.calls, func(c *sharedCall) bool { return c.done != nil }) {
		return false
	}
	o := s.outbox
	if i := slices.Index(o.outstanding, s); i >= 0 {
		o.outstanding, o.outstandingBytes = slices.Delete(o.outstanding, i, i+1), o.outstandingBytes-s.bytes
		o.svc.peers.Cancel(s.id)
	}
	return true
}
