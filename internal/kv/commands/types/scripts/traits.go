package scripts

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// traits is what the text of a script shows about its commands. Routing asks several times for each call, so it is derived once.
type traits struct {
	table *command.Table // in which the commands were looked up

	onlyReads, mayRead                    bool
	usesUndeclaredKeys                    bool
	leavesDatabase, reachesOtherDatabases bool
	countsReceivers                       bool
}

func (s *script) traitsIn(table *command.Table) *traits {
	t := s.traits.Load()
	if t != nil && t.table == table {
		return t
	}
	t = &traits{
		table: table, onlyReads: onlyReads(table, s.Program), mayRead: mayRead(table, s.Program),
		leavesDatabase: leavesDatabase(table, s.Program), reachesOtherDatabases: reachesOtherDatabases(s.Program),
		countsReceivers: countsReceivers(s.Program),
	}
	t.usesUndeclaredKeys = t.leavesDatabase || !usesOnlyKeys(table, s.Program)
	s.traits.Store(t)
	return t
}

func onlyReads(table *command.Table, p *lua.Program) bool {
	names, known := p.Commands()
	return known && !slices.ContainsFunc(names, func(name string) bool {
		spec := table.Lookup([]byte(name))
		return spec == nil || spec.Scope == command.Connection || spec.IsWrite() || !spec.HasKeys()
	})
}

func mayRead(table *command.Table, p *lua.Program) bool {
	names, known := p.Commands()
	return !known || slices.ContainsFunc(names, func(name string) bool {
		spec := table.Lookup([]byte(name))
		return spec != nil && (spec.Flags&command.ReadOnly != 0 || len(spec.Subcommands) > 0)
	})
}

// reachesOtherDatabases reports whether a script's text names SELECT, FLUSHALL, SWAPDB, or COPY,
// whose destination may be in another database.
func reachesOtherDatabases(p *lua.Program) bool {
	names, _ := p.Commands()
	return slices.ContainsFunc(names, func(name string) bool {
		return slices.Contains([]string{"select", "flushall", "swapdb", "copy"}, strings.ToLower(name))
	})
}

// usesOnlyKeys reports whether every command of a script takes its keys from KEYS.
func usesOnlyKeys(table *command.Table, p *lua.Program) bool {
	return p.AllCalls(func(name string, areKeys []bool) bool {
		spec := table.Lookup([]byte(name))
		switch {
		case spec == nil:
			return true // unknown commands fail
		case spec.Scope == command.Connection && len(spec.Subcommands) == 0:
			return spec.Name != "select"
		case len(spec.KeySpecs) == 1 && spec.FirstKey == 1 && spec.LastKey == 1 && spec.Name != "move":
			return len(areKeys) > 0 && areKeys[0]
		}
		return spec.HasKeys() && !spec.MayAccessUndeclared && !slices.Contains(areKeys, false)
	})
}
