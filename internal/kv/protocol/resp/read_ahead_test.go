package resp

import (
	"crypto/tls"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// forEachDriver runs a test with an event loop and with a goroutine. connect opens a connection that this driver serves.
func forEachDriver(t *testing.T, test func(t *testing.T, connect func(*Server) *client)) {
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, func(s *Server) *client {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				require.NoError(t, err)
				if !secure {
					go s.Serve(l) //nolint:errcheck // ends with the server
					return dial(t, l.Addr().String())
				}
				serverConfig, clientConfig := testTLS(t)
				go s.Serve(tls.NewListener(l, serverConfig)) //nolint:errcheck // ends with the server
				c := dialTLS(t, l.Addr().String(), clientConfig)
				require.NoError(t, c.conn.SetDeadline(time.Now().Add(30*time.Second)))
				return c
			})
		})
	}
}

func request(args ...string) string {
	text := "*" + strconv.Itoa(len(args)) + "\r\n"
	for _, a := range args {
		text += bulkOf(a)
	}
	return text
}

func (c *client) closeWrite() {
	require.NoError(c.t, c.conn.(interface{ CloseWrite() error }).CloseWrite())
}

func TestPipelineIsServedBeforeTheClientReads(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		s, _ := startServer(t, newFakeBackend(), Options{})
		var in strings.Builder
		value := func(i int) string { return strings.Repeat(strconv.Itoa(i%10), 10_000+i) }
		for i := range 2000 {
			in.WriteString(request("SET", "k", value(i)) + request("GET", "k"))
		}
		for _, end := range []string{"half-close", "QUIT", "protocol error"} {
			c := connect(s)
			c.send(in.String())
			last := ""
			switch end {
			case "half-close":
				c.closeWrite()
			case "QUIT":
				c.send("QUIT\r\n")
				last = "+OK\r\n"
			default:
				c.send("*x\r\n")
				last = "-ERR Protocol error: invalid multibulk length\r\n"
			}
			for i := range 2000 {
				c.expect("+OK\r\n" + bulkOf(value(i)))
			}
			c.expect(last)
			c.expectClosed()
		}
	})
}

// Each reply is written by itself, because the client waits for each request to be executed until the socket is full.
func TestShortRepliesThatFillTheSocketDoNotStopTheClient(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		s, address := startServer(t, newFakeBackend(), Options{})
		c, admin, value := connect(s), dial(t, address), strings.Repeat("v", 4000)
		isSocketFull := func(c *conn) bool { return c.writingSince.Load() != 0 }
		const rounds = 3000
		for i := range rounds {
			c.send("INCR n\r\n" + request("ECHO", value))
			for caughtUp := false; !caughtUp; {
				caughtUp = admin.roundTrip("GET n") == bulkOf(strconv.Itoa(i+1)) || slices.ContainsFunc(s.connections(), isSocketFull)
			}
		}
		c.send(request("SET", "last", strings.Repeat("v", 20*mib)))
		for i := range rounds {
			c.expect(":" + strconv.Itoa(i+1) + "\r\n" + bulkOf(value))
		}
		c.expect("+OK\r\n")
	})
}

// The budget is 16 MiB, and the socket buffers take a few more. A pipeline completes if its requests or its replies fit.
func TestPipelineLargerThanTheBudgetCompletes(t *testing.T) {
	for name, p := range map[string]struct{ requestBytes, replyBytes int }{
		"large requests": {40_000, 10_000},
		"large replies":  {6_000, 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
				b, _ := startWithBudget(t, Options{})
				c := connect(b.server)
				c.do("SETRANGE v "+strconv.Itoa(p.replyBytes-1)+" x", ":"+strconv.Itoa(p.replyBytes)+"\r\n")
				c.send(strings.Repeat(request("SET", "k", strings.Repeat("v", p.requestBytes))+"GET v\r\n", 1000))
				for range 1000 {
					c.expect("+OK\r\n")
					c.skip(p.replyBytes)
				}
				require.LessOrEqual(t, b.peak.Load(), b.budget.Capacity())
				b.requireReleased(t)
			})
		})
	}
}

func TestPipelineThatCannotBeBufferedIsRefused(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		b, address := startWithBudget(t, Options{})
		c := connect(b.server)
		const rounds = 2000
		c.send(strings.Repeat("INCR n\r\n"+request("ECHO", strings.Repeat("v", 50_000)), rounds))
		executed, refused := 0, 0
		for range 2 * rounds {
			reply, err := readReply(c.in, false)
			require.NoError(t, err)
			if reply == errPipelineTooLarge {
				refused++
				continue
			}
			require.Zero(t, refused, "a command ran after one was refused")
			if reply[0] == ':' {
				executed++
			}
		}
		require.Positive(t, refused)
		c.expectClosed()
		dial(t, address).do("GET n", bulkOf(strconv.Itoa(executed)))
		require.LessOrEqual(t, b.peak.Load(), b.budget.Capacity())
		b.requireReleased(t)
	})
}

func TestRequestCounterAgreesWithTheParser(t *testing.T) {
	input := "PING\r\n\r\n  \r\n*0\r\n*-1\r\n" + request("SET", "*2\r\n$1\r\n", "") + "echo " + strings.Repeat("x", 100) + "\n" +
		request("GET", "\n") + "*2\r\n$3\r\nGET\r\n$5\r\nab"
	for end := range len(input) {
		p, want := newParser(mib, mib), int64(-1)
		p.advance(copy(p.readBuffer(), input[:end]))
		for ok := true; ok; want++ {
			var err error
			_, ok, err = p.command(nil)
			require.NoError(t, err)
		}
		for _, step := range []int{1, 3, len(input)} {
			var counter requestCounter
			for from := 0; from < end; from += step {
				counter.scan([]byte(input[from:min(from+step, end)]))
			}
			require.Equal(t, want, counter.count, "%q in steps of %d", input[:end], step)
		}
	}
}

func TestCommandsBehindABlockedOneEndWithTheConnection(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		s, address := startServer(t, blockingBackend{newFakeBackend()}, Options{})
		admin := dial(t, address)
		for name, end := range map[string]func(c *client){
			"close":      func(c *client) { require.NoError(t, c.conn.Close()) },
			"half-close": func(c *client) { c.closeWrite(); c.expectClosed() },
			"kill":       func(*client) { admin.do("CLIENT KILL TYPE normal", ":1\r\n") },
		} {
			for _, bytes := range []int{1, 200_000, 20 * mib} {
				c := connect(s)
				c.send("PING\r\nBLPOP q 0\r\nSET owner me\r\n" + request("SET", "x", strings.Repeat("v", bytes)))
				c.expect("+PONG\r\n")
				waitForBlocked(t, admin, "1")
				end(c)
				require.Eventually(t, func() bool { return len(s.connections()) == 1 }, time.Minute, time.Millisecond, "%s, %d", name, bytes)
				require.Equal(t, ":0\r\n", admin.roundTrip("EXISTS owner x"), "%s, %d", name, bytes)
				require.Zero(t, s.options.Budget.Used())
			}
		}
	})
}

func TestBlockedClientIsSeenToCloseWhileMemoryIsShort(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		memory := budget.New(1, func() uint64 { return 1 })
		memory.Add(budget.Replies, memory.Capacity()/8*7)
		s, address := startServer(t, blockingBackend{newFakeBackend()}, Options{Budget: memory})
		admin, c := dial(t, address), connect(s)
		c.send("BLPOP q 0\r\n" + request("SET", "x", strings.Repeat("v", 900_000)))
		waitForBlocked(t, admin, "1")
		require.Eventually(t, func() bool { return memory.UsedFor(budget.Requests) > 800_000 }, time.Minute, time.Millisecond)
		require.NoError(t, c.conn.Close())
		waitForBlocked(t, admin, "0")
	})
}

// The request takes nearly half of the budget while it waits, and nearly all of it when it is parsed.
func TestLargeRequestBehindABlockedCommandIsServed(t *testing.T) {
	forEachDriver(t, func(t *testing.T, connect func(*Server) *client) {
		memory := budget.New(1, func() uint64 { return 1 })
		s, address := startServer(t, blockingBackend{newFakeBackend()}, Options{Budget: memory})
		admin, c := dial(t, address), connect(s)
		id := strings.TrimSpace(c.roundTrip("CLIENT ID")[1:])
		c.send("BLPOP q 0\r\n" + request("SET", "x", strings.Repeat("v", 7*mib)) + "STRLEN x\r\nQUIT\r\n")
		require.Eventually(t, func() bool { return memory.Used() > 6*mib }, time.Minute, time.Millisecond)
		admin.do("CLIENT UNBLOCK "+id, ":1\r\n")
		rest, err := io.ReadAll(c.in)
		require.NoError(t, err)
		require.Equal(t, "*-1\r\n+OK\r\n:"+strconv.Itoa(7*mib)+"\r\n+OK\r\n", string(rest))
	})
}
