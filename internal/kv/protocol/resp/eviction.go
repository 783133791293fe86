package resp

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// Evicter is a Backend whose eviction settings do not all come from clients.
type Evicter interface {
	// EvictionConfig returns those settings. It returns false if not all nodes can evict.
	EvictionConfig() (eviction.Config, bool)
	// OwnMemoryLimit returns the memory limit that applies without a stored one, and RefreshMemoryLimit applies the stored one.
	OwnMemoryLimit() int64
	RefreshMemoryLimit()
	// EvictedKeys returns the number of keys that the node has evicted as a leader. It never decreases.
	EvictedKeys() uint64
}

func isEvictionSetting(name string) bool {
	return name == eviction.PolicySetting || name == eviction.DatabasesSetting || name == eviction.LimitSetting
}

func (s *Server) evictionConfig() (c eviction.Config) {
	if e, ok := s.options.Backend.(Evicter); ok {
		c, _ = e.EvictionConfig()
	}
	return c
}

// evictionSettings returns the settings that are in effect. stored returns a setting that clients have stored.
func (s *Server) evictionSettings(stored func(name string) string) eviction.Settings {
	return s.evictionConfig().Resolve(eviction.Settings{Policy: stored(eviction.PolicySetting), Databases: stored(eviction.DatabasesSetting)})
}

// evictedKeys returns the number of keys that the node has evicted since it started, or since CONFIG RESETSTAT.
func (s *Server) evictedKeys() uint64 {
	e, ok := s.options.Backend.(Evicter)
	if !ok {
		return 0
	}
	base := s.stats.evictedBase.Load() // loaded first, so that a concurrent reset cannot make it the larger number
	return e.EvictedKeys() - base
}

// policyOf returns the name of a database's policy.
func (s *Server) policyOf(database int, stored func(name string) string) string {
	return s.evictionSettings(stored).Policies()[database].String()
}

// showEviction sets the values of the eviction settings among all. The policy is that of the client's database, because that is
// what job queues check.
func (s *Server) showEviction(all []Setting, database int, stored func(name string) string) {
	for i := range all {
		switch o := &all[i]; o.Name {
		case eviction.PolicySetting:
			o.Value = s.policyOf(database, stored)
		case eviction.DatabasesSetting:
			o.Value = s.evictionSettings(stored).Databases
		case eviction.LimitSetting:
			if e, ok := s.options.Backend.(Evicter); ok {
				o.Value = strconv.FormatInt(eviction.MemoryLimit(e.OwnMemoryLimit(), stored(o.Name)), 10)
			}
		}
	}
}

// changeEviction is prepareChange for an eviction setting.
func (s *Server) changeEviction(name, value, current string) (do func(), shared *Setting, errMsg string) {
	do = func() {}
	stored, fixed := "", ""
	switch name {
	case eviction.PolicySetting:
		policy, err := eviction.ParsePolicy(value)
		if err != nil {
			return nil, nil, "argument(s) " + err.Error()
		}
		value, stored, fixed = policy.String(), policy.String(), s.evictionConfig().Fixed.Policy
	case eviction.DatabasesSetting:
		overrides, err := eviction.ParseOverrides(value)
		if err != nil {
			return nil, nil, "argument " + err.Error()
		}
		value, stored, fixed = overrides.String(), cmp.Or(overrides.String(), eviction.NoOverrides), s.evictionConfig().Fixed.Databases
	default:
		limit, ok := settings.ParseBytes(value)
		if !ok {
			return nil, nil, settings.ErrNotSize.Error()
		}
		own := int64(0)
		if e, ok := s.options.Backend.(Evicter); ok {
			own, do = e.OwnMemoryLimit(), e.RefreshMemoryLimit
		}
		if own > 0 && limit > own {
			return nil, nil, "it can only lower the node's limit of " + strconv.FormatInt(own, 10) +
				" bytes: raise that in the KVCluster's resources, or with kvnode --memory-limit"
		}
		if value = strconv.FormatInt(limit, 10); limit != 0 && limit != own { // otherwise the limit keeps following the node's
			stored = value
		}
	}
	switch {
	case fixed == "":
		return do, &Setting{name, stored}, ""
	case value == current:
		return do, nil, ""
	}
	return nil, nil, "it is set by spec.eviction of the KVCluster: change it there"
}

// withDefaultOverrides adds the current policies of the databases to a change of the default policy, if they come from a flag. A backup
// has only the stored settings, so a restored cluster would otherwise evict from the databases that the flag protects.
func (s *Server) withDefaultOverrides(changes []Setting, current string) []Setting {
	has := func(name string) bool {
		return slices.ContainsFunc(changes, func(o Setting) bool { return o.Name == name })
	}
	if has(eviction.PolicySetting) && !has(eviction.DatabasesSetting) && current != "" && current == s.evictionConfig().Defaults.Databases {
		return append(changes, Setting{eviction.DatabasesSetting, current})
	}
	return changes
}

// inSafeOrder returns the changes to store, one after another, for a CONFIG SET of shared settings. A mix of old and new eviction
// settings could evict keys that neither allows to evict, so eviction is off while they change, and a new limit comes last.
func inSafeOrder(changes []Setting) (ordered []Setting) {
	var policy, limit []Setting
	for _, o := range changes {
		switch o.Name {
		case eviction.PolicySetting:
			policy = append(policy, o)
		case eviction.LimitSetting:
			limit = append(limit, o)
		default:
			ordered = append(ordered, o)
		}
	}
	if len(policy) > 0 && slices.ContainsFunc(ordered, func(o Setting) bool { return o.Name == eviction.DatabasesSetting }) {
		ordered = slices.Insert(ordered, 0, Setting{eviction.PolicySetting, eviction.Policy{}.String()})
	}
	if len(limit) > 0 && limit[0].Value == "" { // restores the node's own limit, which can only prevent evictions
		return slices.Concat(limit, ordered, policy)
	}
	return slices.Concat(ordered, policy, limit)
}

// LookupCounter is a Backend that counts the keyspace hits and misses of the commands that it executes; see command.Lookups.
type LookupCounter interface {
	// TakeLookups returns and resets the counts. If wait is set, it omits none and may block behind a slow command.
	TakeLookups(wait bool) (hits, misses uint64)
}

// collectLookups adds the backend's hits and misses to the server's.
func (s *Server) collectLookups(wait bool) {
	if b, ok := s.options.Backend.(LookupCounter); ok {
		hits, misses := b.TakeLookups(wait)
		s.stats.shards[0].hits.Add(hits)
		s.stats.shards[0].misses.Add(misses)
	}
}

// CONFIG RESETSTAT
func resetStats(c *conn, _ [][]byte, r *command.Reply) {
	reset := func(r *command.Reply) {
		c.server.collectLookups(true)
		c.server.stats.reset()
		c.server.slowlog.resetTotals()
		if e, ok := c.server.options.Backend.(Evicter); ok {
			c.server.stats.evictedBase.Store(e.EvictedKeys())
		}
		r.OK()
	}
	if _, blocks := c.server.options.Backend.(LookupCounter); blocks && c.replyAsync(r, reset) {
		return
	}
	reset(r)
}
