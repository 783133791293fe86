package waiters

import (
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// maxServed is how many served blocking commands a replica remembers. Each is needed until its node has retried with a
// new leader.
const maxServed = 8192

// servedWaiters records the partition's most recent blocking commands that popped elements, under any leader.
type servedWaiters struct {
	from          *state.Store // the store that the record refers to
	completeSince uint64       // revision since which no call is missing
	completeAt    int64        // monotonic; no call that was first sent later is missing
	calls         []servedCall // ring buffer
	next          int          // next slot to overwrite once the ring is full
}

type servedCall struct {
	id, revision uint64
	appliedAt    int64 // monotonic
}

// track resets the record if the store was replaced. No call was served in st after revision.
func (s *servedWaiters) track(st *state.Store, revision uint64, clock replica.Clock) {
	switch s.from {
	case st:
	case nil: // completeAt is the time at which st was loaded
		s.from, s.completeSince = st, revision
	default:
		*s = servedWaiters{from: st, completeSince: revision, completeAt: clock.Monotonic()}
	}
}

// add records the calls served by a batch that ended at revision.
func (s *servedWaiters) add(ids []uint64, revision uint64, clock replica.Clock) {
	for _, id := range ids {
		c := servedCall{id, revision, clock.Monotonic()}
		if len(s.calls) < maxServed {
			s.calls = append(s.calls, c)
			continue
		}
		s.completeSince, s.completeAt = s.calls[s.next].revision, s.calls[s.next].appliedAt
		s.calls[s.next] = c
		s.next = (s.next + 1) % maxServed
	}
}

// has reports whether the call was served.
func (s *servedWaiters) has(id uint64) bool {
	for _, c := range s.calls {
		if c.id == id {
			return true
		}
	}
	return false
}
