package redisdiff

const anyCommand = "Any command"

// Intended lists the intended differences from Redis 8.8. docs/use/commands.md shows it.
var Intended = []Difference{
	{
		Commands: "SHUTDOWN, REPLICAOF, SLAVEOF, FAILOVER, SYNC, PSYNC, REPLCONF, SAVE, BGSAVE, BGREWRITEAOF, ACL SAVE, ACL LOAD",
		Text:     "The cluster manages processes, replication and persistence.", oursOnly: true,
	},
	{
		Commands: "DELIFEQ, SCRIPT SHOW, CLIENT CAPA, CLIENT NO-ORDER, SENTINEL, READONLY, READWRITE, CLUSTER KEYSLOT",
		Text:     "A standalone Redis server rejects these commands.", oursOnly: true,
	},
	{Commands: "JSON.*", Text: "The comparison uses a server without modules. See [JSON](redis.md#json).", oursOnly: true},
	{Commands: "FT.*, BF.*", Text: "The comparison uses a server without modules.", oursOnly: true},
	{
		Commands: "MODULE LOAD, SCRIPT DEBUG, DEBUG, PFSELFTEST, MONITOR",
		Text:     "Modules cannot be loaded, there is no Lua debugger, and the other debugging aids are ringkv's own.", oursOnly: true,
	},
	{
		Commands: "HELLO, INFO, COMMAND, MEMORY, LATENCY, SLOWLOG, MODULE LIST, CLIENT INFO, CLIENT LIST, ACL CAT, FUNCTION DUMP, HELP",
		Text:     "The reply describes ringkv.", replies: sameType,
	},
	{
		Commands: "KEYS, SMEMBERS, SINTER, SUNION, SDIFF, SSCAN, HKEYS, HVALS, HGETALL, HSCAN, FUNCTION LIST",
		Text:     "The order of the elements can differ.", replies: equalAfter(sorted),
	},
	{Commands: anyCommand, Text: "A map that a script returns has its keys in insertion order.", in: InScript, replies: sameMap},
	{Commands: "SCAN", Text: "Cursors and pages differ.", replies: matching(`^\*2\r`, `^\*2\r`)},
	{Commands: "DUMP", Text: "The payload is uncompressed, and has the oldest format that can hold the value.", replies: sameDump},
	{Commands: "OBJECT ENCODING", Text: "It reports the encoding of a newly set value.", replies: freshEncoding},
	{Commands: "OBJECT REFCOUNT", Text: "Small integers count as shared, as in Redis 7.", replies: matching("^:2147483647\r", "^:1\r")},
	{
		Commands: "OBJECT IDLETIME", Text: "Access times are not recorded, so it is an error.",
		replies: matching("^-ERR idle time not tracked", "^:"),
	},
	{Commands: "WAIT, WAITAOF", Text: "Every acknowledged write is already replicated and on disk.", replies: sameType},
	{
		Commands: "XINFO", Text: "The radix tree counts are estimates, and the fields of IDMP and XNACK appear once they are used.",
		replies: equalAfter(withoutFields(`^(radix-tree|idmp|[ip]ids|nacked)-|^(idle|inactive)$`)),
	},
	{
		Commands: "XREADGROUP", Text: "CLAIM applies to every stream that is read with >, even if another stream is read by ID.",
		replies: equalOrSameType, words: ` CLAIM .* STREAMS .* (0 .*>|> .*0\b)`, excuses: Data,
	},
	{
		Commands: "XADD, XTRIM", Text: "With ~, DELREF and ACKED also trim in multiples of stream-node-max-entries. Redis trims exactly.",
		replies: equalOrSameType, words: ` ~ .* (DELREF|ACKED)\b| (DELREF|ACKED) .*~`, excuses: Everything,
	},
	{Commands: "GEOSEARCHSTORE, GEORADIUS, GEORADIUSBYMEMBER", Text: "The last digits of a stored distance can differ."},
	{
		Commands: "GEOPOS, GEOSEARCH, GEORADIUS, GEORADIUS_RO, GEORADIUSBYMEMBER, GEORADIUSBYMEMBER_RO",
		Text:     "Coordinates have 17 decimal places, as in Redis 7.", replies: equalAfter(ShortNumbers),
	},
	{
		Commands: "GEOSEARCH, GEOSEARCHSTORE, GEORADIUSBYMEMBER, GEORADIUSBYMEMBER_RO",
		Text:     "Invalid options are reported before a missing member.", replies: matching("^-ERR ", "^-ERR could not decode requested"),
	},
	{
		Commands: "XREADGROUP, XACK, XACKDEL, XNACK, XCLAIM, XAUTOCLAIM, XGROUP, XSETID, XCFGSET, XIDMPRECORD",
		Text:     "They count as changes for WATCH.", excuses: Watches,
	},
	{Commands: "XGROUP", Text: "ENTRIESREAD may exceed the number of entries added, as in Redis 7.", words: "ENTRIESREAD", excuses: Data},
	{Commands: "SETBIT, BITFIELD", Text: "They count as changes for WATCH even if the bits had those values.", excuses: Watches},
	{
		Commands: "SWAPDB", Text: "An invalid database number aborts the transaction.",
		in: InTransaction, replies: matching("^-ERR (invalid .* DB index|DB index)", ""), excuses: Everything,
	},
	{
		Commands: "SWAPDB", Text: "An invalid database number is reported at once, even during CLIENT PAUSE.",
		replies: sameError("^-ERR (invalid .* DB index|DB index)"), excuses: Delay,
	},
	{
		Commands: "HSETEX", Text: "On a missing key, an expiry time that has passed means no change for WATCH or client-side caching.",
		words: ` missing:.* ([EP]X 0|[EP]XAT \d{1,9}) `, excuses: Watches | Invalidations,
	},
	{Commands: "PFCOUNT", Text: "It never counts as a change for WATCH.", excuses: Watches},
	{
		Commands: "FUNCTION LOAD, FUNCTION DELETE, FUNCTION FLUSH, FUNCTION RESTORE, ACL SETUSER, ACL DELUSER, MIGRATE, CLIENT REPLY",
		Text:     "They fail inside MULTI.",
		in:       InTransaction, replies: matching("^-ERR .* inside (MULTI|a transaction)", ""), excuses: Everything,
	},
	{
		Commands: "CONFIG SET, CLIENT TRACKING", Text: "Changing a setting of the whole cluster, and enabling BCAST, fail inside MULTI.",
		in: InTransaction, replies: matching("^-ERR .* inside MULTI", ""),
	},
	{
		Commands: "SSUBSCRIBE", Text: "It works inside MULTI, like SUBSCRIBE.",
		in: InTransaction, replies: matching("", "^-ERR SSUBSCRIBE isn't allowed"), excuses: Replies,
	},
	{
		Commands: "MIGRATE, MEMORY PURGE", Text: "Scripts cannot call them.",
		in: InScript, replies: matching("^-ERR .*script", ""), excuses: Everything,
	},
	{Commands: "PFCOUNT", Text: "Read-only scripts can call it.", in: InScript, replies: matching("", "^-ERR Write commands are not")},
	{
		Commands: "KEYS, RANDOMKEY", Text: "Like SCAN, they omit keys that the user may not read, so RANDOMKEY may return null.",
		in: Restricted, replies: listsReadableKeys,
	},
	{
		Commands: "FLUSHALL, FLUSHDB, SWAPDB", Text: "They need write permission for all keys.",
		in: Restricted, replies: matching("No permissions to access", ""), excuses: Everything,
	},
	{
		Commands: "SET, DELEX, PFDEBUG", Text: "A condition such as IFEQ needs read permission, and PFDEBUG write permission.",
		in: Restricted, words: "PFDEBUG| IFD?(EQ|NE)", replies: matching("No permissions to access a key", ""), excuses: Everything,
	},
	{
		Commands: "SORT, SORT_RO", Text: "If the user may not read all keys, a BY or GET pattern is denied like a key, with NOPERM.",
		in: Restricted, words: " (BY|GET) ", replies: matching("No permissions to access", "^-"), excuses: Everything,
	},
	{
		Commands: "FCALL_RO", Text: "It rejects a function that may write at once, even during CLIENT PAUSE or on a full node.",
		replies: matching("^-ERR Can not execute a script with write flag", "^-(OOM|ERR Can not execute)"), excuses: Everything,
	},
	{
		Commands: anyCommand, Text: "On a full node, MULTI queues it, and EXEC fails with EXECABORT and the reason.",
		in: Full | InTransaction, replies: matching("^-EXECABORT .* OOM ", "^-OOM "), excuses: Replies,
	},
	{
		Commands: "FCALL", Text: "On a full node, a function that may write fails, but the rest of its transaction runs.",
		in: Full | InTransaction, replies: matching("^-OOM ", "^-OOM "), excuses: Everything,
	},
	{
		Commands: "SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE", Text: "They work on a full node.",
		in: Full, replies: matching("^[^-]", "^-OOM "), excuses: Everything,
	},
	{
		Commands: "SWAPDB, SCRIPT LOAD", Text: "On a full node, they work only [within limits](../operate/size.md#memory-budget).",
		in: Full, replies: matching("^-.*OOM ", ""), excuses: Everything,
	},
	{
		Commands: anyCommand, Text: "If a call has several mistakes, the error can be about another one.",
		in: Malformed, replies: matching(invalidCall, invalidCall+"|^-OOM "),
	},
	{
		Commands: anyCommand, Text: "A call whose keys cannot be identified gets a syntax error, without a check of permissions.",
		in: Malformed | Restricted, replies: matching("^-ERR ", "No permissions to access a key"), excuses: Everything,
	},
}

const invalidCall = "^-(ERR|WRONGTYPE|NOGROUP) "

// incidental lists what would also differ between two Redis servers.
var incidental = []Difference{
	{Commands: "TTL, EXPIRETIME, HTTL", Text: "clocks", replies: within(5)},
	{Commands: "PTTL, PEXPIRETIME, HPTTL", Text: "clocks", replies: within(5000)},
	{Commands: "XPENDING", Text: "clocks", replies: equalWithout(`(\$\d+\r\nc\d\r\n):\d+`)},
	{Commands: "XREADGROUP", Text: "clocks", replies: equalWithout(`(\nf\r\n\$1\r\n.\r\n):\d+`)},
	{Commands: "TIME, LASTSAVE, CLIENT ID, ACL GENPASS", Text: "clocks and identity", replies: sameType},
	{Commands: "CLIENT GETREDIR, CLIENT TRACKINGINFO", Text: "client IDs", replies: equalWithout(`:[1-9]\d*`)},
	{Commands: "RANDOMKEY, SRANDMEMBER, HRANDFIELD, ZRANDMEMBER", Text: "chance", replies: sameCount},
	{Commands: "SPOP", Text: "chance", replies: sameCount, excuses: Data},
}
