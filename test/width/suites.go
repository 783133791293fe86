package width

import "slices"

// The sizes of values and collections. Small ones have so many keys that they do not fit into the CPU's caches.
var (
	valueSizes      = []Size{{8, 64, 100_000}, {1 << 10, 8 << 10, 1000}, {256 << 10, 1 << 20, 8}}
	collectionSizes = []Size{{10, 20, 10_000}, {500, 2000, 40}, {30_000, 60_000, 8}}
	noSize          = []Size{{1, 1, 100_000}}
	noKeys          = []Size{{1, 1, Clients}}
)

// Suites returns all suites.
func Suites() []*Suite {
	collection := func(name string, data Case, cases []Case) *Suite {
		return &Suite{Name: name, Unit: "elements", Sizes: collectionSizes, Data: data, Cases: slices.Concat(anyTypeCases, cases)}
	}
	return []*Suite{
		{Name: "strings", Unit: "bytes", Sizes: valueSizes, Data: "SET <k> <v>", Cases: slices.Concat(anyTypeCases, stringCases, bitmapCases)},
		{Name: "counters", Sizes: noSize, Data: "SET <k> 1", Cases: slices.Concat(counterCases, expiryCases, transactionCases)},
		{Name: "lcs", Unit: "bytes", Sizes: []Size{{10, 50, 1000}, {500, 1000, 8}}, Data: "SET <k> <v>",
			Cases: []Case{"LCS <k> <o>", "LCS <k> <o> LEN", "LCS <k> <o> IDX"}},
		{Name: "keyspace", Unit: "keys", Sizes: []Size{{100, 200, 0}, {50_000, 100_000, 0}}, Data: "SET <k> <w>", NeedsAllKeys: true,
			Cases: keyspaceCases},
		collection("hashes", "HSET <k> [ <m> <w> ]", hashCases),
		collection("lists", "RPUSH <k> [ <m> ]", listCases),
		collection("sets", "SADD <k> [ <m> ]", setCases),
		{Name: "integer sets", Unit: "elements", Sizes: []Size{{10, 20, 10_000}, {300, 500, 40}}, Data: "SADD <k> [ <i> ]",
			Cases: integerSetCases},
		collection("sorted sets", "ZADD <k> [ <i> <m> ]", sortedSetCases),
		{Name: "sorted names", Unit: "elements", Sizes: collectionSizes, Data: "ZADD <k> [ 0 <m> ]", Cases: sortedNameCases},
		{Name: "sort", Unit: "elements", Sizes: collectionSizes[:2], Data: "LPUSH <k> [ <i> ] ; MSET [ weight:<i> <i>7 ]", NeedsAllKeys: true,
			Cases: sortCases},
		{Name: "geo", Unit: "elements", Sizes: collectionSizes, Data: "GEOADD <k> [ 13.<i>7 52.3<i> <m> ]", Cases: geoCases},
		collection("streams", streamData, streamCases),
		{Name: "hyperloglog", Unit: "elements", Sizes: collectionSizes, Data: "PFADD <k> [ <k><m> ]", Cases: hyperLogLogCases},
		{Name: "bloom", Unit: "elements", Sizes: collectionSizes, Data: "BF.MADD <k> [ <m> ]", Cases: bloomCases},
		{Name: "json", Unit: "elements", Sizes: []Size{{3, 10, 10_000}, {500, 2000, 40}}, Data: documentData, Cases: documentCases},
		{Name: "search", Unit: "keys", Sizes: []Size{{100, 200, 0}, {80_000, 120_000, 0}}, Setup: createIndex, Data: indexedData,
			NeedsAllKeys: true, Cases: searchCases},
		{Name: "scripts", Sizes: []Size{{1, 1, 10_000}}, Setup: loadScripts, Data: "SET <k> 1", Cases: scriptCases},
		{Name: "lua", Unit: "rounds", Sizes: []Size{{500, 2000, Clients}}, Setup: loadScripts, Cases: luaCases},
		{Name: "functions", Unit: "functions", Sizes: []Size{{1, 3, 10_000}, {50, 150, 10_000}}, Setup: loadLibrary, Data: "SET <k> 1",
			Cases: functionCases},
		{Name: "channels", Unit: "subscribers", Sizes: []Size{{1, 2, Clients}, {20, 50, Clients}}, Listener: "SUBSCRIBE news",
			Cases: channelCases},
		{Name: "patterns", Unit: "subscribers", Sizes: []Size{{1, 2, Clients}, {20, 50, Clients}}, Listener: "PSUBSCRIBE news:*",
			Cases: []Case{"PUBLISH news:<w> <w>", "PUBLISH other <w>", "PUBSUB NUMPAT"}},
		{Name: "server", Sizes: noKeys, NeedsAllKeys: true, Cases: serverCases},
	}
}

var anyTypeCases = []Case{
	"TYPE <k>", "EXISTS <k>", "OBJECT ENCODING <k>", "MEMORY USAGE <k>", "EXPIRE <k> 9000 ; PERSIST <k>", "RENAME <k> <d> ; RENAMENX <d> <k>",
	"MOVE <k> 1 ; SELECT 1 ; MOVE <k> 0 ; SELECT 0", "COPY <k> <d> ; DEL <d>", "DUMP <k>", "RESTORE <d> 0 <dump> ; UNLINK <d>",
}

var stringCases = []Case{
	"GET <k>", "SET <k> <v>", "GET <k> ; SET <o> <v>", "MGET ( <k> )", "MSET ( <k> <v> )", "SET <k> <v> GET", "GETSET <k> <v>",
	"STRLEN <k>", "GETRANGE <k> <i> <i>", "SUBSTR <k> 0 -1", "SETRANGE <k> <i> x", "APPEND <d> <v> ; APPEND <d> <w> ; DEL <d>", "DIGEST <k>",
	"SETNX <k> <v>", "MSETNX ( <k> <w> )", "GETDEL <k> ; SET <k> <v> NX", "SET <k> <w> IFEQ other", "DELEX <k> IFEQ other",
	"DELIFEQ <k> other", "DEL <k> ; SET <k> <v>", "SET <k> <v> EX 9000", "SETEX <k> 9000 <v>", "PSETEX <k> 9000000 <v>",
	"MSETEX 10 ( <k> <v> ) EX 9000", "GETEX <k> EX 9000", "EXPIRE <k> 9000",
}

var bitmapCases = []Case{
	"GETBIT <k> <i>", "SETBIT <k> <i> 1 ; SETBIT <k> <i> 0", "BITCOUNT <k>", "BITCOUNT <k> 0 <i> BIT", "BITPOS <k> 1 <i>",
	"BITFIELD <k> INCRBY u8 <i> 1", "BITFIELD_RO <k> ( GET u4 <i> )", "BITOP AND <d> <k> <o>", "BITOP XOR <d> <k> <o>", "BITOP NOT <d> <k>",
}

var counterCases = []Case{
	"INCR <k>", "DECR <k>", "INCRBY <k> 17", "DECRBY <k> 17", "INCREX <k>", "INCR <k> ; GET <o> ; HSET <d> f <w> ; HGET <d> f",
	"INCRBYFLOAT <d> 0.25", "EXISTS ( <k> )", "TOUCH ( <k> )", "GET <d>", "DEL ( <k> ) ; MSET ( <k> 1 )",
}

var expiryCases = []Case{
	"PEXPIRE <k> 9000000", "EXPIREAT <k> 9999999999", "PEXPIREAT <k> 9999999999000 GT", "TTL <k>", "PTTL <k>", "EXPIRETIME <k>",
	"PEXPIRETIME <k>",
}

var transactionCases = []Case{
	"MULTI ; INCR <k> ; EXPIRE <k> 9000 ; EXEC", "MULTI ; GET <k> ; GET <o> ; EXEC", "MULTI ; ( INCR <k> ; ) EXEC",
	"WATCH <k> ; GET <k> ; MULTI ; SET <k> 1 ; EXEC", "WATCH <k> ; UNWATCH", "MULTI ; INCR <k> ; DISCARD",
}

var keyspaceCases = []Case{
	"DBSIZE", "RANDOMKEY", "KEYS *", "KEYS k:77*", "SCAN 0", "SCAN 0 COUNT 1000", "SCAN 0 MATCH *7 COUNT 1000 TYPE string", "INFO keyspace",
	"SWAPDB 0 1 ; SWAPDB 0 1", "SELECT 9 ; SET <d> 1 ; FLUSHDB ; SELECT 0", "SET <d> 1 ; FLUSHALL",
}

var hashCases = []Case{
	"HGET <k> <m>", "HSET <k> <m> <w>", "HMGET <k> ( <m> )", "HMSET <k> ( <m> <w> )", "HSETNX <k> <m> <w>", "HEXISTS <k> <m>", "HLEN <k>",
	"HSTRLEN <k> <m>", "HDEL <k> <m> ; HSET <k> <m> <w>", "HINCRBY <k> count 1", "HINCRBYFLOAT <k> sum 0.25", "HGETALL <k>", "HKEYS <k>",
	"HVALS <k>", "HSCAN <k> 0 COUNT 100", "HRANDFIELD <k>", "HRANDFIELD <k> 5 WITHVALUES", "HSET <d> [ <m> <w> ] ; DEL <d>",
	"HGETDEL <k> FIELDS 1 <m> ; HSET <k> <m> <w>", "HEXPIRE <k> 9000 FIELDS 1 <m> ; HPERSIST <k> FIELDS 1 <m>",
	"HPEXPIRE <k> 9000000 FIELDS 10 ( <m> )", "HEXPIREAT <k> 9999999999 FIELDS 1 <m>", "HPEXPIREAT <k> 9999999999000 FIELDS 1 <m>",
	"HSETEX <k> EX 9000 FIELDS 1 <m> <w>", "HGETEX <k> EX 9000 FIELDS 1 <m>", "HTTL <k> FIELDS 1 <m>", "HPTTL <k> FIELDS 10 ( <m> )",
	"HEXPIRETIME <k> FIELDS 1 <m>", "HPEXPIRETIME <k> FIELDS 1 <m>",
}

var listCases = []Case{
	"LLEN <k>", "LINDEX <k> <i>", "LSET <k> <i> <m>", "LRANGE <k> 0 9", "LRANGE <k> 0 -1", "LPOS <k> <m>",
	"LINSERT <k> BEFORE <m> new ; LREM <k> 1 new", "LREM <k> 0 none", "RPUSH <d> [ <m> ] ; DEL <d>", "LPUSH <k> <w> ; RPOP <k>",
	"RPUSH <k> <w> ; LPOP <k>", "LPUSHX <k> <w> ; LTRIM <k> 0 -2", "RPUSHX <k> ( <w> ) ; LPOP <k> 10",
	"RPUSH <k> ( <w> ) ; LMPOP 1 <k> LEFT COUNT 10", "LMOVE <k> <k> LEFT RIGHT", "RPOPLPUSH <k> <d> ; RPOPLPUSH <d> <k>",
	"RPUSH <k> <w> ; BLPOP <k> 1", "LPUSH <k> <w> ; BRPOP <d> <k> 1", "RPUSH <k> <w> ; BLMPOP 1 1 <k> LEFT", "BLMOVE <k> <k> LEFT RIGHT 1",
	"BRPOPLPUSH <k> <k> 1",
}

var setCases = []Case{
	"SCARD <k>", "SISMEMBER <k> <m>", "SMISMEMBER <k> ( <m> )", "SADD <k> <m>", "SREM <k> <m> ; SADD <k> <m>", "SMEMBERS <k>",
	"SSCAN <k> 0 COUNT 100", "SRANDMEMBER <k>", "SRANDMEMBER <k> 5", "SMOVE <k> <d> <m> ; SMOVE <d> <k> <m>", "SADD <d> [ <m> ] ; DEL <d>",
	"SINTER <k> <o>", "SINTERCARD 2 <k> <o>", "SINTERSTORE <d> <k> <o>", "SUNION <k> <o>", "SUNIONSTORE <d> <k> <o>", "SDIFF <k> <o>",
	"SDIFFSTORE <d> <k> <k>:none", "SADD <d> <m> ; SINTER <d> <k> ; DEL <d>", "SADD <k> <u> ; SPOP <k>",
}

var integerSetCases = []Case{
	"SISMEMBER <k> <i>", "SREM <k> <i> ; SADD <k> <i>", "SMEMBERS <k>", "SINTER <k> <o>", "SUNIONSTORE <d> <k> <o>", "SDIFF <k> <o>",
	"SADD <d> [ <i> ] ; DEL <d>",
}

var sortedSetCases = []Case{
	"ZCARD <k>", "ZSCORE <k> <m>", "ZMSCORE <k> ( <m> )", "ZRANK <k> <m>", "ZREVRANK <k> <m> WITHSCORE", "ZCOUNT <k> <i> +inf",
	"ZADD <k> <i> <m>", "ZINCRBY <k> 7 <m> ; ZINCRBY <k> -7 <m>", "ZREM <k> <m> ; ZADD <k> <i> <m>", "ZADD <d> [ <i> <m> ] ; DEL <d>",
	"ZRANGE <k> 0 9", "ZRANGE <k> 0 -1 WITHSCORES", "ZREVRANGE <k> 0 9 WITHSCORES", "ZRANGEBYSCORE <k> <i> +inf LIMIT 0 10",
	"ZREVRANGEBYSCORE <k> +inf -inf LIMIT <i> 10", "ZSCAN <k> 0 COUNT 100", "ZRANDMEMBER <k> 5", "ZRANGESTORE <d> <k> 0 -1",
	"ZUNION 2 <k> <o>", "ZUNIONSTORE <d> 2 <k> <o>", "ZINTER 2 <k> <o> WITHSCORES", "ZINTERSTORE <d> 2 <k> <o> WEIGHTS 2 3",
	"ZINTERCARD 2 <k> <o>", "ZDIFF 2 <k> <o>", "ZDIFFSTORE <d> 2 <k> <k>:none", "ZADD <k> -1 new ; ZPOPMIN <k>",
	"ZADD <k> <u> new ; ZPOPMAX <k>",
	"ZADD <k> -1 new ; ZMPOP 1 <k> MIN", "ZADD <k> -1 new ; BZPOPMIN <k> 1", "ZADD <k> <u> new ; BZPOPMAX <k> 1",
	"ZADD <k> -1 new ; BZMPOP 1 1 <k> MIN", "ZADD <k> ( -1 x<m> ) ; ZREMRANGEBYSCORE <k> -inf -1", "ZADD <k> -1 new ; ZREMRANGEBYRANK <k> 0 0",
}

var sortedNameCases = []Case{
	"ZRANGEBYLEX <k> [<m> + LIMIT 0 10", "ZREVRANGEBYLEX <k> + -", "ZLEXCOUNT <k> [<m> +", "ZREMRANGEBYLEX <k> [<m> [<m> ; ZADD <k> 0 <m>",
}

var sortCases = []Case{"SORT <k>", "SORT_RO <k> ALPHA LIMIT 0 10", "SORT <k> BY weight:* GET weight:*", "SORT <k> DESC STORE <d>"}

var geoCases = []Case{
	"GEOPOS <k> <m>", "GEOHASH <k> ( <m> )", "GEODIST <k> <m> m1000000", "GEOADD <k> 13.<i>7 52.3<i> <m>",
	"GEOSEARCH <k> FROMMEMBER <m> BYRADIUS 1 km ASC COUNT 10", "GEOSEARCH <k> FROMLONLAT 13.5 52.35 BYBOX 20 20 km WITHCOORD WITHDIST",
	"GEOSEARCHSTORE <d> <k> FROMMEMBER <m> BYRADIUS 5 km", "GEORADIUS <k> 13.5 52.35 200 km ASC COUNT 1", "GEORADIUS_RO <k> 13.5 52.35 2 km",
	"GEORADIUSBYMEMBER <k> <m> 500 m", "GEORADIUSBYMEMBER_RO <k> <m> 500 m WITHDIST",
}

// All entries are pending in the group p, and none in g.
const streamData = "[ XADD <k> <i>-1 field <w> ; ] XGROUP CREATE <k> g $ ; XGROUP CREATE <k> p 0 ; XREADGROUP GROUP p c STREAMS <k> >"

const addAndRead = "XADD <k> MAXLEN <n> <u>-1 field <w> ; XREADGROUP GROUP g c COUNT 1 STREAMS <k> > ; "

var streamCases = []Case{
	"XLEN <k>", "XRANGE <k> <i> + COUNT 10", "XRANGE <k> - +", "XREVRANGE <k> + - COUNT 1", "XREAD COUNT 10 STREAMS <k> <i>",
	"XINFO STREAM <k>", "XINFO GROUPS <k>", "XINFO CONSUMERS <k> p", "XPENDING <k> p", "XPENDING <k> p <i> + 10",
	"XREADGROUP GROUP p c COUNT 10 STREAMS <k> <i>", "XCLAIM <k> p c 0 <i>-1", "XAUTOCLAIM <k> p c 0 <i> COUNT 10",
	"XNACK <k> p FAIL IDS 1 <i>-1 ; XCLAIM <k> p c 0 <i>-1 JUSTID", "XGROUP CREATE <k> h $ ; XGROUP DESTROY <k> h",
	"XGROUP CREATECONSUMER <k> g x ; XGROUP DELCONSUMER <k> g x", "XGROUP SETID <k> g $", addAndRead + "XACK <k> g <u>-1",
	addAndRead + "XACKDEL <k> g IDS 1 <u>-1", "XADD <k> <u>-1 field <w> ; XDEL <k> <u>-1", "XADD <k> <u>-1 field <w> ; XDELEX <k> IDS 1 <u>-1",
	"XADD <k> <u>-1 field <w> ; XTRIM <k> MAXLEN <n>", "XSETID <k> <u>-1", "XADD <k> MAXLEN ~ <n> * ( <m> <w> )",
}

var hyperLogLogCases = []Case{
	"PFCOUNT <k>", "PFCOUNT <k> <o>", "PFADD <k> <k><m>", "PFADD <k> ( <k><m> )", "PFMERGE <d> <k> <o> ; DEL <d>",
	"PFADD <d> [ <m> ] ; PFCOUNT <d> ; DEL <d>",
}

var bloomCases = []Case{
	"BF.EXISTS <k> <m>", "BF.MEXISTS <k> ( <w> )", "BF.ADD <k> <m>", "BF.MADD <k> ( <m> )", "BF.CARD <k>", "BF.INFO <k>",
	"BF.RESERVE <d> 0.01 <n> ; BF.INSERT <d> ITEMS [ <m> ] ; DEL <d>",
}

const (
	documentItem = `{"id":<i>,"name":"<w>","price":<i>.5,"tags":["a","b"]}`
	documentData = `JSON.SET <k> $ {"name":"<w>","count":1,"sold":true,"shape":{"a":1},"items":[]} ; JSON.ARRAPPEND <k> $.items [ ` +
		documentItem + ` ]`
)

var documentCases = []Case{
	"JSON.GET <k>", "JSON.GET <k> $.name", "JSON.GET <k> $.items[<i>]", "JSON.GET <k> $.items[?(@.id==<i>)].name", "JSON.GET <k> $..price",
	"JSON.MGET ( <k> ) $.count", "JSON.TYPE <k> $.items", "JSON.STRLEN <k> $.name", "JSON.ARRLEN <k> $.items", "JSON.OBJLEN <k>",
	"JSON.OBJKEYS <k>", "JSON.RESP <k> $.items[<i>]", `JSON.ARRINDEX <k> $.items[<i>].tags "b"`, "JSON.DEBUG MEMORY <k>",
	"JSON.SET <d> $ " + documentItem, "JSON.SET <k> $.items[<i>] " + documentItem, "JSON.MSET ( <k> $.count 2 )",
	`JSON.MERGE <k> $.shape {"a":<i>}`, "JSON.NUMINCRBY <k> $.count 1", "JSON.NUMMULTBY <k> $.items[*].price 1", "JSON.TOGGLE <k> $.sold",
	`JSON.SET <k> $.name "a" ; JSON.STRAPPEND <k> $.name "<w>"`, "JSON.ARRAPPEND <k> $.items 1 ; JSON.ARRPOP <k> $.items",
	"JSON.ARRINSERT <k> $.items 0 1 ; JSON.ARRTRIM <k> $.items 1 -1", "JSON.SET <k> $.new 1 ; JSON.DEL <k> $.new",
	"JSON.SET <k> $.new [1] ; JSON.CLEAR <k> $.new ; JSON.FORGET <k> $.new", "COPY <k> <d> ; DEL <d>",
}

func createIndex(int) [][]string {
	return [][]string{{
		"FT.CREATE", "items", "PREFIX", "1", "k:", "SCHEMA", "title", "TEXT", "kind", "TAG", "price", "NUMERIC", "SORTABLE",
		"shape", "VECTOR", "FLAT", "6", "TYPE", "FLOAT32", "DIM", "4", "DISTANCE_METRIC", "L2",
	}}
}

const indexedData = "HSET <k> title red·bike·<m> kind all,<m> price <i> shape <w>"

var searchCases = []Case{
	"FT.SEARCH items <m>", "FT.SEARCH items @kind:{<m>} NOCONTENT", "FT.SEARCH items @kind:{all} LIMIT 0 0", "FT.SEARCH items red·bike",
	"FT.SEARCH items @price:[<i>·+inf] SORTBY price", "FT.SEARCH items *=>[KNN·5·@shape·$v] PARAMS 2 v <w> DIALECT 2",
	"FT.AGGREGATE items @kind:{all} GROUPBY 0 REDUCE AVG 1 @price", "FT.TAGVALS items kind", "FT.INFO items", "FT._LIST", indexedData,
}

var channelCases = []Case{
	"PUBLISH news <w>", "PUBLISH other <w>", "SPUBLISH other <w>", "PUBSUB NUMSUB news", "PUBSUB CHANNELS", "SUBSCRIBE <d> ; UNSUBSCRIBE <d>",
	"PSUBSCRIBE <d>* ; PUNSUBSCRIBE <d>*", "SSUBSCRIBE <d> ; SUNSUBSCRIBE <d>",
}

var serverCases = []Case{
	"PING", "ECHO <w>", "TIME", "SELECT 0", "HELLO 2", "RESET", "ROLE", "LASTSAVE", "WAIT 0 0", "INFO", "INFO memory", "CLIENT ID",
	"CLIENT SETNAME app", "CLIENT GETNAME", "CLIENT SETINFO LIB-NAME app", "CLIENT INFO", "CLIENT LIST", "COMMAND COUNT", "COMMAND INFO get",
	"COMMAND DOCS set", "COMMAND GETKEYS MSET a 1 b 2", "CONFIG GET maxmemory", "SLOWLOG GET 1", "SLOWLOG LEN", "ACL WHOAMI", "MEMORY STATS",
	Login + " ; RESET",
}

// AddUser creates a user with ACL rules, and Login logs in as that user.
const (
	AddUser Case = "ACL SETUSER app reset on >a-password-for-the-benchmark +@all -@admin -flushall ~k:* ~d:* &*"
	Login   Case = "AUTH app a-password-for-the-benchmark"
)

// Clean precedes each case.
const Clean Case = "DEL <d>"
