package resp

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// settingNames has all names and aliases, sorted, except for those that only the backend knows.
var settingNames = sync.OnceValue(func() []string {
	names := slices.AppendSeq([]string{eviction.DatabasesSetting}, maps.Keys(operations.EncodingDefaults))
	for _, o := range settings.All() {
		names = append(names, o.Name, cmp.Or(o.Alias, o.Name))
	}
	for _, c := range choices {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
})

// settings returns the settings whose names or aliases match, sorted by name.
func (c *conn) settings(matches func(name string) bool) (found []Setting) {
	s := c.server
	ofBackend := s.options.Backend.Settings()
	for _, name := range settingNames() {
		if matches(name) {
			found = append(found, Setting{name, c.settingValue(settings.Canonical(name), ofBackend)})
		}
	}
	for _, o := range ofBackend {
		i, isKnown := slices.BinarySearchFunc(found, o.Name, func(f Setting, name string) int { return strings.Compare(f.Name, name) })
		if !isKnown && matches(o.Name) {
			found = slices.Insert(found, i, o)
		}
	}
	s.showEviction(found, c.currentDatabase(), s.options.Backend.Setting)
	return found
}

// settingValue returns a setting as the connection sees it. As in INFO, the ports describe the connection.
func (c *conn) settingValue(name string, ofBackend []Setting) string {
	switch {
	case name == "port", name == "tls-port" && c.port.tls:
		_, port, _ := net.SplitHostPort(c.local) // "" for a Unix socket
		return port
	case name == "cluster-enabled" && c.port.cluster:
		return "yes"
	}
	for _, o := range ofBackend {
		if o.Name == name {
			return o.Value
		}
	}
	return c.server.settingValue(name)
}

// settingValue returns a setting for which neither the backend nor the connection has a value.
func (s *Server) settingValue(name string) string {
	if isPackingSetting(name) {
		return packingValue(name, s.options.Backend.Setting(name))
	}
	for _, p := range parameters {
		if p.name == name {
			return strconv.FormatInt(p.get(s), 10)
		}
	}
	c := choiceNamed(name)
	if c != nil {
		return c.current(s)
	}
	if value, ok := s.ignoredValues.Load(name); ok {
		return value.(string)
	}
	switch name {
	case "bind":
		return strings.Join(s.boundHosts(), " ")
	case "client-output-buffer-limit":
		return s.outputLimits.Load().String()
	case "client-query-buffer-limit":
		return strconv.Itoa(s.options.MaxRequestBytes)
	case "databases":
		return strconv.Itoa(ring.Databases)
	case "proto-max-bulk-len":
		return strconv.Itoa(s.options.MaxBulkBytes)
	case "protected-mode":
		return s.options.ProtectedMode.String()
	case eviction.DatabasesSetting:
		return "" // see showEviction
	case "enable-debug-command":
		if s.options.EnableDebug {
			return "yes"
		}
	}
	return settings.Lookup(name).Shown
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
