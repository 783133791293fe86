package replica

import "github.com/ringkv/ringkv/internal/kv/store"

// maxServed is how many served blocking commands a replica remembers. Each is needed until its node has retried with a
// new leader.
const maxServed = 8192

// servedWaiters records the partition's most recent blocking commands that popped elements, under any leader.
type servedWaiters struct {
	from          *store.Store // the store that the record refers to
	completeSince uint64       // revision since which no call is missing
	calls         []servedCall // ring buffer
	next          int          // next slot to overwrite once the ring is full
}

type servedCall struct{ id, revision uint64 }

// track resets the record if the store was replaced. The caller must hold the store's lock.
func (s *servedWaiters) track(st *store.Store) {
	if s.from != st {
		*s = servedWaiters{from: st, completeSince: st.Revision()}
	}
}

// add records the calls served by a batch that ended at revision.
func (s *servedWaiters) add(ids []uint64, revision uint64) {
	for _, id := range ids {
		c := servedCall{id, revision}
		if len(s.calls) < maxServed {
			s.calls = append(s.calls, c)
			continue
		}
		s.completeSince = s.calls[s.next].revision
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
