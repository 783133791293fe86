package access

import (
	"bytes"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// permissions is a set of permissions on a key.
type permissions uint8

const (
	permRead permissions = 1 << iota
	permWrite
)

// requiredPermissions returns the permissions required for a key with the given flags.
func requiredPermissions(f command.KeyFlags) (r permissions) {
	read, write := f.Permissions()
	if read {
		r |= permRead
	}
	if write {
		r |= permWrite
	}
	return r
}

// pattern is a key pattern with the permissions it grants.
type pattern struct {
	text    string
	perms   permissions
	kind    patternKind
	literal []byte // the exact name or the prefix to match
}

type patternKind uint8

// Nearly all patterns are of the first two kinds, which are cheap to match.
const (
	exactPattern  patternKind = iota
	prefixPattern             // a literal followed by *
	globPattern
)

func newPattern(text string, r permissions) pattern {
	p := pattern{text: text, perms: r, kind: globPattern}
	fixed, open := strings.CutSuffix(text, "*")
	switch {
	case strings.ContainsAny(fixed, `*?[\`) || fixed == "": // "*" alone does not match the empty name
	case open:
		p.kind, p.literal = prefixPattern, []byte(fixed)
	default:
		p.kind, p.literal = exactPattern, []byte(fixed)
	}
	return p
}

// rule returns the rule that adds the pattern.
func (p pattern) rule() string {
	switch p.perms {
	case permRead:
		return "%R~" + p.text
	case permWrite:
		return "%W~" + p.text
	}
	return "~" + p.text
}

// maxSteps limits the work of matching one key against one pattern to about 0.3 ms. That is enough for any name of up
// to 64 KiB and a pattern with one inner star. If the limit is exceeded, the key does not match.
const maxSteps = 1 << 17

func (p *pattern) matches(key []byte) bool {
	switch p.kind {
	case exactPattern:
		return bytes.Equal(key, p.literal)
	case prefixPattern:
		return bytes.HasPrefix(key, p.literal)
	}
	return command.GlobMatchWithin([]byte(p.text), key, maxSteps)
}
