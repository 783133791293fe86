package redisdiff

import "strings"

// missing is the kind of the keys that do not exist.
const missing = "missing"

// fixtures holds the commands that create a key of each kind. K is the key, and N its number, so that keys of one kind differ.
var fixtures = map[string][]string{
	missing:       {},
	"string":      {"SET K 1N"},
	"hash":        {"HSET K 1 1N 2 20 4 text", "HEXPIREAT K 4000000000 FIELDS 1 2"},
	"list":        {"RPUSH K 3 1 2 1N"},
	"set":         {"SADD K 1 2 1N"},
	"sorted-set":  {"ZADD K 1 1 2 2 2.5 4N"},
	"geo":         {"GEOADD K 1 1 1 2.N 2.5 2"},
	"hyperloglog": {"PFADD K 2 1N"},
	"json":        {`JSON.SET K $ {"l":[1,2],"n":1,"s":"x","t":true}`},
	"bf":          {"BF.MADD K 2 1N"},
	"stream": {
		"XADD K 1-0 f N", "XADD K 2-0 f v", "XADD K 3-0 f v", "XGROUP CREATE K g 0", "XREADGROUP GROUP g c1 COUNT 2 STREAMS K >",
	},
}

// SomeKeys holds ACL rules that allow the keys of fixtures by their number: any access, only reads, and only writes.
const SomeKeys = "~*:0 %R~*:1 %W~*:2"

// distinctKinds has one kind of each type.
var distinctKinds = []string{"string", "hash", "list", "set", "sorted-set", "stream"}

// keyKinds holds the kind of a command's keys, unless it is the command's group.
var keyKinds = map[string]string{"sort": "list", "sort_ro": "list", "restore": missing}

// Fixture returns the commands that create a key of a Call. Keys with the number 1 have a TTL.
func Fixture(key string) (commands [][]string) {
	kind, number, _ := strings.Cut(key, ":")
	for _, line := range fixtures[kind] {
		words := strings.Fields(line)
		for i, word := range words {
			if word == "K" {
				words[i] = key
			} else if stem, ok := strings.CutSuffix(word, "N"); ok {
				words[i] = stem + number
			}
		}
		commands = append(commands, words)
	}
	if number == "1" {
		commands = append(commands, []string{"EXPIREAT", key, "4000000000"})
	}
	return commands
}

const lexBounds = "[1 (2 - +"

// values holds the choices for the arguments that are not small integers. A command or group before the name limits an entry to it.
// The first choice is valid.
var values = map[string]string{
	"seconds": "100000 0", "milliseconds": "100000000 0", "ttl": "0 100000000",
	"unix-time-seconds": "4100000000 3900000000", "unix-time-milliseconds": "4100000000000 3900000000000",
	"json path": "$.l $ . $.* .n $..s $[", "error_rate": "0.01 1",
	"timeout": "1", "list timeout": "0.001", "sorted-set timeout": "0.001", "stream milliseconds": "1", "migrate timeout": "10000",
	"ifeq-value": "10 11", "ifne-value": "10 11", "ifdeq-digest": "65cd25028f98f158", "ifdne-digest": "65cd25028f98f158",
	"encoding": "u8 i5", "cursor": "0", "pattern": "* 1* s*", "type": "string list",
	"db": "1 0", "destination-db": "1 0", "select index": "1 0 16", "index1": "0 1", "index2": "1 0",
	"zrangebylex min": lexBounds, "zrevrangebylex min": lexBounds, "zlexcount min": lexBounds, "zremrangebylex min": lexBounds,
	"zrangebylex max": lexBounds, "zrevrangebylex max": lexBounds, "zlexcount max": lexBounds, "zremrangebylex max": lexBounds,
	"sort pattern": "string:*", "sort_ro pattern": "string:*", "pfdebug subcommand": "ENCODING", "radius": "500 1",
	"group": "g g g h", "xgroup|create group": "h g", "consumer": "c1 c2", "min-idle-time": "0 100000000",
	"xadd id": "4-0 3-* 1-0", "xread id": "1 0 $ +", "xreadgroup id": "> > 0", "last-id": "5 1", "stream-id": "1-0 9-0",
	"protover": "2 3 4", "username": "other", "rule": "on +get ~*", "category": "hyperloglog", "client-id": "999999999",
	"command": "mget", "command-name": "get", "parameter": "slowlog-max-len", "config|set value": "128", "section": "clients",
	"function": "reads deletes", "numreplicas": "0", "numlocal": "0", "bits": "8", "no-keys": "0", "ltrim stop": "1 2 0",
	"connection username": "default", // Redis does not reply to a wrong password in a pipeline
}

// narrowedSyntax replaces the syntax of commands whose other forms are Valkey's, would disturb the comparison, or need matching arguments.
var narrowedSyntax = map[string]string{
	"eval": scriptCall("script"), "eval_ro": scriptCall("script"), "evalsha": scriptCall("sha1"), "evalsha_ro": scriptCall("sha1"),
	"fcall": scriptCall("function"), "fcall_ro": scriptCall("function"),
	"xadd":         "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold] id field value",
	"xcfgset":      "key IDMP-DURATION seconds-to-keep [IDMP-MAXSIZE idmp-maxsize]",
	"migrate":      "host port key destination-db timeout [COPY] REPLACE",
	"zscan":        "key cursor [MATCH pattern] [COUNT count]",
	"hsetex":       "key [FNX | FXX] [EX seconds | PXAT unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
	"client|pause": "timeout WRITE",
	"sort":         sortOptions + " [STORE key]", "sort_ro": sortOptions,
	"client|kill":     "ID client-id",
	"config|set":      "parameter value",
	"command|getkeys": "command arg", "command|getkeysandflags": "command arg",
}

// sortOptions omits BY with ALPHA, which leaves the order of equal weights unspecified.
const sortOptions = "key [BY pattern | ALPHA] [LIMIT offset count] [GET pattern] [ASC | DESC]"

func scriptCall(first string) string { return first + " <numkeys key [key ...] | no-keys>" }
