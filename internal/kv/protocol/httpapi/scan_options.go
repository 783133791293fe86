package httpapi

import (
	"net/url"
	"time"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
)

// scanOptions filter a scan and bound its duration. The node that serves the request applies them, so the other nodes
// need not support them. The zero value returns every key.
type scanOptions struct {
	pattern  []byte     // a glob pattern; empty matches every key
	only     *kvv1.Type // nil matches every type
	deadline time.Time  // when to end the page; zero means no deadline
}

// scanOptionsOf parses the parameters match, type and within.
func scanOptionsOf(query url.Values) (o scanOptions, _ error) {
	if o.pattern = []byte(query.Get("match")); len(o.pattern) > MaxKeyBytes {
		return o, invalid("match is %d bytes long: the limit is %d", len(o.pattern), MaxKeyBytes)
	}
	if v := query.Get("type"); v != "" {
		t := valuetype.ByJSONName(v)
		if t == nil {
			return o, invalid("type is %q: use %s", v, valuetype.JSONNames(valuetype.All()))
		}
		o.only = new(kvv1.Type(t.Kind))
	}
	if v := query.Get("within"); v != "" {
		d, err := time.ParseDuration(v)
		if err != nil || d <= 0 {
			return o, invalid("within is %q: use a positive duration such as 500ms", v)
		}
		o.deadline = time.Now().Add(d)
	}
	return o, nil
}

// excludes reports whether the filters reject a key.
func (o scanOptions) excludes(k operations.ScannedKey) bool {
	if o.only != nil && kvv1.Type(k.Item.Type) != *o.only {
		return true
	}
	// As in SCAN, a single * also matches the empty key, which GlobMatch does not.
	return len(o.pattern) > 0 && string(o.pattern) != "*" && !command.GlobMatch(o.pattern, userKey(k.Key))
}

// expired reports whether the page must end.
func (o scanOptions) expired() bool { return !o.deadline.IsZero() && !time.Now().Before(o.deadline) }

// literalPrefix returns the prefix that all keys matching a glob pattern share. Partitions filter by prefix themselves,
// which avoids sending the other keys over the network.
func literalPrefix(pattern []byte) (prefix []byte) {
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '*' || c == '?' || c == '[':
			return prefix
		case c == '\\' && i+1 < len(pattern):
			i++
		}
		prefix = append(prefix, pattern[i])
	}
	return prefix
}
