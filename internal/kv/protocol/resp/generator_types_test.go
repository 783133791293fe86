package resp

import (
	"strconv"
)

func (g collectionGenerator) hash() []string {
	k := g.keyOf("hash")
	return pick(g.generator,
		func() []string { return append([]string{pick(g.generator, "HSET", "HSET", "HMSET"), k}, g.fields()...) },
		func() []string { return append([]string{"HSET", k}, g.fields()...) },
		func() []string { return []string{"HSETNX", k, g.element(), g.element()} },
		func() []string { return []string{pick(g.generator, "HGET", "HEXISTS", "HSTRLEN"), k, g.element()} },
		func() []string { return append([]string{pick(g.generator, "HMGET", "HDEL"), k}, g.elements()...) },
		func() []string { return []string{pick(g.generator, "HGETALL", "HKEYS", "HVALS", "HLEN"), k} },
		func() []string { return []string{"HINCRBY", k, g.element(), g.integer()} },
		func() []string { return []string{"HINCRBYFLOAT", k, g.element(), g.float()} },
		func() []string { return []string{"HRANDFIELD", k} },
		func() []string {
			return append([]string{"HRANDFIELD", k, g.count()}, g.maybe([]string{"WITHVALUES"})...)
		},
		g.fieldExpiry,
		g.newerHash,
	)()
}

func (g collectionGenerator) fields() (all []string) {
	for _, name := range g.elements() {
		all = append(all, name, g.element())
	}
	return all
}

// fieldExpiry returns a hash field expiry command, added in Redis 7.4.
func (g collectionGenerator) fieldExpiry() []string {
	names := g.elements()
	fields := append([]string{"FIELDS"}, g.withCount(names)...)
	if g.IntN(20) == 0 {
		fields[0] = "bad"
	}
	args := pick(g.generator,
		func() []string { return []string{"HEXPIRE", g.keyOf("hash"), g.seconds()} },
		func() []string { return []string{"HPEXPIRE", g.keyOf("hash"), g.millis()} },
		func() []string { return []string{"HEXPIREAT", g.keyOf("hash"), g.atSeconds()} },
		func() []string { return []string{"HPEXPIREAT", g.keyOf("hash"), g.atMillis()} },
		func() []string {
			return []string{pick(g.generator, "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST"), g.keyOf("hash")}
		},
	)()
	if len(args) == 3 {
		args = append(args, g.maybe([]string{pick(g.generator, "NX", "XX", "gt", "LT")})...)
	}
	return append(args, fields...)
}

// newerHash returns a hash command added in Redis 8.0.
func (g collectionGenerator) newerHash() []string {
	k, names := g.keyOf("hash"), g.elements()
	return pick(g.generator,
		func() []string { return append([]string{"HGETDEL", k, "FIELDS"}, g.withCount(names)...) },
		func() []string {
			return append(append([]string{"HGETEX", k}, g.maybe(g.expiry())...), append([]string{"FIELDS"}, g.withCount(names)...)...)
		},
		func() []string {
			args := append([]string{"HSETEX", k}, g.maybe([]string{pick(g.generator, "FNX", "fxx")}, g.expiry())...)
			args = append(args, "FIELDS", g.withCount(names)[0])
			for _, name := range names {
				args = append(args, name, g.element())
			}
			return args
		},
	)()
}

func (g collectionGenerator) list() []string {
	k := g.keyOf("list")
	return pick(g.generator,
		func() []string {
			return append([]string{pick(g.generator, "LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), k}, g.elements()...)
		},
		func() []string { return append([]string{pick(g.generator, "LPUSH", "RPUSH"), k}, g.elements()...) },
		func() []string { return []string{pick(g.generator, "LPOP", "RPOP", "LLEN"), k} },
		func() []string { return []string{pick(g.generator, "LPOP", "RPOP"), k, g.count()} },
		func() []string { return []string{"LRANGE", k, g.position(), g.position()} },
		func() []string { return []string{"LRANGE", k, "0", "-1"} },
		func() []string { return []string{"LINDEX", k, g.position()} },
		func() []string { return []string{"LSET", k, g.smallIndex(), g.element()} },
		func() []string { return []string{"LREM", k, g.position(), g.element()} },
		func() []string {
			return []string{"LINSERT", k, pick(g.generator, "BEFORE", "after", "BEFORE", "AFTER", "bad"), g.element(), g.element()}
		},
		func() []string { return []string{"LTRIM", k, strconv.Itoa(g.IntN(4)), g.position()} },
		func() []string {
			return append([]string{"LPOS", k, g.element()},
				g.maybe([]string{"RANK", g.smallIndex()}, []string{"COUNT", g.count()}, []string{"MAXLEN", g.count()})...)
		},
		func() []string { return []string{"RPOPLPUSH", k, g.keyOf("list")} },
		func() []string { return []string{"LMOVE", k, g.keyOf("list"), g.side(), g.side()} },
		func() []string {
			return append(append([]string{"LMPOP"}, g.withCount(g.keysOf("list"))...),
				append([]string{g.side()}, g.maybe([]string{"COUNT", g.count()})...)...)
		},
	)()
}

func (g collectionGenerator) side() string {
	return pick(g.generator, "LEFT", "RIGHT", "left", "RIGHT", "LEFT", "right", "LEFT", "up")
}

func (g collectionGenerator) set() []string {
	k := g.keyOf("set")
	return pick(g.generator,
		func() []string { return append([]string{"SADD", k}, g.elements()...) },
		func() []string { return append([]string{"SADD", k}, g.elements()...) },
		func() []string { return append([]string{pick(g.generator, "SREM", "SMISMEMBER"), k}, g.elements()...) },
		func() []string { return []string{"SISMEMBER", k, g.element()} },
		func() []string { return []string{pick(g.generator, "SMEMBERS", "SCARD", "SRANDMEMBER", "SPOP"), k} },
		func() []string { return []string{pick(g.generator, "SRANDMEMBER", "SPOP"), k, g.count()} },
		func() []string { return []string{"SMOVE", k, g.keyOf("set"), g.element()} },
		func() []string {
			return append([]string{pick(g.generator, "SINTER", "SUNION", "SDIFF"), k}, g.keysOf("set")...)
		},
		func() []string {
			return append([]string{pick(g.generator, "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), k}, g.keysOf("set")...)
		},
		func() []string {
			return append(append([]string{"SINTERCARD"}, g.withCount(g.keysOf("set"))...), g.maybe([]string{"LIMIT", g.count()})...)
		},
	)()
}

// sortedSetKey returns a sorted set key. If byName is set, all scores in the set are equal, as lexicographic ranges
// require.
func (g collectionGenerator) sortedSetKey(byName bool) string {
	if byName {
		return "{x}names" + strconv.Itoa(g.IntN(3))
	}
	return g.keyOf("scores")
}

func (g collectionGenerator) score() string {
	if g.IntN(6) == 0 {
		return g.float()
	}
	return strconv.Itoa(g.IntN(40) - 10)
}

func (g collectionGenerator) bound() string {
	return pick(g.generator, "", "", "(") + pick(g.generator, "-inf", "+inf", g.score(), g.score(), g.score())
}

func (g collectionGenerator) nameBound() string {
	return pick(g.generator, "-", "+", "["+g.element(), "("+g.element(), "["+g.element(), "("+g.element(), g.element())
}

func (g collectionGenerator) limit() []string { return []string{"LIMIT", g.position(), g.count()} }

var withScores = []string{"WITHSCORES"}

func (g collectionGenerator) sortedSet() []string {
	k := g.keyOf("scores")
	return pick(g.generator,
		g.zadd, g.zadd,
		func() []string { return append([]string{pick(g.generator, "ZREM", "ZMSCORE"), k}, g.elements()...) },
		func() []string { return []string{"ZINCRBY", k, g.score(), g.element()} },
		func() []string { return []string{pick(g.generator, "ZSCORE", "ZRANK", "ZREVRANK"), k, g.element()} },
		func() []string { return []string{pick(g.generator, "ZRANK", "ZREVRANK"), k, g.element(), "WITHSCORE"} },
		func() []string { return []string{pick(g.generator, "ZCARD", "ZRANDMEMBER", "ZPOPMIN", "ZPOPMAX"), k} },
		func() []string { return []string{pick(g.generator, "ZPOPMIN", "ZPOPMAX"), k, g.count()} },
		func() []string { return append([]string{"ZRANDMEMBER", k, g.count()}, g.maybe(withScores)...) },
		func() []string {
			return []string{pick(g.generator, "ZCOUNT", "ZREMRANGEBYSCORE"), k, g.bound(), g.bound()}
		},
		func() []string {
			return []string{pick(g.generator, "ZLEXCOUNT", "ZREMRANGEBYLEX"), g.sortedSetKey(true), g.nameBound(), g.nameBound()}
		},
		func() []string { return []string{"ZREMRANGEBYRANK", k, g.position(), g.position()} },
		g.ranges, g.ranges, g.ranges,
		g.combined, g.combined,
		func() []string {
			return append(append([]string{"ZMPOP"}, g.withCount(g.keysOf("scores"))...),
				append([]string{pick(g.generator, "MIN", "max", "MAX", "bad")}, g.maybe([]string{"COUNT", g.count()})...)...)
		},
	)()
}

// zadd returns a ZADD command.
func (g collectionGenerator) zadd() []string {
	if g.IntN(4) == 0 {
		args := []string{"ZADD", g.sortedSetKey(true)}
		for _, name := range g.elements() {
			args = append(args, "0", name)
		}
		return args
	}
	args := append([]string{"ZADD", g.sortedSetKey(false)},
		g.maybe([]string{pick(g.generator, "NX", "xx")}, []string{pick(g.generator, "GT", "LT")}, []string{"CH"})...)
	if g.IntN(8) == 0 {
		args = append(args, "INCR")
	}
	for _, name := range g.elements() {
		args = append(args, g.score(), name)
	}
	return args
}

func (g collectionGenerator) ranges() []string {
	byScore, byName := []string{g.bound(), g.bound()}, []string{g.nameBound(), g.nameBound()}
	byRank := []string{g.position(), g.position()}
	form := g.IntN(3)
	between, by := [][]string{byRank, byScore, byName}[form], [][]string{nil, {"BYSCORE"}, {"BYLEX"}}[form]
	k := g.sortedSetKey(form == 2)
	return pick(g.generator,
		func() []string { // the older commands have a name for each form and direction
			args := append([]string{pick(g.generator, "ZRANGE", "ZREVRANGE") + []string{"", "BYSCORE", "BYLEX"}[form], k}, between...)
			if form != 2 {
				args = append(args, g.maybe(withScores)...)
			}
			if form != 0 {
				args = append(args, g.maybe(g.limit())...)
			}
			return args
		},
		func() []string {
			return append(append(append([]string{"ZRANGE", k}, between...), by...), g.maybe([]string{"REV"}, g.limit(), withScores)...)
		},
		func() []string {
			to := g.sortedSetKey(form == 2)
			return append(append(append([]string{"ZRANGESTORE", to, k}, between...), by...), g.maybe([]string{"REV"}, g.limit())...)
		},
	)()
}

// combined returns a union, intersection or difference, whose inputs may include plain sets.
func (g collectionGenerator) combined() []string {
	keys := g.keysOf("scores")
	if g.IntN(4) == 0 {
		keys = append(keys, g.keyOf("set"))
	}
	options := func() (o []string) {
		if g.IntN(3) == 0 {
			o = append(o, "WEIGHTS")
			for range keys {
				o = append(o, g.score())
			}
		}
		return append(o, g.maybe([]string{"AGGREGATE", pick(g.generator, "SUM", "MIN", "max", "bad")})...)
	}
	return pick(g.generator,
		func() []string {
			return append(append([]string{pick(g.generator, "ZUNION", "ZINTER"), g.withCount(keys)[0]}, append(keys, options()...)...),
				g.maybe(withScores)...)
		},
		func() []string {
			return append(append([]string{pick(g.generator, "ZUNIONSTORE", "ZINTERSTORE"), g.keyOf("scores")}, g.withCount(keys)...), options()...)
		},
		func() []string {
			return append(append([]string{"ZDIFF"}, g.withCount(keys)...), g.maybe(withScores)...)
		},
		func() []string { return append([]string{"ZDIFFSTORE", g.keyOf("scores")}, g.withCount(keys)...) },
		func() []string {
			return append(append([]string{"ZINTERCARD"}, g.withCount(keys)...), g.maybe([]string{"LIMIT", g.count()})...)
		},
	)()
}

// blocking returns a blocking command with a short timeout.
func (g collectionGenerator) blocking() []string {
	timeout := pick(g.generator, "0.001", "0.001", "0.001", "0.001", "-1", "x", "")
	return pick(g.generator,
		func() []string {
			return append(append([]string{pick(g.generator, "BLPOP", "BRPOP")}, g.keysOf("list")...), timeout)
		},
		func() []string {
			return append(append([]string{pick(g.generator, "BZPOPMIN", "BZPOPMAX")}, g.keysOf("scores")...), timeout)
		},
		func() []string { return []string{"BRPOPLPUSH", g.keyOf("list"), g.keyOf("list"), timeout} },
		func() []string {
			return []string{"BLMOVE", g.keyOf("list"), g.keyOf("list"), g.side(), g.side(), timeout}
		},
		func() []string {
			return append(append([]string{"BLMPOP", timeout}, g.withCount(g.keysOf("list"))...), g.side())
		},
		func() []string {
			return append(append([]string{"BZMPOP", timeout}, g.withCount(g.keysOf("scores"))...), pick(g.generator, "MIN", "max", "bad"))
		},
	)()
}
