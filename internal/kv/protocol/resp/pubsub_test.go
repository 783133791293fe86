package resp

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// pubSubScript lists the commands of two clients, a and b. The commands on one line are pipelined.
var pubSubScript = []string{
	"b FLUSHALL",
	"a SUBSCRIBE x y x",
	"b PUBLISH x hello; PUBLISH unheard hello",
	"a PSUBSCRIBE x* y z?",
	"b PUBLISH x twice; PUBLISH y thrice",
	"a GET x",
	"a SET x 1; PING; PING message; PING too many",
	"b SSUBSCRIBE x",
	"a SPUBLISH x hello",
	"b PUBSUB NUMPAT",
	"a UNSUBSCRIBE x nowhere",
	"b PUBLISH x once",
	"a PUNSUBSCRIBE z?",
	"b PUBLISH y 2",
	"a SUNSUBSCRIBE",
	"a UNSUBSCRIBE; PUNSUBSCRIBE x*; PUNSUBSCRIBE; UNSUBSCRIBE; GET x",
	"b SUNSUBSCRIBE",
	"b PUBSUB CHANNELS; PUBSUB NUMSUB; PUBSUB NUMSUB x y; PUBSUB NUMPAT; PUBSUB SHARDCHANNELS; PUBSUB SHARDNUMSUB x",
	"b PUBSUB; PUBSUB NOTHING; PUBSUB NUMPAT x; SUBSCRIBE; PUBLISH x; SPUBLISH x",
	"a SUBSCRIBE z",
	"b PUBSUB CHANNELS; PUBSUB NUMSUB z y; PUBSUB CHANNELS y; PUBSUB CHANNELS z*",
	"a UNSUBSCRIBE z",
	"a MULTI; SUBSCRIBE in; PING; EXEC",
	"b MULTI; PUBLISH in message; SET x 2; PUBLISH out message; GET x; EXEC",
	"a UNSUBSCRIBE; CLIENT REPLY OFF; SUBSCRIBE quiet; CLIENT REPLY ON",
	"b PUBLISH quiet message",
	"a UNSUBSCRIBE quiet; CLIENT REPLY ON",
	`b CONFIG SET client-output-buffer-limit "normal 1mb 2mb 60 replica 3mb 4mb 70 pubsub 5mb 6mb 80"; CONFIG GET client-output-buffer-limit`,
	`b CONFIG SET client-output-buffer-limit "normal 0 0 0 pubsub 1k 0 2"; CONFIG GET client-output-buffer-limit`,
}

func TestPubSubMatchesRedis(t *testing.T) {
	theirs := startRedis(t)
	for _, proto := range []string{"2", "3"} {
		t.Run("RESP"+proto, func(t *testing.T) {
			_, ours := startServer(t, newFakeBackend(), Options{})
			expected, got := newClientPair(t, theirs, proto), newClientPair(t, ours, proto)
			for i, line := range pubSubScript {
				if proto == "2" && strings.Contains(line, "quiet") {
					continue // RESP2 does not allow CLIENT while subscribed
				}
				require.Equal(t, expected.run(i, line), got.run(i, line), line)
			}
		})
	}
}

type scriptClient struct {
	net.Conn
	*bufio.Reader
}

type clientPair struct {
	t *testing.T
	a scriptClient
	b scriptClient
}

func newClientPair(t *testing.T, address, proto string) clientPair {
	dial := func() scriptClient {
		c, err := net.Dial("tcp", address)
		require.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
		c2 := scriptClient{c, bufio.NewReader(c)}
		fmt.Fprintf(c, "HELLO %s\r\n", proto)
		readValue(t, c2.Reader)
		return c2
	}
	return clientPair{t: t, a: dial(), b: dial()}
}

// run sends one line of a script and returns the output that both clients receive.
func (p clientPair) run(i int, line string) (received string) {
	who, commands, _ := strings.Cut(line, " ")
	sender := p.a
	if who == "b" {
		sender = p.b
	}
	_, err := io.WriteString(sender.Conn, strings.ReplaceAll(commands, "; ", "\r\n")+"\r\n")
	require.NoError(p.t, err)
	listener := p.b
	if who == "b" {
		listener = p.a
	}
	for _, c := range []scriptClient{sender, listener} {
		mark := "mark-" + strconv.Itoa(i)
		_, err = io.WriteString(c.Conn, "PING "+mark+"\r\n")
		require.NoError(p.t, err)
		for {
			reply := readValue(p.t, c.Reader)
			if received += reply; strings.Contains(reply, mark) {
				break
			}
		}
		received += "---\r\n"
	}
	return received
}

// readValue reads one raw RESP value.
func readValue(t *testing.T, r *bufio.Reader) string {
	line, err := r.ReadString('\n')
	require.NoError(t, err)
	n, _ := strconv.Atoi(strings.TrimSpace(line[1:])) // 0 if the line has no length
	switch line[0] {
	case '%':
		n *= 2
		fallthrough
	case '*', '>', '~':
		for range n {
			line += readValue(t, r)
		}
	case '$', '=':
		if n >= 0 {
			text := make([]byte, n+2)
			_, err = io.ReadFull(r, text)
			require.NoError(t, err)
			line += string(text)
		}
	}
	return line
}

// otherNodes is a fake PubSub that reports one remote receiver per byte of a message.
type otherNodes struct{ subscribers command.Subscribers }

func (o *otherNodes) SetSubscribers(s command.Subscribers) { o.subscribers = s }

func (o *otherNodes) Publish(m command.Message, done func(clients int)) bool {
	go done(len(m.Text))
	return true
}

func (o *otherNodes) QuerySubscribers([][]byte) [][]byte {
	return [][]byte{[]byte("*2\r\n:10\r\n:1\r\n"), nil}
}

func TestClientsOfOtherNodesAreCounted(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{PubSub: &otherNodes{}})
	s := newClientPair(t, address, "3")
	s.run(0, "a SUBSCRIBE x")
	require.Contains(t, s.run(1, "b PUBLISH x 12; PUBLISH y 123; ECHO after"), ":3\r\n:3\r\n$5\r\nafter\r\n")
	require.Contains(t, s.run(2, "b PUBSUB NUMSUB x y"), "*4\r\n$1\r\nx\r\n:11\r\n$1\r\ny\r\n:1\r\n")
	require.Contains(t, s.run(3, "b MULTI; SET k v; PUBLISH x 12; ECHO between; PUBLISH y 123; GET k; EXEC"),
		"*5\r\n+OK\r\n:3\r\n$7\r\nbetween\r\n:3\r\n$1\r\nv\r\n")
	require.Contains(t, s.run(4, "b MULTI; PUBLISH x 12; EXEC; ECHO after"), "*1\r\n:3\r\n$5\r\nafter\r\n")
	require.Contains(t, s.run(5, "b MULTI; PUBSUB NUMSUB x y; EXEC"), "*1\r\n*4\r\n$1\r\nx\r\n:11\r\n$1\r\ny\r\n:1\r\n")
}

func TestASubscriberIsNotIdleAndIsCounted(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{})
	pair := newClientPair(t, address, "2")
	pair.run(0, "a SUBSCRIBE x y")
	require.Contains(t, pair.run(1, "b CLIENT LIST TYPE pubsub"), " flags=P db=0 sub=2 psub=0 ssub=0 ")
	require.Contains(t, pair.run(2, "b INFO clients"), "pubsub_clients:1\r\n")
	require.Contains(t, pair.run(3, "b INFO stats"), "pubsub_channels:2\r\npubsub_patterns:0\r\npubsubshard_channels:0\r\n")
	s.idleTimeout.Store(1)
	require.Eventually(t, func() bool { return len(s.connections()) == 1 }, 10*time.Second, time.Millisecond, "one client should time out")
	require.True(t, s.connections()[0].isSubscribed())
	s.idleTimeout.Store(0)
	s.connections()[0].socket.Close()
	require.Eventually(t, func() bool { return s.subscriptions.topicCount(kindChannel) == 0 }, 10*time.Second, time.Millisecond)
	require.Zero(t, s.subscriptions.bytes)
}

func TestRevokingChannelPermissionDisconnectsSubscriber(t *testing.T) {
	provider := newUserStore(t, "default reset on nopass ~* +@all &news:* &log")
	s, address := startServer(t, newFakeBackend(), Options{Access: provider})
	pair := newClientPair(t, address, "2")
	require.Contains(t, pair.run(0, "a SUBSCRIBE news:today other"), "-NOPERM No permissions to access a channel\r\n")
	require.Contains(t, pair.run(1, "a PSUBSCRIBE news:t*"), "-NOPERM No permissions to access a channel\r\n")
	require.Contains(t, pair.run(2, "a SUBSCRIBE news:today"), "subscribe\r\n")
	require.Contains(t, pair.run(3, "b PSUBSCRIBE news:*"), "psubscribe\r\n")
	require.Contains(t, pair.run(4, "b PUNSUBSCRIBE; PUBLISH other x"), "-NOPERM No permissions to access a channel\r\n")
	provider.set(t, "default resetchannels &log")
	require.Eventually(t, func() bool { return len(s.connections()) == 1 }, 10*time.Second, time.Millisecond)
	require.Equal(t, access.ReasonChannel, s.audit.Entries()[0].Reason)
}

// A TLS connection's goroutine blocks in Read, so a message must interrupt it.
func TestPubSubOverTLS(t *testing.T) {
	secure, clientTLS := testTLS(t)
	s, address := startServer(t, newFakeBackend(), Options{})
	c := redis.NewClient(&redis.Options{Addr: serveExtraListener(t, s, secure, s.Serve), TLSConfig: clientTLS})
	defer c.Close()
	subscription := c.Subscribe(t.Context(), "news")
	defer subscription.Close()
	_, err := subscription.Receive(t.Context())
	require.NoError(t, err)
	publisher := dial(t, address)
	for i := range 1000 {
		text := strconv.Itoa(i)
		publisher.do("PUBLISH news "+text, ":1\r\n")
		if i%3 == 0 { // interleave the subscriber's commands with the messages
			require.NoError(t, subscription.Ping(t.Context()))
		}
	}
	for i := 0; i < 1000; {
		got, err := subscription.ReceiveTimeout(t.Context(), 10*time.Second)
		require.NoError(t, err)
		if m, ok := got.(*redis.Message); ok {
			require.Equal(t, strconv.Itoa(i), m.Payload)
			i++
		}
	}
}
