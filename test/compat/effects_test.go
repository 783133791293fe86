package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redistest"
)

// markerPrefix begins the name of a key's marker, which is in the same slot. Notifications are ordered only within a partition, so
// a key's events and invalidations are complete once its marker's have arrived.
const markerPrefix = "marker:"

// effects is what clients observe of one call.
type effects struct {
	Reply       string
	Events      map[string][]string // by key, in order
	Invalidated []string            // sorted
}

// observedServer runs calls on a server while another client subscribes to keyspace events and caches all keys.
type observedServer struct {
	t             *testing.T
	keys          []string
	writer        *retryingClient
	cache, pushes *respclient.Conn
}

func observe(t *testing.T, address string, keys []string) *observedServer {
	s := &observedServer{t: t, keys: keys, writer: &retryingClient{addresses: []string{address}}}
	t.Cleanup(func() { s.writer.disconnect("") })
	for _, conn := range []**respclient.Conn{&s.cache, &s.pushes} {
		var err error
		*conn, err = respclient.Dial(t.Context(), address)
		require.NoError(t, err)
		t.Cleanup(func() { _ = (*conn).Close() })
	}
	s.do(s.cache, "CONFIG", "SET", "notify-keyspace-events", "KA")
	s.do(s.cache, "CLIENT", "TRACKING", "ON", "REDIRECT", string(s.do(s.pushes, "CLIENT", "ID").Text))
	s.do(s.pushes, "SUBSCRIBE", "__redis__:invalidate")
	s.do(s.pushes, "PSUBSCRIBE", "__keyspace@0__:*")
	return s
}

func (s *observedServer) do(conn *respclient.Conn, words ...string) *respclient.Reply {
	reply, err := conn.Do(s.t.Context(), words...)
	require.NoError(s.t, err)
	require.NoError(s.t, reply.Err())
	return reply
}

// run executes a call and returns its effects.
func (s *observedServer) run(call [][]string) effects {
	read, mark := []string{"EXISTS"}, []string{"MSET"}
	for _, key := range s.keys {
		read, mark = append(read, key, markerPrefix+key), append(mark, markerPrefix+key, "")
	}
	s.do(s.cache, read...)
	reply, err := s.writer.do(s.t.Context(), call)
	require.NoError(s.t, err)
	_, err = s.writer.do(s.t.Context(), [][]string{mark})
	require.NoError(s.t, err)

	e := effects{Reply: reply, Events: map[string][]string{}}
	require.NoError(s.t, s.pushes.SetDeadline(time.Now().Add(replyTimeout)))
	for markers := 2 * len(s.keys); markers > 0; { // an event and an invalidation of each
		var push respclient.Reply
		require.NoError(s.t, s.pushes.Read(&push), "after %.300q", call)
		last := push.Elements[len(push.Elements)-1]
		require.False(s.t, last.Null, "the whole cache was invalidated after %.300q", call)
		if key, isEvent := strings.CutPrefix(string(push.Elements[2].Text), "__keyspace@0__:"); isEvent {
			if strings.HasPrefix(key, markerPrefix) {
				markers--
			} else {
				e.Events[key] = append(e.Events[key], string(last.Text))
			}
		}
		for _, key := range last.Elements {
			if strings.HasPrefix(string(key.Text), markerPrefix) {
				markers--
			} else {
				e.Invalidated = append(e.Invalidated, string(key.Text))
			}
		}
	}
	slices.Sort(e.Invalidated)
	return e
}

// runCommands is a script that declares no keys. Its arguments are commands, each after the number of its words.
const runCommands = `local replies, i = {}, 1
	while i <= #ARGV do
		local reply = redis.pcall(unpack(ARGV, i + 1, i + ARGV[i]))
		table.insert(replies, type(reply) == 'table' and reply.err and 'error' or reply)
		i = i + ARGV[i] + 1
	end
	return replies`

// nextOfAnyKind returns a command, a transaction, a pipeline or a script.
func (c *commandGenerator) nextOfAnyKind() [][]string {
	var commands [][]string
	for range 2 + c.IntN(4) {
		commands = append(commands, c.command())
	}
	switch c.IntN(6) {
	case 0:
		return commands
	case 1:
		return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	case 2:
		script := []string{"EVAL", runCommands, "0"}
		for _, words := range commands {
			if !slices.Contains(words, "0.001") { // Redis 7.0 rejects blocking commands in scripts
				script = append(append(script, fmt.Sprint(len(words))), words...)
			}
		}
		return [][]string{script}
	}
	return commands[:1]
}

// Invalidations are compared only between the clusters: ringkv and Redis differ for writes that change nothing.
func TestEventsAndInvalidationsAreAlikeOnAllPartitionCounts(t *testing.T) {
	commands := commandGenerator{Rand: rand.New(rand.NewPCG(seedIfLong(t), 0))}
	keys := commands.keys()
	// Single nodes have no leader changes, which may lose events and invalidate all keys.
	one, many := observe(t, startSingleNode(t, 1), keys), observe(t, startSingleNode(t, 16), keys)
	redis, changes := observe(t, redistest.Start(t), keys), 0
	var call [][]string
	for i := range long.Pick(400, 10_000) {
		if i%4 != 3 { // a repeated call often changes nothing, and may have events all the same
			call = commands.nextOfAnyKind()
		}
		theirs, ours, where := redis.run(call), one.run(call), fmt.Sprintf("call %d: %.300q", i, call)
		require.Equal(t, theirs.Reply, ours.Reply, where)
		// Redis has no event for a BITFIELD that extends the string and then overflows with FAIL.
		if !slices.Contains(slices.Concat(call...), "FAIL") {
			assert.Equal(t, theirs.Events, ours.Events, where)
		}
		for key := range theirs.Events {
			assert.Contains(t, ours.Invalidated, key, where)
		}
		assert.Equal(t, ours, many.run(call), "16 partitions, %s", where)
		changes += len(theirs.Events)
	}
	require.Greater(t, changes, 100)
}
