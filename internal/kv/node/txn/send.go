package txn

import (
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// requester describes on whose behalf a request is sent. The zero value is for requests that no client waits for.
type requester struct {
	allowance *command.Allowance    // is charged for the reply
	observers []command.TxnObserver // learn the revisions of a step that commits
	isRead    bool                  // the step is the client's read, so they learn its revision too
	noTouch   bool                  // see command.Call.NoTouch
	onStandby bool                  // see command.Call.OnStandby
	// layoutChanges is the call's command.LayoutState.Changes. A lock on a whole partition is granted only in that layout.
	layoutChanges int
	hasReplies    bool // it has run the commands itself, and ignores their replies in a commit
	// repeats sends the request again until its outcome is known or the deadline passes. The request must be idempotent.
	repeats bool
	// onResult, if set, sees each result as it arrives.
	onResult func(twophase.Request, twophase.Result)
}

// send sends a request to the leader of its partition, and calls then with the result.
func (s *Service) send(from *requester, r twophase.Request, deadline int64, then func(twophase.Result)) {
	c, commits := &command.Call{Spec: r.Spec, Args: r.Args, Out: command.Reply{Proto: 2}}, twophase.Commits(r.Spec)
	c.ChargeTo(from.allowance)
	c.NoTouch, c.OnStandby, c.Layout.Changes = from.noTouch, from.onStandby, from.layoutChanges
	if commits && from.hasReplies {
		c.Out.MarkUnread()
	}
	if len(from.observers) > 0 && (commits || from.isRead) {
		c.Observer = new(command.RevisionRecorder)
	}
	due := s.stalls.Deadline(r.Partition, deadline)
	c.OnComplete = func(c *command.Call) {
		result := twophase.ResultOf(c)
		if from.repeats && result.Status == twophase.Unknown && s.canRetry(due.At()) {
			s.rt.AfterFunc(service.RetryAfter, func() { s.send(from, r, due.At(), then) })
			return
		}
		if seen, ok := c.Observer.(*command.RevisionRecorder); ok && result.Status == twophase.OK {
			for _, o := range from.observers { // the keys have not changed since the transaction read them
				o.Executed(r.Partition, command.Revisions{Before: seen.Before, Seen: seen.Before, After: seen.After})
			}
		}
		if from.onResult != nil {
			from.onResult(r, result)
		}
		then(result)
	}
	if twophase.FitsReadBatch(r.Spec, r.Args) && s.router.Leader(r.Partition) != s.rt.ID {
		s.readBatches.add(r.Partition, c, due)
	} else {
		s.router.Route(&replica.Request{Call: c, Partition: r.Partition, Deadline: deadline})
	}
}

// sendAll sends requests in parallel, and calls then with their results.
func (s *Service) sendAll(from *requester, requests []twophase.Request, deadline int64, then func([]twophase.Result)) {
	if len(requests) == 0 {
		then(nil)
		return
	}
	results, left := make([]twophase.Result, len(requests)), new(atomic.Int32)
	left.Store(int32(len(requests)))
	for i, r := range requests {
		s.send(from, r, deadline, func(result twophase.Result) {
			if results[i] = result; left.Add(-1) == 0 {
				then(results)
			}
		})
	}
}

// cleanUp sends an idempotent request for which no client waits.
func (s *Service) cleanUp(r twophase.Request, then func(twophase.Result)) {
	s.send(&requester{repeats: true}, r, s.cleanupDeadline(), then)
}

func ignore(twophase.Result) {}
