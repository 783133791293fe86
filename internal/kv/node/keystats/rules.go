package keystats

import (
	"bytes"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// maxRuleSegments limits the depth of a proposed rule.
const maxRuleSegments = 5

// ruleFor returns the narrowest key group rule that keeps the keys of some calls together, or "" if they share no segment, or if one is
// placed already. Only the first segment is literal, so that the rule also fits the next queue or user.
func ruleFor(calls ...*command.Call) string {
	var shared [][]byte
	var first []byte
	shortest, differ := 0, false
	for _, c := range calls {
		seen := 0
		c.Spec.AnyKey(c.Args, func(key []byte) bool {
			segments := bytes.SplitN(key, prefixSeparator, maxRuleSegments+1)
			switch {
			case isPlaced(key):
				shared, first = nil, key
			case first == nil:
				shared, first, shortest = segments[:min(len(segments), maxRuleSegments)], key, len(segments)
			default:
				shared, shortest, differ = commonStart(shared, segments), min(shortest, len(segments)), differ || !bytes.Equal(key, first)
			}
			seen++
			return len(shared) == 0 || seen == maxKeysPerCall
		})
	}
	if !differ && len(shared) == shortest && shortest > 0 { // a script with one declared key probably uses its siblings
		shared = shared[:shortest-1]
	}
	if len(shared) == 0 || !isPlainWord(shared[0]) || shortest == 1 {
		return ""
	}
	rule := string(shared[0]) + ":" + strings.Repeat("*:", len(shared)-1)
	if len(shared) == shortest { // a key ends there
		rule = strings.TrimSuffix(rule, ":")
	}
	return rule
}

func commonStart(a, b [][]byte) [][]byte {
	n := 0
	for n < min(len(a), len(b)) && bytes.Equal(a[n], b[n]) {
		n++
	}
	return a[:n]
}

// isPlainWord reports whether a segment can stand in a rule, and needs no escaping where that is shown.
func isPlainWord(segment []byte) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./"
	return len(segment) > 0 && len(segment) <= ring.MaxKeyGroupLength/2 && len(bytes.Trim(segment, allowed)) == 0
}
