package blocking

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// resumeRevision returns the revision after which a request resumes.
func resumeRevision(t require.TestingT, req *replica.Request) uint64 {
	after, err := strconv.ParseUint(string(req.Call.Args[2]), 10, 64)
	require.NoError(t, err)
	return after
}

func TestChangeWakesOnlyAffectedPolls(t *testing.T) {
	st := store.New(1)
	st.Feed.KeepHistory(1 << 20)
	h := newPollSet()
	key, other := newWatchRequest([]byte("p/a"), nil, 0), newWatchRequest([]byte("p/ab"), nil, 0)
	prefix, otherPrefix := newWatchRequest(nil, []byte("p/"), 0), newWatchRequest(nil, []byte("q/"), 0)
	all := newWatchRequest(nil, nil, 0)
	for _, req := range []*replica.Request{key, other, prefix, otherPrefix, all} {
		h.add(req, 0)
	}
	requireWoken := func(want ...*replica.Request) { // compares pointers, because a diff of requests takes minutes
		t.Helper()
		got := h.takeAffected(st)
		require.True(t, slices.Equal(want, got), "woke %v instead of %v", got, want)
	}
	st.Set([]byte("p/a"), []byte("v"), 0)
	requireWoken(key, prefix, all)
	st.Set([]byte("p/b"), []byte("v"), 0)
	requireWoken()
	st.Delete([]byte("p/a"))
	requireWoken()
	st.Set([]byte("p/ab"), []byte("v"), 0)
	requireWoken(other)
	require.Equal(t, st.Revision()-1, resumeRevision(t, other))
	st.Clear()
	requireWoken(otherPrefix)
	require.Empty(t, h.keys)
	require.Empty(t, h.prefixes)
}

// TestLongPollMissesNoChange checks, for any sequence of operations, that a call stays parked only if no change affects
// it, and that a woken call resumes before the first change that does. Some calls are parked with a stale revision.
func TestLongPollMissesNoChange(t *testing.T) {
	type change struct {
		key   string
		clear bool
	}
	type waiting struct {
		after uint64
		key   string
		isKey bool
	}
	rapid.Check(t, func(t *rapid.T) {
		st := store.New(1)
		st.Feed.KeepHistory(rapid.SampledFrom([]int{1 << 12, 1 << 20}).Draw(t, "history"))
		h, held := newPollSet(), map[*replica.Request]waiting{}
		var changes []change // indexed by revision - 1
		// firstFor returns the first change after a revision that affects a call, or 0.
		firstFor := func(w waiting, after uint64) uint64 {
			for revision := after + 1; revision <= uint64(len(changes)); revision++ {
				c := changes[revision-1]
				if c.clear || w.isKey && c.key == w.key || !w.isKey && strings.HasPrefix(c.key, w.key) {
					return revision
				}
			}
			return 0
		}
		woken := func(calls []*replica.Request) {
			for _, req := range calls {
				w, exists := held[req]
				require.True(t, exists, "only a parked poll can be woken")
				delete(held, req)
				if first := firstFor(w, w.after); first != 0 {
					require.Less(t, resumeRevision(t, req), first)
				}
				require.GreaterOrEqual(t, resumeRevision(t, req), w.after)
			}
		}
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			key := fmt.Sprintf("%d/%d", rapid.IntRange(0, 2).Draw(t, "group"), rapid.IntRange(0, 3).Draw(t, "key"))
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0, 1, 2:
				w := waiting{key: key, isKey: rapid.Bool().Draw(t, "isKey")}
				w.after = st.Revision() - rapid.Uint64Range(0, min(3, st.Revision())).Draw(t, "behind")
				req := newWatchRequest([]byte(key), nil, w.after)
				if !w.isKey {
					w.key = key[:2]
					req = newWatchRequest(nil, []byte(w.key), w.after)
				}
				held[req] = w
				h.add(req, w.after)
			case 3, 4:
				st.Set([]byte(key), make([]byte, 100), 0)
				changes = append(changes, change{key: key})
			case 5:
				if st.Delete([]byte(key)) {
					changes = append(changes, change{key: key})
				}
			case 6:
				st.Clear()
				changes = append(changes, change{clear: true})
			case 7:
				now := st.Revision()
				woken(h.take(func(req *replica.Request) bool { return held[req].after+2 < now }))
			default:
				woken(h.takeAffected(st))
				for req, w := range held {
					require.Zero(t, firstFor(w, w.after), "the poll should have been woken: %q", req.Call.Args)
				}
			}
			require.Len(t, h.calls, len(held))
		}
		woken(h.take(func(*replica.Request) bool { return true }))
		require.Empty(t, held)
	})
}

// newWatchRequest returns a long poll for the changes to a key or prefix after a revision.
func newWatchRequest(key, prefix []byte, after uint64) *replica.Request {
	spec, args := operations.ChangesArgs(&operations.ChangesRequest{After: after, Wait: time.Minute, Key: key, Prefix: prefix, Bytes: 1 << 20})
	return &replica.Request{Call: command.NewCall(spec, args, 2)}
}
