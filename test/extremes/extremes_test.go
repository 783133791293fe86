package extremes

import (
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

// exempt has the commands that need no case; see catalogtest.AssertAllCovered.
var exempt = map[string]string{
	"it reads the header of one key": `type ttl pttl expiretime pexpiretime object| strlen getbit llen hlen scard zcard xlen bf.card bf.info
		xsetid xcfgset xgroup|setid dbsize`,
	"it finds a few elements in a tree, and returns or changes no more than those": `hget hstrlen hexists hincrby hincrbyfloat
		sismember smove zscore zrank zrevrank zcount zlexcount bzpopmin bzpopmax geodist`,
	"it works on at most the 12 KiB of one HyperLogLog": "pfdebug pfselftest",
	"it changes only the state of its connection": `quit reset discard unwatch readonly readwrite asking wait waitaof monitor
		client|`,
	"it reports or resets state whose size a limit bounds": `time role lastsave memory| command|count config| slowlog| latency| acl| module|
		sentinel| cluster| pubsub|numpat script| function| ft.info ft._list ft.config|get ft.aliasdel ft.aliaslist ft.cursor|del`,
	"it is refused, or has no work of its own": `save bgsave bgrewriteaof shutdown replicaof slaveof failover sync psync
		replconf migrate`,
	"it is off unless the server enables it for tests": "debug|",
}

func TestEveryCommandHasACaseOrAReason(t *testing.T) {
	var all [][]string
	for _, s := range Scenarios() {
		for _, c := range s.Cases {
			all = append(all, c.Commands(1.0/maxRepeats, "")...)
		}
	}
	catalogtest.AssertAllCovered(t, all, exempt)
}
