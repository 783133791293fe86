package resp

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// client is a raw connection to a server.
type client struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

func dial(t testing.TB, address string) *client {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(30*time.Second)))
	return &client{t, conn, bufio.NewReader(conn)}
}

func (c *client) send(s string) {
	c.t.Helper()
	_, err := io.WriteString(c.conn, s)
	require.NoError(c.t, err)
}

// sendAsync sends in the background. The server need not read all of s.
func (c *client) sendAsync(s string) {
	go func() { _, _ = io.WriteString(c.conn, s) }()
}

func (c *client) expect(want string) {
	c.t.Helper()
	got := make([]byte, len(want))
	n, err := io.ReadFull(c.in, got)
	require.Equal(c.t, want, string(got[:n]), "error: %v", err)
}

func (c *client) do(line, want string) {
	c.t.Helper()
	c.send(line + "\r\n")
	c.expect(want)
}

// expectClosed requires that the server closes the connection without sending anything more.
func (c *client) expectClosed() {
	c.t.Helper()
	rest, err := io.ReadAll(c.in)
	require.Empty(c.t, string(rest))
	if err != nil {
		require.ErrorIs(c.t, err, syscall.ECONNRESET)
	}
}

func TestRepliesComeInOrder(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	var in, want strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&in, "SET k%d v%d\r\nGET k%d\r\nPING %d\r\nNOPE\r\n", i%7, i, i%7, i)
		v, n := fmt.Sprintf("v%d", i), fmt.Sprint(i)
		fmt.Fprintf(&want, "+OK\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n-ERR unknown command 'NOPE', with args beginning with: \r\n", len(v), v, len(n), n)
	}
	c.sendAsync(in.String())
	c.expect(want.String())
}

// reorderingBackend completes calls asynchronously, and preserves only the order of calls on the same key.
type reorderingBackend struct {
	*fakeBackend
	inFlight atomic.Int32
	maxBatch atomic.Int32 // most calls in one Submit
}

func (b *reorderingBackend) Submit(calls []*command.Call) {
	if n := int32(len(calls)); n > b.maxBatch.Load() {
		b.maxBatch.Store(n)
	}
	b.inFlight.Add(int32(len(calls)))
	byKey := map[string][]*command.Call{}
	for _, c := range calls {
		k := ""
		if first, last, _ := c.Spec.KeyRange(c.Args); first <= last {
			k = string(c.Args[first])
		}
		byKey[k] = append(byKey[k], c)
	}
	for _, group := range byKey {
		go func() {
			for _, c := range group {
				b.inFlight.Add(-1)
				b.run(c)
			}
		}()
	}
}

func TestPipelinedCommandsTakeEffectInOrder(t *testing.T) {
	l := &reorderingBackend{fakeBackend: newFakeBackend()}
	_, address := startServer(t, l, Options{})
	c := dial(t, address)
	for round := range 50 {
		var in, want strings.Builder
		for i := range 20 {
			k := fmt.Sprintf("r%dk%d", round, i%10)
			fmt.Fprintf(&in, "GET %s\r\n", k)
			if i < 10 {
				want.WriteString("$-1\r\n")
			} else {
				want.WriteString("$1\r\n2\r\n")
			}
			fmt.Fprintf(&in, "SET %s 1\r\nINCR %s\r\nMGET %s\r\n", k, k, k)
			want.WriteString("+OK\r\n:2\r\n*1\r\n$1\r\n2\r\n")
		}
		in.WriteString("DBSIZE\r\nFLUSHALL\r\nDBSIZE\r\n")
		want.WriteString(":10\r\n+OK\r\n:0\r\n")
		c.send(in.String())
		c.expect(want.String())
	}
	var in, want strings.Builder
	for i := range 500 {
		fmt.Fprintf(&in, "SET key%d v\r\n", i)
		want.WriteString("+OK\r\n")
	}
	c.send(in.String())
	c.expect(want.String())
	require.Greater(t, l.maxBatch.Load(), int32(20), "commands on different keys are batched")
	require.Zero(t, l.inFlight.Load())
}

func TestEarlyRepliesDoNotWaitForLateOnes(t *testing.T) {
	f := newFakeBackend()
	release := make(chan struct{})
	b := &stallingBackend{fakeBackend: f, stall: "slow", release: release}
	_, address := startServer(t, b, Options{})
	c := dial(t, address)
	c.send("SET fast 1\r\nSET slow 1\r\nSET fast 2\r\n")
	c.expect("+OK\r\n")
	close(release)
	c.expect("+OK\r\n+OK\r\n")

	c.send("SET x 1\r\nGET x\r\nPING\r\n")
	c.expect("+OK\r\n$1\r\n1\r\n+PONG\r\n")
}

// stallingBackend holds calls on one key until release is closed.
type stallingBackend struct {
	*fakeBackend
	stall   string
	stalled chan struct{} // receives a non-blocking signal when a call stalls
	release chan struct{}
}

func (s *stallingBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		if len(c.Args) > 1 && string(c.Args[1]) == s.stall {
			select {
			case s.stalled <- struct{}{}:
			default:
			}
			go func() {
				<-s.release
				s.run(c)
			}()
			continue
		}
		s.run(c)
	}
}

func TestConnectionCommands(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Version: "test"})
	c := dial(t, address)
	c.do("PING", "+PONG\r\n")
	c.do("ping hi", "$2\r\nhi\r\n")
	c.do("PING a b", "-ERR wrong number of arguments for 'ping' command\r\n")
	c.do("ECHO x", "$1\r\nx\r\n")
	c.do("SELECT 0", "+OK\r\n")
	c.do("SELECT 16", "-ERR DB index is out of range\r\n")
	c.do("SELECT x", "-ERR value is not an integer or out of range\r\n")
	c.do("AUTH x",
		"-ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?\r\n")
	c.do("AUTH default x", "+OK\r\n")
	c.do("AUTH joe x", "-WRONGPASS invalid username-password pair or user is disabled.\r\n")
	c.do("HELLO 4", "-NOPROTO unsupported protocol version\r\n")
	c.do("HELLO x", "-ERR Protocol version is not an integer or out of range\r\n")
	c.do("HELLO 3 FOO", "-ERR Syntax error in HELLO option 'FOO'\r\n")
	c.do("CLIENT GETNAME", "$-1\r\n")
	c.do("HELLO 3 AUTH default x SETNAME me", "%7\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$5\r\n8.8.0\r\n"+
		"$5\r\nproto\r\n:3\r\n$2\r\nid\r\n:1\r\n$4\r\nmode\r\n$10\r\nstandalone\r\n$4\r\nrole\r\n$6\r\nmaster\r\n$7\r\nmodules\r\n*3\r\n"+
		"%4\r\n$4\r\nname\r\n$6\r\nReJSON\r\n$3\r\nver\r\n:20800\r\n$4\r\npath\r\n$0\r\n\r\n$4\r\nargs\r\n*0\r\n"+
		"%4\r\n$4\r\nname\r\n$6\r\nsearch\r\n$3\r\nver\r\n:21000\r\n$4\r\npath\r\n$0\r\n\r\n$4\r\nargs\r\n*0\r\n"+
		"%4\r\n$4\r\nname\r\n$2\r\nbf\r\n$3\r\nver\r\n:20800\r\n$4\r\npath\r\n$0\r\n\r\n$4\r\nargs\r\n*0\r\n")
	c.do("GET missing", "_\r\n")
	c.do("CLIENT GETNAME", "$2\r\nme\r\n")
	c.do("CLIENT ID", ":1\r\n")
	c.do("CLIENT SETNAME 'a b'", "-ERR Client names cannot contain spaces, newlines or special characters.\r\n")
	c.do("CLIENT SETINFO LIB-NAME x", "+OK\r\n")
	c.do("CLIENT SETINFO lib-ver 'x y'", "-ERR lib-ver cannot contain spaces, newlines or special characters.\r\n")
	c.do("CLIENT SETINFO foo x", "-ERR Unrecognized option 'foo'\r\n")
	c.do("CLIENT NO-EVICT ON", "+OK\r\n")
	c.do("CLIENT NO-TOUCH maybe", "-ERR syntax error\r\n")
	c.do("CONFIG GET maxmemory maxmemory-p* timeout", "%4\r\n$9\r\nmaxmemory\r\n$1\r\n0\r\n$16\r\nmaxmemory-policy\r\n$10\r\nnoeviction\r\n"+
		"$26\r\nmaxmemory-policy-databases\r\n$0\r\n\r\n$7\r\ntimeout\r\n$1\r\n0\r\n")
	c.do("CONFIG SET timeout 100 maxclients 50", "+OK\r\n")
	c.do("CONFIG GET timeout", "%1\r\n$7\r\ntimeout\r\n$3\r\n100\r\n")
	c.do("CONFIG SET save x", "-ERR CONFIG SET failed (possibly related to argument 'save') - can't set immutable config: "+
		"nodes persist every write and keep no RDB file. Schedule backups with spec.backup, or write an RDB file with kvctl export\r\n")
	c.do("CONFIG SET foo x", "-ERR Unknown option or number of arguments for CONFIG SET - 'foo'\r\n")
	c.do("COMMAND GETKEYS MSET a 1 b 2", "*2\r\n$1\r\na\r\n$1\r\nb\r\n")
	c.do("COMMAND GETKEYS PING", "-ERR The command has no key arguments\r\n")
	c.do("COMMAND GETKEYS FOO", "-ERR Invalid command specified\r\n")
	c.do("COMMAND INFO get",
		"*1\r\n*10\r\n$3\r\nget\r\n:2\r\n~2\r\n+readonly\r\n+fast\r\n:1\r\n:1\r\n:1\r\n~3\r\n+@read\r\n+@string\r\n+@fast\r\n*0\r\n"+
			"*1\r\n%3\r\n$5\r\nflags\r\n~2\r\n+RO\r\n+access\r\n$12\r\nbegin_search\r\n%2\r\n$4\r\ntype\r\n$5\r\nindex\r\n$4\r\nspec\r\n%1\r\n"+
			"$5\r\nindex\r\n:1\r\n"+
			"$9\r\nfind_keys\r\n%2\r\n$4\r\ntype\r\n$5\r\nrange\r\n$4\r\nspec\r\n%3\r\n$7\r\nlastkey\r\n:0\r\n$7\r\nkeystep\r\n:1\r\n$5\r\n"+
			"limit\r\n:0\r\n*0\r\n")
	c.do("COMMAND LIST FILTERBY PATTERN mge*", "*1\r\n$4\r\nmget\r\n")
	c.do("ROLE", "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n")
	c.do("RESET", "+RESET\r\n")
	c.do("GET missing", "$-1\r\n")
	c.do("CLIENT GETNAME", "$-1\r\n")
	c.do("CLIENT REPLY SKIP", "")
	c.do("PING", "")
	c.do("PING a", "$1\r\na\r\n")
	c.do("CLIENT REPLY OFF", "")
	c.do("PING", "")
	c.do("SET k v", "")
	c.do("CLIENT REPLY ON", "+OK\r\n")
	c.do("GET k", "$1\r\nv\r\n")
	c.send("PING\r\nQUIT\r\nPING\r\n")
	c.expect("+PONG\r\n+OK\r\n")
	c.expectClosed()
}

func TestProtocolErrorIsReportedAndClosesConnection(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{MaxBulkBytes: 1000})
	c := dial(t, address)
	// The client keeps sending after the error.
	c.sendAsync("PING\r\n*2\r\n$3\r\nGET\r\n$1001\r\n" + strings.Repeat("x", 500_000))
	c.expect("+PONG\r\n-ERR Protocol error: invalid bulk length: 1001 bytes, an argument is limited to 1000\r\n")
	c.expectClosed()
	require.EqualValues(t, 1, s.stats.protocolErrors.Load())
}

func TestConnectionsAreLimited(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{MaxConnections: 2})
	a, b := dial(t, address), dial(t, address)
	a.do("PING", "+PONG\r\n")
	b.do("PING", "+PONG\r\n")
	c := dial(t, address)
	c.expect("-ERR max number of clients reached\r\n")
	c.expectClosed()
	require.EqualValues(t, 1, s.stats.rejected.Load())
	a.conn.Close()
	require.Eventually(t, func() bool { return len(s.connections()) == 1 }, 10*time.Second, time.Millisecond)
	dial(t, address).do("PING", "+PONG\r\n")
}

func TestIdleClientsAreClosed(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{IdleTimeout: 2 * time.Second})
	c := dial(t, address)
	c.do("PING", "+PONG\r\n")
	c.expectClosed()
}

func TestClientsThatDoNotReadAreDisconnected(t *testing.T) {
	f := newFakeBackend()
	s, address := startServer(t, f, Options{WriteTimeout: 300 * time.Millisecond})
	f.store.Set([]byte("big"), make([]byte, 1<<20), 0)
	c := dial(t, address)
	c.sendAsync(strings.Repeat("GET big\r\n", 1000))
	require.Eventually(t, func() bool { return s.stats.totals().bytesOut > 0 && len(s.connections()) == 0 }, time.Minute, 10*time.Millisecond)
}

// shortWriteSocket accepts at most size bytes per write.
type shortWriteSocket struct {
	clientSocket
	size int
}

// Write implements clientSocket.
func (s shortWriteSocket) Write(b []byte) (int, error) { return min(s.size, len(b)), nil }

// A client may read a long reply slowly. It is disconnected only if it makes no progress.
func TestWriteProgressRestartsWriteTimeout(t *testing.T) {
	socket, other := net.Pipe()
	defer socket.Close()
	defer other.Close()
	c := newConn(New(Options{Backend: newFakeBackend()}), socket)
	const longAgo = 1
	for size, restarts := range map[int]bool{0: false, 10: true} {
		c.socket, c.unsent = shortWriteSocket{size: size}, make([]byte, 100)
		c.writingSince.Store(longAgo)
		require.Equal(t, needWritable, c.send())
		require.Equal(t, restarts, c.writingSince.Load() != longAgo)
	}
}

// The client reads the error only after it has sent the whole request.
func TestOversizedRequestGetsErrorReply(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{MaxBulkBytes: 1 << 20})
	c := dial(t, address)
	c.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$16777216\r\n" + strings.Repeat("v", 16<<20) + "\r\n")
	c.expect("-ERR Protocol error: invalid bulk length: 16777216 bytes, an argument is limited to 1048576\r\n")
	c.expectClosed()
}

func TestPendingRepliesAreLimited(t *testing.T) {
	f := newFakeBackend()
	s, address := startServer(t, f, Options{MaxOutputBytes: 10 << 20})
	f.store.Set([]byte("big"), make([]byte, 1<<20), 0)
	c := dial(t, address)
	c.send(strings.Repeat("GET big\r\n", 400))
	n, _ := io.Copy(io.Discard, c.in)
	require.LessOrEqual(t, n, int64(11<<20))
	require.EqualValues(t, 1, s.stats.outputLimit.Load())
}

func TestShutdownFinishesInFlightCommands(t *testing.T) {
	b := &stallingBackend{fakeBackend: newFakeBackend(), stall: "k", stalled: make(chan struct{}, 1), release: make(chan struct{})}
	s := New(Options{Backend: b})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	idle, busy := dial(t, l.Addr().String()), dial(t, l.Addr().String())
	idle.do("PING", "+PONG\r\n")
	busy.send("SET k v\r\nGET other\r\n")
	<-b.stalled

	down := make(chan error, 1)
	go func() { down <- s.Shutdown(context.Background()) }()
	idle.expectClosed()
	require.NoError(t, <-served)
	select {
	case err := <-down:
		t.Fatal(err, "did not wait for the command in flight")
	default:
	}
	close(b.release)
	busy.expect("+OK\r\n$-1\r\n")
	busy.expectClosed()
	require.NoError(t, <-down)
	require.NoError(t, s.Serve(l), "Serve returns immediately after shutdown")
}

func TestShutdownHonorsContext(t *testing.T) {
	b := &stallingBackend{fakeBackend: newFakeBackend(), stall: "k", release: make(chan struct{})}
	s := New(Options{Backend: b})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	c := dial(t, l.Addr().String())
	c.do("PING", "+PONG\r\n")
	c.send("GET k\r\n")
	require.Eventually(t, func() bool { return s.connections()[0].lastCommand.Load().Name == "get" }, 10*time.Second, time.Millisecond)
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, s.Shutdown(ctx), context.DeadlineExceeded)
	c.expectClosed()
	require.NoError(t, <-served)
	close(b.release)
	require.NoError(t, s.Shutdown(context.Background()))
}

func TestClientListAndKill(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{})
	a, b := dial(t, address), dial(t, address)
	a.do("CLIENT SETNAME first", "+OK\r\n")
	b.do("CLIENT SETNAME second", "+OK\r\n")
	list := ""
	for _, c := range s.connections() {
		list += c.describe(time.Now()) + "\n"
	}
	require.Contains(t, list, "name=first")
	require.Contains(t, list, "name=second")
	require.NotContains(t, list, "tot-mem=0 ")
	require.Equal(t, 2, strings.Count(list, "cmd=client|setname"))
	a.do("CLIENT KILL ID 2", ":1\r\n")
	b.expectClosed()
	a.do("CLIENT KILL 1.2.3.4:5", "-ERR No such client\r\n")
	a.do("CLIENT KILL ID x", "-ERR client-id should be greater than 0\r\n")
	a.do("CLIENT KILL TYPE normal SKIPME no", ":1\r\n")
	a.expectClosed()
}

// Connections that run on their own goroutine behave like those in an event loop.
func TestGoroutineDriver(t *testing.T) {
	hideSockets = true
	defer func() { hideSockets = false }()
	for name, test := range map[string]func(*testing.T){
		"order": TestRepliesComeInOrder, "visibility": TestPipelinedCommandsTakeEffectInOrder,
		"early replies":  TestEarlyRepliesDoNotWaitForLateOnes,
		"silent clients": TestIdleClientsAreClosed, "clients that do not read": TestClientsThatDoNotReadAreDisconnected,
		"shutdown": TestShutdownFinishesInFlightCommands, "hasty shutdown": TestShutdownHonorsContext, "kill": TestClientListAndKill,
		"pause": TestClientPauseDelaysCommands, "transactions": TestPipelinedTransactionsKeepOrder,
	} {
		t.Run(name, test)
	}
}

// manualDriver is a driver and a clientSocket that only records calls.
type manualDriver struct {
	submitted []*command.Call
	resumed   int
	sent      string
}

func (d *manualDriver) submit(calls []*command.Call) { d.submitted = append(d.submitted, calls...) }
func (d *manualDriver) resume(*conn)                 { d.resumed++ }
func (d *manualDriver) interrupt(*conn)              {}
func (d *manualDriver) CloseWrite() error            { return nil }
func (d *manualDriver) Close() error                 { return nil }
func (d *manualDriver) Write(b []byte) (int, error) {
	d.sent += string(b)
	return len(b), nil
}

// If proceed runs after a call completes but before its callback, it must not start the next group, or the callback
// would be counted for that group.
func TestNextGroupWaitsForCompletionCallback(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c, l := newConn(New(Options{Backend: newFakeBackend()}), server), &manualDriver{}
	c.driver, c.socket = l, l
	read := func(text string) need { return c.onRead(copy(c.parser.readBuffer(), text)) }
	require.Equal(t, needCalls, read("GET a\r\nSET a 1\r\n"))
	require.Len(t, l.submitted, 1)
	get := l.submitted[0]
	get.OnComplete = func(*command.Call) {} // the callback runs later
	get.Complete([]byte("$-1\r\n"))
	require.Equal(t, needCalls, c.proceed())
	require.Len(t, l.submitted, 1)
	c.onCallComplete(get)
	require.Equal(t, 1, l.resumed)
	require.Equal(t, needCalls, c.proceed())
	require.Len(t, l.submitted, 2)
	l.submitted[1].Complete([]byte("+OK\r\n"))
	require.Equal(t, 2, l.resumed)
	require.Equal(t, needInput, c.proceed())
	require.Equal(t, "$-1\r\n+OK\r\n", l.sent)
}

func TestColdPipelineKeepsOnlySmallBuffers(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c, l := newConn(New(Options{Backend: newFakeBackend()}), server), &manualDriver{}
	c.driver, c.socket = l, l
	require.Equal(t, needCalls, c.onRead(copy(c.parser.readBuffer(), strings.Repeat("GET a\r\n", windowColdReads))))
	reply := "$1000\r\n" + strings.Repeat("v", 1000) + "\r\n"
	for _, call := range l.submitted {
		call.WasCold = true
		call.Complete([]byte(reply))
	}
	require.Equal(t, needInput, c.proceed())
	require.Equal(t, strings.Repeat(reply, windowColdReads), l.sent)
	kept := cap(c.out)
	for _, call := range c.calls {
		kept += cap(call.Out.Buf)
	}
	require.LessOrEqual(t, kept, 2*maxColdOutput)
}

// A client that keeps sending garbage is disconnected even though it never goes silent.
func TestGarbageInputClosesConnection(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	for _, nonsense := range []string{"\x00", "*\x00", "$\x00"} {
		c := dial(t, address)
		c.send(nonsense)
		noise, sent := strings.Repeat("A", 1024), 0
		for ; sent < 16<<20; sent += len(noise) {
			if _, err := io.WriteString(c.conn, noise); err != nil {
				break
			}
		}
		require.Less(t, sent, 16<<20, "%q", nonsense)
	}
}
