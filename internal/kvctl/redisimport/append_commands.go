package redisimport

import (
	"bytes"
	"iter"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

const (
	// tempKeyTTL is how long a partly written collection is kept.
	tempKeyTTL = 24 * time.Hour
	// elementsPerCommand is how many elements one command adds.
	elementsPerCommand = 10_000
)

// tempKeyFor returns a temporary name in the same slot as key.
func tempKeyFor(key []byte) []byte {
	for n := int64(0); ; n++ {
		name := append(append(bytes.Clone(key), "{importing-"...), strconv.AppendInt(nil, n, 10)...)
		if name = append(name, '}'); ring.Slot(name) == ring.Slot(key) {
			return name
		}
	}
}

// appendCommands yields groups of commands that append the elements of e to key. *total is the number of elements that
// key already has, and is updated. Each group is idempotent.
func appendCommands(key []byte, e *rdb.Entry, total *int64) iter.Seq[[][][]byte] {
	return func(yield func([][][]byte) bool) {
		g := appendBuilder{key: key, kind: e.Kind, total: *total}
		g.begin()
		more := true
		rdb.ReadValue(e.Type, e.Value, func(element rdb.Element) {
			if more = more && (g.count < elementsPerCommand || yield(g.end())); !more {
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

	command        [][]byte
	expiryCommands [][][]byte
}

var appendCommandNames = map[store.Kind]string{store.Hash: "HSET", store.List: "RPUSH", store.Set: "SADD", store.SortedSet: "ZADD"}

func (g *appendBuilder) begin() {
	g.command, g.expiryCommands, g.count = makeArgs(appendCommandNames[g.kind], g.key), nil, 0
}

func (g *appendBuilder) add(e rdb.Element) {
	g.count++
	name := bytes.Clone(e.Name)
	switch g.kind {
	case store.Hash:
		g.command = append(g.command, name, bytes.Clone(e.Value))
		if e.ExpireAt != 0 {
			g.expiryCommands = append(g.expiryCommands, makeArgs("HPEXPIREAT", g.key, formatInt(e.ExpireAt), "FIELDS", "1", name))
		}
	case store.SortedSet:
		g.command = append(g.command, []byte(formatScore(e.Score)), name)
	default:
		g.command = append(g.command, name)
	}
}

// end returns the current group and starts the next one. For a list, the group first removes any elements that an
// earlier attempt appended.
func (g *appendBuilder) end() [][][]byte {
	var group [][][]byte
	if g.kind == store.List && g.total > 0 {
		group = append(group, makeArgs("LTRIM", g.key, "0", formatInt(g.total-1)))
	} else if g.kind == store.List {
		group = append(group, makeArgs("DEL", g.key))
	}
	group = append(append(group, g.command), g.expiryCommands...)
	group = append(group, makeArgs("PEXPIRE", g.key, formatInt(tempKeyTTL.Milliseconds())))
	g.total += int64(g.count)
	g.begin()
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
