package resp

import (
	"slices"
	"strconv"
	"strings"
)

// collectionGenerator generates random commands on hashes, lists, sets and sorted sets, most of them valid. Each type
// has its own keys, but a command occasionally gets a key of another type. All keys are in one slot, so that SORT can
// read the keys that its patterns match.
type collectionGenerator struct{ *generator }

// collectionNames lists the keys that may hold any type. There are also sorted sets with equal scores; see
// sortedSetKey.
var collectionNames = []string{
	"{x}hash0", "{x}hash1", "{x}hash2", "{x}list0", "{x}list1", "{x}list2", "{x}set0", "{x}set1", "{x}set2",
	"{x}scores0", "{x}scores1", "{x}scores2", "{x}text", "{x}",
}

func (g collectionGenerator) command() []string {
	if g.IntN(8) == 0 {
		return g.generator.command()
	}
	if g.IntN(300) == 0 {
		return g.blocking()
	}
	args := pick(g.generator, g.hash, g.list, g.set, g.sortedSet, g.general)()
	switch n := g.IntN(60); { // too many or too few arguments
	case strings.HasSuffix(args[0], "SCAN"): // must remain a full scan
	case n == 0:
		args = args[:1+g.IntN(len(args))]
	case n == 1:
		args = append(args, g.value())
	}
	if g.IntN(4) == 0 {
		args[0] = strings.ToLower(args[0])
	}
	return args
}

// keyOf usually returns a key of the given type.
func (g collectionGenerator) keyOf(kind string) string {
	if g.IntN(30) == 0 {
		return g.key()
	}
	return "{x}" + kind + strconv.Itoa(g.IntN(3))
}

func (g collectionGenerator) keysOf(kind string) (keys []string) {
	for range 1 + g.IntN(4) {
		keys = append(keys, g.keyOf(kind))
	}
	return keys
}

// withCount prefixes keys with their count, which is occasionally wrong.
func (g collectionGenerator) withCount(keys []string) []string {
	n := strconv.Itoa(len(keys))
	if g.IntN(25) == 0 {
		n = pick(g.generator, "0", "-1", "x", "1", "2", "9223372036854775807")
	}
	return append([]string{n}, keys...)
}

// element returns an element that is usually short and often repeated. No two elements are equal up to a zero byte,
// because SORT ALPHA would order those arbitrarily.
func (g collectionGenerator) element() string {
	switch g.IntN(25) {
	case 0:
		return strings.ReplaceAll(g.value(), "\x00", "0")
	case 1:
		return strings.ReplaceAll(g.integer(), "\x00", "0")
	case 2:
		return strings.Repeat("long", g.IntN(1+g.IntN(400)))
	case 3:
		return pick(g.generator, "", "\xff\xfe\x00\r\n", "two words", "A", "a")
	}
	return strconv.Itoa(g.IntN(1 + g.IntN(400)))
}

// elements returns a few elements, or occasionally enough to exceed the compact encodings.
func (g collectionGenerator) elements() (all []string) {
	n := 1 + g.IntN(4)
	if g.IntN(15) == 0 {
		n = g.IntN(200)
	}
	for range n {
		all = append(all, g.element())
	}
	return all
}

// count returns a count argument.
func (g collectionGenerator) count() string {
	return pick(g.generator, "0", "1", "2", "3", "10", "1000", "-1", "-3", "x", strconv.Itoa(g.IntN(100)))
}

// position returns an index into a collection.
func (g collectionGenerator) position() string {
	if g.IntN(20) == 0 {
		return g.integer()
	}
	return g.smallIndex()
}

// smallIndex returns an index that fits in 32 bits, because some Redis commands truncate larger ones.
func (g collectionGenerator) smallIndex() string {
	return strconv.Itoa(g.IntN(1+g.IntN(200)) * pick(g.generator, 1, -1))
}

// maybe returns a random subset of options.
func (g collectionGenerator) maybe(options ...[]string) (chosen []string) {
	for _, o := range options {
		if g.IntN(3) == 0 {
			chosen = append(chosen, o...)
		}
	}
	if g.IntN(40) == 0 {
		chosen = append(chosen, pick(g.generator, "bad", "WITHSCORES", "COUNT", ""))
	}
	return chosen
}

// general returns a command for keys of any type, or a full scan of a collection. Partial scans are avoided because
// each server chooses where to stop.
func (g collectionGenerator) general() []string {
	k := g.key()
	return pick(g.generator,
		func() []string { return []string{pick(g.generator, "TYPE", "EXISTS", "PERSIST", "TTL"), k} },
		func() []string { return []string{pick(g.generator, "DEL", "UNLINK"), k} },
		func() []string { return []string{"OBJECT", "ENCODING", k} },
		func() []string { return append([]string{"COPY", k, g.key()}, g.copyOptions()...) },
		func() []string { return []string{"RENAME", k, g.key()} },
		func() []string { return []string{"EXPIRE", k, "10000"} },
		func() []string { return []string{"SET", "{x}text", g.element()} },
		func() []string { return []string{"DUMP", k} },
		func() []string { return []string{"RESTORE", k, "0", g.dump(), "REPLACE"} },
		func() []string {
			return append([]string{"RESTORE", k, g.restoreTTL(), g.dump()}, g.restoreOptions()...)
		},
		func() []string {
			scan, kind := "HSCAN", "hash"
			switch g.IntN(3) {
			case 0:
				scan, kind = "SSCAN", "set"
			case 1:
				scan, kind = "ZSCAN", "scores"
			}
			return append([]string{scan, g.keyOf(kind), pick(g.generator, "0", "0", "0", "0", "x", "-"), "COUNT", "10000"},
				g.maybe([]string{"MATCH", pick(g.generator, "*", "1*", "?", "[^2]*", "")},
					[]string{"COUNT", pick(g.generator, "10000", "10000", "0", "x")})...)
		},
		g.sort,
	)()
}

// sort returns a SORT command. It avoids cases that Redis orders arbitrarily: equal alphabetic weights, and LIMIT
// without an order. Stored results are sorted with ALPHA; see allowedDifferences for numbers.
func (g collectionGenerator) sort() []string {
	name := pick(g.generator, "SORT", "SORT", "SORT_RO")
	args := []string{name, g.keyOf(pick(g.generator, "list", "set", "scores"))}
	var by, store []string
	switch g.IntN(6) {
	case 0:
		by = []string{"BY", pick(g.generator, "nosort", "{x}hash*->1", "{x}nowhere*->", "{x}text*")}
	case 1:
		by = []string{"BY", "{x}hash0" + pick(g.generator, "->*", "*->1", "->1")}
	}
	if g.IntN(2) == 0 && (by == nil || !strings.Contains(by[1], "*")) {
		args = append(args, "ALPHA")
		if name == "SORT" && g.IntN(2) == 0 {
			store = []string{"STORE", g.keyOf("list")}
		}
	}
	args = append(args, by...)
	if by == nil {
		args = append(args, g.maybe([]string{"LIMIT", g.position(), g.count()})...)
	}
	args = append(args, g.maybe([]string{pick(g.generator, "DESC", "asc")}, []string{"GET", "#"},
		[]string{"GET", pick(g.generator, "{x}hash*->1", "{x}hash0->*", "{x}text*", "{x}none*")})...)
	return append(args, store...)
}

// unordered reports whether the elements of the reply may be in any order.
func unordered(args []string) bool {
	switch strings.ToUpper(args[0]) {
	case "KEYS", "SCAN", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SSCAN", "HKEYS", "HVALS", "HGETALL", "HSCAN", "ZSCAN":
		return true
	case "SORT", "SORT_RO":
		i := slices.Index(args, "BY")
		return i > 0 && i+1 < len(args) && !strings.Contains(args[i+1], "*")
	}
	return false
}
