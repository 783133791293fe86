package resp

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// onBothDrivers runs a test once with event loops and once with a goroutine per connection.
func onBothDrivers(t *testing.T, test func(t *testing.T)) {
	t.Run("loop", test)
	t.Run("goroutine", func(t *testing.T) {
		hideSockets = true
		defer func() { hideSockets = false }()
		test(t)
	})
}

// dialConn connects a client and also returns the server's conn for it.
func dialConn(t *testing.T, s *Server, address string) (*conn, net.Conn, *bufio.Reader) {
	t.Helper()
	client, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	require.NoError(t, client.SetDeadline(time.Now().Add(20*time.Second)))
	r := bufio.NewReader(client)
	_, err = client.Write([]byte("CLIENT ID\r\n"))
	require.NoError(t, err)
	line, err := r.ReadString('\n')
	require.NoError(t, err)
	var id uint64
	_, err = fmt.Sscanf(line, ":%d", &id)
	require.NoError(t, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[id], client, r
}

// useRESP3 lets a client get messages without a subscription.
func useRESP3(t *testing.T, client net.Conn, r *bufio.Reader) {
	_, _ = io.WriteString(client, "HELLO 3\r\n")
	_, err := readReply(r, false)
	require.NoError(t, err)
}

func TestPushedMessagesArriveWholeAndInOrderBetweenReplies(t *testing.T) {
	onBothDrivers(t, func(t *testing.T) {
		s, address := startServer(t, newFakeBackend(), Options{})
		c, client, r := dialConn(t, s, address)
		useRESP3(t, client, r)
		const messages, pings = 2000, 2000
		long := strings.Repeat("x", 2*maxRetainedOutput)
		var both sync.WaitGroup
		both.Go(func() {
			for i := range messages {
				text := fmt.Sprint(i)
				if i%100 == 0 {
					text += long
				}
				c.push(fmt.Appendf(nil, ">1\r\n$%d\r\n%s\r\n", len(text), text))
			}
		})
		both.Go(func() {
			for i := range pings {
				_, err := fmt.Fprintf(client, "ECHO %d\r\n", i)
				if err != nil {
					t.Error(err)
				}
			}
		})
		pushed, answered := 0, 0
		for pushed < messages || answered < pings {
			line, err := r.ReadString('\n')
			require.NoError(t, err)
			isPush := line == ">1\r\n"
			if isPush {
				line, err = r.ReadString('\n')
				require.NoError(t, err)
			}
			var size int
			_, err = fmt.Sscanf(line, "$%d", &size)
			require.NoError(t, err, line)
			text := make([]byte, size+2)
			_, err = io.ReadFull(r, text)
			require.NoError(t, err)
			if isPush {
				require.Equal(t, fmt.Sprint(pushed), strings.TrimRight(string(text), "x\r\n"))
				pushed++
			} else {
				require.Equal(t, fmt.Sprint(answered), strings.TrimSpace(string(text)))
				answered++
			}
		}
		both.Wait()
	})
}

func TestSlowSubscriberIsDisconnected(t *testing.T) {
	onBothDrivers(t, func(t *testing.T) {
		s, address := startServer(t, newFakeBackend(), Options{})
		s.outputLimits.Store(&outputLimits{pushes: outputLimit{hard: 8 << 20}})
		c, client, r := dialConn(t, s, address)
		useRESP3(t, client, r)
		message := []byte(">1\r\n$65536\r\n" + strings.Repeat("x", 65536) + "\r\n")
		require.Eventually(t, func() bool {
			c.push(message)
			return s.stats.outputLimit.Load() == 1
		}, 10*time.Second, time.Microsecond)
		_, err := io.Copy(io.Discard, client)
		require.NotErrorIs(t, err, net.ErrClosed)
		require.Eventually(t, func() bool { return len(s.connections()) == 0 }, 10*time.Second, time.Millisecond)
	})
}

func TestSoftOutputLimit(t *testing.T) {
	limit := outputLimit{hard: 100, soft: 10, softDuration: time.Hour}
	var since time.Time
	require.False(t, limit.exceeded(10, 10, &since))
	require.False(t, limit.exceeded(100, 90, &since))
	require.True(t, limit.exceeded(101, 1, &since))
	since = since.Add(-2 * time.Hour)
	require.True(t, limit.exceeded(90, 1, &since))
	require.False(t, limit.exceeded(90, 90, &since), "draining the output resets the soft limit timer")
}

// A RESP2 client would take a late message for the reply to its next command.
func TestNoMessageFollowsTheEndOfItsMode(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	c.roundTrip("HELLO 3")
	c.roundTrip("SUBSCRIBE c")
	const message = ">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n1\r\n"
	c.do("PUBLISH c 1\r\nRESET\r\nPING", ":1\r\n"+message+"+RESET\r\n+PONG\r\n")
	for _, late := range []string{message, ">2\r\n$10\r\ninvalidate\r\n_\r\n", "+1.0 [0 client] \"ping\"\r\n"} {
		s.connections()[0].push([]byte(late))
		c.do("PING", "+PONG\r\n")
	}
}

// stalledBackend supports tracking, and leaves it to the test to run each call.
type stalledBackend struct {
	*fakeBackend
	calls chan *command.Call
}

func (b stalledBackend) Submit(calls []*command.Call) { b.calls <- calls[0] }
func (stalledBackend) SlotMap() *ring.SlotMap         { return nil }
func (stalledBackend) Reached(uint32) uint64          { return 0 }

func TestInvalidationWaitsBrieflyForTheClientsOwnWrite(t *testing.T) {
	onBothDrivers(t, func(t *testing.T) {
		b := stalledBackend{newFakeBackend(), make(chan *command.Call, 1)}
		s, address := startServer(t, b, Options{})
		c, client, r := dialConn(t, s, address)
		expect := func(want string) {
			got := make([]byte, len(want))
			_, err := io.ReadFull(r, got)
			require.NoError(t, err)
			require.Equal(t, want, string(got))
		}
		useRESP3(t, client, r)
		_, _ = io.WriteString(client, "CLIENT TRACKING ON\r\n")
		expect("+OK\r\n")
		const invalidation = ">2\r\n$10\r\ninvalidate\r\n_\r\n"
		for _, test := range []struct{ request, queued, reply string }{
			{"SET k v\r\n", "", "+OK\r\n"},
			{"MULTI\r\nSET k v\r\n", "+OK\r\n+QUEUED\r\n", "*1\r\n+OK\r\n"},
		} {
			_, _ = io.WriteString(client, test.request)
			if test.queued != "" {
				expect(test.queued)
				_, _ = io.WriteString(client, "EXEC\r\n")
			}
			write := <-b.calls
			pushed := time.Now()
			c.push([]byte(invalidation))
			expect(invalidation) // although the write is still running
			held := time.Since(pushed)
			b.run(write)
			expect(test.reply)
			require.GreaterOrEqual(t, held, tracking.MaxHold)
		}
	})
}
