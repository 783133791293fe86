package compat

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/redistest"
)

// TestOwnWritesInvalidateAsInRedis checks that a client's write invalidates a key that it read earlier, even in the
// same script or transaction.
func TestOwnWritesInvalidateAsInRedis(t *testing.T) {
	if nodes == nil {
		t.Skip("needs real processes")
	}
	redis := redistest.Start(t)
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", redis)
		return err == nil && conn.Close() == nil
	}, replyTimeout, 10*time.Millisecond)
	tag := fmt.Sprintf("{own%x}", rand.Uint32())
	key, last := tag+"key", tag+"last"
	for _, commands := range [][][]string{
		{{"EVAL", "local was = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], 'b') return was", "1", key}},
		{{"EVAL", "redis.call('SET', KEYS[1], 'b') return redis.call('GET', KEYS[1])", "1", key}},
		{{"EVAL", "redis.call('GET', KEYS[1]) return redis.call('DEL', KEYS[1])", "1", key}},
		{{"MULTI"}, {"GET", key}, {"SET", key, "b"}, {"EXEC"}},
		{{"MULTI"}, {"SET", key, "b"}, {"GET", key}, {"EXEC"}},
		{{"GET", key}, {"SET", key, "b"}},
		{{"GETSET", key, "b"}},
	} {
		theirs := countInvalidations(t, redis, key, last, commands)
		for _, address := range plain.addresses() { // covers the leader and the nodes that forward to it
			require.Equal(t, theirs, countInvalidations(t, address, key, last, commands), "%q at %s", commands, address)
		}
	}
}

// countInvalidations returns the number of invalidations of key that a client receives while executing commands.
// Another client finally changes last, a key in the same partition, whose invalidation marks the end.
func countInvalidations(t *testing.T, address, key, last string, commands [][]string) int {
	ctx, cancel := context.WithTimeout(t.Context(), replyTimeout)
	defer cancel()
	other, err := respclient.Dial(ctx, address)
	require.NoError(t, err)
	defer other.Close()
	change := func(key string) {
		reply, err := other.Do(ctx, "SET", key, "a")
		require.NoError(t, err)
		require.NoError(t, reply.Err())
	}
	change(key)
	change(last)

	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(replyTimeout)))
	var received strings.Builder
	readUntil := func(what string) {
		for b := make([]byte, 4<<10); !strings.Contains(received.String(), what); {
			n, err := conn.Read(b)
			require.NoError(t, err, "waiting for %q after %q", what, received.String())
			received.Write(b[:n])
		}
	}
	out := respclient.AppendCommand(nil, "HELLO", "3")
	for _, words := range append([][]string{{"CLIENT", "TRACKING", "ON"}, {"GET", last}},
		append(commands, []string{"ECHO", "all was done"})...) {
		out = respclient.AppendCommand(out, words...)
	}
	_, err = conn.Write(out)
	require.NoError(t, err)
	readUntil("all was done")
	invalidation := func(key string) string { return fmt.Sprintf("invalidate\r\n*1\r\n$%d\r\n%s\r\n", len(key), key) }
	change(last)
	readUntil(invalidation(last))
	return strings.Count(received.String(), invalidation(key))
}
