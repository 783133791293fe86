package compat

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// commandGenerator generates random commands on a few keys. It avoids commands whose replies may legitimately
// differ between Redis and ringkv, and prefers those whose loss or duplication is visible later. internal/kv/protocol/resp
// compares all commands and their options.
type commandGenerator struct {
	*rand.Rand
	tag string // hash tag of all keys; if empty, each key has its own
}

// expiryBase is far in the future, so that no key expires during the comparison.
const expiryBase = 4_000_000_000

// keyNames lists four string keys, followed by two keys of each other type.
var keyNames = []string{"a", "b", "c", "d", "hash1", "hash2", "list1", "list2", "set1", "set2", "scores1", "scores2"}

func (c *commandGenerator) keys() (all []string) {
	for _, name := range keyNames {
		all = append(all, c.named(name))
	}
	return all
}

func (c *commandGenerator) named(name string) string { return name + "{" + cmp.Or(c.tag, name) + "}" }

// key returns a key that usually holds a string.
func (c *commandGenerator) key() string { return c.named(keyNames[c.IntN(4)]) }

func (c *commandGenerator) collectionKey(kind string) string {
	if c.IntN(16) == 0 {
		return pick(c, c.keys()...)
	}
	return c.named(kind + pick(c, "1", "2"))
}

func pick[T any](c *commandGenerator, from ...T) T { return from[c.IntN(len(from))] }

func (c *commandGenerator) value() string {
	switch c.IntN(4) {
	case 0:
		b := make([]byte, c.IntN(30))
		for i := range b {
			b[i] = byte(c.Uint32())
		}
		return string(b)
	case 1:
		return strings.Repeat("ab", c.IntN(200))
	}
	return c.number()
}

func (c *commandGenerator) number() string { return strconv.Itoa(c.IntN(2000) - 1000) }

func (c *commandGenerator) small() string { return strconv.Itoa(c.IntN(60) - 20) }

// element returns a member of a small set, so that elements recur.
func (c *commandGenerator) element() string { return strconv.Itoa(c.IntN(elementCount)) }

const elementCount = 8

// next returns a single command or a transaction.
func (c *commandGenerator) next() [][]string {
	if c.IntN(12) > 0 {
		return [][]string{c.command()}
	}
	all := [][]string{{"MULTI"}}
	for range 1 + c.IntN(4) {
		all = append(all, c.command())
	}
	return append(all, []string{"EXEC"})
}

func (c *commandGenerator) command() []string {
	if c.IntN(2) == 0 {
		return c.collectionCommand()
	}
	k, other := c.key(), c.key()
	expireAt := strconv.Itoa(expiryBase + c.IntN(1000))
	return pick(c,
		func() []string { return []string{pick(c, "INCR", "DECR", "GETDEL", "PERSIST", "STRLEN"), k} },
		func() []string { return []string{pick(c, "INCR", "DECR", "GET", "EXPIRETIME", "TYPE"), k} },
		func() []string { return []string{pick(c, "APPEND", "GETSET", "SETNX", "SET"), k, c.value()} },
		func() []string { return []string{"SET", k, c.value(), pick(c, "NX", "XX"), "GET"} },
		func() []string { return []string{"SET", k, c.value(), pick(c, "KEEPTTL", "GET")} },
		func() []string { return []string{"SET", k, c.number(), "EXAT", expireAt} },
		func() []string { return []string{pick(c, "INCRBY", "DECRBY"), k, c.number()} },
		func() []string {
			return []string{"INCRBYFLOAT", k, fmt.Sprintf("%d.%d", c.IntN(100)-50, c.IntN(1000))}
		},
		func() []string { return []string{"EXPIREAT", k, expireAt, pick(c, "NX", "XX", "GT", "LT")} },
		func() []string { return []string{"GETEX", k, "EXAT", expireAt} },
		func() []string { return []string{"SETRANGE", k, strconv.Itoa(c.IntN(40)), c.value()} },
		func() []string { return []string{"GETRANGE", k, c.small(), c.small()} },
		func() []string { return []string{"SETBIT", k, strconv.Itoa(c.IntN(300)), pick(c, "0", "1")} },
		func() []string { return []string{"BITCOUNT", k} },
		func() []string {
			return []string{"BITFIELD", k, "OVERFLOW", pick(c, "WRAP", "SAT", "FAIL"), "INCRBY", "i13", strconv.Itoa(c.IntN(60)), c.number()}
		},
		func() []string { return []string{"BITOP", pick(c, "AND", "OR", "XOR"), k, other, c.key()} },
		func() []string { return []string{pick(c, "DEL", "UNLINK", "EXISTS", "MGET"), k, other} },
		func() []string { return []string{pick(c, "MSET", "MSETNX"), k, c.value(), other, c.value()} },
		func() []string { return []string{pick(c, "RENAME", "RENAMENX", "COPY"), k, other} },
		func() []string { return []string{"COPY", k, other, "REPLACE"} },
		func() []string { return []string{"LCS", k, other, "LEN"} },
		func() []string { return []string{"SET", k, c.value(), "EX", "none"} },
		func() []string { return []string{"GET"} },
	)()
}

// collectionCommand returns a hash, list, set or sorted set command. It avoids commands with unordered replies.
func (c *commandGenerator) collectionCommand() []string {
	hash, list, set, scores, e := c.collectionKey("hash"), c.collectionKey("list"), c.collectionKey("set"),
		c.collectionKey("scores"), c.element()
	list2, set2, scores2, side := c.collectionKey("list"), c.collectionKey("set"), c.collectionKey("scores"), pick(c, "LEFT", "RIGHT")
	return pick(c,
		func() []string { return []string{"HSET", hash, e, c.value(), c.element(), c.value()} },
		func() []string { return []string{"HINCRBY", hash, e, c.number()} },
		func() []string { return []string{pick(c, "HGET", "HDEL", "HEXISTS", "HSTRLEN"), hash, e} },
		func() []string { return []string{pick(c, "LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), list, e, c.value()} },
		func() []string { return []string{pick(c, "LPOP", "RPOP"), list, "2"} },
		func() []string { return []string{"LMOVE", list, list2, side, pick(c, "LEFT", "RIGHT")} },
		func() []string { return []string{"LINSERT", list, pick(c, "BEFORE", "AFTER"), e, c.value()} },
		func() []string { return []string{"LREM", list, pick(c, "1", "0", "-1"), e} },
		func() []string { return []string{pick(c, "LRANGE", "LTRIM"), list, c.small(), c.small()} },
		func() []string { return []string{"LSET", list, c.small(), c.value()} },
		func() []string { return []string{pick(c, "SADD", "SADD", "SREM", "SMISMEMBER"), set, e, c.element()} },
		func() []string { return []string{"SMOVE", set, set2, e} },
		func() []string {
			return []string{pick(c, "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), set, set2, c.collectionKey("set")}
		},
		func() []string { return []string{"ZADD", scores, c.number(), e, c.number(), c.element()} },
		func() []string { return []string{"ZADD", scores, pick(c, "NX", "XX", "GT", "LT"), c.number(), e} },
		func() []string { return []string{"ZINCRBY", scores, c.number(), e} },
		func() []string { return []string{pick(c, "ZSCORE", "ZRANK", "ZREVRANK", "ZREM"), scores, e} },
		func() []string { return []string{pick(c, "ZPOPMIN", "ZPOPMAX"), scores, "2"} },
		func() []string { return []string{"ZRANGE", scores, c.small(), c.small(), "WITHSCORES"} },
		func() []string { return []string{"ZRANGESTORE", scores, scores2, "0", "3", "REV"} },
		func() []string { return []string{pick(c, "ZUNIONSTORE", "ZINTERSTORE"), scores, "2", scores2, set} },
		func() []string { return []string{"SORT", set, "ALPHA", pick(c, "ASC", "DESC"), "STORE", list} },
		func() []string {
			return []string{pick(c, "RENAME", "RENAMENX", "COPY", "DEL"), hash, c.collectionKey("hash")}
		},
		// Blocking commands return immediately if an element is available.
		func() []string { return []string{pick(c, "BLPOP", "BRPOP"), list, list2, "0.001"} },
		func() []string { return []string{"BLMOVE", list, list2, side, "LEFT", "0.001"} },
		func() []string { return []string{"BLMPOP", "0.001", "2", list, list2, side, "COUNT", "3"} },
		func() []string { return []string{"BZPOPMIN", scores, scores2, "0.001"} },
	)()
}

// stateQuery returns a transaction that reads everything the generated commands can change.
func (c *commandGenerator) stateQuery() [][]string {
	all := [][]string{{"MULTI"}, append([]string{"MGET"}, c.keys()...)}
	fields := make([]string, elementCount)
	for i := range fields {
		fields[i] = strconv.Itoa(i)
	}
	for _, k := range c.keys() {
		all = append(all, []string{"EXPIRETIME", k}, []string{"TYPE", k}, append([]string{"HMGET", k}, fields...),
			[]string{"LRANGE", k, "0", "-1"}, append([]string{"SMISMEMBER", k}, fields...), []string{"ZRANGE", k, "0", "-1", "WITHSCORES"})
	}
	return append(all, []string{"EXEC"})
}
