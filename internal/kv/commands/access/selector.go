package access

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/unicode15"
)

// selector is a set of command, key, channel and database permissions. A request must be allowed entirely by one selector.
type selector struct {
	patterns    []pattern // key patterns; empty if allKeys is set
	allKeys     bool
	channels    []string // channel patterns; empty if allChannels is set
	allChannels bool
	databases   databaseLimit
	// commands holds the rules that follow +@all or -@all, such as "+get", "-config|set" and "+@read". Only the last
	// rule for each name is kept.
	commands    []string
	allCommands bool

	// These fields are derived from commands. allowed is a bit set indexed by spec ID, and firstArgs holds the
	// arguments allowed by rules such as +select|0.
	allowed   []uint64
	firstArgs map[int][]string
}

func (s selector) clone() selector {
	s.patterns, s.channels, s.commands = slices.Clone(s.patterns), slices.Clone(s.channels), slices.Clone(s.commands)
	return s
}

// rules returns the rules that recreate the selector.
func (s *selector) rules() []string {
	channels := s.channelRules()
	if !s.allChannels {
		channels = append([]string{"resetchannels"}, channels...)
	}
	return slices.Concat(s.keyRules(), channels, s.databases.rules(), s.commandRules())
}

func (s *selector) keyRules() []string {
	if s.allKeys {
		return []string{"~*"}
	}
	out := make([]string, len(s.patterns))
	for i, p := range s.patterns {
		out[i] = p.rule()
	}
	return out
}

func (s *selector) channelRules() []string {
	if s.allChannels {
		return []string{"&*"}
	}
	out := make([]string, len(s.channels))
	for i, c := range s.channels {
		out[i] = "&" + c
	}
	return out
}

func (s *selector) commandRules() []string {
	if s.allCommands {
		return append([]string{"+@all"}, s.commands...)
	}
	return append([]string{"-@all"}, s.commands...)
}

// check returns the reason why a command is denied in a database, or "" if it is allowed. It also returns the index of the
// offending argument, or 0 if there is none, as when the command needs all keys.
func (s *selector) check(database int, spec *command.Spec, args [][]byte) (Reason, int) {
	if denied, at := spec.UsesDatabases(s.databases.denied, database, args); denied {
		return ReasonDatabase, at
	}
	if !s.mayRun(spec, args) {
		return ReasonCommand, 0
	}
	if s.allKeys {
		return s.checkChannels(spec, args)
	}
	if spec.Flags&command.Write != 0 && spec.Scope == command.Partitions && !s.mayUseAllKeys(permWrite) {
		return ReasonKey, 0
	}
	for i := range spec.KeySpecs {
		if others := spec.KeySpecs[i].ReadsPatternKeys; others != nil && others(args) && !s.mayUseAllKeys(permRead) {
			return ReasonKey, 0
		}
		flags, first, last, step := spec.KeySpecs[i].Locate(args)
		need := requiredPermissions(flags)
		for j := first; j <= last; j += step {
			if !s.mayUse(args[j], need) {
				return ReasonKey, j
			}
		}
	}
	return s.checkChannels(spec, args)
}

// checkChannels is check for the channels that a command names.
func (s *selector) checkChannels(spec *command.Spec, args [][]byte) (Reason, int) {
	for i, channel := range spec.Channels.Of(args) {
		if !s.mayUseChannel(channel, spec.Channels.Patterns) {
			return ReasonChannel, spec.Channels.First + i
		}
	}
	return "", 0
}

// mayUseChannel reports whether the selector allows a channel or a channel pattern. A pattern must equal one of the
// selector's own.
func (s *selector) mayUseChannel(channel []byte, isPattern bool) bool {
	return s.allChannels || slices.ContainsFunc(s.channels, func(allowed string) bool {
		if isPattern {
			return allowed == string(channel)
		}
		return command.GlobMatchWithin([]byte(allowed), channel, maxSteps)
	})
}

func (s *selector) mayRun(spec *command.Spec, args [][]byte) bool {
	if s.has(spec.ID) {
		return true
	}
	return len(s.firstArgs) > 0 && len(args) > 1 &&
		slices.ContainsFunc(s.firstArgs[spec.ID], func(word string) bool { return unicode15.EqualFold(word, string(args[1])) })
}

func (s *selector) mayUse(key []byte, need permissions) bool {
	if s.allKeys {
		return true
	}
	for i := range s.patterns {
		if p := &s.patterns[i]; p.perms&need == need && p.matches(key) {
			return true
		}
	}
	return false
}

// mayUseAllKeys reports whether the selector grants the permission on every possible key.
func (s *selector) mayUseAllKeys(need permissions) bool {
	return s.allKeys || slices.ContainsFunc(s.patterns, func(p pattern) bool { return p.perms&need != 0 && p.text == "*" })
}

// allowsAll reports whether the selector allows all commands, keys, channels and databases.
func (s *selector) allowsAll() bool {
	for id := range catalog.Commands.NumSpecs() {
		if !s.has(id) {
			return false
		}
	}
	return s.allKeys && s.allChannels && s.databases.denied == 0
}

func (s *selector) has(id int) bool { return s.allowed[id>>6]&(1<<(id&63)) != 0 }

func (s *selector) setAllowed(spec *command.Spec, allowed bool) {
	if allowed {
		s.allowed[spec.ID>>6] |= 1 << (spec.ID & 63)
	} else {
		s.allowed[spec.ID>>6] &^= 1 << (spec.ID & 63)
	}
	delete(s.firstArgs, spec.ID)
	for _, sub := range spec.Subcommands {
		s.setAllowed(sub, allowed)
	}
}

// commandsByCategory maps each category to its commands.
var commandsByCategory = func() map[string][]*command.Spec {
	of := map[string][]*command.Spec{}
	for id := range catalog.Commands.NumSpecs() {
		spec := catalog.Commands.ByID(id)
		for _, category := range spec.Categories() {
			of[category] = append(of[category], spec)
		}
	}
	return of
}()

// singleKey holds the key position of a command that always has exactly one key, and the most permissions it may need.
type singleKey struct {
	index int // 0 for any other command
	need  permissions
}

// singleKeys is indexed by spec ID and provides a fast path for the most common commands. If the fast path does not allow
// a command, selector.check decides.
var singleKeys = func() []singleKey {
	of := make([]singleKey, catalog.Commands.NumSpecs())
	for id := range of {
		spec := catalog.Commands.ByID(id)
		if len(spec.KeySpecs) != 1 || spec.KeySpecs[0].ReadsPatternKeys != nil || spec.Flags&command.Internal != 0 || spec.Name == "move" {
			continue
		}
		if k := spec.KeySpecs[0]; k.Last == 0 && !k.ByCount {
			if k.FlagsFor != nil { // some arguments may need both permissions
				k.Flags |= command.KeyAccess | command.KeyUpdate
			}
			of[id] = singleKey{k.Begin, requiredPermissions(k.Flags)}
		}
	}
	return of
}()

// resolve evaluates the command rules against this version's command table. Unknown names are ignored.
func (s *selector) resolve() {
	s.allowed, s.firstArgs = make([]uint64, catalog.Commands.NumSpecs()/64+1), nil
	if s.allCommands {
		for i := range s.allowed {
			s.allowed[i] = ^uint64(0)
		}
	}
	for _, rule := range s.commands {
		allow, name := rule[0] == '+', rule[1:]
		if name[0] == '@' {
			for _, spec := range commandsByCategory[name] {
				s.setAllowed(spec, allow)
			}
			continue
		}
		container, sub, isSub := strings.Cut(name, "|")
		spec := catalog.Commands.Lookup([]byte(container))
		switch {
		case spec == nil:
		case !isSub:
			s.setAllowed(spec, allow)
		case len(spec.Subcommands) > 0:
			if spec = spec.Subcommand([]byte(sub)); spec != nil {
				s.setAllowed(spec, allow)
			}
		default:
			if s.firstArgs == nil {
				s.firstArgs = map[int][]string{}
			}
			s.firstArgs[spec.ID] = append(s.firstArgs[spec.ID], sub)
		}
	}
}
