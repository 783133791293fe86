package extremes

import "strings"

const (
	// nearlyFull leaves room for small writes to be admitted.
	nearlyFull = 8 * mib
	elements   = 1_500_000
	batch      = 10_000
)

// Scenarios returns all scenarios.
func Scenarios() []Scenario {
	return []Scenario{
		{"arguments", lines(), nearlyFull, largeArguments},
		{"half-full", lines(), 96 * mib, []Case{"SET d BIG", "RPUSH d ( # )", `JSON.SET d $ "BIG"`, "MSET ( d# 1 )", "RESTORE d 0 PACKED"}},
		{"string", lines("SETRANGE k 67108800 x", "SETRANGE a 11000 x", "SETRANGE b 5000000 x"), nearlyFull, stringCases},
		{"keys", batches("MSET", "key:# 1", elements, batch), nearlyFull, keyCases},
		{"values", batches("", "SETRANGE k# 30000 x", 5000, 1), nearlyFull, valueCases},
		{"lists", batches("", "EVAL "+pushElements+" 1 k#", 500, 1), nearlyFull, manyListCases},
		{"list", batches("RPUSH k", "#", elements, batch), nearlyFull, listCases},
		{"hash", batches("HSET k", "f# #", elements, batch), nearlyFull, hashCases},
		{"set", batches("SADD k", "m#", elements, batch), nearlyFull, setCases},
		{"zset", batches("ZADD k", "# m#", elements, batch), nearlyFull, sortedSetCases},
		{"geo", batches("GEOADD k", "1.# 2.# m#", elements/2, batch), nearlyFull, geoCases},
		{"stream", concat(lines("XGROUP CREATE k g 0 MKSTREAM"), batches("", addEntries, 100, 1)), nearlyFull, streamCases},
		{"groups", concat(batches("", addEntries, 5, 1), batches("", "XGROUP CREATE k g# 0", 30, 1)), nearlyFull, groupCases},
		{"repeats", lines(repeatData...), nearlyFull, repeatCases},
		{"elements", batches("RPUSH k", "#"+strings.Repeat("x", 20*mib), 2, 1), nearlyFull, largeElementCases},
		{"matches", lines(matchesData...), 64 * mib, matchCases},
		{"document", concat(lines("JSON.SET k $ []"), batches("JSON.ARRAPPEND k $", item, 600_000, batch)), nearlyFull, documentCases},
		{"bloom", concat(lines("BF.RESERVE k 0.001 25000000"), batches("BF.MADD k", "#", 500_000, batch)), nearlyFull, bloomCases},
		{"search", concat(lines(createIndex), batches("", addHashes, 50, 1)), nearlyFull, searchCases},
		{"indexed", lines(indexedData...), nearlyFull, indexedCases},
		{"scripts", lines(), nearlyFull, scriptCases},
	}
}

var largeArguments = []Case{
	"SET d BIG", "SET BIG 1 ; DEL BIG", "SETNX d BIG", "SETEX d 100 BIG", "PSETEX d 100000 BIG", "GETSET d BIG", "APPEND d BIG",
	"DELIFEQ d BIG", "RESTORE d 0 PACKED", "EVAL redis.call('restore','d',0,ARGV[1]) 1 d PACKED",
	"MSET ( d # )", "MSETNX ( d # )", "MSETEX COUNT# ( d # )", "MGET ( # )", "DEL ( # )", "UNLINK ( # )", "EXISTS ( # )", "TOUCH ( # )",
	"SETRANGE d 67108863 x", "SETBIT d 536870911 1", "BITFIELD d ( INCRBY u8 0 1 )", "BITFIELD_RO d ( GET u8 # )", "BITOP OR d ( # )",
	"LPUSH d BIG", "LPUSH d ( # )", "RPUSH d ( # )", "HSET d ( # 1 )", "HMSET d f BIG", "HSETNX d BIG 1",
	"HSETEX d EX 100 FIELDS COUNT# ( # 1 )",
	"SADD d BIG", "SADD d ( # )", "ZADD d 1 BIG", "ZADD d ( 1 # )", "ZINCRBY d 1 BIG", "GEOADD d ( 1 2 # )", "XADD d * ( # 1 )",
	"XADD d * f BIG",
	"PFADD d ( # )", "PFCOUNT ( # )", "PFMERGE d ( # )", "SUNION ( # )", "ZUNIONSTORE d COUNT# ( # )", "XREAD STREAMS ( # ) ( 0 )",
	"BLPOP ( # ) 0.01", "WATCH ( # )", "MULTI ; ( SET d # ; ) EXEC", "PING BIG", "ECHO BIG", "PUBLISH c BIG", "SPUBLISH c BIG",
	"PUBSUB NUMSUB ( # )", "PUBSUB SHARDNUMSUB ( # )", "PUBSUB CHANNELS BIG", "PUBSUB SHARDCHANNELS BIG",
	"SUBSCRIBE ( # )", "PSUBSCRIBE ( #* )", "SSUBSCRIBE ( {a}# )", "UNSUBSCRIBE ( # )", "PUNSUBSCRIBE ( # )", "SUNSUBSCRIBE ( {a}# )",
	"COMMAND INFO ( set )", "COMMAND DOCS ( set )", "COMMAND GETKEYS DEL ( # )", "COMMAND GETKEYSANDFLAGS DEL ( # )",
	"COMMAND LIST FILTERBY PATTERN BIG", "CONFIG GET ( *# )", "INFO ( # )", "LATENCY HISTOGRAM ( set )", "ACL DRYRUN default DEL ( # )",
	"ACL SETUSER u ( ~# )", "ACL DELUSER ( # )", "AUTH u BIG", "HELLO 2 SETNAME BIG", "CLIENT SETNAME BIG", "CLIENT SETINFO LIB-NAME BIG",
	"CLIENT TRACKING ON BCAST ( PREFIX #: )", "CLIENT LIST ID ( 1# )", "CLUSTER KEYSLOT BIG",
}

var stringCases = []Case{
	"GET k", "GETRANGE k 0 -1", "SUBSTR k 0 -1", "MGET k k", "DIGEST k", "DUMP k", "GETEX k EX 100000", "BITCOUNT k", "BITPOS k 1",
	"LCS k k", "LCS a a IDX", "LCS a a LEN", "LCS b a", "PFCOUNT k", "INCR k", "INCRBY k 1", "DECR k", "DECRBY k 1", "INCRBYFLOAT k 1",
	"INCREX k",
	"APPEND k x", "SETRANGE k 5 x", "SETBIT k 5 1", "BITFIELD k SET u8 0 1", "BITOP NOT d k", "BITOP XOR d ( b )", "BITOP NOT k k", "COPY k d",
	"EXPIRE k 100000", "PEXPIRE k 100000000", "EXPIREAT k 99999999999", "PEXPIREAT k 99999999999000", "PERSIST k",
	"RENAME k d ; RENAMENX d k", "MOVE k 1 ; SELECT 1 ; MOVE k 0", "SWAPDB 0 1 ; SWAPDB 0 1", "MULTI ; APPEND k x ; GET k ; EXEC",
	"EVAL return·#redis.call('get','k') 1 k", "EVAL redis.call('append','k','x') 1 k", "DELEX k IFDEQ 0123456789abcdef",
	"!GETDEL k", "!SET k 1 GET", "!EVAL redis.call('set','k','x') 1 k",
}

var keyCases = []Case{
	"KEYS *", Case("KEYS " + strings.Repeat("*[a-z:0-9]", 1000) + "!"), "KEYS *[BIG]", "SCAN 0 COUNT 100000000",
	"SCAN 0 COUNT 100000 MATCH *[BIG]",
	"RANDOMKEY", "CLUSTER COUNTKEYSINSLOT 1", "CLUSTER GETKEYSINSLOT 1 100000000", "MGET ( key:# )", "EVAL return·#redis.call('keys','*') 0",
	"SWAPDB 0 1 ; SWAPDB 0 1", "!DEL ( key:# )", "!FLUSHDB", "!FLUSHALL",
}

var valueCases = []Case{
	script("for i=0,4999 do redis.call('expire','k'..i,100000) end"),
	script("for i=0,4999 do redis.call('del','k'..i) end while true do end"),
	script("for i=0,4999 do redis.call('set','k'..i,1) end while true do end"),
}

const pushElements = "for·i=1,1000·do·redis.call('rpush',KEYS[1],'x',string.rep('a',280))·end"

var manyListCases = []Case{
	Case("MULTI ; " + strings.Repeat("COPY k0 d REPLACE ; ", 500) + "EXEC"),
	script("for i=0,499 do redis.call('lrem','k'..i,0,'x') end"),
	Case("MULTI ; " + strings.Join(appendRepeated(nil, []string{"LREM k# 0 x ;"}, 0, 500), " ") + " EXEC"),
}

var listCases = []Case{
	"LRANGE k 0 -1", "LPOS k 1 COUNT 0", "LINSERT k BEFORE none 1", "LREM k 0 none", "LPUSHX k 1", "RPUSHX k 1", "DUMP k", "COPY k d",
	"RESTORE d 0 DUMPED", "MEMORY USAGE k SAMPLES 0", "DEBUG OBJECT k", "SORT k", "SORT k BY nosort STORE d", "LTRIM k 0 999999",
	"SORT_RO k ALPHA", "SORT k BY w* GET # GET x*", "SORT k LIMIT 0 1 STORE d", "SORT k ALPHA STORE k", "SORT_RO k LIMIT 0 1000 ( GET # )",
	"!LPOP k 100000000", "!RPOP k 100000000", "!LMPOP 1 k LEFT COUNT 100000000", "!BLMPOP 1 1 k RIGHT COUNT 100000000",
}

var hashCases = []Case{
	"HGETALL k", "HKEYS k", "HVALS k", "HSCAN k 0 COUNT 100000000", "HSCAN k 0 COUNT 100000 MATCH *[BIG]", "HMGET k ( f# )",
	"HRANDFIELD k 1400000 WITHVALUES", "HRANDFIELD k -15000000", "HRANDFIELD k -1000000 WITHVALUES", "DUMP k", "COPY k d",
	"HTTL k FIELDS COUNT# ( f# )", "HPTTL k FIELDS COUNT# ( f# )", "HEXPIRETIME k FIELDS COUNT# ( f# )", "HPEXPIRETIME k FIELDS COUNT# ( f# )",
	"HEXPIRE k 100000 FIELDS COUNT# ( f# )", "HPEXPIRE k 100000000 FIELDS COUNT# ( f# )", "HEXPIREAT k 9999999999 FIELDS COUNT# ( f# )",
	"HPEXPIREAT k 9999999999000 FIELDS COUNT# ( f# )", "HPERSIST k FIELDS COUNT# ( f# )", "HGETEX k EX 100000 FIELDS COUNT# ( f# )",
	"HGETDEL k FIELDS COUNT# ( f1# )", "!HDEL k ( f# )",
}

var setCases = []Case{
	"SMEMBERS k", "SSCAN k 0 COUNT 100000000", "SMISMEMBER k ( m# )", "SRANDMEMBER k 1400000", "SRANDMEMBER k -15000000",
	"SUNION k k", "SINTER k k", "SDIFF k none", "SINTERCARD 2 k k", "SUNION ( k )", "SINTER ( k )", "SDIFF k ( # )",
	"SUNIONSTORE d k k", "SINTERSTORE d k k", "SDIFFSTORE d k none", "SUNIONSTORE k k k", "SINTERSTORE k k k", "SDIFFSTORE k k none",
	"ZUNIONSTORE d 1 k", "DUMP k", "RESTORE d 0 DUMPED", "!SPOP k 1400000", "!SREM k ( m# )",
}

var sortedSetCases = []Case{
	"ZRANGE k 0 -1 WITHSCORES", "ZREVRANGE k 0 -1", "ZRANGEBYSCORE k -inf +inf", "ZREVRANGEBYSCORE k +inf -inf", "ZRANGEBYLEX k - +",
	"ZREVRANGEBYLEX k + -", "ZSCAN k 0 COUNT 100000000", "ZMSCORE k ( m# )", "ZRANDMEMBER k 1400000 WITHSCORES", "ZRANDMEMBER k -15000000",
	"ZUNION 2 k k", "ZINTER 2 k k WITHSCORES", "ZDIFF 2 k none", "ZINTERCARD 2 k k", "ZUNION COUNT# ( k )", "ZINTERCARD COUNT# ( k )",
	"ZUNIONSTORE d 2 k k", "ZINTERSTORE d 2 k k", "ZDIFFSTORE d 2 k none", "ZRANGESTORE d k 0 -1", "ZRANGESTORE k k 0 -1",
	"ZUNIONSTORE k 1 k WEIGHTS 1", "ZINTERSTORE k 2 k k AGGREGATE MAX", "ZDIFFSTORE k 2 k none", "DUMP k",
	"EVAL return·redis.call('zunionstore','k',1,'k') 1 k", "!ZPOPMIN k 100000000", "!ZPOPMAX k 100000000", "!ZMPOP 1 k MIN COUNT 100000000",
	"!BZMPOP 1 1 k MAX COUNT 100000000", "!ZREMRANGEBYRANK k 1 -1", "!ZREMRANGEBYSCORE k 1 +inf", "!ZREMRANGEBYLEX k [m1 +", "!ZREM k ( m# )",
}

var geoCases = []Case{
	"GEOSEARCH k FROMLONLAT 1 2 BYRADIUS 1000 km ASC WITHCOORD WITHDIST", "GEOSEARCH k FROMLONLAT 1 2 BYBOX 1000 1000 km COUNT 1",
	"GEORADIUS_RO k 1 2 1000 km", "GEORADIUSBYMEMBER_RO k m1 1000 km DESC", "GEOPOS k ( m# )", "GEOHASH k ( m# )",
	"GEOSEARCHSTORE d k FROMLONLAT 1 2 BYRADIUS 1000 km COUNT 1", "GEORADIUS k 1 2 1000 km STORE d", "GEORADIUS k 1 2 1000 km ASC",
	"GEORADIUSBYMEMBER k m1 1000 km STORE k",
}

const addEntries = "EVAL for·i=1,10000·do·redis.call('xadd','k','#1'..(10000+i),'field',i)·end 1 k"

var streamCases = []Case{
	"XRANGE k - +", "XREVRANGE k + -", "XREAD STREAMS k 0", "XINFO STREAM k FULL COUNT 0", "DUMP k", "XREADGROUP GROUP g a STREAMS k >",
	"XREADGROUP GROUP g a STREAMS k 0", "XPENDING k g", "XPENDING k g - + 100000000", "XAUTOCLAIM k g b 0 0 COUNT 100000000",
	"XCLAIM k g c 0 ( 1# )", "XNACK k g FAIL IDS COUNT# ( 1# )", "XINFO GROUPS k", "XINFO CONSUMERS k g", "XGROUP CREATECONSUMER k g BIG",
	"XGROUP CREATE k BIG 0", "XIDMPRECORD k p BIG 110001", "XACK k g ( 1# )", "XACKDEL k g IDS COUNT# ( 2# )", "XDELEX k IDS COUNT# ( 3# )",
	"XDEL k ( 4# )", "XGROUP DELCONSUMER k g b", "XGROUP DESTROY k g", "XTRIM k MAXLEN 1",
}

var readAllGroups = Case(strings.Join(appendRepeated(nil, []string{"XREADGROUP GROUP g# c STREAMS k > ;"}, 0, 30), " "))

var groupCases = []Case{
	"MULTI ; " + readAllGroups + " EXEC", "!" + readAllGroups + " PING",
	"!EVAL for·i=0,29·do·redis.call('xreadgroup','group','g'..i,'c','streams','k','>')·end 1 k",
}

// repeatData has values of a size that any node can return once.
var repeatData = func(value Case) []Case {
	return []Case{
		"SET s " + value, "HSET h f " + value, "XGROUP CREATE x g 0 MKSTREAM", "XADD x 1 f " + value, "XREADGROUP GROUP g c STREAMS x >",
	}
}(Case(strings.Repeat("x", mib)))

var repeatCases = []Case{
	"HGETEX h PERSIST FIELDS COUNT# ( f )", "HGETDEL h FIELDS COUNT# ( f )", "XREADGROUP GROUP g c STREAMS ( x ) ( 0 )",
	"XCLAIM x g c 0 ( 1 )",
	Case("MULTI ; " + strings.Repeat("COPY s d ; GETDEL d ; ", 200) + "EXEC"),
	"MULTI ; " + Case(strings.Repeat(string(script("redis.call('publish','c',string.rep('x',2e6))"))+" ; ", 100)) + "EXEC",
	script("local t={} for i=1,300 do t[i]='f' end redis.call('hgetex','h','fields',300,unpack(t))"),
}

var largeElementCases = []Case{
	"LINDEX k 0", "LRANGE k 0 -1", "DUMP k", "SORT_RO k ALPHA", "LINSERT k BEFORE none 1", "RPUSH k 1 ; RPOP k", "LMOVE k k LEFT RIGHT",
	"RPOPLPUSH k k", "BLMOVE k k LEFT RIGHT 1", "BRPOPLPUSH k k 1", "!BRPOP k 1", "!LSET k 0 BIG", "!LMOVE k d LEFT LEFT",
}

func arrayOf(n int, element string) Case {
	return Case("[" + strings.Repeat(element+",", n-1) + element + "]")
}

func objectOf(n int, value string) Case {
	return Case("{" + strings.Join(appendRepeated(nil, []string{`"#":` + value}, 0, n), ",") + "}")
}

const maxMatches = 1_000_000

var matchesData = []Case{
	"JSON.SET k $ " + arrayOf(maxMatches, "1"), "JSON.SET bools $ " + arrayOf(maxMatches, "true"),
	"JSON.SET strings $ " + arrayOf(maxMatches, `""`), "JSON.SET arrays $ " + arrayOf(maxMatches, "[]"),
	"JSON.SET object $ " + objectOf(maxMatches, "1"), "JSON.SET nested $ [" + arrayOf(1, `"`+strings.Repeat("x", mib)+`"`) + "]",
}

var matchCases = []Case{
	"JSON.GET k $[*] $[::-1] $..*", "JSON.GET k ( $[#] )", "JSON.MGET ( k ) $[*]", "JSON.TYPE k $[*]", "JSON.RESP k $[*]",
	"JSON.DEBUG MEMORY k $[*]",
	"JSON.STRLEN strings $[*]", "JSON.ARRLEN arrays $[*]", "JSON.OBJKEYS object", "JSON.OBJLEN object", "JSON.ARRINDEX arrays $[*] 1",
	"JSON.GET k $[?(@==$[*])]", "JSON.DEL k $[?(@>$[*])]", "JSON.NUMINCRBY k $[*] 1", "JSON.NUMMULTBY k $[::-1] 1",
	"JSON.NUMINCRBY k $[*] 1e-300",
	"JSON.SET k $[*] 2", "JSON.MERGE k $..* 3", "JSON.MSET ( k $[*] 4 )", "JSON.MSET ( k $[#] 4 )", "JSON.TOGGLE bools $[*]",
	`JSON.STRAPPEND strings $[*] "x"`, "JSON.ARRAPPEND arrays $[*] 1", "JSON.ARRINSERT arrays $[*] 0 1", "JSON.ARRTRIM arrays $[*] 0 0",
	"JSON.ARRPOP arrays $[*]", "JSON.MERGE object $ " + objectOf(maxMatches, "2"), `JSON.SET d $ {"1":0,` + objectOf(maxMatches, "2")[1:],
	"JSON.ARRAPPEND arrays $[0] ( 1 )", Case("JSON.ARRPOP nested $[" + strings.Repeat("0,", 100) + "0]"), "JSON.CLEAR k $[*]",
	"JSON.FORGET object $.*", "JSON.DEL k $[::2]",
}

const item = `{"id":#,"name":"the-item-with-the-number-#","tags":["a","b"],"count":10,"sold":false}`

var documentCases = []Case{
	"JSON.GET k", "JSON.GET k INDENT x", "JSON.RESP k", "DUMP k", "JSON.MGET ( k ) $..nothing", `JSON.GET k $[?(@.name=~"(.?){900}@")]`,
	`JSON.DEL k $[?(@.name=~"(.?){900}@")]`, "JSON.ARRINDEX k $ {}", "JSON.NUMINCRBY k $[?(@.id==5)].count 1", "JSON.NUMINCRBY k $[*].count 1",
	"JSON.SET k $[*].sold true", "JSON.MSET k $[*].sold true", "MULTI ; JSON.TOGGLE k $[*].sold ; EXEC",
	"EVAL redis.call('json.toggle','k','$[*].sold') 1 k", "JSON.DEL k $[*].tags", "JSON.ARRTRIM k $ 1 -2",
}

var bloomCases = []Case{
	"BF.MEXISTS k ( # )", "BF.EXISTS k BIG", "BF.ADD k BIG", "BF.MADD k ( a# )", "BF.INSERT d CAPACITY 25000000 ITEMS ( # )",
	"BF.RESERVE d 0.001 25000000", "BF.INSERT d CAPACITY 1 EXPANSION 32768 ITEMS ( # )", "DUMP k", "COPY k d",
}

const (
	createIndex = "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC t TAG"
	addHashes   = "EVAL for·i=1,1000·do·redis.call('hset','doc:#:'..i,'n',i,'t','#:'..i,'text',string.rep('x',2000))·end 0"
)

var searchCases = []Case{
	"FT.SEARCH i * LIMIT 0 1000000", "FT.SEARCH i * LIMIT 0 4000", "FT.SEARCH i * NOCONTENT LIMIT 0 1000000", "FT.SEARCH i BIG",
	"FT.SEARCH i * RETURN COUNT# ( text )", "FT.AGGREGATE i * LOAD *", "FT.AGGREGATE i * LOAD * WITHCURSOR", "FT.TAGVALS i t",
	"FT.AGGREGATE i * GROUPBY 1 @t REDUCE COUNT 0 AS c SORTBY 2 @c DESC LIMIT 0 5", "FT.CURSOR READ i 1 COUNT 1000000",
	"FT.CREATE j SCHEMA ( # TAG )", "FT.ALTER i SCHEMA ADD ( # TAG )", "FT.ALIASADD BIG i", "FT.ALIASUPDATE BIG i", "FT.DROPINDEX i DD",
}

// indexedData has keys whose indexed fields grow to any size, and an index that covers only those with the prefix in:.
var indexedData = []Case{
	"FT.CREATE j ON JSON PREFIX 1 in: SCHEMA $[*] AS n NUMERIC", "FT.CREATE h PREFIX 1 in: SCHEMA f TEXT",
	"FT.CREATE v ON JSON PREFIX 1 in:huge SCHEMA $[0] AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2",
	"JSON.SET huge $ [" + arrayOf(4*maxMatches, "1") + "]", Case("HSET words f " + numbers(maxMatches, "·")),
	Case("JSON.SET fitting $ [" + numbers(200_000, ",") + "]"), Case("HSET fewer f " + numbers(300_000, "·")),
}

func numbers(n int, separator string) string {
	return strings.Join(appendRepeated(nil, []string{"#"}, 0, n), separator)
}

var indexedCases = []Case{
	"RENAME fitting in:fitting ; FT.SEARCH j * NOCONTENT", "RENAME fewer in:fewer ; FT.SEARCH h * NOCONTENT",
	Case(strings.Join(appendRepeated(nil, []string{"FT.CREATE m# PREFIX 1 many SCHEMA f TEXT ;"}, 0, 30), " ") + " RENAME in:fewer many"),
	"RENAME huge in:huge ; FT.SEARCH j * NOCONTENT", "RENAME words in:words ; FT.SEARCH h * NOCONTENT",
}

var scriptCases = []Case{
	"EVAL return·1 0 BIG", "EVAL return·#ARGV 0 ( # )", "EVAL return·#KEYS COUNT# ( # )", "EVAL --BIG 0", "EVAL_RO while·true·do·end 0",
	"EVALSHA BIG 0", "EVALSHA_RO BIG 0", "SCRIPT EXISTS ( # )", "FUNCTION RESTORE BIG", "FCALL f 0 BIG", "FCALL_RO f 0 ( # )",
	Case("SCRIPT LOAD return·{" + strings.Repeat("1,", 500_000) + "}"),
	Case("EVAL redis.call('del','d')·return·#{" + strings.Repeat("{},", 300_000) + "} 0"),
	Case("FUNCTION LOAD #!lua·name=l¶redis.register_function('f',function()·return·#{" + strings.Repeat("1,", 500_000) + "}·end)"),
	Case("EVAL redis.call('del','d')·return·#{" + strings.Repeat("{},", 40_000) + "} 0"),
	Case("FUNCTION LOAD #!lua·name=m¶redis.register_function('g',function()·return·#{" + strings.Repeat("1,", 60_000) + "}·end)"),
	"FUNCTION DUMP", "FUNCTION LIST WITHCODE",
	library("local t,s={},('x'):rep(1e6) for i=1,1e9 do t[s..i]=1 t[s..i]=nil end"), library("local t={} for i=1,1e9 do t[i]={i} end"),
	library("local s=('a'):rep(1e6):gsub('.',('b'):rep(1e3))"),
	script("return #string.rep('x',1e9)"), script("local s='x' while true do s=s..s end"), script("local t={} for i=1,1e9 do t[i]={i} end"),
	script("local t={} for i=1,1e9 do t['k'..i]=i end"), script("local function f() return 1+f() end f()"),
	script("local t={} for i=1,1e9 do t[i]=coroutine.wrap(function() coroutine.yield() end) t[i]() end"),
	script(sharedTables + "return #cjson.encode(t)"), script(sharedTables + "return #cmsgpack.pack(t)"), script(sharedTables + "return t"),
	script("return #cjson.decode('['..string.rep('{},',1e6)..'1]')"), script("return #{cmsgpack.unpack(string.rep('\\144',4e6))}"),
	script(`return #cjson.decode('['..string.rep('{"a":[1]},',5e5)..'1]')`),
	script("return #cmsgpack.unpack('\\221\\0\\15\\0\\0'..string.rep('\\145\\1',983040))"),
	script("return string.find(string.rep('a',1e5),string.rep('.-',20)..'b')"),
	script("return #string.rep('a',1e6):gsub('.',string.rep('b',1e3))"),
	script("local t={} for i=1,1e3 do t[i]=string.rep('x',1e4) end return #table.concat(t,string.rep('y',1e6))"),
	script("return #struct.pack('c1000000000','')"), script("for i=1,1e9 do redis.call('set','d',string.rep('x',1e6)) end"),
	script("for i=1,1e9 do redis.call('rpush','d',i) end"),
}

// sharedTables builds a value that takes little memory, and is huge when it is written out.
const sharedTables = "local t={string.rep('x',100)} for i=1,40 do t={t,t} end "

// script returns a call of a script that every replica runs.
func script(source string) Case {
	return Case("EVAL " + strings.ReplaceAll("redis.call('del','d') "+source, " ", "·") + " 1 d")
}

// library returns a call that loads a library with top-level code, which every replica runs.
func library(source string) Case {
	return Case("FUNCTION LOAD #!lua·name=n¶" + strings.ReplaceAll(source, " ", "·"))
}
