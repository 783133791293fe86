package redisimport

import (
	"bytes"
	"iter"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// tempKeyMark follows the name of a collection in its temporary name.
	tempKeyMark = "{importing-"
	// tempKeyTTL is how long a partly written collection is kept.
	tempKeyTTL = 24 * time.Hour
	// elementsPerGroup is how many elements are added in one round trip. A node with tiering may need a cold piece of the collection in
	// memory for each element of a command, so one command adds fewer.
	elementsPerGroup, elementsPerCommand = 10_000, 1000
)

// tempKeyFor returns a temporary name in the same slot as key.
func tempKeyFor(key []byte) []byte {
	for n := int64(0); ; n++ {
		name := append(append(bytes.Clone(key), tempKeyMark...), strconv.AppendInt(nil, n, 10)...)
		if name = append(name, '}'); ring.Slot(name) == ring.Slot(key) {
			return name
		}
	}
}

// isTempKey reports whether a stored name is a result of tempKeyFor.
func isTempKey(name []byte) bool {
	i := bytes.LastIndex(name, []byte(tempKeyMark))
	return i >= 0 && bytes.Equal(name, tempKeyFor(name[:i]))
}

// appendCommands yields groups of commands that append the elements of e to key. *total is the number of elements that
// key already has, and is updated. Each group is idempotent.
func appendCommands(key []byte, e *rdb.Entry, total *int64) iter.Seq[[][][]byte] {
	return func(yield func([][][]byte) bool) {
		g := appendBuilder{key: key, kind: e.Kind, total: *total}
		more := true
		rdb.ReadValue(e.Type, e.Value, func(element rdb.Element) {
			if more = more && (g.count < elementsPerGroup || yield(g.end())); !more {
				return
			}
			g.add(element)
		})
		if more && g.count > 0 {
			yield(g.end())
		}
		*total = g.total
	}
}

// appendBuilder builds one group of commands at a time.
type appendBuilder struct {
	key   []byte
	kind  store.Kind
	total int64 // elements before this group
	count int   // elements in this group

	commands, expiryCommands [][][]byte
}

func (b *appendBuilder) add(e rdb.Element) {
	if b.count%elementsPerCommand == 0 {
		b.commands = append(b.commands, makeArgs(strings.ToUpper(valuetype.Of(b.kind).Commands.Put[0]), b.key))
	}
	b.count++
	name, command := bytes.Clone(e.Name), &b.commands[len(b.commands)-1]
	switch b.kind {
	case store.Hash:
		*command = append(*command, name, bytes.Clone(e.Value))
		if e.ExpireAt != 0 {
			b.expiryCommands = append(b.expiryCommands, makeArgs("HPEXPIREAT", b.key, formatInt(e.ExpireAt), "FIELDS", "1", name))
		}
	case store.SortedSet:
		*command = append(*command, []byte(formatScore(e.Score)), name)
	default:
		*command = append(*command, name)
	}
}

// end returns the current group and starts the next one. For a list, the group first removes any elements that an
// earlier attempt appended.
func (b *appendBuilder) end() [][][]byte {
	var group [][][]byte
	if b.kind == store.List && b.total > 0 {
		group = append(group, makeArgs("LTRIM", b.key, "0", formatInt(b.total-1)))
	} else if b.kind == store.List {
		group = append(group, makeArgs("DEL", b.key))
	}
	group = append(append(group, b.commands...), b.expiryCommands...)
	group = append(group, makeArgs("PEXPIRE", b.key, formatInt(tempKeyTTL.Milliseconds())))
	b.total += int64(b.count)
	b.commands, b.expiryCommands, b.count = nil, nil, 0
	return group
}

// makeArgs builds a command from strings and byte slices.
func makeArgs(parts ...any) [][]byte {
	out := make([][]byte, len(parts))
	for i, p := range parts {
		if text, ok := p.(string); ok {
			out[i] = []byte(text)
		} else {
			out[i] = p.([]byte)
		}
	}
	return out
}

func formatInt(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

func formatScore(s float64) string {
	if math.IsInf(s, 0) {
		return strings.ToLower(strconv.FormatFloat(s, 'g', -1, 64))
	}
	return strconv.FormatFloat(s, 'g', -1, 64)
}
