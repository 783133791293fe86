package command

import (
	"slices"
	"strings"
)

// modules maps the command prefixes of the modules that come with Redis 8 to what they provide.
var modules = map[string]string{
	"json": "JSON documents", "ft": "search indexes", "ts": "time series", "bf": "Bloom filters", "cf": "Cuckoo filters",
	"cms": "Count-min sketches", "topk": "Top-K sketches", "tdigest": "t-digest sketches",
}

// The commands of Redis 8's vector sets and arrays have no such prefix.
var (
	vectorCommands = strings.Fields("vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim")
	arrayCommands  = strings.Fields(`arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext
		arop arring arscan arseek arset`)
)

// ModuleOf returns what the module of a lower-case command name such as json.get provides, or "" for other names.
func ModuleOf(name string) string {
	if prefix, rest, _ := strings.Cut(name, "."); rest != "" {
		return modules[prefix]
	}
	return ""
}

// moduleError returns the error for a module command, or "" for other names. It starts like the error for any unknown command,
// by which client libraries detect that a module is missing.
func moduleError(name string) string {
	var feature string
	switch lower := strings.ToLower(name); {
	case slices.Contains(vectorCommands, lower):
		feature = "vector sets"
	case slices.Contains(arrayCommands, lower):
		feature = "the array type"
	case ModuleOf(lower) != "":
		feature = ModuleOf(lower) + " or other Redis modules"
	default:
		return ""
	}
	return "ERR unknown command '" + name + "': ringkv does not support " + feature + "; see its docs/use/commands.md#not-supported"
}
