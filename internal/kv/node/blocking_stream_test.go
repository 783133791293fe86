package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// xreadReply returns the reply for a single stream entry with the field f.
func xreadReply(key, id, value string) string {
	return "*1\r\n*2\r\n" + bulk(key) + "*1\r\n*2\r\n" + bulk(id) + "*2\r\n" + bulk("f") + bulk(value)
}

// Every reader gets the entry, regardless of its node and of leader changes.
func TestAllBlockedStreamReadersGetEntry(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 4, 3)
	keys := []string{keyOf(0, 4), keyOf(1, 4), keyOf(2, 4)}
	var waiting []*command.Call
	for _, s := range nodes {
		waiting = append(waiting, s.startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[0], "$"),
			s.startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[0], "+"),
			s.startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[1], keys[0], keys[2], "$", "0", "9"))
	}
	require.Equal(t, bulk("5-0"), nodes[0].do("XADD", keys[0], "5", "f", "v"))
	for _, c := range waiting {
		require.Equal(t, xreadReply(keys[0], "5-0", "v"), string(c.Wait()))
		require.False(t, c.Client.IsBlocked())
	}
	s := nodes[1]
	require.Equal(t, xreadReply(keys[0], "5-0", "v"), s.do("XREAD", "BLOCK", "0", "STREAMS", keys[0], "+"))
	require.Equal(t, bulk("6-0"), s.do("XADD", keys[1], "6", "f", "w"))
	require.Equal(t, "*2\r\n"+strings.TrimPrefix(xreadReply(keys[1], "6-0", "w"), "*1\r\n")+
		strings.TrimPrefix(xreadReply(keys[0], "5-0", "v"), "*1\r\n"),
		s.do("XREAD", "BLOCK", "0", "STREAMS", keys[1], keys[0], "0", "0"), "streams are returned in argument order")
	require.Equal(t, "*-1\r\n", s.do("XREAD", "BLOCK", "1", "STREAMS", keys[0], "$"))
	require.Equal(t, "-ERR timeout is negative\r\n", s.do("XREAD", "BLOCK", "-1", "STREAMS", keys[0], "$"))
	blocked := s.startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[0], "$")
	require.True(t, blocked.Client.Unblock())
	require.Equal(t, "*-1\r\n", string(blocked.Wait()))

	leader := leaderOf(t, 0, nodes...)
	others := slices.DeleteFunc(slices.Clone(nodes), func(s *testNode) bool { return s == leader })
	waiting = []*command.Call{
		others[0].startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[0], "$"),
		others[1].startBlocked("XREAD", "BLOCK", "0", "STREAMS", keys[0], "$"),
	}
	leader.stopAndWaitForPeers(others...)
	require.Equal(t, bulk("7-0"), others[1].do("XADD", keys[0], "7", "f", "x"))
	for _, c := range waiting {
		require.Equal(t, xreadReply(keys[0], "7-0", "x"), string(c.Wait()))
	}
}

// A blocked read with CLAIM gets an entry that is released, or becomes idle while nothing is written.
func TestBlockedGroupReadClaimsEntries(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 2)
	a, b := keyOf(0, 2), keyOf(1, 2)
	for _, key := range []string{a, b} {
		require.Equal(t, "+OK\r\n", nodes[0].do("XGROUP", "CREATE", key, "g", "$", "MKSTREAM"))
	}
	read := func(options string) []string { return strings.Fields("XREADGROUP GROUP g c BLOCK 0 " + options) }
	require.Equal(t, bulk("1-0"), nodes[0].do("XADD", a, "1", "f", "v"))
	require.Contains(t, nodes[0].do(read("STREAMS "+a+" >")...), "1-0")
	plain := nodes[0].startBlocked(read("STREAMS " + a + " >")...)
	for _, streams := range []string{a + " >", b + " " + a + " > >"} {
		released := nodes[1].startBlocked(read("CLAIM 100000000 STREAMS " + streams)...)
		require.Equal(t, ":1\r\n", nodes[0].do("XNACK", a, "g", "FAIL", "IDS", "1", "1"))
		require.Contains(t, string(released.Wait()), "1-0")
		require.Contains(t, nodes[1].do(read("CLAIM 200 STREAMS "+streams)...), "1-0")
	}
	require.False(t, plain.IsComplete())
}

// In each group, the entry goes to the consumer that has been blocked longest.
func TestEachGroupGetsAnEntryOnce(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 2)
	a, b := keyOf(0, 2), keyOf(1, 2)
	for _, key := range []string{a, b} {
		for _, group := range []string{"g", "h"} {
			require.Equal(t, "+OK\r\n", nodes[0].do("XGROUP", "CREATE", key, group, "$", "MKSTREAM"))
		}
	}
	wait := func(s *testNode, group, consumer string, keys ...string) *command.Call {
		args := append([]string{"XREADGROUP", "GROUP", group, consumer, "BLOCK", "0", "STREAMS"}, keys...)
		for range keys {
			args = append(args, ">")
		}
		defer func() { waitPastMillis(time.Now().UnixMilli()) }() // give the next call a later start time
		return s.startBlocked(args...)
	}
	first, second, other := wait(nodes[1], "g", "1", a), wait(nodes[0], "g", "2", a), wait(nodes[1], "h", "3", a)
	both := wait(nodes[0], "h", "4", b, a)
	require.Equal(t, bulk("1-0"), nodes[0].do("XADD", a, "1", "f", "v"))
	require.Equal(t, xreadReply(a, "1-0", "v")+xreadReply(a, "1-0", "v"), string(first.Wait())+string(other.Wait()))
	require.False(t, second.IsComplete())
	require.Equal(t, "*2\r\n"+bulk("2-0")+bulk("2-1"), nodes[1].exec(nil, "XADD "+a+" 2 f w", "XADD "+a+" 2-1 f x"))
	require.Contains(t, string(second.Wait()), "2-1")
	require.Contains(t, string(both.Wait()), "2-0")

	both = wait(nodes[1], "h", "4", b, a)
	require.Equal(t, bulk("3-0"), nodes[0].do("XADD", b, "3", "f", "y"))
	require.Equal(t, xreadReply(b, "3-0", "y"), string(both.Wait()))

	gone := []*command.Call{wait(nodes[0], "h", "3", b), wait(nodes[1], "h", "4", b)}
	require.Equal(t, ":1\r\n", nodes[0].do("XGROUP", "DESTROY", b, "h"))
	require.Equal(t, xreadReply(b, "3-0", "y"), nodes[1].do("XREADGROUP", "GROUP", "g", "1", "STREAMS", b, ">"))
	deleted, flushed := wait(nodes[1], "g", "1", b), wait(nodes[0], "g", "1", a)
	require.Equal(t, ":1\r\n", nodes[0].do("DEL", b))
	require.Equal(t, "+OK\r\n", nodes[0].do("FLUSHALL"))
	for _, c := range append(gone, deleted, flushed) {
		require.Contains(t, string(c.Wait()), "-NOGROUP No such key")
	}
}

func TestNoEntryIsLostOrDuplicatedWhileLeadersChange(t *testing.T) {
	t.Parallel()
	const entries, workers = 200, 9
	nodes := startCluster(t, 3, 1, 3)
	require.Equal(t, "+OK\r\n", nodes[0].do("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM"))
	var mu sync.Mutex
	got := map[string]int{}
	var all sync.WaitGroup
	for i := range workers {
		all.Go(func() {
			for {
				reply := nodes[i%3].do("XREADGROUP", "GROUP", "g", fmt.Sprint(i), "COUNT", "1", "BLOCK", "0", "STREAMS", "jobs", ">")
				if strings.Contains(reply, "end") || reply[0] != '*' {
					return
				}
				mu.Lock()
				got[reply]++
				mu.Unlock()
			}
		})
	}
	for i := range entries {
		require.Regexp(t, `^\$`, nodes[i%3].do("XADD", "jobs", "*", "f", fmt.Sprint(i)))
		if i%50 == 25 {
			moveLeader(t, 0, nodes...)
		}
	}
	for range workers {
		nodes[0].do("XADD", "jobs", "*", "f", "end")
	}
	all.Wait()
	require.Len(t, got, entries)
	for reply, times := range got {
		require.Equal(t, 1, times, reply)
	}
	require.Contains(t, nodes[1].do("XPENDING", "jobs", "g"), fmt.Sprintf(":%d\r\n", entries+workers))
}
