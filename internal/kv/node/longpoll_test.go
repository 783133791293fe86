package node

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// newWatchRequest returns a long poll for the changes to a key or prefix after a revision.
func newWatchRequest(key, prefix []byte, after uint64) *replica.Request {
	spec, args := operations.ChangesArgs(&operations.ChangesRequest{After: after, Wait: time.Minute, Key: key, Prefix: prefix, Bytes: 1 << 20})
	return &replica.Request{Call: command.NewCall(spec, args, 2)}
}

// resumeRevision returns the revision after which a request resumes.
func resumeRevision(t require.TestingT, c *replica.Request) uint64 {
	after, err := strconv.ParseUint(string(c.Call.Args[2]), 10, 64)
	require.NoError(t, err)
	return after
}

func TestChangeWakesOnlyAffectedPolls(t *testing.T) {
	st := store.New(1)
	st.KeepHistory(1 << 20)
	h := newPollSet()
	key, other := newWatchRequest([]byte("p/a"), nil, 0), newWatchRequest([]byte("p/ab"), nil, 0)
	prefix, otherPrefix := newWatchRequest(nil, []byte("p/"), 0), newWatchRequest(nil, []byte("q/"), 0)
	all := newWatchRequest(nil, nil, 0)
	for _, c := range []*replica.Request{key, other, prefix, otherPrefix, all} {
		h.add(c, 0)
	}
	st.Set([]byte("p/a"), []byte("v"), 0)
	require.Equal(t, []*replica.Request{key, prefix, all}, h.takeAffected(st))
	st.Set([]byte("p/b"), []byte("v"), 0)
	require.Empty(t, h.takeAffected(st))
	st.Delete([]byte("p/a"))
	require.Empty(t, h.takeAffected(st))
	st.Set([]byte("p/ab"), []byte("v"), 0)
	require.Equal(t, []*replica.Request{other}, h.takeAffected(st))
	require.Equal(t, st.Revision()-1, resumeRevision(t, other))
	st.Clear()
	require.Equal(t, []*replica.Request{otherPrefix}, h.takeAffected(st))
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
		st.KeepHistory(rapid.SampledFrom([]int{1 << 12, 1 << 20}).Draw(t, "history"))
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
			for _, c := range calls {
				w, there := held[c]
				require.True(t, there, "only a parked poll can be woken")
				delete(held, c)
				if first := firstFor(w, w.after); first != 0 {
					require.Less(t, resumeRevision(t, c), first)
				}
				require.GreaterOrEqual(t, resumeRevision(t, c), w.after)
			}
		}
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			key := fmt.Sprintf("%d/%d", rapid.IntRange(0, 2).Draw(t, "group"), rapid.IntRange(0, 3).Draw(t, "key"))
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0, 1, 2:
				w := waiting{key: key, isKey: rapid.Bool().Draw(t, "isKey")}
				w.after = st.Revision() - rapid.Uint64Range(0, min(3, st.Revision())).Draw(t, "behind")
				c := newWatchRequest([]byte(key), nil, w.after)
				if !w.isKey {
					w.key = key[:2]
					c = newWatchRequest(nil, []byte(w.key), w.after)
				}
				held[c] = w
				h.add(c, w.after)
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
				woken(h.take(func(c *replica.Request) bool { return held[c].after+2 < now }))
			default:
				woken(h.takeAffected(st))
				for c, w := range held {
					require.Zero(t, firstFor(w, w.after), "the poll should have been woken: %q", c.Call.Args)
				}
			}
			require.Len(t, h.calls, len(held))
		}
		woken(h.take(func(*replica.Request) bool { return true }))
		require.Empty(t, held)
	})
}

// A change is applied after the poll has been executed but before it is parked.
func TestChangeBeforeParkingWakesPoll(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "1"))
	c := newWatchRequest([]byte("k"), nil, 1)
	c.Deadline = s.node.clock.Monotonic() + (2 * testTimeout).Nanoseconds()
	require.True(t, s.node.replica(0).ReadAny(c), "the poll runs before any change")
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "2"))
	s.node.onReplicaOutcome(c, replica.Done)
	select {
	case <-c.Call.Done():
		require.Contains(t, string(c.Call.Wait()), "$1\r\n2\r\n")
	case <-time.After(30 * time.Second): // a missed wake-up would take a minute
		t.Fatal("the poll was not woken")
	}
}

// Nothing would wake a poll that was parked on a follower.
func TestLongPollIsParkedOnlyOnLeader(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 3)
	leader := waitForLeader(t, nodes, 0)
	follower := nodes[0]
	if follower == leader {
		follower = nodes[1]
	}
	c := newWatchRequest([]byte("k"), nil, 0)
	c.Deadline = follower.node.clock.Monotonic() + (2 * testTimeout).Nanoseconds()
	require.Eventually(t, func() bool { return follower.node.replica(0).ReadAny(c) }, testTimeout, time.Millisecond)
	follower.node.onReplicaOutcome(c, replica.Done)
	require.Eventually(t, func() bool { return follower.node.longPolls.count.Load() == 0 }, testTimeout, time.Millisecond, "the poll should be forwarded to the leader")
	require.Equal(t, "+OK\r\n", follower.do("SET", "k", "v"))
	select {
	case <-c.Call.Done():
		require.Contains(t, string(c.Call.Wait()), "$1\r\nv\r\n")
	case <-time.After(30 * time.Second): // a missed wake-up would take a minute
		t.Fatal("the poll was not woken")
	}
}
