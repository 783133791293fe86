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

// needBackend lists the sections with fields from the backend, which may block behind a slow command.
var needBackend = append([]string{"Memory", "Persistence", "Search", "Tiering"}, needKeyspace...)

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
	name := strings.ToLower(section)
	return r.everything || r.defaults && !slices.Contains(notByDefault, name) || slices.Contains(r.names, name)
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
			b.WriteString(f.Name + ":" + f.Value + "\r\n")
		}
	}
	return b.String()
}

// infoSections merges the server's sections, the backend's, and the placeholders for Redis features that ringkv lacks.
// If a field occurs twice, the first value wins.
func (c *conn) infoSections(request infoRequest, keys *keyspace) []InfoSection {
	s := c.server
	var all []InfoSection
	if slices.ContainsFunc(needBackend, request.has) {
		s.collectLookups(true)
		policy := InfoField{"maxmemory_policy", s.policyOf(request.database, s.options.Backend.Setting)}
		all = append(s.options.Backend.Info(), InfoSection{"Memory", []InfoField{policy}})
	}
	db, expired, age := keys.infoFields()
	all = slices.Concat([]InfoSection{
		s.serverInfo(c), s.clientsInfo(), s.statsInfo(expired), s.slowlog.info(), c.replicationInfo(), cpuInfo(), s.modulesInfo(),
		s.commandInfo(), s.errorInfo(), s.latencyInfo(), c.clusterInfo(), {"Keyspace", db},
		{"Ringkv", []InfoField{numberField(keyspaceAgeField, age)}},
	}, all, []InfoSection{s.memoryInfo(all), {"Stats", []InfoField{numberField("evicted_keys", s.evictedKeys())}}}, placeholderSections)

	var out []InfoSection
	for _, part := range all {
		i := slices.IndexFunc(out, func(o InfoSection) bool { return strings.EqualFold(o.Name, part.Name) })
		if i < 0 {
			out = append(out, InfoSection{Name: part.Name})
			i = len(out) - 1
		}
		for _, f := range part.Fields {
			if f.Name == moduleField || !slices.ContainsFunc(out[i].Fields, func(o InfoField) bool { return o.Name == f.Name }) {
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
