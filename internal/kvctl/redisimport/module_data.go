package redisimport

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// moduleData is the state that modules keep outside of keys, such as the index definitions of RediSearch; see rdb.File.ModuleData.
// It is never parsed.
type moduleData map[string]bool

// indexModuleTypes has the names under which Redis and Valkey Search store the definitions of indexes.
var indexModuleTypes = wordSet("ft_index0 Vk-Search")

func (m moduleData) names(significant bool) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(name string) bool { return m[name] != significant })
	return strings.Join(names, ", ")
}

func (m moduleData) blockers(r *Rules) []string {
	if r.SkipTypes[Indexes] {
		m = maps.Clone(m)
		maps.DeleteFunc(m, func(name string, _ bool) bool { return indexModuleTypes[name] || strings.Contains(name, "FT.") })
	}
	if names := m.names(true); names != "" && !r.SkipTypes["module"] {
		return []string{fmt.Sprintf("module data outside of keys, such as search indexes: %s. Skip with --skip-types module", names)}
	}
	return nil
}

func (m moduleData) warnings() (all []string) {
	if names := m.names(true); names != "" {
		all = append(all, "The source has module data outside of keys, which is not imported: "+names+".")
	}
	if names := m.names(false); names != "" {
		all = append(all, "The counters that these modules store even when they are not used are skipped: "+names+".")
	}
	return all
}
