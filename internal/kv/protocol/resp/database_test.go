package resp

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// expectReplies takes pairs of a command and its expected reply, in which spaces stand for CRLF, and runs them in
// order.
func expectReplies(c *client, lines ...string) {
	c.t.Helper()
	for i := 0; i < len(lines); i += 2 {
		c.do(lines[i], strings.ReplaceAll(lines[i+1], " ", "\r\n")+"\r\n")
	}
}

func TestEachDatabaseHasItsOwnKeys(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	expectReplies(c,
		"SET k zero", "+OK",
		"SELECT 1", "+OK",
		"GET k", "$-1",
		"MSET k one other 1", "+OK",
		"DBSIZE", ":2",
		"KEYS k*", "*1 $1 k",
		"SCAN 0 MATCH k", "*2 $1 0 *1 $1 k",
		"SET k one\r\nKEYS k\r\nDEL other\r\nRANDOMKEY", "+OK *1 $1 k :1 $1 k", // in order, even when pipelined
		"COPY k k DB 2", ":1",
		"MOVE k 2", ":0",
		"RENAME k k2", "+OK",
		"MOVE k2 2", ":1",
		"DBSIZE", ":0",
		"RPUSH l 2 1", ":2",
		"MSET w1 a w2 b", "+OK",
		"SORT l GET w* GET #", "*4 $1 a $1 1 $1 b $1 2",
		"BLPOP none l 1", "*2 $1 l $1 2",
		"LMPOP 2 none l LEFT", "*2 $1 l *1 $1 1",
		"SELECT 0", "+OK",
		"KEYS *", "*1 $1 k",
		"FLUSHDB", "+OK",
		"SELECT 2", "+OK",
		"GET k", "$3 one",
		"RESET", "+RESET",
		"DBSIZE", ":0",
	)
	require.Contains(t, keyspaceOf(t, c), "db1:keys=2,expires=0,avg_ttl=0,subexpiry=0\r\ndb2:keys=2,")
	c.do("FLUSHALL", "+OK\r\n")
	require.NotContains(t, keyspaceOf(t, c), "db1")
}

func TestSelectInTransactionAppliesToLaterCommands(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	c := dial(t, address)
	expectReplies(c,
		"SELECT 1\r\nMULTI\r\nSET a 1\r\nDBSIZE\r\nSELECT 2\r\nSET b 2\r\nKEYS *\r\nEXEC",
		"+OK +OK +QUEUED +QUEUED +QUEUED +QUEUED +QUEUED *5 +OK :1 +OK +OK *1 $1 b",
		"GET b", "$1 2",
		"MULTI\r\nSELECT 3\r\nDISCARD\r\nGET b", "+OK +QUEUED +OK $1 2",
		"WATCH b\r\nSELECT 4\r\nSET b 4\r\nMULTI\r\nPING\r\nEXEC", "+OK +OK +OK +OK +QUEUED *1 +PONG",
	)
}

func TestDatabaseErrors(t *testing.T) {
	marked := strings.ReplaceAll(string(ring.Anchor(1))+"k", "\x00", `\x00`)
	refusal := "-ERR this key prefix is reserved for internal use\r\n"
	plain, clustered := startBoth(t, newFakeBackend(), threeNodes())
	c := dial(t, plain)
	c.do(`GET "`+marked+`"`, refusal)
	c.do("SELECT 16", "-ERR DB index is out of range\r\n")
	c.do(`MSET a 1 "`+marked+`" 1`, refusal)
	c.do(`SELECT 1`+"\r\n"+`GET "`+marked+`"`, "+OK\r\n"+refusal)
	c = dial(t, clustered)
	c.do("SELECT 1", "-ERR SELECT is not allowed in cluster mode: use the standard port for databases above 0\r\n")
	c.do("MOVE k 1", "-ERR MOVE is not allowed in cluster mode\r\n")
}

func TestKeyPermissionsApplyInEveryDatabase(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default on nopass ~* +@all", "app on >a ~app:* +@all")})
	c := dial(t, address)
	expectReplies(c,
		"SELECT 1\r\nMSET app:1 x secret x\r\nAUTH app a", "+OK +OK +OK",
		"GET app:1", "$1 x",
		"KEYS *", "*1 $5 app:1",
		"RANDOMKEY", "$5 app:1",
		"SCAN 0", "*2 $1 0 *1 $5 app:1",
	)
	for _, line := range []string{"GET secret", "FLUSHDB", "COPY app:1 secret DB 2", "MOVE secret 2"} {
		require.Contains(t, c.roundTrip(line), "-NOPERM", line)
	}
	expectReplies(c, "MULTI\r\nGET app:1\r\nEXEC", "+OK +QUEUED *1 $1 x")
}

func TestSwapDBMatchesRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	ours, theirs := dial(t, address), dial(t, startRedis(t))
	for _, line := range []string{
		"MSET a zero b zero", "EXPIRE a 100", "SELECT 1", "SET a one", "RPUSH l 1 2 3", "WATCH b", "SWAPDB 0 1",
		"MULTI", "PING", "EXEC", "GET a", "GET b", "TTL a", "EXISTS l", "DBSIZE",
		"SELECT 0", "GET a", "TTL a", "LRANGE l 0 -1", "DBSIZE",
		"SWAPDB 0 0", "SWAPDB 2 3", "SWAPDB 0 2", "DBSIZE", "SELECT 2", "LRANGE l 0 -1", "SWAPDB 2 1", "KEYS l", "SELECT 1", "KEYS l",
		"MULTI", "SWAPDB 1 2", "EXEC", "KEYS l", "SELECT 2", "KEYS l",
		"SWAPDB x 1", "SWAPDB 1 x", "SWAPDB 1 16", "SWAPDB -1 0", "SWAPDB 99999999999 0", "SWAPDB 1",
	} {
		require.Equal(t, theirs.roundTrip(line), ours.roundTrip(line), line)
	}

	_, address = startServer(t, newFakeBackend(), Options{Access: newUserStore(t, "default on nopass resetkeys ~app:* +@all")})
	require.Contains(t, dial(t, address).roundTrip("SWAPDB 0 1"), "-NOPERM")
	_, clustered := startBoth(t, newFakeBackend(), threeNodes())
	dial(t, clustered).do("SWAPDB 0 1", "-ERR SWAPDB is not allowed in cluster mode\r\n")
}

// Storing database 0 in one partition is invisible to clients, and keeps it separate from the other databases.
func TestSinglePartitionDatabase0(t *testing.T) {
	b := newFakeBackend()
	b.layout = ring.Whole
	_, address := startServer(t, b, Options{})
	c := dial(t, address)
	expectReplies(c,
		"MSET k zero other 1", "+OK",
		"DBSIZE", ":2",
		"KEYS k*", "*1 $1 k",
		"SCAN 0 MATCH k", "*2 $1 0 *1 $1 k",
		`EVAL "return redis.call('keys', 'k')" 0`, "*1 $1 k",
		"MULTI\r\nDBSIZE\r\nRENAME other k2\r\nEXEC", "+OK +QUEUED +QUEUED *2 :2 +OK",
		"COPY k k DB 2", ":1",
		"MOVE k2 2", ":1",
		"RANDOMKEY", "$1 k",
		"SELECT 2", "+OK",
		"MGET k k2", "*2 $4 zero $1 1",
		"COPY k back DB 0", ":1",
		"SWAPDB 0 2", "+OK",
		"DBSIZE", ":2",
		"SELECT 0", "+OK",
		"MGET k k2 back", "*3 $4 zero $1 1 $-1",
		"FLUSHDB", "+OK",
		"DBSIZE", ":0",
	)
	require.Contains(t, keyspaceOf(t, c), "db2:keys=2,")
	_, stored := b.store.Get(ring.Whole.AppendStoredKey(nil, 2, []byte("back")))
	require.True(t, stored)
}
