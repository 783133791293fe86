package resp

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// noopSettings lists Redis settings that have no effect in ringkv, with their Redis defaults. They control encodings
// that differ here, forking, freeing memory, and the BUSY timeout for scripts. Applications can set them on this node
// and read them back.
var noopSettings = []Setting{
	{"active-expire-effort", "1"},
	{"activedefrag", "no"},
	{"activerehashing", "yes"},
	{"aof-use-rdb-preamble", "yes"},
	{"auto-aof-rewrite-percentage", "100"},
	{"busy-reply-threshold", "5000"},
	{"dynamic-hz", "yes"},
	{"hll-sparse-max-bytes", "3000"},
	{"hz", "10"},
	{"lazyfree-lazy-eviction", "no"},
	{"lazyfree-lazy-expire", "no"},
	{"lazyfree-lazy-server-del", "no"},
	{"lazyfree-lazy-user-del", "no"},
	{"lazyfree-lazy-user-flush", "no"},
	{"lfu-decay-time", "1"},
	{"lfu-log-factor", "10"},
	{"list-compress-depth", "0"},
	{"maxmemory-eviction-tenacity", "10"},
	{"maxmemory-samples", "5"},
	{"no-appendfsync-on-rewrite", "no"},
	{"rdbcompression", "yes"},
	{"stop-writes-on-bgsave-error", "yes"},
	{"stream-node-max-bytes", "4096"},
	{"tcp-keepalive", "300"},
}

// legacyName returns a setting's name before Redis 7.0.
func legacyName(name string) (older string, ok bool) {
	switch {
	case name == "busy-reply-threshold":
		return "lua-time-limit", true
	case strings.HasPrefix(name, "set-"):
		return "", false
	}
	older = strings.Replace(name, "listpack", "ziplist", 1)
	return older, older != name
}

// canonicalName returns a setting's current name.
func canonicalName(name string) string {
	if name == "lua-time-limit" {
		return "busy-reply-threshold"
	}
	return strings.Replace(name, "ziplist", "listpack", 1)
}

// packingSettings returns the collection encoding settings and the no-op settings, under both current and legacy names.
func (s *Server) packingSettings() (all []Setting) {
	add := func(o Setting) {
		all = append(all, o)
		if older, ok := legacyName(o.Name); ok {
			all = append(all, Setting{older, o.Value})
		}
	}
	for _, o := range noopSettings {
		if set, ok := s.noopValues.Load(o.Name); ok {
			o.Value = set.(string)
		}
		add(o)
	}
	for name, defaultValue := range operations.EncodingDefaults {
		value := strconv.Itoa(defaultValue)
		if set := s.options.Backend.Setting(name); set != "" {
			value = set
		}
		add(Setting{name, value})
	}
	return all
}

// changePacking is prepareChange for no-op settings, which are stored on this node, and for operations.EncodingDefaults,
// which are stored in all partitions. known is false for any other name.
func (s *Server) changePacking(name, value string) (do func(), shared *Setting, errMsg string, known bool) {
	name = canonicalName(name)
	if i := slices.IndexFunc(noopSettings, func(o Setting) bool { return o.Name == name }); i >= 0 {
		if isFlag(noopSettings[i].Value) {
			if value = strings.ToLower(value); !isFlag(value) {
				errMsg = "argument must be 'yes' or 'no'"
			}
		} else if _, err := strconv.Atoi(value); err != nil {
			errMsg = notAnInteger
		}
		return func() { s.noopValues.Store(name, value) }, nil, errMsg, true
	}
	defaultValue, known := operations.EncodingDefaults[name]
	if !known {
		return nil, nil, "", false
	}
	n, err := strconv.Atoi(value)
	if err != nil {
		return nil, nil, notAnInteger, true
	}
	if n == defaultValue {
		value = ""
	}
	return func() {}, &Setting{name, value}, "", true
}

func isFlag(value string) bool { return value == "yes" || value == "no" }
