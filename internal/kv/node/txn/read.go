package txn

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// maxOptimisticReads limits the lock-free attempts of a read-only transaction, which concurrent writes could otherwise
// starve.
const maxOptimisticReads = 3

// readOptimistic reads all keys twice without locks. If none has changed in between, the values form a consistent
// snapshot.
func (t *txn) readOptimistic() {
	participants, startedAt := t.plan.Participants, t.svc.rt.Clock.Monotonic()
	t.fanOut(participants, t.deadline.At(), t.sendStep, t.plan.ReadVersions, func(asked [][]byte) {
		reads, next := make([]twophase.Request, len(participants)), 0
		for i, at := range participants {
			var ok bool
			if reads[i].Spec, reads[i].Args, ok = t.plan.ValidatedRead(at, asked[i]); !ok {
				t.fail(asked[i])
				return
			}
		}
		startedAt = t.creditRound(startedAt)
		t.allowance().Restart() // a deferred call has reserved memory only for its values
		t.fanOut(participants, t.deadline.At(), t.sendRead, func(*twophase.Participant) (*command.Spec, [][]byte) {
			next++
			return reads[next-1].Spec, reads[next-1].Args
		}, func(replies [][]byte) {
			t.creditRound(startedAt)
			t.onValidated(replies)
		})
	})
}

// sendRead is a stepSender for the commands that the client sent.
func (t *txn) sendRead(partition uint32, spec *command.Spec, args [][]byte, deadline int64, then func(reply []byte)) {
	from := t.requester()
	from.isRead, from.noTouch = true, t.call.NoTouch
	t.svc.send(from, partition, spec, args, deadline, then)
}

// isLongStreamRead reports whether the call is an XREAD whose partitions have returned more than its reply can hold, and more than there is
// memory for. Each of them fills a whole reply, whereas a workspace reads only the entries that the client gets.
func (t *txn) isLongStreamRead() bool {
	size, _, deferred := t.call.Deferred()
	return deferred && size > command.MaxStreamReadBytes && t.call.Spec.Merge == command.MergeFound && t.plan.NoWait
}

func (t *txn) onValidated(replies [][]byte) {
	if t.isLongStreamRead() {
		t.plan = nil // it holds the replies
		t.allowance().Restart()
		t.svc.join(t, true)
		return
	}
	for i, at := range t.plan.Participants {
		switch {
		case t.plan.HandleLockReply(at, replies[i]):
		case twophase.HasChanged(replies[i]):
			t.svc.countRetry(RetryChanged)
			t.begin()
			return
		default:
			t.fail(replies[i])
			return
		}
	}
	t.compute(func([]*twophase.Participant) {
		if !t.retryIfIncomplete() {
			t.succeed()
		}
	})
}
