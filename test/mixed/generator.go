package mixed

import (
	"math/rand/v2"
	"slices"
	"strconv"
)

// profile is the operation mix of one key set. Each set omits some features and stresses others, which finds more bugs
// than a uniform mix (Groce et al., "Swarm testing", 2012).
type profile struct {
	keys []int // the indexes of the keys in use
	// Percentages.
	reads, expiry, scripts, multis, watches, pipelines, blocking int
}

func newProfile(random *rand.Rand, documents bool) profile {
	share := func(choices ...int) int { return choices[random.IntN(len(choices))] }
	p := profile{
		reads: share(25, 40, 55), expiry: share(0, 0, 15), scripts: share(0, 25, 60), multis: share(0, 20, 40),
		watches: share(0, 10, 25), pipelines: share(10, 50, 90), blocking: share(0, 30),
	}
	used, types := map[keyType]bool{}, keyTypes[:]
	if !documents {
		types = types[:slices.Index(types, documentKey)]
	}
	for range share(1, 1, 2, 3, 20) {
		used[types[random.IntN(len(types))]] = true
	}
	for i, t := range keyTypes {
		if used[t] {
			p.keys = append(p.keys, i)
		}
	}
	return p
}

// generator generates one random request.
type generator struct {
	set    *KeySet
	client int
	random *rand.Rand
	serial *int

	forRedis7, readsOwnWrites bool
}

func (g *generator) chance(percent int) bool { return g.random.IntN(100) < percent }

func (g *generator) oneOf(commands ...[]string) []string {
	return commands[g.random.IntN(len(commands))]
}

func (g *generator) key() string {
	keys := g.set.profile.keys
	return g.set.names[keys[g.random.IntN(len(keys))]]
}

// sibling returns another key of the same type. The stream has none.
func (g *generator) sibling(key string) string {
	var others []string
	for i, name := range g.set.names {
		if name != key && keyTypes[i] == keyTypes[indexOf(key)] {
			others = append(others, name)
		}
	}
	return others[g.random.IntN(len(others))]
}

func (g *generator) unique() string {
	*g.serial++
	return strconv.Itoa(*g.serial)
}

func (g *generator) value() string { return "v" + g.unique() }

func (g *generator) request() [][]*operation {
	p := &g.set.profile
	if g.chance(p.watches) {
		return g.watchedTransaction()
	}
	pipeline := []*operation{g.operation()}
	if g.chance(p.pipelines) {
		for range 1 + g.random.IntN(3) {
			pipeline = append(pipeline, g.operation())
		}
	}
	if g.readsOwnWrites && g.chance(50) {
		write := g.command(false, false)
		key := write[slices.IndexFunc(write, isKey)]
		pipeline = append(pipeline[:len(pipeline)-1], g.plain(write), g.plain(readAll(keyTypes[indexOf(key)], key)))
	}
	return [][]*operation{pipeline}
}

// watchedTransaction returns two pipelines: WATCH and a read, followed by a MULTI.
func (g *generator) watchedTransaction() [][]*operation {
	command := []string{"WATCH", g.key()}
	if other := g.key(); other != command[1] && g.chance(50) {
		command = append(command, other)
	}
	watch, transaction := g.plain(command), g.transaction()
	transaction.watch = watch
	return [][]*operation{{watch, g.plain(g.read(command[1]))}, {transaction}}
}

func (g *generator) plain(command []string) *operation {
	if command[0] == "MSET" && g.chance(40) && !g.forRedis7 {
		command = append([]string{"MSETEX", "2"}, command[1:]...)
	}
	return &operation{client: g.client, calls: []*call{{commands: [][]string{command}}}}
}

func (g *generator) operation() *operation {
	switch p := &g.set.profile; {
	case g.chance(p.multis):
		return g.transaction()
	case g.chance(p.scripts):
		return &operation{client: g.client, calls: []*call{g.script(g.chance(p.reads))}}
	default:
		return g.plain(g.command(g.chance(p.reads), g.chance(p.blocking)))
	}
}

func (g *generator) transaction() *operation {
	p := &g.set.profile
	o, readOnly := &operation{client: g.client, multi: true}, g.chance(p.reads)
	for range 1 + g.random.IntN(3) {
		read := readOnly || g.chance(25)
		if g.chance(p.scripts / 3) {
			o.calls = append(o.calls, g.script(read))
		} else {
			o.calls = append(o.calls, &call{commands: [][]string{g.command(read, g.chance(p.blocking))}})
		}
	}
	return o
}

// script returns a script that declares all, some or none of its keys, and sometimes a key that it does not use.
func (g *generator) script(readOnly bool) *call {
	c := &call{script: &script{readOnly: readOnly && g.chance(70)}}
	for range 1 + g.random.IntN(3) {
		c.commands = append(c.commands, g.command(readOnly || g.chance(25), false))
	}
	if g.chance(20) {
		c.script.ifExists = g.key()
	}
	declare := []int{100, 50, 50, 0}[g.random.IntN(4)]
	declared := slices.DeleteFunc(c.keys(), func(string) bool { return !g.chance(declare) })
	if len(declared) == 0 && g.chance(70) {
		declared = []string{g.set.names[g.random.IntN(keyCount)]}
	}
	c.script.declared = declared
	return c
}

func (g *generator) command(read, mayBlock bool) []string {
	key := g.key()
	t := keyTypes[indexOf(key)]
	switch {
	case read:
		return g.read(key)
	case t == streamKey:
		return g.writeStream(key, mayBlock)
	case g.chance(g.set.profile.expiry):
		return g.expire(key)
	}
	other := g.sibling(key)
	if g.chance(15) {
		remove := g.oneOf([]string{"DEL", key}, []string{"DEL", key, other}, []string{"UNLINK", key, other})
		return g.oneOf(remove, remove, []string{"RENAME", key, other}, []string{"COPY", key, other, "REPLACE"})
	}
	switch t {
	case stringKey:
		a, b := g.value(), g.value()
		return g.oneOf(
			[]string{"SET", key, a}, []string{"SET", key, a, []string{"NX", "XX", "GET", "KEEPTTL"}[g.random.IntN(4)]},
			[]string{"APPEND", key, a}, []string{"APPEND", key, a}, []string{"GETDEL", key},
			[]string{"MSET", key, a, other, b}, []string{"MSETNX", key, a, other, b})
	case counterKey:
		return []string{"DECRBY", key, "-" + g.unique()}
	case listKey:
		return g.writeList(key, other, mayBlock)
	case documentKey:
		return g.writeDocument(key, other)
	default:
		member := g.member()
		return g.oneOf([]string{"SADD", key, member}, []string{"SADD", key, member}, []string{"SREM", key, member},
			[]string{"SMOVE", key, other, member}, []string{"SUNIONSTORE", key, key, other})
	}
}

func (g *generator) member() string { return string('a' + rune(g.random.IntN(5))) }

// readAll returns the command that reveals the most about a key.
func readAll(t keyType, key string) []string {
	switch t {
	case listKey:
		return []string{"LRANGE", key, "0", "-1"}
	case setKey:
		return []string{"SCARD", key} // the order of SMEMBERS is not defined
	case streamKey:
		return []string{"XRANGE", key, "-", "+"}
	case documentKey:
		return []string{"JSON.GET", key}
	}
	return []string{"GET", key}
}

func (g *generator) read(key string) []string {
	switch t := keyTypes[indexOf(key)]; {
	case g.chance(60):
		return readAll(t, key)
	case t == streamKey:
		return []string{"XLEN", key}
	case t == documentKey:
		return []string{"JSON.MGET", key, g.sibling(key), "."}
	case t == setKey:
		return []string{"SINTERCARD", "2", key, g.sibling(key)}
	case t == listKey || g.chance(20):
		return g.oneOf([]string{"EXISTS", key, g.sibling(key)}, []string{"TOUCH", key, g.sibling(key)})
	}
	return []string{"MGET", key, g.sibling(key)}
}

func (g *generator) expire(key string) []string {
	millis := longTTLMillis
	if g.chance(70) {
		millis = strconv.Itoa(2 + g.random.IntN(60))
	}
	if keyTypes[indexOf(key)] == stringKey && g.chance(50) {
		return []string{"SET", key, g.value(), "PX", millis}
	}
	return g.oneOf([]string{"PEXPIRE", key, millis}, []string{"PEXPIRE", key, millis}, []string{"PERSIST", key})
}

func (g *generator) writeList(key, other string, mayBlock bool) []string {
	switch {
	case g.chance(50):
		return []string{"RPUSH", key, g.value()}
	case mayBlock:
		const timeout = "0.05"
		return g.oneOf([]string{"BLPOP", key, timeout}, []string{"BLPOP", key, other, timeout},
			[]string{"BLMOVE", key, other, "LEFT", "RIGHT", timeout})
	}
	return g.oneOf([]string{"LPOP", key}, []string{"LMOVE", key, other, "LEFT", "RIGHT"})
}

func (g *generator) writeDocument(key, other string) []string {
	a, b := g.unique(), g.unique()
	add, increment := []string{"JSON.ARRAPPEND", key, "$", a}, []string{"JSON.NUMINCRBY", key, "$[*]", a}
	return g.oneOf(add, add, increment, increment, []string{"JSON.DEL", key},
		[]string{"JSON.SET", key, "$", array(a)}, []string{"JSON.MSET", key, "$", array(a), other, "$", array(b)})
}

func (g *generator) writeStream(key string, mayBlock bool) []string {
	add, read := []string{"XADD", key, "1-*", "f", g.value()}, []string{"XREADGROUP", "GROUP", "g", "c", "COUNT", "1"}
	if mayBlock {
		read = append(read, "BLOCK", "50")
	}
	read = append(read, "STREAMS", key, ">")
	return g.oneOf(add, add, read, read,
		[]string{"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"}, []string{"XACK", key, "g", streamID(g.random.IntN(6))})
}
