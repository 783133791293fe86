package blocking

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// pollSet holds the parked long polls of one partition. A change costs one lookup for the calls that watch keys, and
// one comparison per watched prefix.
type pollSet struct {
	// checked is the revision up to which changes have been checked: each was either included in a call's result or
	// irrelevant to it.
	checked          uint64
	calls            map[*replica.Request]uint64 // values are arrival sequence numbers
	next             uint64
	earliestDeadline int64 // monotonic; no call expires earlier
	// keys and prefixes index the calls by what they watch.
	keys, prefixes map[string]requests
	// served holds the streams whose polls all have their replies; see ServeStreams.
	served map[string]struct{}
}

type requests map[*replica.Request]struct{}

func newPollSet() *pollSet {
	return &pollSet{
		checked: math.MaxUint64, earliestDeadline: math.MaxInt64,
		calls: map[*replica.Request]uint64{}, keys: map[string]requests{}, prefixes: map[string]requests{}, served: map[string]struct{}{},
	}
}

// interests returns the index that a call belongs in, and its keys in that index.
func (s *pollSet) interests(req *replica.Request) (in map[string]requests, filters [][]byte) {
	filters, areKeys := req.Call.Spec.LongPoll.Interest(req.Call)
	if areKeys {
		return s.keys, filters
	}
	return s.prefixes, filters
}

// add parks a call whose result covered the changes up to revision.
func (s *pollSet) add(req *replica.Request, revision uint64) {
	s.checked, s.earliestDeadline = min(s.checked, revision), min(s.earliestDeadline, req.PollUntil)
	s.next++
	s.calls[req] = s.next
	in, filters := s.interests(req)
	for _, f := range filters {
		if in[string(f)] == nil {
			in[string(f)] = requests{}
		}
		in[string(f)][req] = struct{}{}
		delete(s.served, string(f))
	}
}

// take removes and returns the calls for which fn returns true.
func (s *pollSet) take(fn func(*replica.Request) bool) (taken []*replica.Request) {
	s.earliestDeadline = math.MaxInt64
	chosen := requests{}
	for req := range s.calls {
		if fn(req) {
			chosen[req] = struct{}{}
		} else {
			s.earliestDeadline = min(s.earliestDeadline, req.PollUntil)
		}
	}
	return s.remove(chosen)
}

// remove removes the calls and returns them in arrival order. Each is advanced past the checked revision, so it does
// not depend on the store still retaining that history.
func (s *pollSet) remove(chosen requests) []*replica.Request {
	calls := s.inOrder(chosen)
	for _, req := range calls {
		delete(s.calls, req)
		in, filters := s.interests(req)
		for _, f := range filters {
			if delete(in[string(f)], req); len(in[string(f)]) == 0 {
				delete(in, string(f))
				delete(s.served, string(f))
			}
		}
		req.Call.Spec.LongPoll.SkipTo(req.Call, s.checked)
	}
	return calls
}

func (s *pollSet) inOrder(chosen requests) []*replica.Request {
	return slices.SortedFunc(maps.Keys(chosen), func(a, b *replica.Request) int { return cmp.Compare(s.calls[a], s.calls[b]) })
}

// takeAffected removes and returns the calls affected by changes since the last check. The store's read lock must be
// held.
func (s *pollSet) takeAffected(st *store.Store) (taken []*replica.Request) {
	affected, all := requests{}, false
	kept := st.Feed.Changes(s.checked, func(ch store.Change) bool {
		if all = ch.Kind == store.ChangeClear || ch.Kind.MovesKeys(); all {
			return false
		}
		maps.Copy(affected, s.keys[string(ch.Key)])
		key := ring.WithoutGroup(ch.Key)
		for prefix, calls := range s.prefixes {
			if len(prefix) <= len(key) && string(key[:len(prefix)]) == prefix {
				maps.Copy(affected, calls)
			}
		}
		return true
	})
	for key := range s.served { // a stream that was created and deleted again need not be among the changes
		maps.Copy(affected, s.keys[key])
	}
	if !kept || all {
		taken = s.take(func(*replica.Request) bool { return true })
	} else if len(affected) > 0 {
		taken = s.remove(affected)
	}
	s.checked = max(s.checked, st.Revision())
	return taken
}
