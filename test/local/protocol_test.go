package local

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
)

// respConn is a RESP2 connection.
type respConn struct {
	t    *testing.T
	conn *respclient.Conn
}

func dialRESP(t *testing.T, address string) respConn {
	conn, err := respclient.Dial(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(waitTimeout)))
	return respConn{t, conn}
}

// do sends commands as one pipeline, and returns the last reply.
func (c respConn) do(commands ...[]string) (last *respclient.Reply) {
	c.t.Helper()
	var pipeline []byte
	for _, words := range commands {
		pipeline = respclient.AppendCommand(pipeline, words...)
	}
	require.NoError(c.t, c.conn.Write(pipeline))
	for _, words := range commands {
		last = c.read()
		require.NoError(c.t, last.Err(), "%q", words)
	}
	return last
}

func (c respConn) line(line string) *respclient.Reply { return c.do(strings.Fields(line)) }

func (c respConn) read() *respclient.Reply {
	c.t.Helper()
	reply := new(respclient.Reply)
	require.NoError(c.t, c.conn.Read(reply))
	return reply
}

// message returns the text of the next message, or the first key of an invalidation.
func (c respConn) message() string {
	c.t.Helper()
	payload := c.read().Elements[2]
	if len(payload.Elements) > 0 {
		payload = payload.Elements[0]
	}
	return string(payload.Text)
}

func TestConnectionsBehaveAlikeAtEveryNode(t *testing.T) {
	t.Parallel()
	for _, partitions := range []string{"1", "16"} {
		t.Run(partitions+" partitions", func(t *testing.T) {
			t.Parallel()
			c := start(t, "--partitions", partitions)
			c.awaitReady()
			t.Run("messages arrive in order", func(t *testing.T) { testMessageOrder(t, c.addresses()) })
			t.Run("undeclared keys are tracked", func(t *testing.T) { testUndeclaredTracking(t, c.addresses()) })
			t.Run("client IDs are unique", func(t *testing.T) { testClientIDs(t, c.addresses()) })
			t.Run("transcripts", func(t *testing.T) { testTranscripts(t, c.addresses()) })
			t.Run("settings are read back", func(t *testing.T) { testSharedSettings(t, c.addresses()) })
		})
	}
}

func testMessageOrder(t *testing.T, addresses []string) {
	const messages, script = 60, "redis.call('incr', KEYS[1]) redis.call('publish', 'c', ARGV[#ARGV])"
	var subscribers []respConn
	for _, address := range addresses {
		subscribers = append(subscribers, dialRESP(t, address))
		subscribers[len(subscribers)-1].line("SUBSCRIBE c")
	}
	// publish returns the commands that publish the number i, or i and i+1.
	publish := func(i int) [][]string {
		text, key := strconv.Itoa(i), "counter"+strconv.Itoa(i)
		switch i % 10 {
		case 0, 3, 7:
			return [][]string{{"PUBLISH", "c", text}}
		case 5: // runs at the client's node if its keys are in two partitions
			return [][]string{{"EVAL", script, "2", key, "other", text}}
		case 6:
			return [][]string{{"MULTI"}, {"SET", "other", "1"}, {"EVAL", script, "1", key, text}, {"EXEC"}}
		case 8:
			return [][]string{{"MULTI"}, {"PUBLISH", "c", text}, {"EVAL", script, "1", key, strconv.Itoa(i + 1)}, {"EXEC"}}
		case 9:
			return nil
		}
		return [][]string{{"EVAL", script, "1", key, text}}
	}
	for n, address := range addresses {
		for _, pipelined := range []bool{false, true} {
			publisher := dialRESP(t, address)
			var pipeline [][]string
			for i := range messages {
				if pipelined {
					pipeline = append(pipeline, publish(i)...)
				} else {
					publisher.do(publish(i)...)
				}
			}
			publisher.do(pipeline...)
			for at, s := range subscribers {
				for i := range messages {
					require.Equal(t, strconv.Itoa(i), s.message(), "from node %d to node %d, pipelined: %t", n, at, pipelined)
				}
			}
		}
	}
	counts := dialRESP(t, addresses[0]).do(publish(8)...)
	require.Len(t, counts.Elements, 2)
	require.Equal(t, "3", string(counts.Elements[0].Text), "PUBLISH before a script counts the subscribers of all nodes")
}

func testUndeclaredTracking(t *testing.T, addresses []string) {
	const get = "return redis.call('get', ARGV[1])"
	writer := dialRESP(t, addresses[0])
	writer.do([]string{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(_, a) return redis.call('get', a[1]) end)"})
	for n, address := range addresses {
		for _, database := range []string{"0", "1"} {
			subscriber, reader := dialRESP(t, address), dialRESP(t, address)
			id := string(subscriber.line("CLIENT ID").Text)
			subscriber.line("SUBSCRIBE __redis__:invalidate own" + id)
			subscriber.read()
			reader.line("CLIENT TRACKING ON REDIRECT " + id)
			reader.line("SELECT " + database)
			writer.line("SELECT " + database)
			for i, read := range []func(key string) [][]string{
				func(key string) [][]string { return [][]string{{"EVAL", get, "0", key}} },
				func(key string) [][]string { return [][]string{{"EVAL_RO", get, "1", "declared", key}} },
				func(key string) [][]string { return [][]string{{"EVAL", "redis.call('incr', 'n') " + get, "0", key}} },
				func(key string) [][]string { return [][]string{{"FCALL", "f", "0", key}} },
				func(key string) [][]string {
					return [][]string{{"MULTI"}, {"GET", "x"}, {"EVAL", get, "0", key}, {"EXEC"}}
				},
			} {
				key := fmt.Sprint("cached", n, database, i)
				// A read may be invalidated needlessly, but not every time. Afterwards only the write can explain a message.
				for tries, cached := 0, false; !cached; tries++ {
					require.Less(t, tries, 10, "%s is always invalidated immediately", key)
					reader.do(read(key)...)
					reader.line("PUBLISH own" + id + " marker")
					cached = true
					for m := subscriber.message(); m != "marker"; m = subscriber.message() {
						cached = cached && m != key && m != ""
					}
				}
				writer.line("SET unread 1")
				writer.line("SET " + key + " 5")
				for m := subscriber.message(); m != key && m != ""; m = subscriber.message() {
					require.NotEqual(t, "unread", m)
				}
			}
		}
	}
}

func testClientIDs(t *testing.T, addresses []string) {
	here, there := dialRESP(t, addresses[0]), dialRESP(t, addresses[1])
	for range 100 { // more than the tests before this one have opened
		dialRESP(t, addresses[0]).line("PING")
	}
	first, _ := strconv.Atoi(string(here.line("CLIENT ID").Text))
	id := string(there.line("CLIENT ID").Text)
	other, _ := strconv.Atoi(id)
	require.Greater(t, max(first-other, other-first), 1000, "the nodes assign client IDs from different ranges")
	_, err := here.conn.Do(t.Context(), "CLIENT", "TRACKING", "ON", "REDIRECT", id)
	require.ErrorContains(t, err, "does not exist")
	require.Equal(t, "0", string(here.line("CLIENT KILL ID "+id+" SKIPME no").Text))
}

func testSharedSettings(t *testing.T, addresses []string) {
	set := func(value string) []string { return []string{"CONFIG", "SET", "notify-keyspace-events", value} }
	for _, address := range addresses {
		w := dialRESP(t, address)
		for _, values := range [][2]string{{"AKE", ""}, {"", "AKE"}, {"", "AKE"}} {
			w.do(set(values[0]), set(values[1]))
			for _, at := range addresses {
				require.Equal(t, values[1], string(dialRESP(t, at).line("CONFIG GET notify-keyspace-events").Elements[1].Text))
			}
		}
	}
}
