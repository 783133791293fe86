package access

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// redisCommands lists commands and subcommands of Redis 8.8 and Valkey 9.1 that rules may name whether or not ringkv implements them,
// so that ACLs written for Redis are accepted unchanged. A rule for a command that ringkv lacks has no effect.
var redisCommands = func() map[string][]string {
	names := map[string][]string{}
	for _, word := range strings.Fields(redisNames) {
		name, subcommands, isContainer := strings.Cut(word, "|")
		names[name] = nil
		if isContainer {
			names[name] = strings.Split(subcommands, ",")
		}
	}
	return names
}()

// redisCategories lists further categories that are accepted for the same reason.
var redisCategories = []string{"@geo", "@hyperloglog", "@stream", "@array", "@timeseries", "@cuckoo", "@cms", "@topk", "@tdigest"}

// isModuleCommand reports whether a name belongs to one of the modules that come with Redis 8, such as json.get.
func isModuleCommand(name string) bool {
	prefix, rest, _ := strings.Cut(name, ".")
	return rest != "" && isWord(rest) && (prefix == "json" || prefix == "ft" || prefix == "bf" || command.ModuleOf(name) != "")
}

const redisNames = `
eval eval_ro evalsha evalsha_ro fcall fcall_ro function|delete,dump,kill,load,restore,stats geoadd geodist
geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore
latency|graph lolwut memory|doctor,malloc-stats,purge,stats migrate module|loadex,unload pfadd pfcount pfdebug
pfmerge pfselftest restore-asking script|debug,kill,load xack
xadd xautoclaim xclaim xdel xgroup|create,createconsumer,delconsumer,destroy,help,setid
xinfo|consumers,groups,help,stream xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim
arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan
arseek arset client|import-source clusterscan commandlog|get,help,len,reset hotkeys|get,help,reset,start,stop
cluster|cancelslotmigrations,flushslot,getslotmigrations,migrateslots,migration,slot-stats,syncslots trimslots
vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
`
