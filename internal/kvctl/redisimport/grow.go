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
	asideFor = 24 * time.Hour
	// commandElements is how many elements one command adds.
	commandElements = 10_000
)

// tempKeyFor returns a temporary name in the same slot as key.
func asideOf(key []byte) []byte {
	for n := int64(0); ; n++ {
		name := append(append(bytes.Clone(key), "{importing-"...), strconv.AppendInt(nil, n, 10)...)
		if name = append(name, '}'); ring.Slot(name) == ring.Slot(key) {
			return name
		}
	}
}

// appendCommands yields groups of commands that append the elements of e to key. *total is the number of elements that
// key already has, and is updated. Each group is idempotent.
func growth(key []byte, e *rdb.Entry, had *int64) iter.Seq[[][][]byte] {
	return func(yield func([][][]byte) bool) {
		g := grower{key: key, kind: e.Kind, had: *had}
		g.begin()
		goesOn := true
		rdb.ReadValue(e.Type, e.Value, func(element rdb.Element) {
			if goesOn = goesOn && (g.count < commandElements || yield(g.end())); !goesOn {
				return
			}
			g.add(element)
		})
		if goesOn && g.count > 0 {
			yield(g.end())
		}
		*had = g.had
	}
}

// appendBuilder builds one group of commands at a time.
type grower struct {
	key   []byte
	kind  store.Kind
	had   int64 // elements before this group
	count int   // elements in this group

	grow  [][]byte
	times [][][]byte
}

var growCommands = map[store.Kind]string{store.Hash: "HSET", store.List: "RPUSH", store.Set: "SADD", store.SortedSet: "ZADD"}

func (g *grower) begin() {
	g.grow, g.times, g.count = words(growCommands[g.kind], g.key), nil, 0
}

func (g *grower) add(e rdb.Element) {
	g.count++
	name := bytes.Clone(e.Name)
	switch g.kind {
	case store.Hash:
		g.grow = append(g.grow, name, bytes.Clone(e.Value))
		if e.ExpireAt != 0 {
			g.times = append(g.times, words("HPEXPIREAT", g.key, number(e.ExpireAt), "FIELDS", "1", name))
		}
	case store.SortedSet:
		g.grow = append(g.grow, []byte(score(e.Score)), name)
	default:
		g.grow = append(g.grow, name)
	}
}

// end returns the current group and starts the next one. For a list, the group first removes any elements that an
// earlier attempt appended.
func (g *grower) end() [][][]byte {
	var group [][][]byte
	if g.kind == store.List && g.had > 0 {
		group = append(group, words("LTRIM", g.key, "0", number(g.had-1)))
	} else if g.kind == store.List {
		group = append(group, words("DEL", g.key))
	}
	group = append(append(group, g.grow), g.times...)
	group = append(group, words("PEXPIRE", g.key, number(asideFor.Milliseconds())))
	g.had += int64(g.count)
	g.begin()
	return group
}

// makeArgs builds a command from strings and byte slices.
func words(parts ...any) [][]byte {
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

func number(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

func score(s float64) string {
	if math.IsInf(s, 0) {
		return strings.ToLower(strconv.FormatFloat(s, 'g', -1, 64))
	}
	return strconv.FormatFloat(s, 'g', -1, 64)
}
