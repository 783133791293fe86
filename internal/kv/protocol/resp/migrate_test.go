package resp

import (
	"net"
	"testing"
)

func TestKeysMigrateToRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	target := startRedis(t)
	host, port, _ := net.SplitHostPort(target)
	ours, theirs := dial(t, address), dial(t, target)
	for _, line := range []string{"SET s text PX 100000000", "HSET h f v", "RPUSH l 1 2 3", "ZADD z 1.5 m", "SET t here"} {
		ours.roundTrip(line)
	}
	to := "MIGRATE " + host + " " + port + " "
	ours.do(to+`"" 0 1000 KEYS s h l none`, "+OK\r\n")
	ours.do("EXISTS s h l z", ":1\r\n")
	theirs.do("GET s", "$4\r\ntext\r\n")
	theirs.do("HGET h f", "$1\r\nv\r\n")
	theirs.do("LLEN l", ":3\r\n")

	ours.do(to+"none 0 1000", "+NOKEY\r\n")
	ours.do(to+"z 16 1000 COPY", "-ERR Target instance replied with error: ERR DB index is out of range\r\n")
	ours.do(to+"z 0 1000 COPY", "+OK\r\n")
	ours.do("ZSCORE z m", "$3\r\n1.5\r\n")
	theirs.do("ZSCORE z m", "$3\r\n1.5\r\n")

	theirs.do("SET t there", "+OK\r\n")
	ours.do(to+"t 0 1000", "-ERR Target instance replied with error: BUSYKEY Target key name already exists.\r\n")
	ours.do("SET t newest\r\n"+to+"t 0 1000 REPLACE\r\nGET t", "+OK\r\n+OK\r\n$-1\r\n") // executed in pipeline order
	theirs.do("GET t", "$6\r\nnewest\r\n")

	ours.do(to+"z 0 1000 AUTH secret", "-ERR Target instance replied with error: ERR AUTH <password> called without any password "+
		"configured for the default user. Are you sure your configuration is correct?\r\n")
	ours.do(to+"z 0 1000 KEYS h", "-ERR When using MIGRATE KEYS option, the key argument must be set to the empty string\r\n")
	ours.do(to+"z 0 1000 NONSENSE", "-ERR syntax error\r\n")
	ours.do("MIGRATE 127.0.0.1 1 z 0 1000", "-IOERR error or timeout connecting to the client\r\n")
	ours.do("EXISTS z", ":1\r\n")
}
