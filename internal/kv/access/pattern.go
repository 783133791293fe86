package access

import (
	"bytes"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/command"
)

// rights is a set of permissions on a key.
type rights uint8

const (
	reads rights = 1 << iota
	writes
)

// needs returns the permissions required for a key with the given flags.
func needs(f command.KeyFlags) (r rights) {
	read, write := f.Needs()
	if read {
		r |= reads
	}
	if write {
		r |= writes
	}
	return r
}

// pattern is a key pattern with the permissions it grants.
type pattern struct {
	text   string
	rights rights
	kind   patternKind
	fixed  []byte // the exact name or the prefix to match
}

type patternKind uint8

// Nearly all patterns are of the first two kinds, which are cheap to match.
const (
	wholeName patternKind = iota
	beginning             // a literal followed by *
	glob
)

func newPattern(text string, r rights) pattern {
	p := pattern{text: text, rights: r, kind: glob}
	fixed, open := strings.CutSuffix(text, "*")
	switch {
	case strings.ContainsAny(fixed, `*?[\`) || fixed == "": // "*" alone does not match the empty name
	case open:
		p.kind, p.fixed = beginning, []byte(fixed)
	default:
		p.kind, p.fixed = wholeName, []byte(fixed)
	}
	return p
}

// rule returns the rule that adds the pattern.
func (p pattern) rule() string {
	switch p.rights {
	case reads:
		return "%R~" + p.text
	case writes:
		return "%W~" + p.text
	}
	return "~" + p.text
}

// maxSteps limits the work of matching one key against one pattern to about 0.3 ms. That is enough for any name of up
// to 64 KiB and a pattern with one inner star. If the limit is exceeded, the key does not match.
const maxSteps = 1 << 17

func (p *pattern) matches(key []byte) bool {
	switch p.kind {
	case wholeName:
		return bytes.Equal(key, p.fixed)
	case beginning:
		return bytes.HasPrefix(key, p.fixed)
	}
	return command.GlobMatchWithin([]byte(p.text), key, maxSteps)
}
