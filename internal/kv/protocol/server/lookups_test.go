package server_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

// lookupCases holds the hits and misses that Redis 8.8 counts. The keys no, no2 and d do not exist.
var lookupCases = map[string][2]int{
	"GET s": {1, 0}, "GET l": {1, 0}, "MGET s no": {1, 1}, "GETEX s": {1, 0}, "GETEX s PXAT 1": {1, 0}, "GETEX no PERSIST": {0, 1},
	"GETDEL s": {1, 0}, "GETDEL no": {0, 1}, "GETSET no 1": {0, 1}, "SET s 1 GET": {1, 0}, "SET no 1 GET": {0, 1}, "SET s 1 NX": {0, 0},
	"SET s 1 IFEQ 1": {1, 0}, "SET no 1 IFEQ 1": {0, 0}, "DELEX s IFEQ 2": {1, 0}, "DELEX s": {0, 0}, "INCR s": {0, 0},
	"BITFIELD no GET u8 0": {0, 1}, "BITFIELD s SET u8 0 1": {0, 0}, "BITOP AND d s no": {1, 1}, "LCS s no": {1, 1},
	"EXISTS s no s": {2, 1}, "TTL no": {0, 1}, "OBJECT ENCODING no": {0, 1}, "MEMORY USAGE s": {0, 0}, "LRANGE l x y": {0, 0},
	"COPY s d": {1, 0}, "COPY no d": {0, 1}, "RENAME s d": {0, 0}, "LMOVE l d LEFT LEFT": {0, 0}, "SMOVE t d 1": {0, 0},
	"SORT l STORE d": {1, 0}, "SORT l BY w* GET s*": {1, 4}, "SORT_RO l BY w* GET #": {1, 2},
	"PFCOUNT f no": {1, 1}, "PFMERGE d f no": {1, 2}, "SUNION t no": {1, 1}, "SINTER no no2 t": {1, 2}, "SDIFFSTORE d t no": {1, 1},
	"ZUNION 2 z no": {1, 1}, "ZINTERSTORE d 2 z no": {1, 1}, "ZRANGESTORE d no 0 -1": {0, 1}, "GEORADIUS no 1 1 1 km STORE d": {0, 1},
	"HGETDEL no FIELDS 1 f": {0, 0}, "XACK no g 1-1": {0, 1},

	"MULTI; GETEX s EX 100; GET no; GETDEL no2; EXEC": {1, 2},
	"MULTI; GETEX s EX 100; SUNION t no; GET s; EXEC": {3, 1},
	"MULTI; STRLEN s; LLEN no; SCARD t; EXEC":         {2, 1},
	"MULTI; STRLEN s; DBSIZE; EXEC":                   {1, 0},

	"EVAL return(redis.call('GET',KEYS[1])) 1 s":                                {1, 0},
	"EVAL_RO return(redis.call('MGET',unpack(KEYS))) 3 s no no2":                {1, 2},
	"EVAL redis.call('GETDEL',KEYS[1])redis.call('SET',KEYS[2],1,'GET') 2 s no": {1, 1},
	"EVAL redis.call('GET',KEYS[1])redis.call('LLEN',ARGV[1]) 1 s no":           {1, 1},
	"EVAL_RO redis.call('GET',KEYS[1])redis.call('LLEN',ARGV[1]) 1 s no":        {1, 1},
	"EVAL redis.call('GET',KEYS[1])redis.call('LLEN',KEYS[1]) 1 s":              {2, 0},
}

var lookupFields = regexp.MustCompile(`(?s)keyspace_hits:(\d+).*keyspace_misses:(\d+)`)

// Database 0 spans the partitions and database 1 does not, so the commands take different paths.
func TestLookupsAreCountedOnceInTheCluster(t *testing.T) {
	t.Parallel()
	nodes := nodetest.Start(t, nodetest.Options{Nodes: 2, Partitions: 8})
	all := []client{dial(t, nodes[0]), dial(t, nodes[1])}
	counts := func() (sum [2]int) {
		for _, c := range all {
			for i, field := range lookupFields.FindStringSubmatch(c.do("INFO", "stats"))[1:] {
				n, _ := strconv.Atoi(field)
				sum[i] += n
			}
		}
		return sum
	}
	const reset = `redis.call('DEL', unpack(KEYS)) redis.call('SET', 's', 1) redis.call('RPUSH', 'l', 1, 2) redis.call('SADD', 't', 1)
		redis.call('ZADD', 'z', 1, 'm') redis.call('PFADD', 'f', 'a')`
	for _, database := range []string{"0", "1"} {
		c, want := dial(t, nodes[0], "SELECT "+database), counts()
		for lines, added := range lookupCases {
			require.Equal(t, "(nil)", c.do("EVAL", reset, "7", "s", "l", "t", "z", "f", "d", "no"))
			for line := range strings.SplitSeq(lines, ";") {
				c.do(strings.Fields(line)...)
			}
			got := counts()
			assert.Equal(t, added, [2]int{got[0] - want[0], got[1] - want[1]}, "%s in database %s", lines, database)
			want = got
		}
	}
}

func TestScriptCountsTheDatabaseThatItSelects(t *testing.T) {
	t.Parallel()
	c := dial(t, nodetest.Start(t, nodetest.Options{Partitions: 8})[0], "SELECT 2")
	const script = "redis.call('SELECT', ARGV[1]) return redis.call('DBSIZE')"
	require.Equal(t, "OK", c.do("SET", "k", "v"))
	require.Zero(t, c.number("EVAL", script, "0", "1"))
	require.EqualValues(t, 1, c.number("EVAL", script, "0", "2"))
}
