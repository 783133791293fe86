package resp

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestKeyspaceNotificationsNameOnlyReadableKeys(t *testing.T) {
	s, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "cart on >pw ~cart:* %W~log &* +@all")})
	limited, admin, requester := dial(t, address), dial(t, address), dial(t, address)
	limited.do("AUTH cart pw", "+OK\r\n")
	limited.do("PSUBSCRIBE *", "*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n")
	admin.do("SUBSCRIBE __keyspace@0__:secret", "*3\r\n$9\r\nsubscribe\r\n$21\r\n__keyspace@0__:secret\r\n:1\r\n")
	deliver := func(channel, text string) int {
		return s.subscriptions.Deliver(command.Message{Channel: []byte(channel), Text: []byte(text)})
	}
	require.Equal(t, 1, deliver("__keyspace@0__:secret", "set"), "only the administrator may receive the event")
	require.Zero(t, deliver("__keyevent@3__:set", "secret"))
	require.Zero(t, deliver("__keyspace@0__:log", "set"))
	require.Zero(t, deliver("__keyspace@0__:x__:cart:1", "set"))
	require.Equal(t, 1, deliver("__keyevent@0__:set", "cart:1"))
	limited.expect("*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$18\r\n__keyevent@0__:set\r\n$6\r\ncart:1\r\n")
	require.Equal(t, 1, deliver("__keyspace@0__:cart:1", "set"))
	require.Equal(t, 1, deliver("news", "secret"))

	requester.do("PUBSUB CHANNELS", "*1\r\n$21\r\n__keyspace@0__:secret\r\n")
	requester.do("AUTH cart pw", "+OK\r\n")
	requester.do("PUBSUB CHANNELS", "*0\r\n")
}

func TestBroadcastCacheIsFlushedWhenPermissionsChange(t *testing.T) {
	provider := newUserStore(t, "cart on >pw ~cart:* +@all")
	s, address := startServer(t, newFakeBackend(), Options{Access: provider})
	c := dial(t, address)
	c.do("AUTH cart pw", "+OK\r\n")
	c.send("HELLO 3\r\n")
	readValue(t, c.in)
	connection := s.connections()[0]
	tracking := &trackingState{conn: connection, broadcast: true}
	connection.sharedTracking.Store(tracking)
	tracking.invalidate([]string{"cart:1"})
	c.expect(">2\r\n$10\r\ninvalidate\r\n*1\r\n$6\r\ncart:1\r\n")
	provider.set(t, "cart resetkeys")
	c.expect(">2\r\n$10\r\ninvalidate\r\n_\r\n")
}

func TestIFEQNeedsReadPermission(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default reset on nopass %W~k +@all")})
	c := dial(t, address)
	c.do("SET k v", "+OK\r\n")
	for _, guess := range []string{"SET k w ifeq v", "DELIFEQ k v"} {
		c.send(guess + "\r\n")
		require.Contains(t, readValue(t, c.in), "-NOPERM", guess)
	}
}
