package extremes

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// exempt has the commands that need no case, by the reason. A name that ends with | stands for the subcommands without a case.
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
	hasCase := map[string]bool{}
	for _, s := range Scenarios() {
		for _, c := range s.Cases {
			for _, words := range c.Commands(1.0/maxRepeats, "") {
				var args [][]byte
				for _, word := range words {
					args = append(args, []byte(word))
				}
				var r command.Reply
				spec := catalog.Commands.Resolve(args, &r)
				if assert.NotNil(t, spec, "%.80s: %s", c, r.Buf) {
					hasCase[spec.FullName] = true
				}
			}
		}
	}
	var listed []string
	for _, names := range exempt {
		listed = append(listed, strings.Fields(names)...)
	}
	isUsed := map[string]bool{}
	for id := range catalog.Commands.NumSpecs() {
		spec := catalog.Commands.ByID(id)
		parent, subcommand, _ := strings.Cut(spec.FullName, "|")
		switch {
		case spec.Flags&(command.Internal|command.Foreign) != 0, len(spec.Subcommands) > 0, subcommand == "help", hasCase[spec.FullName]:
		case slices.Contains(listed, spec.FullName):
			isUsed[spec.FullName] = true
		case subcommand != "" && slices.Contains(listed, parent+"|"):
			isUsed[parent+"|"] = true
		default:
			t.Errorf("%s needs a case in scenarios.go, or a reason why it has no large input", spec.FullName)
		}
	}
	for _, name := range listed {
		assert.True(t, isUsed[name], "%s is exempt, but has a case or is not a command", name)
	}
}
