package resp

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

const mib = 1 << 20

// budgetBackend runs reads as a replica does, within a 16 MiB budget, and records the peak usage.
type budgetBackend struct {
	*fakeBackend
	reads  command.ContextPool
	budget *budget.Budget
	peak   atomic.Int64
	server *Server
}

func startWithBudget(t *testing.T, o Options) (*budgetBackend, string) {
	b := &budgetBackend{fakeBackend: newFakeBackend(), budget: budget.New(1, func() uint64 { return 1 })}
	b.store.Set([]byte("big"), []byte(strings.Repeat("v", mib)), 0)
	o.Budget = b.budget
	s, address := startServer(t, b, o)
	b.server = s
	return b, address
}

func (b *budgetBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		if c.Spec.IsWrite() {
			b.run(c)
		} else {
			b.reads.Read(c, b.store, b.now(), 0, 1, b.layout)
			c.Finish()
		}
		for used := b.budget.Used(); used > b.peak.Load(); {
			b.peak.Store(used)
		}
	}
}

// requireReleased waits until only subscriptions hold memory.
func (b *budgetBackend) requireReleased(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool { return b.budget.Used() == b.budget.UsedFor(budget.Watches) }, time.Minute, time.Millisecond)
}

// skip reads and discards a bulk string of the given length.
func (c *client) skip(bytes int) {
	c.t.Helper()
	c.expect("$" + strconv.Itoa(bytes) + "\r\n")
	_, err := c.in.Discard(bytes + 2)
	require.NoError(c.t, err)
}

func mgetOf(n int) string { return "MGET" + strings.Repeat(" big", n) }

func TestAPipelineOfLargeReadsIsServedWithinTheBudget(t *testing.T) {
	for name, before := range map[string]string{"reads": "GET small", "after a write": "SET small v"} {
		t.Run(name, func(t *testing.T) {
			b, address := startWithBudget(t, Options{})
			c := dial(t, address)
			for range 8 { // grow the window
				c.do("PING", "+PONG\r\n")
			}
			c.sendAsync(before + "\r\n" + strings.Repeat("GET big\r\nECHO x\r\n", 300))
			_, err := readReply(c.in, false)
			require.NoError(t, err)
			for range 300 {
				c.skip(mib)
				c.expect("$1\r\nx\r\n")
			}
			require.Less(t, b.peak.Load(), int64(10*mib))
			require.Greater(t, b.peak.Load(), int64(mib))
			b.requireReleased(t)
			require.Regexp(t, `keyspace_hits:300\r\n`, c.roundTrip("INFO stats"))
		})
	}
}

func TestAPipelineOfWritesAndLargeReadsIsServed(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c := dial(t, address)
	c.sendAsync(strings.Repeat("INCR n\r\nGET big\r\nGETEX big\r\n", 50))
	for i := range 50 {
		c.expect(":" + strconv.Itoa(i+1) + "\r\n")
		c.skip(mib)
		c.skip(mib)
	}
	require.Less(t, b.peak.Load(), b.budget.Capacity())
}

func TestReadsAfterDeferredReadStayInOrder(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c, writer := dial(t, address), dial(t, address)
	writer.do("SET n old", "+OK\r\n")
	var others budget.Account
	others.Init(b.budget, budget.Replies)
	others.Force(b.budget.Capacity())
	c.send("GET n\r\nGET big\r\nGET n\r\n")
	c.expect("$3\r\nold\r\n")
	require.Eventually(t, func() bool { return b.budget.Waiting() == 1 }, time.Minute, time.Millisecond)
	writer.do("MSET n new big small", "+OK\r\n")
	others.Close()
	c.expect("$5\r\nsmall\r\n$3\r\nnew\r\n")
}

func TestManyLargeReadsTakeTurns(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	var clients sync.WaitGroup
	for range 6 {
		c := dial(t, address)
		c.send(mgetOf(10) + "\r\n")
		clients.Go(func() {
			line, _ := c.in.ReadString('\n')
			if assert.Equal(t, "*10\r\n", line) {
				_, err := c.in.Discard(10 * len(bulkOf(strings.Repeat("v", mib))))
				assert.NoError(t, err)
			}
		})
	}
	clients.Wait()
	require.LessOrEqual(t, b.peak.Load(), b.budget.Capacity())
	b.requireReleased(t)
}

func TestRepliesThatCannotFitAreRefused(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c := dial(t, address)
	require.Contains(t, c.roundTrip(mgetOf(500)), "-ERR the reply would have more than 120 MiB")
	require.Regexp(t, `^-OOM the request needs 21 MiB .* is 16 MiB`, c.roundTrip(mgetOf(20)))
	c.send("MULTI\r\n" + strings.Repeat("GET big\r\n", 500))
	c.expect("+OK\r\n" + strings.Repeat("+QUEUED\r\n", 500))
	require.Regexp(t, `^-EXECABORT .* more than 120 MiB`, c.roundTrip("EXEC"))
	require.LessOrEqual(t, b.peak.Load(), b.budget.Capacity())
	require.Contains(t, c.roundTrip("INFO memory"), "mem_budget:16777216\r\n")
	b.requireReleased(t)
}

func TestATransactionWritesEvenIfItsReadsDoNotFit(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c := dial(t, address)
	c.send("MULTI\r\nINCR n\r\n" + strings.Repeat("GET big\r\n", 200) + "INCR n\r\nGET n\r\nEXEC\r\n")
	c.expect("+OK\r\n" + strings.Repeat("+QUEUED\r\n", 203))
	reply, err := readReply(c.in, false)
	require.NoError(t, err)
	elements, _ := command.Elements([]byte(reply))
	require.Len(t, elements, 203)
	require.Greater(t, len(elements[1]), mib)
	require.Regexp(t, `^-OOM not enough memory for this reply`, string(elements[200]))
	require.Equal(t, ":2\r\n$1\r\n2\r\n", string(elements[201])+string(elements[202]))
	b.requireReleased(t)
}

func TestRepliesAboutTheServerInATransactionAreCharged(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c := dial(t, address)
	c.send("MULTI\r\n" + strings.Repeat("COMMAND\r\n", 200) + "PING\r\nEXEC\r\n")
	c.expect("+OK\r\n" + strings.Repeat("+QUEUED\r\n", 201))
	reply, err := readReply(c.in, false)
	require.NoError(t, err)
	require.Less(t, len(reply), 8*mib)
	elements, _ := command.Elements([]byte(reply))
	require.Contains(t, string(elements[0]), "zadd")
	require.Equal(t, "-"+command.ErrReplyDiscarded+"\r\n+PONG\r\n", string(elements[199])+string(elements[200]))
	b.requireReleased(t)
}

func TestStalledClientIsClosedWhenOthersNeedMemory(t *testing.T) {
	b, address := startWithBudget(t, Options{StallTimeout: time.Millisecond})
	stalled, c := dial(t, address), dial(t, address)
	stalled.send(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", 6*mib, strings.Repeat("v", mib)))
	require.Eventually(t, func() bool { return b.budget.UsedFor(budget.Requests) > 6*mib }, time.Minute, time.Millisecond)
	c.do(mgetOf(12), "*12\r\n")
	stalled.expectClosed()
}

func TestClientThatStallsOnASmallRequestIsClosedToo(t *testing.T) {
	b, address := startWithBudget(t, Options{StallTimeout: time.Millisecond})
	stalled := dial(t, address)
	stalled.send(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", 100<<10, strings.Repeat("v", 90<<10)))
	require.Eventually(t, func() bool { return b.budget.UsedFor(budget.Requests) > 100<<10 }, time.Minute, time.Millisecond)
	var other budget.Account
	other.Init(b.budget, budget.Replies)
	granted := make(chan error, 1)
	other.Wait(b.budget.Capacity(), func(err error) { granted <- err })
	require.NoError(t, <-granted)
	other.Close()
	stalled.expectClosed()
}

func TestLargeRequestsWaitOrAreRefused(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	set := func(bytes int) string { return "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + bulkOf(strings.Repeat("v", bytes)) }
	var clients []*client
	for range 5 {
		c := dial(t, address)
		c.sendAsync(set(5 * mib))
		clients = append(clients, c)
	}
	for _, c := range clients {
		c.expect("+OK\r\n")
	}
	require.LessOrEqual(t, b.peak.Load(), b.budget.Capacity())
	b.requireReleased(t) // although the clients are still connected

	for name, request := range map[string]string{
		"bytes":     set(9 * mib),
		"arguments": "*500000\r\n" + strings.Repeat("$0\r\n\r\n", 499999),
	} {
		c := dial(t, address)
		c.sendAsync(request)
		line, err := c.in.ReadString('\n')
		require.NoError(t, err, name)
		require.Regexp(t, `^-OOM the request needs \d+ MiB`, line, name)
	}
	b.requireReleased(t)
}

func TestQueuedCommandsAreCharged(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	c := dial(t, address)
	c.do("MULTI", "+OK\r\n")
	reply := "+QUEUED\r\n"
	for i := 0; reply == "+QUEUED\r\n"; i++ {
		require.Less(t, i, 200)
		reply = c.roundTrip("SET k " + strings.Repeat("v", 50_000))
	}
	require.Regexp(t, `^-OOM the request needs`, reply)
	b.requireReleased(t)
	require.Regexp(t, `^-EXECABORT`, c.roundTrip("EXEC"))
	c.do("EXISTS k", ":0\r\n")
}

func TestTheBacklogOfAllSubscribersIsBounded(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	subscribe := func(channel string) *client {
		c := dial(t, address)
		c.roundTrip("SUBSCRIBE " + channel)
		return c
	}
	slow, healthy := []*client{subscribe("0"), subscribe("1"), subscribe("2")}, subscribe("0")
	text := []byte(strings.Repeat("m", mib/4))
	for i := range 3 * 100 { // 25 MiB each, below the per-client output limit
		b.server.subscriptions.Deliver(command.Message{Channel: []byte(strconv.Itoa(i % 3)), Text: text})
		if i%3 == 0 {
			_, err := readReply(healthy.in, false)
			require.NoError(t, err)
		}
	}
	require.GreaterOrEqual(t, b.budget.Refusals(), uint64(len(slow)))
	for _, c := range slow {
		n, _ := io.Copy(io.Discard, c.in)
		require.Less(t, n, int64(25*mib))
	}
	b.requireReleased(t)
}

func TestSharedMessageIsChargedOnce(t *testing.T) {
	b, address := startWithBudget(t, Options{})
	var clients []*client
	for range 20 {
		c := dial(t, address)
		c.roundTrip("SUBSCRIBE c")
		clients = append(clients, c)
	}
	for range 6 {
		b.server.subscriptions.Deliver(command.Message{Channel: []byte("c"), Text: make([]byte, mib)})
	}
	for _, c := range clients {
		for range 6 {
			c.expect("*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n")
			c.skip(mib)
		}
	}
	b.requireReleased(t)
}

func TestWatchedKeysAndSubscriptionsAreCharged(t *testing.T) {
	name := strings.Repeat("k", 50_000)
	for _, test := range []struct{ command, refusal string }{
		{"WATCH", `^-OOM the request needs`},
		{"SUBSCRIBE", `^-ERR this node has reached its memory limit for subscriptions`},
	} {
		b, address := startWithBudget(t, Options{})
		c := dial(t, address)
		reply := "+"
		for i := 0; reply[0] != '-'; i++ {
			require.Less(t, i, 200, test.command)
			reply = c.roundTrip(test.command + " " + strconv.Itoa(i) + name)
		}
		require.Regexp(t, test.refusal, reply)
		c.do("RESET", "+RESET\r\n")
		b.requireReleased(t)
		require.Zero(t, b.budget.UsedFor(budget.Watches))
	}
}
