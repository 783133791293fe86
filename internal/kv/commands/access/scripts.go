package access

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// ScriptPermissions encodes the user's permissions for use in scripts: the user name, followed by one line of rules per
// selector. Commands are listed individually, so that the result does not depend on a version's category assignments.
// It returns nil for an unrestricted user. The caller must not change the result.
func (u *User) ScriptPermissions() []byte {
	if u.unrestricted {
		return nil
	}
	known := u.scriptPermissions.Load()
	if known == nil {
		known = new(u.encodeScriptPermissions())
		u.scriptPermissions.Store(known)
	}
	return *known
}

func (u *User) encodeScriptPermissions() []byte {
	lines := []string{u.name}
	for i := range u.selectors {
		s := &u.selectors[i]
		lines = append(lines, strings.Join(slices.Concat(s.keyRules(), s.channelRules(), s.databases.rules(), s.scriptCommandRules()), " "))
	}
	return []byte(strings.Join(lines, "\n"))
}

// scriptCommandRules returns rules that list either the allowed commands, or +@all and the denied ones, whichever is shorter.
func (s *selector) scriptCommandRules() []string {
	var allowed, denied []string
	for id := range catalog.Commands.NumSpecs() {
		switch spec := catalog.Commands.ByID(id); {
		case spec.Flags&(command.Internal|command.NoScript) != 0 && spec.Name != "wait" && spec.Name != "waitaof":
		case s.has(id):
			allowed = append(allowed, "+"+spec.FullName)
		default:
			denied = append(denied, "-"+spec.FullName)
		}
	}
	if len(denied) < len(allowed) {
		return append([]string{"+@all"}, denied...)
	}
	return allowed
}
