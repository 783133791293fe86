package txn

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// A transaction that this node coordinates checks its clients before it commits. A call in an epoch is committed by the sequencer, which
// does not know them. It skips the whole submission on request, and the other calls in it are submitted again.

// WithdrawAbandoned implements withdrawal.Holder.
func (s *Service) WithdrawAbandoned(ask func(to cluster.NodeID, id uint64)) {
	o := &s.outbox
	o.update(func(_ int64, ended *endings) {
		o.waiting = slices.DeleteFunc(o.waiting, func(c *sharedCall) bool {
			if !c.isAbandoned() {
				return false
			}
			ended.add(c, withStatus(twophase.Interrupted))
			return true
		})
		for _, sent := range o.outstanding {
			if slices.ContainsFunc(sent.calls, (*sharedCall).isAbandoned) {
				ask(sent.sequencer, sent.id)
			}
		}
	})
}

// isAbandoned reports whether the call is an abandoned write without an outcome. The caller must hold outbox.mu.
func (c *sharedCall) isAbandoned() bool { return c.done != nil && c.call.IsAbandoned() }

// Withdraw implements withdrawal.Holder.
func (s *Service) Withdraw(ids map[uint64]bool) {
	s.sequencer.markUnwanted(func(sub *submission) bool { return ids[sub.id] })
}

// WithdrawFrom implements withdrawal.Holder.
func (s *Service) WithdrawFrom(sender cluster.NodeID) {
	s.sequencer.markUnwanted(func(sub *submission) bool { return sub.sender == sender })
}

func (q *sequencer) markUnwanted(match func(*submission) bool) {
	mark := func(submissions []*submission) {
		for _, sub := range submissions {
			sub.isUnwanted = sub.isUnwanted || match(sub)
		}
	}
	q.update(func() {
		mark(q.queue)
		for _, e := range q.running {
			mark(e.submissions)
		}
	})
}
