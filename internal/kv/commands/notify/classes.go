package notify

import (
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Classes selects which events are published, and on which channels.
type Classes uint16

// The classes and their letters in the setting.
const (
	generic Classes = 1 << iota // g: commands for any type
	str                         // $
	list                        // l
	set                         // s
	hash                        // h
	zset                        // z
	expired                     // x
	evicted                     // e
	stream                      // t
	module                      // d: JSON documents and Bloom filters
	created                     // n: new keys
	byKey                       // K: publish on the key's channel
	byEvent                     // E: publish on the event's channel
	missed                      // m: key misses; never emitted

	all = generic | str | list | set | hash | zset | expired | evicted | stream | module // A
)

const letters = "g$lshzxetdnKEm"

// classOf returns the event class of a value type.
func classOf(kind store.Kind) Classes {
	return 1 << strings.IndexByte(letters, valuetype.Of(kind).EventClass)
}

// Parse parses a setting such as "KEA". It returns false if it contains an unknown letter.
func Parse(setting string) (c Classes, ok bool) {
	for _, letter := range setting {
		i := strings.IndexRune(letters, letter)
		switch {
		case letter == 'A':
			c |= all
		case i < 0:
			return 0, false
		default:
			c |= 1 << i
		}
	}
	return c, true
}

// String formats the setting exactly as Redis does, because applications compare the strings.
func (c Classes) String() string {
	var b strings.Builder
	if c&all == all {
		// Redis omits "n" when it prints "A", although it still publishes those events.
		b.WriteByte('A')
	}
	for i, letter := range letters {
		if class := Classes(1) << i; c&class != 0 && (c&all != all || class&(all|created) == 0) {
			b.WriteRune(letter)
		}
	}
	return b.String()
}
