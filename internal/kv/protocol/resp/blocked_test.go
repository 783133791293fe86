package resp

import (
	"bytes"
	"context"
	"crypto/tls"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// blockingBackend blocks every blocking command until its client is unblocked.
type blockingBackend struct{ *fakeBackend }

func (b blockingBackend) Submit(calls []*command.Call) {
	for _, c := range calls {
		if !c.Spec.IsBlockingWrite() {
			b.run(c)
			continue
		}
		c.Client.Block(sync.OnceFunc(func() { // CLIENT KILL and the connection may both end the call
			c.Client.Block(nil)
			c.Out.NullArray()
			c.Finish()
		}))
	}
}

// waitForBlocked waits until n clients are blocked.
func waitForBlocked(t *testing.T, admin *client, n string) {
	require.Eventually(t, func() bool { return strings.Contains(admin.roundTrip("INFO clients"), "blocked_clients:"+n+"\r\n") },
		10*time.Second, time.Millisecond)
}

func TestBlockedClient(t *testing.T) {
	s, address := startServer(t, blockingBackend{newFakeBackend()}, Options{})
	secureServer, secureClient := testTLS(t)
	l, err := tls.Listen("tcp", "127.0.0.1:0", secureServer)
	require.NoError(t, err)
	go s.Serve(l) //nolint:errcheck // ends with the server
	admin := dial(t, address)
	for _, c := range []*client{dial(t, address), dialTLS(t, l.Addr().String(), secureClient)} {
		id := string(bytes.TrimSpace([]byte(c.roundTrip("CLIENT ID")))[1:])
		admin.do("CLIENT UNBLOCK "+id, ":0\r\n")

		// Earlier commands are answered, and later ones wait.
		c.send("SET k 1\r\nBLPOP q 0\r\nINCR k\r\n")
		c.expect("+OK\r\n")
		waitForBlocked(t, admin, "1")
		require.Contains(t, admin.roundTrip("CLIENT LIST ID "+id), "flags=b ")
		require.Contains(t, admin.roundTrip("INFO clients"), "total_blocking_keys:1\r\ntotal_blocking_keys_on_nokey:0\r\n")
		admin.do("GET k", "$1\r\n1\r\n")
		admin.do("CLIENT UNBLOCK "+id+" TIMEOUT", ":1\r\n")
		c.expect("*-1\r\n:2\r\n")

		c.send("BLPOP q 0\r\n")
		waitForBlocked(t, admin, "1")
		admin.do("CLIENT UNBLOCK "+id+" ERROR", ":1\r\n")
		c.expect("-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")
		require.NotContains(t, admin.roundTrip("SLOWLOG GET"), "BLPOP", "blocked time does not count as execution time")

		admin.do("CONFIG SET slowlog-log-slower-than 0", "+OK\r\n")
		c.send("BLPOP q 0\r\n")
		waitForBlocked(t, admin, "1")
		admin.do("CLIENT UNBLOCK "+id, ":1\r\n")
		c.expect("*-1\r\n")
		require.Contains(t, admin.roundTrip("SLOWLOG GET"), "*3\r\n$5\r\nBLPOP\r\n$1\r\nq\r\n$1\r\n0\r\n")
		admin.do("CONFIG SET slowlog-log-slower-than 10000", "+OK\r\n")
		admin.do("SLOWLOG RESET", "+OK\r\n")

		c.send("BLPOP q 0\r\n")
		waitForBlocked(t, admin, "1")
		require.NoError(t, c.conn.Close())
		waitForBlocked(t, admin, "0")
	}
	// A client that blocks forever does not delay shutdown, and gets no timeout reply.
	last := dial(t, address)
	last.send("BLPOP q 0\r\n")
	waitForBlocked(t, admin, "1")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	require.NoError(t, s.Shutdown(ctx))
	last.expectClosed()
}

func TestUnblockedCommandIsCountedBeforeUnblockReplies(t *testing.T) {
	_, address := startServer(t, blockingBackend{newFakeBackend()}, Options{})
	admin, c := dial(t, address), dial(t, address)
	id := string(bytes.TrimSpace([]byte(c.roundTrip("CLIENT ID")))[1:])
	for range 20 {
		admin.do("CONFIG RESETSTAT", "+OK\r\n")
		c.send("BLPOP q 0\r\n")
		waitForBlocked(t, admin, "1")
		admin.do("CLIENT UNBLOCK "+id, ":1\r\n")
		require.Contains(t, admin.roundTrip("INFO commandstats"), "cmdstat_blpop:calls=1,")
		c.expect("*-1\r\n")
	}
}

// delayedBlockingBackend delays blocking commands until release is closed.
type delayedBlockingBackend struct {
	blockingBackend
	submitted, release chan struct{}
}

func (b delayedBlockingBackend) Submit(calls []*command.Call) {
	if !calls[0].Spec.IsBlockingWrite() {
		b.blockingBackend.Submit(calls)
		return
	}
	calls = slices.Clone(calls) // the caller reuses the slice
	b.submitted <- struct{}{}
	calls = slices.Clone(calls)
	go func() {
		<-b.release
		b.blockingBackend.Submit(calls)
	}()
}

func TestUnblockWaitsForInFlightCommand(t *testing.T) {
	b := delayedBlockingBackend{blockingBackend{newFakeBackend()}, make(chan struct{}, 1), make(chan struct{})}
	_, address := startServer(t, b, Options{})
	admin, c := dial(t, address), dial(t, address)
	id := string(bytes.TrimSpace([]byte(c.roundTrip("CLIENT ID")))[1:])
	c.send("BLPOP q 0\r\n")
	<-b.submitted
	require.Contains(t, admin.roundTrip("CLIENT LIST ID "+id), "cmd=blpop", "other clients see the in-flight command")
	admin.send("CLIENT UNBLOCK " + id + "\r\n")
	time.AfterFunc(5*time.Millisecond, func() { close(b.release) })
	admin.expect(":1\r\n")
	c.expect("*-1\r\n")
}

// Inside MULTI, blocking commands return immediately, so their replies can be compared.
func TestBlockingCommandsInMultiMatchRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	ours, theirs := dial(t, address), dial(t, startRedis(t))
	for _, proto := range []string{"2", "3"} {
		for _, c := range []*client{ours, theirs} {
			c.roundTrip("HELLO " + proto)
			for _, line := range []string{"FLUSHALL", "RPUSH l 1 2 3 4 5 6 7", "ZADD z 1 a 2.5 b 3 c inf d", "SET s x"} {
				c.roundTrip(line)
			}
		}
		for _, line := range []string{
			"BLPOP l 0", "BRPOP none l 0.5", "BLMPOP 0 2 none l LEFT COUNT 2", "BLMOVE l m LEFT RIGHT 0", "BRPOPLPUSH l m 0",
			"BZPOPMIN z 0", "BZPOPMAX none z 0", "BZMPOP 0 1 z MIN COUNT 5", "LRANGE m 0 -1",
			"BLPOP none 0", "BLMPOP 0 1 none LEFT", "BLMOVE none m LEFT RIGHT 0", "BRPOPLPUSH none m 0", "BZPOPMIN none 0", "BZMPOP 0 1 none MAX",
			"BLPOP none s 0", "BLMOVE s m LEFT RIGHT 0", "BLMOVE m s LEFT RIGHT 0", "BZPOPMAX s 0", "BZMPOP 0 1 m MIN",
			"BLPOP l x", "BLPOP l -1", "BLPOP none 0x1p-1", "BLPOP none -0.0001", "BRPOPLPUSH l m -2",
			"BLMOVE l m UP DOWN x", "BLMOVE l m LEFT LEFT x", "BLMPOP x 0 l LEFT", "BLMPOP x 1 l LEFT", "BLMPOP 1 1 l UP",
			"BLMPOP 1 1 l LEFT COUNT 0", "BZMPOP x 2 z MIN",
		} {
			var replies [2]string
			for i, c := range []*client{ours, theirs} {
				c.roundTrip("MULTI")
				c.roundTrip(line)
				replies[i] = c.roundTrip("EXEC")
			}
			require.Equal(t, replies[1], replies[0], line)
		}
	}
}

func TestRevokingKeyPermissionUnblocksClient(t *testing.T) {
	k := newUserStore(t, "app on >secret ~q* +@all", "other on >secret ~q* +@all")
	_, address := startServer(t, blockingBackend{newFakeBackend()}, Options{Access: k})
	admin, app, other := dial(t, address), dial(t, address), dial(t, address)
	for name, c := range map[string]*client{"app": app, "other": other} {
		c.do("AUTH "+name+" secret", "+OK\r\n")
		c.send("BLPOP q 0\r\nPING\r\n")
	}
	waitForBlocked(t, admin, "2")
	k.set(t, "app resetkeys ~k")
	app.expect(noKey)
	app.expect("+PONG\r\n")
	waitForBlocked(t, admin, "1")
}
