package replica

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A reset takes a partition's time back from the future. Its entry has the leader's time, and its command moves the expiry times of keys
// to match. The two times must never meet:
//
//   - The leader pauses as for a merge, so the entry follows all others with the old time, and no transaction holds a lock.
//   - A replica rewinds its time before it releases the store's lock. A read that has used the old time meanwhile is repeated.
//   - A standby replays the entry inside one of its own. Those do not repeat a time from the future, which would undo the reset.

// Time returns the time of the partition's latest batch in Unix milliseconds. It is safe to call from any goroutine.
func (r *Replica) Time() int64 { return r.time.latest.Load() }

// ResetTime proposes a reset, which changes no key unless the partition's time is in the future. The owner calls done once, with nil if
// the reset has been applied.
func (r *Replica) ResetTime(done func(error)) {
	switch {
	case !r.running() || !r.isServing() || r.IsTransferringLeadership():
		done(fmt.Errorf("partition %d: %w", r.partition, cluster.ErrNotLeader))
	case r.writesPaused() || r.shape.Frozen != 0 || !r.isWritable() || !r.time.isChecked():
		done(fmt.Errorf("partition %d accepts no writes at the moment: %w", r.partition, cluster.ErrConflict))
	default:
		r.startReshape(&reshape{
			needsAppliedLog: true, time: r.time.nextUnlessAhead, done: done,
			args: func() [][]byte { return command.ResetTime(r.Time()) },
		})
	}
}
