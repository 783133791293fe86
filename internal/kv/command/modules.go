package command

import "strings"

// modules maps the command prefixes of the modules that come with Redis 8 to what they provide.
var modules = map[string]string{
	"json": "JSON documents", "ft": "search indexes", "ts": "time series", "bf": "Bloom filters", "cf": "Cuckoo filters",
	"cms": "Count-min sketches", "topk": "Top-K sketches", "tdigest": "t-digest sketches",
}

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
	feature := ModuleOf(strings.ToLower(name))
	if feature == "" {
		return ""
	}
	return "ERR unknown command '" + name + "': ringkv does not support " + feature + " or other Redis modules; see " +
		"https://github.com/ringkv/ringkv/blob/main/docs/use/commands.md#not-supported"
}
