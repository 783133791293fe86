package node

import "github.com/ringkv/ringkv/internal/kv/command"

// maxOptimisticReads limits the lock-free attempts of a read-only transaction, which concurrent writes could otherwise
// starve.
const maxOptimisticReads = 3

// readOptimistic reads all keys twice without locks. If none has changed in between, the values form a consistent
// snapshot.
func (t *txn) readOptimistic() {
	participants := t.plan.Participants
	t.fanOut(participants, t.deadline(), t.sendStep, t.plan.ReadVersions, func(asked [][]byte) {
		next := 0
		for i, at := range participants {
			if _, _, ok := t.plan.ValidatedRead(at, asked[i]); !ok {
				t.fail(asked[i])
				return
			}
		}
		t.fanOut(participants, t.deadline(), t.sendStep, func(at *command.Participant) (*command.Spec, [][]byte) {
			spec, args, _ := t.plan.ValidatedRead(at, asked[next])
			next++
			return spec, args
		}, t.onValidated)
	})
}

func (t *txn) onValidated(replies [][]byte) {
	for i, at := range t.plan.Participants {
		switch {
		case t.plan.HandleLockReply(at, replies[i]):
		case command.HasChanged(replies[i]):
			t.begin()
			return
		default:
			t.fail(replies[i])
			return
		}
	}
	t.compute(func([]*command.Participant) {
		if !t.retryIfIncomplete() {
			t.succeed()
		}
	})
}
