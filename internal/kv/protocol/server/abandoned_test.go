package server_test

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// The clients of these tests wait this long for the reply to a single command, and to a pipeline.
const clientTimeout, pipelineTimeout = 100 * time.Millisecond, 600 * time.Millisecond

// stoppableClock can stand still, so that neither a timeout nor recovery ends a wait before the test does.
type stoppableClock struct {
	base      time.Time
	stoppedAt atomic.Int64
}

func (c *stoppableClock) Monotonic() int64 {
	return cmp.Or(c.stoppedAt.Load(), int64(time.Since(c.base)))
}

func (c *stoppableClock) WallMillis() int64 {
	return c.base.Add(time.Duration(c.Monotonic())).UnixMilli()
}

// heldSyncs is a disk whose syncs wait while gate is locked.
type heldSyncs struct {
	vfs.FS
	gate    *sync.RWMutex
	waiting *atomic.Int32
}

func (fs heldSyncs) Create(name string) (vfs.File, error) { return fs.wrap(fs.FS.Create(name)) }

func (fs heldSyncs) OpenReadWrite(name string) (vfs.File, error) {
	return fs.wrap(fs.FS.OpenReadWrite(name))
}

func (fs heldSyncs) wrap(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return heldSyncFile{f, fs}, nil
}

type heldSyncFile struct {
	vfs.File
	fs heldSyncs
}

func (f heldSyncFile) SyncData() error {
	f.fs.waiting.Add(1)
	f.fs.gate.RLock()
	defer f.fs.gate.RUnlock()
	f.fs.waiting.Add(-1)
	return f.File.SyncData()
}

// twoLeaders is a cluster in which each of two nodes has one partition. The keys a and b are in the first and the second.
type twoLeaders struct {
	t     *testing.T
	nodes []*nodetest.Node // by partition
	idle  []*nodetest.Node // without a replica
	clock stoppableClock
	keys  *strings.Replacer

	syncGate     sync.RWMutex
	waitingSyncs atomic.Int32
}

func startTwoLeaders(t *testing.T) *twoLeaders { return startTwoLeadersAmong(t, 2) }

func startTwoLeadersAmong(t *testing.T, size int) *twoLeaders {
	c := &twoLeaders{t: t, keys: strings.NewReplacer("<a>", nodetest.KeyOf(0, 2), "<b>", nodetest.KeyOf(1, 2))}
	c.clock.base = time.Now()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: size, Partitions: 2, Replicas: 1, Configure: func(n *nodetest.Node) {
		n.Options.Clock, n.Options.CallTimeout = &c.clock, time.Second
		n.Options.FS = heldSyncs{n.Options.FS, &c.syncGate, &c.waitingSyncs}
	}})
	c.nodes = []*nodetest.Node{nodetest.Leader(t, 0, nodes...), nodetest.Leader(t, 1, nodes...)}
	require.NotSame(t, c.nodes[0], c.nodes[1])
	for _, n := range nodes {
		if !slices.Contains(c.nodes, n) {
			c.idle = append(c.idle, n)
		}
		fixture.WaitFor(t, "both leaders", func() bool { return n.Do(strings.Fields(c.keys.Replace("DEL <a> <b>"))...) == ":0\r\n" })
	}
	c.clock.stoppedAt.Store(c.clock.Monotonic())
	return c
}

func (c *twoLeaders) do(line string) string {
	return c.nodes[0].Do(strings.Fields(c.keys.Replace(line))...)
}

// lock locks the first partition as SWAPDB, a flush or a change of layout does, until the returned function is called.
func (c *twoLeaders) lock() (unlock func()) {
	n := c.nodes[0]
	send := func(r twophase.Request) {
		require.Equal(c.t, twophase.OK, twophase.Decode([]byte(n.Submit(command.NewCall(r.Spec, r.Args, 2)))).Status)
	}
	locks := twophase.NewLockSet([]byte("12345678"), 0, string(n.Node.ID()))
	send(locks.Lock(0, [][]byte{ring.WholePartitionKey(0, 0)}, twophase.NewCheck(0), true))
	return func() { send(locks.Release()[0]) }
}

// awaitLeader returns once the first partition has seen the writes that a node has sent to it. It uses a step that ignores locks.
func (c *twoLeaders) awaitLeader(from *nodetest.Node) {
	r := twophase.Release(0, []byte("87654321"), [][]byte{[]byte(nodetest.KeyOf(0, 2))})
	from.Submit(command.NewCall(r.Spec, r.Args, 2))
}

// advanceUntilReply lets the first command of a client time out. A leader ends the wait for a lock 150 ms before the deadline, or later if
// it has taken the jump of the clock for a stall.
func (c *twoLeaders) advanceUntilReply(client rawClient) {
	for step := 851 * time.Millisecond; ; step = 90 * time.Millisecond {
		c.clock.stoppedAt.Add(step.Nanoseconds())
		require.NoError(c.t, client.conn.SetReadDeadline(time.Now().Add(500*time.Millisecond)))
		_, err := client.replies.Peek(1)
		if !os.IsTimeout(err) {
			return
		}
	}
}

// overload keeps the first partition busy with another write, until the returned function is called.
func (c *twoLeaders) overload() (end func()) {
	c.syncGate.Lock()
	end = sync.OnceFunc(c.syncGate.Unlock)
	c.t.Cleanup(end)
	c.send(c.nodes[0], "SET {<a>}other 1")
	fixture.WaitFor(c.t, "the sync", func() bool { return c.waitingSyncs.Load() > 0 })
	return end
}

// awaitEvents returns once a node has handled what its clients have done so far.
func (c *twoLeaders) awaitEvents(n *nodetest.Node) {
	for range runtime.GOMAXPROCS(0) { // connections take turns among the event loops
		client := c.send(n, "PING")
		client.line()
		client.write("PING") // a round sends its replies before it submits its calls
		client.line()
	}
}

// rawClient can end its input and still read.
type rawClient struct {
	t       *testing.T
	conn    *net.TCPConn
	replies *bufio.Reader
}

// send sends commands, separated by semicolons, in one write on a new connection.
func (c *twoLeaders) send(n *nodetest.Node, lines string) rawClient {
	conn, err := net.Dial("tcp", n.Options.RESPAddress)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	r := rawClient{c.t, conn.(*net.TCPConn), bufio.NewReader(conn)}
	r.write(c.keys.Replace(lines))
	return r
}

func (r rawClient) write(lines string) {
	_, err := io.WriteString(r.conn, strings.ReplaceAll(lines, ";", "\r\n")+"\r\n")
	require.NoError(r.t, err)
}

func (r rawClient) line() string {
	require.NoError(r.t, r.conn.SetReadDeadline(time.Now().Add(nodetest.Timeout)))
	line, err := r.replies.ReadString('\n')
	require.NoError(r.t, err)
	return line
}

// timeOut reads until no reply has come for some time.
func (r rawClient) timeOut(timeout time.Duration) {
	for {
		require.NoError(r.t, r.conn.SetReadDeadline(time.Now().Add(timeout)))
		line, err := r.replies.ReadString('\n')
		if os.IsTimeout(err) {
			return
		}
		require.Contains(r.t, []string{"+OK\r\n", "+QUEUED\r\n"}, line)
	}
}

func (r rawClient) hangUp() { require.NoError(r.t, r.conn.CloseWrite()) }

// rest returns the replies up to the end of the connection.
func (r rawClient) rest() string {
	require.NoError(r.t, r.conn.SetReadDeadline(time.Now().Add(nodetest.Timeout)))
	replies, err := io.ReadAll(r.replies)
	require.NoError(r.t, err)
	return string(replies)
}

// abandonedWrites each change a, b or the list, and take different paths. Those that the client's node coordinates are not removed from a
// queue, but notice before they commit.
var abandonedWrites = map[string]struct {
	lines         string
	isCoordinated bool
}{
	"one key":              {"INCR <a>", false},
	"a pipeline":           {"INCR <a>;INCR <a>;GET <a>;INCR <b>;MULTI;INCR <b>;EXEC", false},
	"a merged pipeline":    {"INCR <a>;INCR <b>;INCR <a>;INCR <b>;INCR <a>", false},
	"a blocking pop":       {"BLPOP {<a>}list 0", false},
	"two partitions":       {"MSET <a> 1 <b> 1", false},
	"a transaction":        {"MULTI;INCR <a>;INCR <b>;EXEC", false},
	"a script":             {`EVAL "return redis.call('INCR',KEYS[1])" 1 <a>`, false},
	"a script across both": {`EVAL "redis.call('INCR',KEYS[1]) return redis.call('INCR',KEYS[2])" 2 <a> <b>`, true},
	"a move":               {"LMOVE {<a>}list {<b>}list LEFT LEFT", true},
	"a swap":               {"SWAPDB 0 1", true},
	"a flush":              {"FLUSHALL", true},
}

func (c *twoLeaders) fill() {
	require.Equal(c.t, "+OK\r\n", c.do("MSET <a> 0 <b> 0"))
	require.Equal(c.t, ":1\r\n", c.do("RPUSH {<a>}list x"))
}

func (c *twoLeaders) requireUnchanged() {
	require.Equal(c.t, ":0\r\n", c.do("INCRBY <a> 0"))
	require.Equal(c.t, "*2\r\n$1\r\n0\r\n$1\r\n0\r\n", c.do("MGET <a> <b>"))
	require.Equal(c.t, ":1\r\n", c.do("LLEN {<a>}list"))
}

func TestWriteDoesNotRunAfterItsClientHasTimedOut(t *testing.T) {
	t.Parallel()
	for wait, begin := range map[string]func(*twoLeaders) func(){"a lock": (*twoLeaders).lock, "a backlog": (*twoLeaders).overload} {
		for name, write := range abandonedWrites {
			t.Run(name+" behind "+wait, func(t *testing.T) {
				t.Parallel()
				c := startTwoLeaders(t)
				c.fill()
				for _, n := range c.nodes {
					end := begin(c)
					client := c.send(n, write.lines)
					if strings.Contains(name, "pipeline") {
						client.timeOut(pipelineTimeout)
					}
					client.timeOut(clientTimeout)
					client.hangUp()
					if write.isCoordinated {
						c.awaitEvents(n)
					} else {
						client.rest()
					}
					end()
					client.rest()
					c.requireUnchanged()
				}
			})
		}
	}
}

// The client resends such a write through another node.
func TestWriteDoesNotRunAfterItsNodeHasCrashed(t *testing.T) {
	t.Parallel()
	for wait, begin := range map[string]func(*twoLeaders) func(){"a lock": (*twoLeaders).lock, "a backlog": (*twoLeaders).overload} {
		for _, name := range []string{"one key", "a blocking pop", "two partitions", "a transaction", "a script"} {
			t.Run(name+" behind "+wait, func(t *testing.T) {
				t.Parallel()
				c := startTwoLeadersAmong(t, 3)
				c.fill()
				end, crashed := begin(c), c.idle[0].Node
				c.send(c.idle[0], abandonedWrites[name].lines).timeOut(clientTimeout)
				crashed.Transport().Close()
				fixture.WaitFor(t, "the leader to notice", func() bool { return !c.nodes[0].Node.Transport().Linked(crashed.ID()) })
				c.nodes[0].Node.Unreachable(crashed.ID()) // the transport's own report comes a moment after the link has changed
				end()
				c.requireUnchanged()
			})
		}
	}
}

func TestClientThatNeverWaitsLosesOnlyALoneWriteThatWaitsLong(t *testing.T) {
	t.Parallel()
	c := startTwoLeaders(t)
	for _, n := range c.nodes {
		unlock := c.lock()
		pipeline := c.send(n, "INCR <a>;GET <a>;INCR <b>")
		pipeline.hangUp()
		silent := c.send(n, "CLIENT REPLY OFF;INCR <a>;MULTI;INCR <b>;EXEC")
		silent.timeOut(pipelineTimeout)
		silent.hangUp()
		lone := c.send(n, "INCRBY <a> 100")
		lone.hangUp()
		require.Contains(t, lone.rest(), command.ErrAbandoned)
		unlock()
		require.NotContains(t, pipeline.rest(), "-")
		require.Empty(t, silent.rest())
	}
	require.Equal(t, "*2\r\n$1\r\n4\r\n$1\r\n4\r\n", c.do("MGET <a> <b>"))
}

func TestCanceledHTTPWriteDoesNotRun(t *testing.T) {
	t.Parallel()
	c := startTwoLeaders(t)
	c.fill()
	for _, n := range c.nodes {
		unlock := c.lock()
		ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
		response := httptest.NewRecorder()
		n.Server.API.Handler.ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodPost, c.keys.Replace("/v1/keys/<a>?add=1"), nil))
		cancel()
		require.Contains(t, response.Body.String(), "OUTCOME_UNKNOWN")
		// Once another client's write has been withdrawn, so has this one.
		other := c.send(n, "INCR <a>")
		other.timeOut(clientTimeout)
		other.hangUp()
		other.rest()
		unlock()
		c.requireUnchanged()
	}
}

func TestPipelineStopsAtATimeout(t *testing.T) {
	t.Parallel()
	const refused = "-" + command.ErrAbandoned + "\r\n"
	for name, p := range map[string]struct {
		lines string
		want  []string // after the reply to the command that times out
	}{
		"many groups and reads": {"INCR <a>" + strings.Repeat(";RPUSH {<b>}list "+strings.Repeat("x", 100), 5000), nil},
		"a transaction follows": {"INCR <a>;MULTI;INCR <b>;EXEC", []string{"+OK\r\n", "+QUEUED\r\n", refused}},
		"a transaction fails":   {"MULTI;INCR <a>;EXEC;INCR <b>", []string{refused}},
		"a message follows":     {"INCR <a>;PUBLISH news 1", []string{refused}},
		"the connection is set up": {
			"INCR <a>;SELECT 1;CLIENT SETNAME x;GET <b>;ECHO \"\"", []string{"+OK\r\n", "+OK\r\n", refused, "$0\r\n", "\r\n"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i := range 2 {
				// A jump of the clock can count as a stall, which a leader adds to its deadlines at the next tick. The stopped clock would
				// postpone that until the next call waits, so each call gets a new cluster.
				c := startTwoLeaders(t)
				c.fill()
				n, unlock := c.nodes[i], c.lock()
				client := c.send(n, p.lines)
				client.timeOut(clientTimeout)
				c.awaitEvents(n)
				c.awaitLeader(n)
				c.advanceUntilReply(client)
				require.Contains(t, client.line(), "CLUSTERDOWN")
				unlock()
				for _, want := range p.want {
					require.Equal(t, want, client.line())
				}
				for i := 0; p.want == nil && i < strings.Count(p.lines, ";"); i++ {
					require.Regexp(t, "^-CLUSTERDOWN", client.line())
				}
				client.write("PING;EXISTS nothing")
				require.Equal(t, "+PONG\r\n:0\r\n", client.line()+client.line(), "the next pipeline is served")
				c.requireUnchanged()
				require.Equal(t, ":0\r\n", c.do("EXISTS {<b>}list"))
			}
		})
	}
}

// A large write has a later deadline than the small one before it.
func TestWriteWithMoreTimeFailsBehindATimeout(t *testing.T) {
	t.Parallel()
	c := startTwoLeaders(t)
	c.fill()
	for _, n := range c.nodes {
		unlock := c.lock()
		client, key := new(command.Client), nodetest.KeyOf(0, 2)
		calls := []*command.Call{n.NewCall("INCR", key), n.NewCall("INCR", key)}
		for _, call := range calls {
			call.Client, call.Ordered, call.Sequential = client, true, true
		}
		calls[0].Deadline = time.Now().Add(200 * time.Millisecond)
		calls[1].Deadline = time.Now().Add(time.Hour)
		n.Node.Submit(calls)
		c.awaitLeader(n)
		c.clock.stoppedAt.Add((150 * time.Millisecond).Nanoseconds())
		require.Contains(t, fixture.Reply(t, calls[0]), "CLUSTERDOWN")
		require.Contains(t, fixture.Reply(t, calls[1]), "CLUSTERDOWN")
		unlock()
		c.requireUnchanged()
	}
}
