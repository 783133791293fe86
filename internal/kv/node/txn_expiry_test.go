package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// Keys a to d belong to four partitions.
func TestKeepTTLKeepsAKeyInTheMillisecondOfItsExpiry(t *testing.T) {
	t.Parallel()
	const want = "$3 new"
	nodes := startStoppableCluster(t, 1, 8)
	stopClocks(nodes)
	s := nodes[0]
	for _, key := range []string{"a", "b", "c"} {
		s.do("SET", key, "old", "PX", "5")
	}
	s.advance(5 * time.Millisecond)
	s.do("SET", "a", "new", "KEEPTTL")
	require.Equal(t, want, flattenReply(s.do("GET", "a")))
	require.Equal(t, "*2 +OK "+want, flattenReply(s.exec(nil, "SET b new KEEPTTL", "GET b")))
	require.Equal(t, "*3 +OK "+want+" :1", flattenReply(s.exec(nil, "SET c new KEEPTTL", "GET c", "INCR d")))
}

// startWithOneClockAhead starts two nodes with stopped clocks and one partition each. It returns the first node, a key of each partition,
// and a time in Unix milliseconds that has passed only for the second key.
func startWithOneClockAhead(t *testing.T, ahead int) (s *testNode, behindKey, aheadKey string, between int64) {
	nodes := startClusterWithStoppedClock(t, 2, 2)
	between = max(nodes[0].clock.WallMillis(), nodes[1].clock.WallMillis()) + 1
	nodes[ahead].advance(time.Duration(between-nodes[ahead].clock.WallMillis()+2) * time.Millisecond)
	behindKey, aheadKey = keyOf(0, 2), keyOf(1, 2)
	if nodes[0].node.router.Leader(0) == nodes[ahead].node.id {
		behindKey, aheadKey = aheadKey, behindKey
	}
	return nodes[0], behindKey, aheadKey, between
}

func TestAllPartitionsOfATransactionUseOneTime(t *testing.T) {
	t.Parallel()
	for ahead := range 2 { // the primary is in either role
		s, x, y, between := startWithOneClockAhead(t, ahead)
		expireSoon := func() { require.Equal(t, "+OK\r\n", s.do("SET", x, "5", "PXAT", fmt.Sprint(between))) }

		s.exec(nil, "SET "+x+" v PX 1000", "SET "+y+" v PX 1000")
		require.Equal(t, s.do("PEXPIRETIME", y), s.do("PEXPIRETIME", x))
		s.doAtomic(fmt.Sprintf("MSETEX 2 %s v %s v PX 2000", x, y))
		require.Equal(t, s.do("PEXPIRETIME", y), s.do("PEXPIRETIME", x))

		expireSoon()
		s.do("SET", y, "5", "PXAT", fmt.Sprint(between))
		require.Equal(t, "*2 :1 :1", flattenReply(s.exec(nil, "INCR "+x, "INCR "+y)))

		expireSoon()
		require.Equal(t, "*-1\r\n", s.exec(s.watch(x), "INCR "+x, "INCR "+y), "the watched key has expired at the transaction's time")
		s.do("SET", x, "5", "EX", "1000")
		require.Equal(t, "*2 :6 :2", flattenReply(s.exec(s.watch(x, y), "INCR "+x, "INCR "+y)))
	}
}

func TestKeysDoNotExpireBetweenTheStepsOfATransaction(t *testing.T) {
	t.Parallel()
	s := startClusterWithStoppedClock(t, 1, 8)[0]
	s.do("SET", "a", "5", "PX", "5")
	s.do("SET", "b", "5", "PX", "5")
	slowFinish := intercepting(func(req *replica.Request) bool {
		if req.Call.Spec.Step == command.StepFinish {
			s.advance(10 * time.Millisecond)
		}
		return false
	})
	c := s.coordinate(slowFinish, multi([]string{"INCR", "a"}, []string{"INCR", "b"})...)
	require.Equal(t, "*2 :6 :6", flattenReply(fixture.Reply(t, c)))
	require.Equal(t, "*2 $-1 $-1", s.doAtomic("MGET a b"))
}

func TestAReadOnlyTransactionOnHotKeysUsesOneTime(t *testing.T) {
	t.Parallel()
	s, x, y, between := startWithOneClockAhead(t, 1)
	for _, key := range []string{x, y} {
		s.do("SET", key, "v", "PXAT", fmt.Sprint(between+1000))
	}
	hot := intercepting(changing(s, func(*replica.Request) bool { return false }))
	c := s.coordinate(hot, multi([]string{"PTTL", x}, []string{"PTTL", y}, []string{"EXISTS", "a", "b"})...)
	reply := strings.Fields(fixture.Reply(t, c))
	require.Len(t, reply, 4)
	require.Equal(t, reply[1], reply[2])
}
