package access

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// CheckPrefixes is like Check, for a command that reads every key with one of the prefixes, and may also delete them. Each prefix must be
// within one key pattern of the form prefix*.
func (u *User) CheckPrefixes(database int, spec *command.Spec, args [][]byte, prefixes []string, deletes bool) error {
	need := permRead
	if deletes {
		need |= permWrite
	}
	if u.unrestricted || slices.ContainsFunc(u.selectors, func(s selector) bool {
		reason, _ := s.check(database, spec, args)
		return reason == "" && !slices.ContainsFunc(prefixes, func(prefix string) bool { return !s.mayUsePrefix([]byte(prefix), need) })
	}) {
		return nil
	}
	return &Denied{User: u.name, Reason: ReasonKey, Command: spec.FullName, Key: string(args[min(1, len(args)-1)])}
}

func (s *selector) mayUsePrefix(prefix []byte, need permissions) bool {
	return s.allKeys || slices.ContainsFunc(s.patterns, func(p pattern) bool {
		return p.perms&need == need && p.kind == prefixPattern && bytes.HasPrefix(prefix, p.literal)
	})
}
