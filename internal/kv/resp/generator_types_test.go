package resp

import (
	"strconv"
)

func (g collections) hash() []string {
	k := g.of("hash")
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
			return append([]string{"HRANDFIELD", k, g.times()}, g.some([]string{"WITHVALUES"})...)
		},
		g.fieldExpiry,
		g.newerHash,
	)()
}

func (g collections) fields() (all []string) {
	for _, name := range g.elements() {
		all = append(all, name, g.element())
	}
	return all
}

// fieldExpiry returns a hash field expiry command, added in Redis 7.4.
func (g collections) fieldExpiry() []string {
	names := g.elements()
	fields := append([]string{"FIELDS"}, g.counted(names)...)
	if g.IntN(20) == 0 {
		fields[0] = "bad"
	}
	args := pick(g.generator,
		func() []string { return []string{"HEXPIRE", g.of("hash"), g.seconds()} },
		func() []string { return []string{"HPEXPIRE", g.of("hash"), g.millis()} },
		func() []string { return []string{"HEXPIREAT", g.of("hash"), g.atSeconds()} },
		func() []string { return []string{"HPEXPIREAT", g.of("hash"), g.atMillis()} },
		func() []string {
			return []string{pick(g.generator, "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "HPERSIST"), g.of("hash")}
		},
	)()
	if len(args) == 3 {
		args = append(args, g.some([]string{pick(g.generator, "NX", "XX", "gt", "LT")})...)
	}
	return append(args, fields...)
}

// newerHash returns a hash command added in Redis 8.0.
func (g collections) newerHash() []string {
	k, names := g.of("hash"), g.elements()
	return pick(g.generator,
		func() []string { return append([]string{"HGETDEL", k, "FIELDS"}, g.counted(names)...) },
		func() []string {
			return append(append([]string{"HGETEX", k}, g.some(g.expiry())...), append([]string{"FIELDS"}, g.counted(names)...)...)
		},
		func() []string {
			args := append([]string{"HSETEX", k}, g.some([]string{pick(g.generator, "FNX", "fxx")}, g.expiry())...)
			args = append(args, "FIELDS", g.counted(names)[0])
			for _, name := range names {
				args = append(args, name, g.element())
			}
			return args
		},
	)()
}

func (g collections) list() []string {
	k := g.of("list")
	return pick(g.generator,
		func() []string {
			return append([]string{pick(g.generator, "LPUSH", "RPUSH", "LPUSHX", "RPUSHX"), k}, g.elements()...)
		},
		func() []string { return append([]string{pick(g.generator, "LPUSH", "RPUSH"), k}, g.elements()...) },
		func() []string { return []string{pick(g.generator, "LPOP", "RPOP", "LLEN"), k} },
		func() []string { return []string{pick(g.generator, "LPOP", "RPOP"), k, g.times()} },
		func() []string { return []string{"LRANGE", k, g.place(), g.place()} },
		func() []string { return []string{"LRANGE", k, "0", "-1"} },
		func() []string { return []string{"LINDEX", k, g.place()} },
		func() []string { return []string{"LSET", k, g.near(), g.element()} },
		func() []string { return []string{"LREM", k, g.place(), g.element()} },
		func() []string {
			return []string{"LINSERT", k, pick(g.generator, "BEFORE", "after", "BEFORE", "AFTER", "bad"), g.element(), g.element()}
		},
		func() []string { return []string{"LTRIM", k, strconv.Itoa(g.IntN(4)), g.place()} },
		func() []string {
			return append([]string{"LPOS", k, g.element()}, g.some([]string{"RANK", g.near()}, []string{"COUNT", g.times()}, []string{"MAXLEN", g.times()})...)
		},
		func() []string { return []string{"RPOPLPUSH", k, g.of("list")} },
		func() []string { return []string{"LMOVE", k, g.of("list"), g.side(), g.side()} },
		func() []string {
			return append(append([]string{"LMPOP"}, g.counted(g.several("list"))...), append([]string{g.side()}, g.some([]string{"COUNT", g.times()})...)...)
		},
	)()
}

func (g collections) side() string {
	return pick(g.generator, "LEFT", "RIGHT", "left", "RIGHT", "LEFT", "right", "LEFT", "up")
}

func (g collections) set() []string {
	k := g.of("set")
	return pick(g.generator,
		func() []string { return append([]string{"SADD", k}, g.elements()...) },
		func() []string { return append([]string{"SADD", k}, g.elements()...) },
		func() []string { return append([]string{pick(g.generator, "SREM", "SMISMEMBER"), k}, g.elements()...) },
		func() []string { return []string{"SISMEMBER", k, g.element()} },
		func() []string { return []string{pick(g.generator, "SMEMBERS", "SCARD", "SRANDMEMBER", "SPOP"), k} },
		func() []string { return []string{pick(g.generator, "SRANDMEMBER", "SPOP"), k, g.times()} },
		func() []string { return []string{"SMOVE", k, g.of("set"), g.element()} },
		func() []string {
			return append([]string{pick(g.generator, "SINTER", "SUNION", "SDIFF"), k}, g.several("set")...)
		},
		func() []string {
			return append([]string{pick(g.generator, "SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), k}, g.several("set")...)
		},
		func() []string {
			return append(append([]string{"SINTERCARD"}, g.counted(g.several("set"))...), g.some([]string{"LIMIT", g.times()})...)
		},
	)()
}

// sortedSetKey returns a sorted set key. If byName is set, all scores in the set are equal, as lexicographic ranges
// require.
func (g collections) scored(byName bool) string {
	if byName {
		return "{x}names" + strconv.Itoa(g.IntN(3))
	}
	return g.of("scores")
}

func (g collections) score() string {
	if g.IntN(6) == 0 {
		return g.float()
	}
	return strconv.Itoa(g.IntN(40) - 10)
}

func (g collections) bound() string {
	return pick(g.generator, "", "", "(") + pick(g.generator, "-inf", "+inf", g.score(), g.score(), g.score())
}

func (g collections) nameBound() string {
	return pick(g.generator, "-", "+", "["+g.element(), "("+g.element(), "["+g.element(), "("+g.element(), g.element())
}

func (g collections) limit() []string { return []string{"LIMIT", g.place(), g.times()} }

var withScores = []string{"WITHSCORES"}

func (g collections) sortedSet() []string {
	k := g.of("scores")
	return pick(g.generator,
		g.scores, g.scores,
		func() []string { return append([]string{pick(g.generator, "ZREM", "ZMSCORE"), k}, g.elements()...) },
		func() []string { return []string{"ZINCRBY", k, g.score(), g.element()} },
		func() []string { return []string{pick(g.generator, "ZSCORE", "ZRANK", "ZREVRANK"), k, g.element()} },
		func() []string { return []string{pick(g.generator, "ZRANK", "ZREVRANK"), k, g.element(), "WITHSCORE"} },
		func() []string { return []string{pick(g.generator, "ZCARD", "ZRANDMEMBER", "ZPOPMIN", "ZPOPMAX"), k} },
		func() []string { return []string{pick(g.generator, "ZPOPMIN", "ZPOPMAX"), k, g.times()} },
		func() []string { return append([]string{"ZRANDMEMBER", k, g.times()}, g.some(withScores)...) },
		func() []string {
			return []string{pick(g.generator, "ZCOUNT", "ZREMRANGEBYSCORE"), k, g.bound(), g.bound()}
		},
		func() []string {
			return []string{pick(g.generator, "ZLEXCOUNT", "ZREMRANGEBYLEX"), g.scored(true), g.nameBound(), g.nameBound()}
		},
		func() []string { return []string{"ZREMRANGEBYRANK", k, g.place(), g.place()} },
		g.ranges, g.ranges, g.ranges,
		g.combined, g.combined,
		func() []string {
			return append(append([]string{"ZMPOP"}, g.counted(g.several("scores"))...), append([]string{pick(g.generator, "MIN", "max", "MAX", "bad")}, g.some([]string{"COUNT", g.times()})...)...)
		},
	)()
}

// zadd returns a ZADD command.
func (g collections) scores() []string {
	if g.IntN(4) == 0 {
		args := []string{"ZADD", g.scored(true)}
		for _, name := range g.elements() {
			args = append(args, "0", name)
		}
		return args
	}
	args := append([]string{"ZADD", g.scored(false)}, g.some([]string{pick(g.generator, "NX", "xx")}, []string{pick(g.generator, "GT", "LT")}, []string{"CH"})...)
	if g.IntN(8) == 0 {
		args = append(args, "INCR")
	}
	for _, name := range g.elements() {
		args = append(args, g.score(), name)
	}
	return args
}

func (g collections) ranges() []string {
	byScore, byName := []string{g.bound(), g.bound()}, []string{g.nameBound(), g.nameBound()}
	byRank := []string{g.place(), g.place()}
	form := g.IntN(3)
	between, by := [][]string{byRank, byScore, byName}[form], [][]string{nil, {"BYSCORE"}, {"BYLEX"}}[form]
	k := g.scored(form == 2)
	return pick(g.generator,
		func() []string { // the older commands have a name for each form and direction
			args := append([]string{pick(g.generator, "ZRANGE", "ZREVRANGE") + []string{"", "BYSCORE", "BYLEX"}[form], k}, between...)
			if form != 2 {
				args = append(args, g.some(withScores)...)
			}
			if form != 0 {
				args = append(args, g.some(g.limit())...)
			}
			return args
		},
		func() []string {
			return append(append(append([]string{"ZRANGE", k}, between...), by...), g.some([]string{"REV"}, g.limit(), withScores)...)
		},
		func() []string {
			to := g.scored(form == 2)
			return append(append(append([]string{"ZRANGESTORE", to, k}, between...), by...), g.some([]string{"REV"}, g.limit())...)
		},
	)()
}

// combined returns a union, intersection or difference, whose inputs may include plain sets.
func (g collections) combined() []string {
	keys := g.several("scores")
	if g.IntN(4) == 0 {
		keys = append(keys, g.of("set"))
	}
	options := func() (o []string) {
		if g.IntN(3) == 0 {
			o = append(o, "WEIGHTS")
			for range keys {
				o = append(o, g.score())
			}
		}
		return append(o, g.some([]string{"AGGREGATE", pick(g.generator, "SUM", "MIN", "max", "bad")})...)
	}
	return pick(g.generator,
		func() []string {
			return append(append([]string{pick(g.generator, "ZUNION", "ZINTER"), g.counted(keys)[0]}, append(keys, options()...)...), g.some(withScores)...)
		},
		func() []string {
			return append(append([]string{pick(g.generator, "ZUNIONSTORE", "ZINTERSTORE"), g.of("scores")}, g.counted(keys)...), options()...)
		},
		func() []string { return append(append([]string{"ZDIFF"}, g.counted(keys)...), g.some(withScores)...) },
		func() []string { return append([]string{"ZDIFFSTORE", g.of("scores")}, g.counted(keys)...) },
		func() []string {
			return append(append([]string{"ZINTERCARD"}, g.counted(keys)...), g.some([]string{"LIMIT", g.times()})...)
		},
	)()
}

// blocking returns a blocking command with a short timeout.
func (g collections) waiting() []string {
	timeout := pick(g.generator, "0.001", "0.001", "0.001", "0.001", "-1", "x", "")
	return pick(g.generator,
		func() []string {
			return append(append([]string{pick(g.generator, "BLPOP", "BRPOP")}, g.several("list")...), timeout)
		},
		func() []string {
			return append(append([]string{pick(g.generator, "BZPOPMIN", "BZPOPMAX")}, g.several("scores")...), timeout)
		},
		func() []string { return []string{"BRPOPLPUSH", g.of("list"), g.of("list"), timeout} },
		func() []string { return []string{"BLMOVE", g.of("list"), g.of("list"), g.side(), g.side(), timeout} },
		func() []string {
			return append(append([]string{"BLMPOP", timeout}, g.counted(g.several("list"))...), g.side())
		},
		func() []string {
			return append(append([]string{"BZMPOP", timeout}, g.counted(g.several("scores"))...), pick(g.generator, "MIN", "max", "bad"))
		},
	)()
}
