package resp

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// settings returns all settings under all their names, sorted by name.
func (c *conn) settings() (all []Setting) {
	s := c.server
	values := s.ownSettings()
	_, values["port"], _ = net.SplitHostPort(c.local) // as in INFO, the ports describe the connection
	if c.port.tls {
		values["tls-port"] = values["port"]
	}
	if c.port.cluster {
		values["cluster-enabled"] = "yes"
	}
	for _, o := range settings.All() {
		if _, isOwn := values[o.Name]; !isOwn {
			values[o.Name] = o.Shown
		}
		if o.Alias != "" {
			values[o.Alias] = values[o.Name]
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		all = append(all, Setting{name, values[name]})
	}
	s.showEviction(all, c.currentDatabase(), s.options.Backend.Setting)
	return all
}

// ownSettings returns the settings for which the node has a value. The backend's values take precedence.
func (s *Server) ownSettings() map[string]string {
	values := map[string]string{
		"bind":                       strings.Join(s.boundHosts(), " "),
		"client-output-buffer-limit": s.outputLimits.Load().String(),
		"client-query-buffer-limit":  strconv.Itoa(s.options.MaxRequestBytes),
		"databases":                  strconv.Itoa(ring.Databases),
		"proto-max-bulk-len":         strconv.Itoa(s.options.MaxBulkBytes),
		"protected-mode":             s.options.ProtectedMode.String(),
		eviction.DatabasesSetting:    "",
	}
	if s.options.EnableDebug {
		values["enable-debug-command"] = "yes"
	}
	for name, value := range s.ignoredValues.Range {
		values[name.(string)] = value.(string)
	}
	for _, c := range choices {
		values[c.name] = c.current(s)
	}
	for _, p := range parameters {
		values[p.name] = strconv.FormatInt(p.get(s), 10)
	}
	for name := range operations.EncodingDefaults {
		values[name] = packingValue(name, s.options.Backend.Setting(name))
	}
	for _, o := range s.options.Backend.Settings() {
		values[o.Name] = o.Value
	}
	return values
}

// boundHosts returns the addresses on which the server listens, without their ports.
func (s *Server) boundHosts() (hosts []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for l := range s.listeners {
		if host, _, err := net.SplitHostPort(l.Addr().String()); err == nil {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
