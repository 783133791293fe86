package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
)

// aclClient is a Redis client that returns replies as text.
type aclClient struct {
	t    *testing.T
	conn *respclient.Conn
}

func dialACLClient(t *testing.T, address string, login ...string) aclClient {
	conn, err := respclient.Dial(t.Context(), address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(nodetest.Timeout)))
	c := aclClient{t, conn}
	for _, line := range login {
		c.must(line)
	}
	return c
}

func (c aclClient) send(words ...string) {
	require.NoError(c.t, c.conn.Write(respclient.AppendCommand(nil, words...)))
}

func (c aclClient) read() string {
	var reply respclient.Reply
	require.NoError(c.t, c.conn.Read(&reply))
	var text strings.Builder
	reply.Format(&text)
	return text.String()
}

func (c aclClient) do(words ...string) string {
	c.send(words...)
	return c.read()
}

func (c aclClient) must(line string) {
	c.t.Helper()
	_, err := c.conn.Do(c.t.Context(), strings.Fields(line)...)
	require.NoError(c.t, err, line)
}

func TestDatabaseRulesHoldOnEveryPath(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 4})[0]
	const denied = "No permissions to access database"
	admin := dialACLClient(t, n.Options.RESPAddress, "ACL SETUSER app on >pw ~* &* +@all db=1", "ACL SETUSER zero on >pw ~* &* +@all db=0",
		"ACL SETUSER cart on >pw ~cart:* &* +@all", "ACL SETUSER both on >pw db=1 ~a* +@all (db=2 ~b* +@all)",
		"SET k zero", "SELECT 1", "MSET k one a 1 b 1", "SELECT 2", "MSET k two a 2 b 2", "HSET h f v")
	login := func(user string, more ...string) aclClient {
		return dialACLClient(t, n.Options.RESPAddress, append([]string{"AUTH " + user + " pw"}, more...)...)
	}

	t.Log("scripts")
	app := login("app", "SELECT 1")
	require.Contains(t, app.do("EVAL", "return redis.call('get', 'k')", "0"), "one")
	for _, call := range []string{"'select', 2", "'move', 'k', 2", "'copy', 'k', 'x', 'db', 0", "'flushall'"} {
		require.Contains(t, app.do("EVAL", "return redis.call("+call+")", "0"), "ACL failure in script: "+denied, call)
	}
	both := login("both", "SELECT 1")
	require.Contains(t, both.do("EVAL", "redis.call('select', 2) return redis.call('get', 'b')", "0"), "2")
	require.Contains(t, both.do("EVAL", "redis.call('select', 2) return redis.call('get', 'a')", "0"), "No permissions to access a key")
	require.NotContains(t, both.do("KEYS", "*"), "b")

	t.Log("stored names on the cluster port")
	importer := dialACLClient(t, n.Options.ClusterAddress, "AUTH app pw")
	stored := func(database int) string { return string(ring.Spread.AppendStoredKey(nil, database, []byte("k"))) }
	require.Contains(t, importer.do("GET", stored(1)), "one")
	require.Contains(t, importer.do("GET", stored(2)), denied)
	require.Contains(t, importer.do("GET", "k"), denied)
	require.Contains(t, dialACLClient(t, n.Options.ClusterAddress, "AUTH zero pw").do("GET", stored(2)), denied)

	t.Log("HTTP and Connect")
	request := func(user, method, path, body string) (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.Options.HTTPAddress+path, strings.NewReader(body))
		require.NoError(t, err)
		r.SetBasicAuth(user, "pw")
		r.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer response.Body.Close()
		if strings.HasPrefix(path, "/v1/watch") && response.StatusCode == http.StatusOK {
			return response.StatusCode, ""
		}
		text, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return response.StatusCode, string(text)
	}
	for _, line := range []string{
		"GET /v1/keys/k?db=DB", "PUT /v1/keys/new?db=DB v", "POST /v1/keys/n?add=1&db=DB", "POST /v1/keys/new?ttl=1h&db=DB",
		"DELETE /v1/keys/new?db=DB", "GET /v1/keys?db=DB", "GET /v1/keys?values=true&db=DB", "GET /v1/size?db=DB",
		"GET /v1/usage?db=DB",
		"GET /v1/watch?key=k&db=DB", "GET /v1/watch?prefix=&db=DB", `POST /v1/memory-usage?db=DB {"keysBase64":["aw=="]}`,
		`POST /v1/restore {"keys":[{"db":DB,"keyBase64":"eA==","valueBase64":"dg=="}]}`,
		`POST /v1/restore {"keys":[{"db":DB,"keyBase64":"cw==","type":"set","elements":[{"name":"e"}]}]}`, "GET /v1/elements/s?db=DB",
		`POST /kv.v1.KV/Get {"database":DB,"key":"aw=="}`,
		`POST /kv.v1.KV/Batch {"database":1,"operations":[{"get":{"database":DB,"key":"aw=="}}]}`,
	} {
		for user, database := range map[string]string{"app": "2", "zero": "1"} {
			words := append(strings.Fields(strings.ReplaceAll(line, "DB", database)), "")
			status, text := request(user, words[0], words[1], words[2])
			require.Equal(t, http.StatusForbidden, status, "%s: %s", line, text)
			require.Contains(t, text, denied, line)
		}
		words := append(strings.Fields(strings.ReplaceAll(line, "DB", "1")), "")
		status, text := request("app", words[0], words[1], words[2])
		require.Less(t, status, 300, "%s: %s", line, text)
	}
	_, listing := request("both", "GET", "/v1/keys?values=true&db=2", "")
	require.Contains(t, listing, `"key":"b"`)
	require.NotContains(t, listing, `"key":"a"`)

	t.Log("notifications and tracking")
	admin.must("CONFIG SET notify-keyspace-events K$")
	listeners := map[string]aclClient{"notifications": login("app", "PSUBSCRIBE __keyspace@*")}
	for _, user := range []string{"app", "cart"} {
		listeners[user] = login(user)
		id, err := listeners[user].conn.Do(t.Context(), "CLIENT", "ID")
		require.NoError(t, err)
		redirect := "CLIENT TRACKING ON BCAST REDIRECT " + string(id.Text)
		listeners[user].must("SUBSCRIBE __redis__:invalidate")
		login(user, redirect)
	}
	// Notifications start with a delay, so keep writing.
	writer := dialACLClient(t, n.Options.RESPAddress)
	go func() {
		const script = "redis.call('select', 2) redis.call('set', 'hidden', 1) redis.call('select', 1) redis.call('set', 'cart:1', 1)"
		for err := error(nil); err == nil; {
			_, err = writer.conn.Do(t.Context(), "EVAL", script, "0")
		}
	}()
	for name, c := range listeners {
		for seen := 0; seen < 3; {
			message := c.read()
			require.NotContains(t, message, "hidden", name)
			seen += strings.Count(message, "cart:1")
		}
	}

	t.Log("a blocked client")
	app.send("BLPOP", "queue", "0")
	require.Eventually(t, func() bool { return strings.Contains(admin.do("INFO", "clients"), "blocked_clients:1") }, nodetest.Timeout,
		time.Millisecond)
	admin.must("ACL SETUSER app db=2")
	require.Contains(t, app.read(), denied)
}
