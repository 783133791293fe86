// Package settings lists the settings of Redis, with their syntax and what ringkv does about each. CONFIG and the import of a redis.conf
// both use it, so they accept the same values and give the same reasons.
package settings

import (
	"slices"
	"strings"
)

// Setting describes a setting. It must not be modified.
type Setting struct {
	Name string
	// Alias is the older name, or "".
	Alias  string
	Syntax Syntax
	// Default is the default in Redis 8.8.
	Default string
	// Shown is what CONFIG GET reports unless the node has a value of its own.
	Shown string
	// Secret is set if the value must not be stored or displayed.
	Secret    bool
	Treatment Treatment
	// Reason says why the setting is ignored or fixed, and what to use instead.
	Reason string
}

// Treatment is what CONFIG SET does with a setting.
type Treatment int

// The treatments.
const (
	// Ignored settings accept any valid value, which has no effect. Neither the data nor its protection depends on them.
	Ignored Treatment = iota
	// Fixed settings accept only their current value.
	Fixed
	// Node settings apply to one node, until it restarts.
	Node
	// Cluster settings apply to all nodes, and persist.
	Cluster
)

var (
	all    = slices.Concat(applied, fixed, ignored)
	byName = index(all)
)

// All returns the settings that Redis 8.8 lists.
func All() []*Setting { return all }

// Lookup returns the setting among All that has a lower-case name or alias, or nil.
func Lookup(name string) *Setting { return byName[name] }

// Canonical returns the name that an alias stands for. Any other name is returned unchanged.
func Canonical(name string) string {
	if s := Lookup(name); s != nil {
		return s.Name
	}
	return name
}

func index(list []*Setting) map[string]*Setting {
	m := map[string]*Setting{}
	for _, s := range list {
		if m[s.Name] = s; s.Alias != "" {
			m[s.Alias] = s
		}
	}
	return m
}

// setting returns a row of a table. names is a name, optionally followed by a space and an alias.
func setting(names string, syntax Syntax, redisDefault string) *Setting {
	name, alias, _ := strings.Cut(names, " ")
	return &Setting{Name: name, Alias: alias, Syntax: syntax, Default: redisDefault, Shown: redisDefault}
}

func secret(name string) *Setting { return &Setting{Name: name, Syntax: text, Secret: true} }

func (s *Setting) shownAs(value string) *Setting {
	s.Shown = value
	return s
}

func group(t Treatment, reason string, list ...*Setting) []*Setting {
	for _, s := range list {
		s.Treatment, s.Reason = t, reason
	}
	return list
}
