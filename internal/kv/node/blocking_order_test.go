package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// queues runs commands on a cluster with stopped clocks, each on the next node. In commands and replies, @a to @d stand for keys that
// are in four partitions if the cluster has that many.
type queues struct {
	t            *testing.T
	nodes        []*testNode
	next         int
	keys, labels *strings.Replacer
}

// onOneAndFourPartitions runs a test that expects Redis's replies on any number of partitions.
func onOneAndFourPartitions(t *testing.T, test func(*testing.T, *queues)) {
	for _, partitions := range []int{1, 4} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			t.Parallel()
			var keys, labels []string
			for i, label := range []string{"@a", "@b", "@c", "@d"} {
				key := "{" + keyOf(uint32(i), 4) + "}"
				keys, labels = append(keys, label, key), append(labels, bulk(key), label+" ")
			}
			nodes := startClusterWithStoppedClock(t, 2, partitions)
			test(t, &queues{t: t, nodes: nodes, keys: strings.NewReplacer(keys...), labels: strings.NewReplacer(labels...)})
		})
	}
}

func (q *queues) node() *testNode {
	q.next++
	return q.nodes[q.next%len(q.nodes)]
}

// block starts a blocking command that is younger than all earlier ones.
func (q *queues) block(line string) *command.Call {
	latest := int64(0)
	for _, s := range q.nodes {
		latest = max(latest, s.clock.WallMillis())
	}
	for _, s := range q.nodes {
		s.advance(time.Duration(latest+1-s.clock.WallMillis()) * time.Millisecond)
	}
	return q.node().startBlocked(strings.Fields(q.keys.Replace(line))...)
}

// do runs commands, separated by commas, as the pipeline of a Redis client that begins with a write, or as a single read.
func (q *queues) do(lines string) string {
	s := q.node()
	calls := s.newPipeline(true, strings.Split(q.keys.Replace(lines), ", ")...)
	for _, c := range calls[1:] {
		c.Spec, c.Args = command.LoggedRead(c.Spec, c.Args)
	}
	s.node.Submit(calls)
	return q.replies(calls...)
}

func (q *queues) exec(lines string) string {
	return flattenReply(q.node().exec(nil, strings.Split(q.keys.Replace(lines), ", ")...))
}

func (q *queues) replies(calls ...*command.Call) string {
	var replies []string
	for _, c := range calls {
		replies = append(replies, flattenReply(q.labels.Replace(fixture.Reply(q.t, c))))
	}
	return strings.Join(replies, ", ")
}

func TestClientsOfOneAndSeveralPartitionsAreServedInOrder(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		blockAll := func() []*command.Call {
			return []*command.Call{
				q.block("BLPOP @a @b 0"), q.block("BLPOP @b 0"), q.block("BLMOVE @b @c LEFT RIGHT 0"), q.block("BLMPOP 0 2 @b @d LEFT"),
				q.block("BLPOP @d @a @b 0"), q.block("BLMOVE @b @c LEFT RIGHT 0"), q.block("BLPOP @b 0"),
			}
		}
		const served = "*2 @b $1 1, *2 @b $1 2, $1 3, *2 @b *1 $1 4, *2 @b $1 5, $1 6, *2 @b $1 7"
		for _, push := range []func(){
			func() { require.Equal(t, ":8", q.do("RPUSH @b 1 2 3 4 5 6 7 8")) },
			func() { require.Equal(t, "*2 +OK :8", q.exec("SET @dx v, RPUSH @b 1 2 3 4 5 6 7 8")) },
			func() { require.Equal(t, "*2 +OK :8", q.exec("SET @ax v, RPUSH @b 1 2 3 4 5 6 7 8")) },
			func() {
				for i := range 8 {
					require.Equal(t, ":1", q.do(fmt.Sprint("LPUSH @b ", i+1)))
				}
			},
			func() {
				require.Equal(t, ":1, :1, :1, :1, :1, :1, :1, :1",
					q.do("LPUSH @b 1, LPUSH @b 2, LPUSH @b 3, LPUSH @b 4, LPUSH @b 5, LPUSH @b 6, LPUSH @b 7, LPUSH @b 8"))
			},
		} {
			waiting := blockAll()
			push()
			require.Equal(t, "*2 $1 3 $1 6", q.do("LPOP @c 5"))
			require.Equal(t, "*1 $1 8", q.do("LPOP @b 5"))
			require.Equal(t, served, q.replies(waiting...))
		}
	})
}

func TestCommandsAfterAPushFollowTheBlockedClient(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		for _, test := range []struct{ block, lines, replies, served string }{
			{"BRPOP @a @b 0", "RPUSH @b x, LLEN @b, LPOP @b", ":1, :0, $-1", "*2 @b $1 x"},
			{"BRPOP @a @b 0", "RPUSH @b x, DEL @b", ":1, :0", "*2 @b $1 x"},
			{"BRPOP @a @b 0", "RPUSH @b x, RPUSH @a y, LPOP @a", ":1, :1, $1 y", "*2 @b $1 x"},
			{"BZPOPMIN @a @b 0", "ZADD @a 2 x 1 y, ZPOPMIN @a", ":2, *2 $1 x $1 2", "*3 @a $1 y $1 1"},
			{"BRPOPLPUSH @a @b 0", "RPUSH @a x, LPOP @a, LPOP @b", ":1, $-1, $1 x", "$1 x"},
			{"BRPOP @a @b 0", "RPUSH @a x, LLEN @b, LLEN @c, LLEN @d, LLEN @a", ":1, :0, :0, :0, :0", "*2 @a $1 x"},
			{"BRPOP @d 0", "RPUSH @d x, LLEN @b, LLEN @c, LLEN @a, LLEN @d", ":1, :0, :0, :0, :0", "*2 @d $1 x"},
		} {
			for range q.nodes {
				waiting := q.block(test.block)
				require.Equal(t, test.replies, q.do(test.lines), test.lines)
				require.Equal(t, test.served, q.replies(waiting), test.lines)
				q.node()
			}
		}
		for _, block := range []string{"BLPOP @b 0", "BLPOP @a @b 0"} {
			for _, other := range []string{"@ax", "@dx"} { // the list is in the primary, and in a secondary
				first, second := q.block(block), q.block(block)
				require.Equal(t, "*2 +OK :2", q.exec("SET "+other+" v, RPUSH @b x y"))
				require.Equal(t, ":0", q.do("LLEN @b"))
				require.Equal(t, "*2 @b $1 x, *2 @b $1 y", q.replies(first, second))
			}
		}
		waiting := q.block("BLPOP @a @b 0")
		require.Equal(t, "*2 :1 :1", q.exec("RPUSH @b x, RPUSH @a y"))
		require.Equal(t, "*2 @a $1 y", q.replies(waiting), "the first key has priority")
	})
}

func TestChainsOfBlockedMovesCompleteBeforeThePushIsAcknowledged(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		for _, push := range []func(){func() { q.do("RPUSH @a x") }, func() { q.exec("RPUSH @a x, SET @bx v") }} {
			linked := []*command.Call{
				q.block("BRPOPLPUSH @a @a2 0"), q.block("BRPOPLPUSH @a2 @c 0"), q.block("BRPOPLPUSH @c @b 0"), q.block("BRPOPLPUSH @b @d 0"),
			}
			push()
			require.Equal(t, "$1 x", q.do("LPOP @d"))
			require.Equal(t, "$1 x, $1 x, $1 x, $1 x", q.replies(linked...))

			circular := []*command.Call{q.block("BRPOPLPUSH @a @b 0"), q.block("BRPOPLPUSH @b @a 0")}
			push()
			require.Equal(t, ":0", q.do("LLEN @b"))
			require.Equal(t, "$1 x", q.do("LPOP @a"))
			require.Equal(t, "$1 x, $1 x", q.replies(circular...))

			circular = []*command.Call{q.block("BRPOPLPUSH @a @b 0"), q.block("BRPOPLPUSH @b @a 0"), q.block("BLPOP @c @a 0")}
			push()
			require.Equal(t, ":0", q.do("LLEN @a"))
			require.Equal(t, "$1 x, $1 x, *2 @a $1 x", q.replies(circular...))

			crossed := []*command.Call{q.block("BRPOPLPUSH @a @b 0"), q.block("BLPOP @a @b 0")}
			push()
			require.Equal(t, ":0", q.do("LLEN @b"))
			require.Equal(t, "$1 x, *2 @b $1 x", q.replies(crossed...))
		}
	})
}

func TestBlockedStreamReadsAcrossPartitions(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		entry := func(key, id string) string { return "*2 " + key + " *1 *2 $3 " + id + " *2 $1 f $1 v" }
		reader := q.block("XREAD BLOCK 0 STREAMS @a @c @b $ $ +")
		q.exec("XADD @b 1-1 f v, XADD @a 1-1 f v")
		require.Equal(t, "*2 "+entry("@a", "1-1")+" "+entry("@b", "1-1"), q.replies(reader))

		require.Equal(t, "+OK, +OK", q.do("XGROUP CREATE @a g $, XGROUP CREATE @b g $"))
		first, second := q.block("XREADGROUP GROUP g 1 BLOCK 0 STREAMS @a @b > >"), q.block("XREADGROUP GROUP g 2 BLOCK 0 STREAMS @b >")
		require.Equal(t, "$3 2-1, *-1, $3 3-1", q.do("XADD @b 2-1 f v, XREADGROUP GROUP g 3 STREAMS @b >, XADD @b 3-1 f v"))
		require.Equal(t, "*1 "+entry("@b", "2-1")+", *1 "+entry("@b", "3-1"), q.replies(first, second))
	})
}

func TestBlockedStreamReadGetsAnEntryThatIsRemovedAtOnce(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		for _, streams := range []string{"@a $", "@a @b $ $"} {
			for _, next := range []string{"DEL @a", "XADD @a MAXLEN 1 2-1 f v", "DEL @c, DEL @d, DEL @cx, DEL @a"} {
				reader := q.block("XREAD BLOCK 0 STREAMS " + streams)
				require.Eventually(t, func() bool { // a client counts as blocked before its poll has reached another node
					return slices.ContainsFunc(q.nodes, func(s *testNode) bool { return s.node.blocking.AwaitsStream(0, []byte(q.keys.Replace("@a"))) })
				}, testTimeout, time.Millisecond)
				q.do("XADD @a 1-1 f v, " + next)
				require.Equal(t, "*1 *2 @a *1 *2 $3 1-1 *2 $1 f $1 v", q.replies(reader), "%s, %s", streams, next)
				q.do("DEL @a")
			}
		}
	})
}

func TestPushToAnUndeclaredKeyServesTheBlockedClientsFirst(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		for round := range 5 {
			waiting := []*command.Call{q.block("BLPOP @a 0"), q.block("BLPOP @a 0"), q.block("BRPOPLPUSH @a @a2 0")}
			s := q.node()
			push := s.newCall("EVAL", "return redis.call('rpush', KEYS[1]:sub(1, -2), 'x', 'y', 'z')", "1", q.keys.Replace("@ax"))
			require.Equal(t, ":3\r\n", s.call(scripts.Command(push.Spec, push.Args, &scripts.Caller{Format: formats.Latest})))
			require.Equal(t, fmt.Sprint(":", round+1), q.do("LLEN @a2"))
			require.Equal(t, "*2 @a $1 x, *2 @a $1 y, $1 z", q.replies(waiting...))
		}
	})
}

func TestClientOfSeveralKeysDoesNotOvertakeThroughAKeyThatStaysEmpty(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		older, younger := q.block("BLPOP @b 0"), q.block("BLPOP @a @b 0")
		require.Equal(t, "*2 :0 :2", q.exec("RPUSHX @a w, RPUSH @b x y"))
		require.Equal(t, "*2 @b $1 x, *2 @b $1 y", q.replies(older, younger))
	})
}

func TestFailedMoveLeavesItsElementToTheNextClient(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		move, pop := q.block("BRPOPLPUSH @a @b 0"), q.block("BLPOP @a 0")
		q.do("SET @b v")
		require.Equal(t, ":1, $-1", q.do("RPUSH @a x, LPOP @a"))
		require.Equal(t, "-"+command.ErrWrongType+", *2 @a $1 x", q.replies(move, pop))
	})
}

func TestClientThatHasClosedItsSendingSideGetsWhatIsAvailable(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		q.do("RPUSH @b x x, XADD @d 1-1 f v")
		for line, want := range map[string]string{
			"BLPOP @a @b 0": "*2 @b $1 x", "BRPOPLPUSH @b @c 0": "$1 x", "BLPOP @a @bx 0": "*-1",
			"XREAD BLOCK 0 STREAMS @d 0": "*1 *2 @d *1 *2 $3 1-1 *2 $1 f $1 v", "XREAD BLOCK 0 STREAMS @d $": "*-1",
		} {
			s := q.node()
			calls := s.newPipeline(false, q.keys.Replace(line))
			calls[0].Client.Disconnect()
			s.node.Submit(calls)
			require.Equal(t, want, q.replies(calls...), line)
		}
	})
}

// With stopped clocks, a turn or a reservation that waits in a cycle would never end.
func TestWorkersOfSeveralQueuesGetEachElementOnce(t *testing.T) {
	t.Parallel()
	onOneAndFourPartitions(t, func(t *testing.T, q *queues) {
		const producers, pushes = 4, 40
		delivered := make(chan string, 2*producers*pushes)
		var running, working sync.WaitGroup

		var clients []*command.Client
		for _, line := range []string{
			"BRPOP @a @b @c 0", "BRPOP @c @b @a 0", "BRPOP @b @a 0", "BRPOP @b 0", "BRPOP @d @c 0", "BRPOPLPUSH @a @d 0", "BRPOPLPUSH @a @b 0",
			"BRPOPLPUSH @d @a 0",
		} {
			s, client := q.node(), new(command.Client)
			clients = append(clients, client)
			working.Go(func() {
				for !client.IsDisconnected() {
					c := s.newCall(strings.Fields(q.keys.Replace(line))...)
					c.Client = client
					s.node.Submit([]*command.Call{c})
					if reply := strings.Fields(string(c.Wait())); reply[0] == "*2" {
						delivered <- reply[len(reply)-1]
					}
				}
			})
		}
		for p := range producers {
			s := q.node()
			running.Go(func() {
				for i := range pushes {
					push := q.keys.Replace(fmt.Sprintf("LPUSH @%c %d-%d", 'a'+i%3, p, i))
					if p == 0 {
						s.exec(nil, q.keys.Replace("INCR @dx"), push)
					} else {
						s.do(strings.Fields(push)...)
					}
				}
			})
		}
		require.Eventually(t, func() bool { return len(delivered) >= producers*pushes }, testTimeout, time.Millisecond)
		running.Wait()
		for _, client := range clients {
			client.Disconnect()
		}
		working.Wait()
		distinct := map[string]bool{}
		require.Len(t, delivered, producers*pushes)
		for range len(delivered) {
			distinct[<-delivered] = true
		}
		require.Len(t, distinct, producers*pushes)
	})
}

// pushAndAwaitApplied starts a push whose reply is withheld, and returns it once the leader has the element.
func pushAndAwaitApplied(t *testing.T, leader *testNode, partition uint32, push *command.Call, key string) *command.Call {
	leader.node.Submit([]*command.Call{push})
	require.Eventually(t, func() (found bool) {
		leader.node.replica(partition).State().View(func(st *store.Store) { _, found = st.Get([]byte(key)) })
		return found
	}, testTimeout, time.Millisecond)
	require.False(t, push.IsComplete())
	return push
}

func TestReservationEndsWithTheNodeOfItsClient(t *testing.T) {
	t.Parallel()
	nodes, key := startClusterWithStoppedClock(t, 2, 2), keyOf(1, 2)
	leader, other := leaderOf(t, 1, nodes...), nodes[0]
	if other == leader {
		other = nodes[1]
	}
	spec, args := command.AwaitKeyArgs(store.List, []byte(key))
	watch, forever := command.NewCall(spec, args, 2), other.clock.Monotonic()+time.Hour.Nanoseconds()
	watch.Client = new(command.Client)
	other.node.router.Route(&replica.Request{ // no pop follows it
		Call: watch, Partition: 1, Deadline: forever, Wait: &replica.Wait{ID: 1, Ticket: 1, Until: forever},
	})
	require.Eventually(t, watch.Client.IsBlocked, testTimeout, time.Millisecond)
	next := leader.startBlocked("BLPOP", key, "0")
	push := pushAndAwaitApplied(t, leader, 1, leader.newCall("RPUSH", key, "x"), key)
	require.Equal(t, command.CalledByPush, fixture.Reply(t, watch))
	other.stop()
	require.Equal(t, ":1\r\n", fixture.Reply(t, push))
	require.Equal(t, popped(key, "x"), fixture.Reply(t, next))
}

func TestClientThatDisconnectsDuringItsTurnTakesNothing(t *testing.T) {
	t.Parallel()
	nodes, locked, key := startClusterWithStoppedClock(t, 2, 2), keyOf(1, 2), keyOf(0, 2)
	s := leaderOf(t, 0, nodes...)
	leaving := s.startBlocked("BLPOP", locked, key, "0")
	s.advance(time.Millisecond)
	next := s.startBlocked("BLPOP", key, "0")
	holder, held := s.requestLock(locked, 20) // the client tries this key first
	require.Equal(t, twophase.OK, twophase.Decode(held.Wait()).Status)
	script := s.newCall("EVAL", "return redis.call('RPUSH', KEYS[1], 'x')", "1", key)
	push := pushAndAwaitApplied(t, s, 0, script, key)
	leaving.Client.Disconnect()
	s.route(holder.Release()[0]).Wait()
	require.Equal(t, "*-1\r\n", fixture.Reply(t, leaving))
	require.Equal(t, ":1\r\n", fixture.Reply(t, push))
	require.Equal(t, popped(key, "x"), fixture.Reply(t, next))
}
