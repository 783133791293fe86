package command

import (
	"slices"
	"strings"
)

// MissingFeature is a feature of Redis whose commands are not in the table.
type MissingFeature struct {
	// Commands holds the full names in lower case, separated by spaces. All commands of a module are written as in ts.*.
	Commands string
	Name     string
	Instead  string
}

// MissingFeatures covers every command of Redis 8.8 that ringkv lacks.
var MissingFeatures = []MissingFeature{
	{"ft.hybrid", "FT.HYBRID", "Combine a text query with a KNN clause in FT.AGGREGATE"},
	{"ft.profile ft.explain ft.explaincli", "explaining queries", "Use SLOWLOG to find slow ones"},
	{"ft.sugadd ft.sugdel ft.sugget ft.suglen", "suggestions", "Search for a prefix, as in hel*"},
	{"ft.spellcheck ft.dictadd ft.dictdel ft.dictdump", "spelling correction", "Search for similar words, as in %helo%"},
	{"ft.synupdate ft.syndump", "synonyms", "Search for alternatives, as in (car | auto)"},
	{"ft.add ft.del ft.drop ft.get ft.mget", "the commands of RediSearch 1", "Use HSET, DEL, HGETALL and FT.DROPINDEX"},
	{"ft.config|set", "changing the settings of searches", "Pass TIMEOUT or DIALECT with each query"},
	{"ts.*", "time series", "Use a sorted set or a stream"},
	{"bf.scandump bf.loadchunk", "copying Bloom filters in chunks", "Use DUMP and RESTORE between ringkv clusters, or add the items again"},
	{"bf.debug", "BF.DEBUG", "Use BF.INFO"},
	{"cf.*", "Cuckoo filters", "Use a Bloom filter, or a set if you need to remove items"},
	{"cms.* topk.* tdigest.*", "Count-min, Top-K and t-digest sketches", "Use a sorted set"},
	{"module|loadex module|unload", "modules", "Use Lua scripts or functions"},
	{"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim", "vector sets", "Use a vector database"},
	{"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset",
		"the array type", "Use a hash or a list"},
	{"hotkeys", "tracking hot keys on request", "Use kvctl top --keys"},
	{"cluster|slot-stats", "statistics for each slot", "Use kvctl top --keys for hot keys, and CLUSTER COUNTKEYSINSLOT for sizes"},
	{"cluster|migration cluster|syncslots trimslots restore-asking", "moving slots by hand",
		"Add or remove nodes, and the cluster rebalances itself"},
	{"lolwut", "printing artwork", "Use INFO server for the version"},
}

// missingFeature returns the feature that a full, lower-case command name belongs to, or the zero value.
func missingFeature(name string) MissingFeature {
	if prefix, rest, _ := strings.Cut(name, "."); rest != "" && prefix != "ft" && prefix != "bf" { // only some of their commands are missing
		name = prefix + ".*"
	}
	for _, f := range MissingFeatures {
		if strings.Contains(f.Commands, name) && slices.Contains(strings.Fields(f.Commands), name) {
			return f
		}
	}
	return MissingFeature{}
}

// ModuleOf returns what the module of a lower-case command name such as ts.add provides, or "" unless that module is missing.
func ModuleOf(name string) string {
	if !strings.Contains(name, ".") {
		return ""
	}
	return missingFeature(name).Name
}

// explainMissing returns the end of the error for a command of a missing feature, or "" for other names. The error must start like
// that for any unknown command, by which client libraries detect that a feature is missing.
func explainMissing(fullName string) string {
	f := missingFeature(strings.ToLower(fullName))
	if f.Name == "" {
		return ""
	}
	return ": ringkv does not support " + f.Name + ". " + f.Instead + "; see ringkv's docs/use/commands.md#not-supported"
}
