package resp

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// infoOrder is the order of INFO sections: Redis's sections, then ringkv's own.
var infoOrder = []string{
	"Server", "Clients", "Memory", "Persistence", "Stats", "Replication", "CPU", "Modules", "Commandstats", "Errorstats",
	"Latencystats", "Cluster", "Keyspace", "Search", "Ringkv", "Tiering",
}

// notByDefault lists the sections that INFO shows only on request.
var notByDefault = []string{"commandstats", "latencystats", "search"}

// needKeyspace lists the sections that require key counts from the leaders.
var needKeyspace = []string{"Stats", "Keyspace", "Ringkv"}

// fromBackend lists the sections of Backend.Info.
var fromBackend = []string{"Memory", "Persistence", "Search", "Ringkv", "Tiering"}

// needBackend lists the sections that may block behind a slow command.
var needBackend = slices.Concat(fromBackend, needKeyspace)

// infoRequest is the set of sections that a client requested.
type infoRequest struct {
	everything, defaults bool
	names                []string // in lower case
	database             int      // the client's
}

func parseInfo(args [][]byte) infoRequest {
	w := infoRequest{defaults: len(args) == 0}
	for _, a := range args {
		switch name := strings.ToLower(string(a)); name {
		case "all", "everything":
			w.everything = true // in Redis, only the second has the sections of modules
		case "modules":
			w.names = append(w.names, name, "search")
		case "default":
			w.defaults = true
		default:
			w.names = append(w.names, name)
		}
	}
	return w
}

func (r infoRequest) has(section string) bool {
	isSection := func(name string) bool { return strings.EqualFold(name, section) }
	return r.everything || (r.defaults && !slices.ContainsFunc(notByDefault, isSection)) || slices.ContainsFunc(r.names, isSection)
}

// INFO [section ...]
func info(c *conn, args [][]byte, r *command.Reply) {
	request := parseInfo(args[1:])
	request.database = c.currentDatabase()
	keys := &c.server.stats.keys[0]
	if c.port.cluster {
		keys = &c.server.stats.keys[1]
	}
	if slices.ContainsFunc(needBackend, request.has) && c.replyAsync(r, func(r *command.Reply) {
		if slices.ContainsFunc(needKeyspace, request.has) {
			keys.refresh(c.server.options.Backend, c.port)
		}
		r.Verbatim(c.infoText(request, keys))
	}) {
		return
	}
	sections := c.infoSections(request, keys)
	if !request.has("Keyspace") {
		r.Verbatim(formatInfo(request, sections))
		return
	}
	// Inside EXEC, only the key counts are read later. The next command may reset the statistics.
	c.replyAfterExec(r, func(r *command.Reply) {
		keys.refresh(c.server.options.Backend, c.port)
		keys.updateInfo(sections)
		r.Verbatim(formatInfo(request, sections))
	})
}

// infoText returns the INFO reply. Any goroutine may call it.
func (c *conn) infoText(request infoRequest, keys *keyspace) string {
	return formatInfo(request, c.infoSections(request, keys))
}

// formatInfo returns the text of the requested sections.
func formatInfo(request infoRequest, sections []InfoSection) string {
	var b strings.Builder
	for _, s := range sections {
		if !request.has(s.Name) {
			continue
		}
		if b.Len() > 0 {
			b.WriteString("\r\n")
		}
		b.WriteString("# " + s.Name + "\r\n")
		for _, f := range s.Fields {
			b.WriteString(f.Name)
			b.WriteByte(':')
			b.WriteString(f.Value)
			b.WriteString("\r\n")
		}
	}
	return b.String()
}

// ownSections builds the sections that need nothing but the connection.
var ownSections = map[string]func(c *conn) InfoSection{
	"Server":       func(c *conn) InfoSection { return c.server.serverInfo(c) },
	"Clients":      func(c *conn) InfoSection { return c.server.clientsInfo() },
	"Replication":  (*conn).replicationInfo,
	"CPU":          func(*conn) InfoSection { return cpuInfo() },
	"Modules":      func(c *conn) InfoSection { return c.server.modulesInfo() },
	"Commandstats": func(c *conn) InfoSection { return c.server.commandInfo() },
	"Errorstats":   func(c *conn) InfoSection { return c.server.errorInfo() },
	"Latencystats": func(c *conn) InfoSection { return c.server.latencyInfo() },
	"Cluster":      (*conn).clusterInfo,
}

// infoParts returns the server's fields, the backend's, and the placeholders for Redis features that ringkv lacks. It computes only what
// the request needs, but may return more.
func (c *conn) infoParts(request infoRequest, keys *keyspace) (parts []InfoSection) {
	s := c.server
	for name, build := range ownSections {
		if request.has(name) {
			parts = append(parts, build(c))
		}
	}
	databases, expired, age := keys.infoFields()
	parts = append(parts, InfoSection{"Keyspace", databases}, InfoSection{"Ringkv", []InfoField{numberField(keyspaceAgeField, age)}})
	if request.has("Stats") {
		s.collectLookups(true)
		evicted := InfoSection{"Stats", []InfoField{numberField("evicted_keys", s.evictedKeys())}}
		parts = append(parts, s.statsInfo(expired), s.slowlog.info(), evicted)
	}
	if slices.ContainsFunc(fromBackend, request.has) {
		parts = append(parts, s.options.Backend.Info()...)
	}
	if request.has("Memory") {
		policy := InfoField{"maxmemory_policy", s.policyOf(request.database, s.options.Backend.Setting)}
		parts = append(parts, InfoSection{"Memory", []InfoField{policy}}, s.memoryInfo(parts))
	}
	return append(parts, placeholderSections...)
}

// infoSections returns the requested sections. If several parts have a field, the first value wins.
func (c *conn) infoSections(request infoRequest, keys *keyspace) []InfoSection {
	var out []InfoSection
	for _, part := range c.infoParts(request, keys) {
		if !request.has(part.Name) {
			continue
		}
		i := slices.IndexFunc(out, func(o InfoSection) bool { return strings.EqualFold(o.Name, part.Name) })
		if i < 0 {
			out = append(out, InfoSection{Name: part.Name})
			i = len(out) - 1
		}
		earlier := out[i].Fields
		for _, f := range part.Fields {
			if !slices.ContainsFunc(earlier, func(o InfoField) bool { return o.Name == f.Name }) {
				out[i].Fields = append(out[i].Fields, f)
			}
		}
	}
	rank := func(s InfoSection) int {
		if i := slices.Index(infoOrder, s.Name); i >= 0 {
			return i
		}
		return len(infoOrder)
	}
	slices.SortStableFunc(out, func(a, b InfoSection) int { return rank(a) - rank(b) })
	return out
}

// fieldOf returns the value of a field, or "".
func fieldOf(sections []InfoSection, section, name string) string {
	for _, s := range sections {
		for _, f := range s.Fields {
			if s.Name == section && f.Name == name {
				return f.Value
			}
		}
	}
	return ""
}

func (c *conn) clusterInfo() InfoSection {
	enabled := 0
	if c.port.cluster {
		enabled = 1
	}
	return InfoSection{"Cluster", []InfoField{numberField("cluster_enabled", enabled)}}
}
