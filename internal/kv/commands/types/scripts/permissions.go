package scripts

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// permissions are a user's permissions as recorded in the log entry, so that all replicas reach the same decision even
// if the user changes later. The encoding is the user name followed by one line of ACL rules per selector. Commands are
// listed individually, either as an allow list or as exceptions to +@all.
type permissions struct {
	user      string
	selectors []selector
}

type selector struct {
	keys     []pattern
	channels []string
	denied   command.DatabaseSet
	all      bool            // if set, commands is a deny list
	commands map[string]bool // by full name
}

type pattern struct {
	text          []byte
	reads, writes bool
}

// cachedPermissions parses encoded permissions. For empty text it returns nil, which allows everything.
func cachedPermissions(text []byte) *permissions {
	if len(text) == 0 {
		return nil
	}
	r, _ := getOrBuild(&programs.rules, text, func(text []byte) (*permissions, error) { return parsePermissions(string(text)), nil })
	return r
}

func parsePermissions(text string) *permissions {
	lines := strings.Split(text, "\n")
	r := &permissions{user: lines[0]}
	for _, line := range lines[1:] {
		s := selector{commands: map[string]bool{}}
		for _, rule := range strings.Fields(line) {
			s.add(rule)
		}
		r.selectors = append(r.selectors, s)
	}
	return r
}

func (s *selector) add(rule string) {
	name := rule[1:]
	switch rule[0] {
	case '~':
		s.keys = append(s.keys, pattern{[]byte(name), true, true})
	case '%':
		s.keys = append(s.keys, pattern{[]byte(rule[3:]), rule[1] == 'R', rule[1] == 'W'})
	case 'd', 'r': // db=1,2 or resetdbs
		s.denied = command.AllDatabases
		for text := range strings.SplitSeq(strings.TrimPrefix(rule, "db="), ",") {
			if n, err := strconv.ParseUint(text, 10, 31); err == nil {
				s.denied &^= command.DatabaseSet(0).With(int(n))
			}
		}
	case '&':
		s.channels = append(s.channels, name)
	case '+', '-':
		s.all = s.all || name == "@all" && rule[0] == '+'
		s.commands[name] = true
	}
}

// The reasons of a command.Denial.
const (
	deniedCommand  = "command"
	deniedKey      = "key"
	deniedChannel  = "channel"
	deniedDatabase = "database"
)

// check reports whether the user may execute the command in a database, and otherwise why not.
func (p *permissions) check(database int, spec *command.Spec, args [][]byte) (d command.Denial, allowed bool) {
	d = command.Denial{Reason: deniedDatabase, Command: spec.FullName}
	if len(p.selectors) == 0 {
		d.Reason = deniedCommand
	}
	for i := range p.selectors {
		s := &p.selectors[i]
		switch denied, at := spec.UsesDatabases(s.denied, database, args); {
		case denied:
			if d.Reason == deniedDatabase && at > 0 {
				d.Object = string(args[at])
			}
		case s.commands[spec.FullName] == s.all:
			if d.Reason == deniedDatabase {
				d.Reason, d.Object = deniedCommand, ""
			}
		default:
			name, ok := s.checkArgs(spec, args)
			if ok {
				return d, true
			}
			if d.Reason, d.Object = deniedKey, string(name); spec.Group == "pubsub" {
				d.Reason = deniedChannel
			}
		}
	}
	return d, false
}

// message returns the error reply for a denial. Scripts can store the text, so older entries report a channel as a key.
func (p *permissions) message(d command.Denial, namesChannels bool) string {
	const prefix = "ERR ACL failure in script: "
	switch {
	case d.Reason == deniedCommand:
		return prefix + "User " + p.user + " has no permissions to run the '" + d.Command + "' command"
	case d.Reason == deniedDatabase:
		return prefix + "No permissions to access database"
	case d.Reason == deniedChannel && namesChannels:
		return prefix + "No permissions to access a channel"
	}
	return prefix + "No permissions to access a key"
}

// mayChange reports whether the user may execute a command that reads and writes the key in its first argument.
func (p *permissions) mayChange(database int, spec *command.Spec, args [][]byte) bool {
	return slices.ContainsFunc(p.selectors, func(s selector) bool {
		denied, _ := spec.UsesDatabases(s.denied, database, args)
		return !denied && s.commands[spec.FullName] != s.all && s.allowsKey(args[1], true, true)
	})
}

// filter removes the keys that the user may not read from the listing at an offset of r.
func (p *permissions) filter(database int, spec *command.Spec, r *command.Reply, from int) {
	filtered := command.Reply{Proto: r.Proto}
	if !filtered.FilteredListing(spec, r.Buf[from:], func(key []byte) bool {
		return slices.ContainsFunc(p.selectors, func(s selector) bool { return !s.denied.Has(database) && s.allowsKey(key, true, false) })
	}) {
		filtered.Null()
	}
	r.Buf = append(r.Buf[:from], filtered.Buf...)
}

// checkArgs reports whether the selector allows the keys or the channel of a command. If not, it returns the first that it
// denies, or nil if the command needs all keys.
func (s *selector) checkArgs(spec *command.Spec, args [][]byte) (denied []byte, ok bool) {
	switch {
	case spec.Group == "pubsub" && len(args) > 1:
		return args[1], s.mayPublish(args[1])
	case spec.Group == "pubsub", spec.Scope == command.Connection:
		return nil, true
	case !spec.HasKeys():
		return nil, s.allowsAllKeys(!spec.IsWrite(), spec.IsWrite())
	}
	for i := range spec.KeySpecs {
		if others := spec.KeySpecs[i].ReadsPatternKeys; others != nil && others(args) && !s.allowsAllKeys(true, false) {
			return nil, false
		}
		flags, first, last, step := spec.KeySpecs[i].Locate(args)
		reads, writes := flags.Permissions()
		for j := first; j <= last; j += step {
			if !s.allowsKey(args[j], reads, writes) {
				return args[j], false
			}
		}
	}
	return nil, true
}

func (s *selector) allowsKey(key []byte, reads, writes bool) bool {
	for _, p := range s.keys {
		if (p.reads || !reads) && (p.writes || !writes) && command.GlobMatch(p.text, key) {
			return true
		}
	}
	return false
}

func (s *selector) allowsAllKeys(reads, writes bool) bool {
	for _, p := range s.keys {
		if (p.reads || !reads) && (p.writes || !writes) && string(p.text) == "*" {
			return true
		}
	}
	return false
}

func (s *selector) mayPublish(channel []byte) bool {
	for _, c := range s.channels {
		if command.GlobMatch([]byte(c), channel) {
			return true
		}
	}
	return false
}
