package replica

import (
	"cmp"
	"math"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// Wait is the state of a blocking command such as BLPOP. The client's node creates it and submits it to successive
// leaders until there is a reply.
type Wait struct {
	// ID identifies the command in the cluster and is the same for all retries.
	ID uint64
	// Start is when the client started waiting, in Unix milliseconds. The oldest waiter is served first.
	Start int64
	// Until is the monotonic time at which the command times out, or math.MaxInt64 for never.
	Until int64
	// Waited is set once the command has blocked. From then on, a key of the wrong type does not end the wait.
	Waited bool
	// Since is a revision of the partition up to which the command is known not to have been served.
	Since uint64
	// Lost is set if a leader failed after Since without reporting the outcome.
	Lost bool

	ended atomic.Bool

	// The remaining fields belong to the leader's replica.

	keys     [][]byte     // awaited keys
	queues   []*waitQueue // one for each key
	state    waitState
	triedAt  uint64 // waiters.clock at the last attempt
	reported bool   // the host was told Waiting
}

// waitState is the state of a blocking command at the leader.
type waitState uint8

const (
	waitUnregistered waitState = iota // not known to this replica
	waitBlocked                       // until one of its keys is signaled
	waitReady                         // to be retried in the next batch
	waitProposed                      // proposed and not yet applied
)

// End makes the wait time out now. It is safe to call from any goroutine.
func (w *Wait) End() { w.ended.Store(true) }

// IsExpired reports whether the wait has timed out at the monotonic time now.
func (w *Wait) IsExpired(now int64) bool { return w.ended.Load() || now >= w.Until }

// Remaining returns the milliseconds left at the monotonic time now, rounded up, or -1 if there is no timeout.
func (w *Wait) Remaining(now int64) int64 {
	switch {
	case w.IsExpired(now):
		return 0
	case w.Until == math.MaxInt64:
		return -1
	}
	return (w.Until - now + 999_999) / 1e6
}

// logArgs returns the command in the form in which it is logged.
func (r *Request) logArgs() [][]byte {
	if r.Wait == nil || r.Call.Spec.Flags&command.Internal != 0 {
		return r.Call.Args
	}
	return command.TakeArgs(r.Wait.ID, r.Call)
}

// compareWaiters orders blocking commands by priority, oldest first.
func compareWaiters(a, b *Request) int {
	return cmp.Or(cmp.Compare(a.Wait.Start, b.Wait.Start), cmp.Compare(a.Wait.ID, b.Wait.ID))
}

// awaitedKeys returns the keys that a command blocks on, which excludes destination keys.
func awaitedKeys(c *command.Call) (keys [][]byte) {
	for _, k := range c.Spec.KeyArgs(c.Args) {
		if k.Flags&(command.KeyDelete|command.KeyRO) != 0 {
			keys = append(keys, c.Args[k.Index])
		}
	}
	return keys
}

// maxWakeups is how many waiters are retried after a write that may add any number of elements.
const maxWakeups = 64

// forEachPushedKey calls f for each key to which a write may add elements, with an upper bound on their number.
func forEachPushedKey(c *command.Call, f func(key []byte, maxElements int)) {
	keys := c.Spec.KeyArgs(c.Args)
	for _, k := range keys {
		maxElements := 1
		switch {
		case k.Flags&(command.KeyRO|command.KeyRM) != 0, k.Flags&command.KeyDelete != 0 && k.Flags&command.KeyInsert == 0:
			continue
		case k.Flags&command.KeyOW != 0 || c.Spec.Flags&command.Internal != 0: // a transaction, for example
			maxElements = maxWakeups
		case len(keys) == 1:
			maxElements = len(c.Args) - 2
		}
		f(c.Args[k.Index], maxElements)
	}
}
