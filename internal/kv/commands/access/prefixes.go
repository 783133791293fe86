package access

import (
	"regexp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// CheckPrefixes is like Check, for a command that reads every key with one of the prefixes, and may also delete them. Each prefix must be
// within one key pattern that ends in *.
func (u *User) CheckPrefixes(database int, spec *command.Spec, args [][]byte, prefixes []string, deletes bool) error {
	mayUse := func(s *selector, prefix string) bool {
		return s.mayUsePrefix([]byte(prefix), permRead) && (!deletes || s.mayUsePrefix([]byte(prefix), permWrite))
	}
	if u.unrestricted || slices.ContainsFunc(u.selectors, func(s selector) bool {
		reason, _ := s.check(database, spec, args)
		return reason == "" && !slices.ContainsFunc(prefixes, func(prefix string) bool { return !mayUse(&s, prefix) })
	}) {
		return nil
	}
	return &Denied{User: u.name, Reason: ReasonKey, Command: spec.FullName, Key: string(args[min(1, len(args)-1)])}
}

// openEnded matches the patterns that end in a wildcard star, and so match every extension of a name that they match. It leaves out those
// with a character class, which may contain the star.
var openEnded = regexp.MustCompile(`^(\\.|[^\\[])*\*$`)

// mayUsePrefix reports whether the selector grants one permission on every key with a prefix.
func (s *selector) mayUsePrefix(prefix []byte, need permissions) bool {
	return s.mayUseAllKeys(need) || slices.ContainsFunc(s.patterns, func(p pattern) bool {
		return p.perms&need != 0 && p.matches(prefix) && (p.kind == prefixPattern || openEnded.MatchString(p.text))
	})
}
