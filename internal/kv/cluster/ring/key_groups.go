package ring

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A key group rule, such as "bull:*:", makes the matching start of a key in database 0 act as its hash tag. The stored name of such a
// key holds the resulting slot, so that only code that turns a client's name into a stored one needs the rules:
//
//	+----------------+------------+------+------+
//	| databasePrefix | groupedTag | slot | name |   big endian
//	+----------------+------------+------+------+
//	        7              1          2
const (
	groupedTag         = 0xfe // takes the place of the database number
	groupedPrefixBytes = len(databasePrefix) + 3
)

// Limits on the rules of a layout.
const (
	MaxKeyGroups      = 64
	MaxKeyGroupLength = 128 // characters
)

// A Layout with rules is groupsMarker followed by the sorted rules, each with a line feed after it. It thus stays comparable.
const groupsMarker = "Groups\n"

// Grouped returns the layout that is like Spread, with the given key group rules in any order.
func Grouped(rules ...string) (Layout, error) {
	rules = slices.Compact(slices.Sorted(slices.Values(rules)))
	if len(rules) == 0 {
		return Spread, nil
	}
	if len(rules) > MaxKeyGroups {
		return Spread, fmt.Errorf("there are %d key group rules, and the limit is %d: combine them with *", len(rules), MaxKeyGroups)
	}
	for _, rule := range rules {
		if err := checkRule(rule); err != nil {
			return Spread, fmt.Errorf("key group rule %q %w", rule, err)
		}
	}
	return Layout(groupsMarker + strings.Join(rules, "\n") + "\n"), nil
}

func checkRule(rule string) error {
	switch {
	case rule == "":
		return errors.New(`is empty: give the start that related keys share, such as "bull:*:"`)
	case utf8.RuneCountInString(rule) > MaxKeyGroupLength:
		return fmt.Errorf("is too long: the limit is %d characters", MaxKeyGroupLength)
	case !utf8.ValidString(rule) || strings.ContainsFunc(rule, unicode.IsControl):
		return errors.New("has a control character or is not UTF-8: put * in place of that segment")
	case strings.Contains(rule, "**"):
		return errors.New(`has "**": a rule matches only the start of a key, and each * is one segment, as in "app:*:*:"`)
	case strings.ContainsAny(rule, "{}"):
		return errors.New("has a brace: keys with a hash tag stay together without a rule")
	}
	return nil
}

// HasKeyGroups reports whether the layout has key group rules.
func (l Layout) HasKeyGroups() bool {
	return len(l) > len(groupsMarker) && l[:len(groupsMarker)] == groupsMarker
}

// KeyGroups returns the sorted key group rules.
func (l Layout) KeyGroups() []string {
	if !l.HasKeyGroups() {
		return nil
	}
	return strings.Split(string(l[len(groupsMarker):len(l)-1]), "\n")
}

// WithoutKeyGroups returns Spread or Whole. That layout gives key prefixes and patterns their stored form; see WithoutGroup.
func (l Layout) WithoutKeyGroups() Layout {
	if l.HasKeyGroups() {
		return Spread
	}
	return l
}

// Group returns the start of a client's key name that acts as its hash tag. That is the longest match of any rule. It is empty if no rule
// matches, or if the key has a hash tag of its own.
func (l Layout) Group(name []byte) []byte {
	if !l.HasKeyGroups() {
		return nil
	}
	longest := 0
	for rules := string(l[len(groupsMarker):]); rules != ""; {
		var rule string
		rule, rules, _ = strings.Cut(rules, "\n")
		longest = max(longest, match(rule, name))
	}
	if longest == 0 || HasTag(name) {
		return nil
	}
	return name[:longest]
}

// match returns the length of the start of name that a rule matches, or 0. A * extends to the character that follows it in the rule. At the
// end of a rule, it extends to the next colon or to the end of the name.
func match(rule string, name []byte) (n int) {
	for i := range len(rule) {
		switch {
		case rule[i] != '*':
			if n == len(name) || name[n] != rule[i] {
				return 0
			}
			n++
		case i+1 == len(rule):
			segment, _, _ := bytes.Cut(name[n:], []byte(":"))
			n += len(segment)
		default:
			separator, _ := utf8.DecodeRuneInString(rule[i+1:])
			length := bytes.IndexRune(name[n:], separator)
			if length < 0 {
				return 0
			}
			n += length
		}
	}
	return n
}

// IsGrouped reports whether a stored key is in a key group.
func IsGrouped(stored []byte) bool {
	return len(stored) >= groupedPrefixBytes && stored[len(databasePrefix)] == groupedTag && HasDatabasePrefix(stored)
}

// WithoutGroup returns the name that a stored key would have without key group rules. It can be compared with a stored prefix.
func WithoutGroup(stored []byte) []byte {
	if IsGrouped(stored) {
		return stored[groupedPrefixBytes:]
	}
	return stored
}

func appendGroupedPrefix(dst, group []byte) []byte {
	slot := slotOfTag(group)
	return append(append(dst, databasePrefix...), groupedTag, byte(slot>>8), byte(slot))
}
