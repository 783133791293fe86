package resp

import (
	"strconv"
	"testing"
)

func TestGeoAndHyperLogLogMatchRedis(t *testing.T) {
	names := []string{"{x}places0", "{x}places1", "{x}counter0", "{x}counter1", "{x}counter2", "{x}text"}
	compareReplies(t, *differentialCommands/100, names, func(d *differential) func() []string {
		return geoGenerator{d.generator}.command
	})
}

// geoGenerator generates random geospatial and HyperLogLog commands. Each has at most one mistake: Redis looks up a
// member before parsing all options, so with two mistakes it might report the other one.
type geoGenerator struct{ *generator }

func (g geoGenerator) command() []string {
	if g.IntN(3) == 0 {
		return g.hyperLogLog()
	}
	k := "{x}places" + strconv.Itoa(g.IntN(2))
	if g.IntN(50) == 0 {
		k = g.key()
	}
	member := strconv.Itoa(g.IntN(40))
	return pick(g.generator,
		func() []string {
			args := append([]string{"GEOADD", k}, pick(g.generator, nil, nil, []string{"NX"}, []string{"xx", "CH"}, []string{"XX", "NX"})...)
			for range 1 + g.IntN(5) {
				args = append(append(args, g.point()...), strconv.Itoa(g.IntN(40)))
			}
			return args[:len(args)-g.IntN(2)*g.IntN(2)*g.IntN(2)]
		},
		func() []string { return []string{pick(g.generator, "GEOPOS", "GEOHASH"), k, member, "none"} },
		func() []string { return []string{"GEODIST", k, member, strconv.Itoa(g.IntN(40))} },
		func() []string { return []string{"GEODIST", k, member, strconv.Itoa(g.IntN(40)), g.unit()} },
		func() []string {
			return append(append([]string{"GEOSEARCH", k, "FROMLONLAT"}, g.point()...), g.shape()...)
		},
		func() []string {
			args := append(append([]string{"GEOSEARCHSTORE", "{x}places1", "{x}places0", "FROMLONLAT"}, g.point()...), g.distance(), g.unit())
			return append(append(args[:6], "BYRADIUS"), args[6:]...)
		},
		func() []string {
			return append(append([]string{pick(g.generator, "GEORADIUS", "GEORADIUS_RO"), k}, g.point()...),
				append([]string{g.distance(), g.unit()}, g.outputOptions()...)...)
		},
	)()
}

// point returns coordinates, usually close to the other points.
func (g geoGenerator) point() []string {
	around := pick(g.generator, 1.0, 1.0, 1.0, 170.0)
	text := func(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
	if g.IntN(60) == 0 {
		return pick(g.generator, []string{"181", "0"}, []string{"x", "0"}, []string{"0", "85.06"})
	}
	return []string{text((g.Float64()*2 - 1) * around), text((g.Float64()*2 - 1) * around / 2)}
}

func (g geoGenerator) distance() string { return strconv.Itoa(g.IntN(1 << g.IntN(24))) }

func (g geoGenerator) unit() string {
	if g.IntN(40) == 0 {
		return "inch"
	}
	return pick(g.generator, "m", "KM", "ft", "mi")
}

func (g geoGenerator) shape() []string {
	shape := []string{"BYRADIUS", g.distance(), g.unit()}
	if g.IntN(2) == 0 {
		shape = []string{"BYBOX", g.distance(), g.distance(), g.unit()}
	}
	return append(shape, g.outputOptions()...)
}

func (g geoGenerator) outputOptions() []string {
	args := pick(g.generator, nil, []string{"ASC"}, []string{"DESC"})
	for _, word := range []string{"WITHDIST", "WITHHASH", "WITHCOORD"} {
		if g.IntN(2) == 0 {
			args = append(args, word)
		}
	}
	if g.IntN(3) == 0 {
		args = append(args, "COUNT", pick(g.generator, "1", "5", "0"))
	}
	return args
}

func (g geoGenerator) hyperLogLog() []string {
	k, other := "{x}counter"+strconv.Itoa(g.IntN(3)), "{x}counter"+strconv.Itoa(g.IntN(3))
	if g.IntN(50) == 0 {
		k = "{x}text"
	}
	return pick(g.generator,
		func() []string { return []string{"PFADD", k} },
		func() []string {
			args := []string{"PFADD", k}
			for range g.IntN(1 << g.IntN(9)) {
				args = append(args, strconv.Itoa(g.IntN(1<<g.IntN(20))))
			}
			return args
		},
		func() []string { return []string{"PFCOUNT", k} },
		func() []string { return []string{"PFCOUNT", k, other, "{x}none"} },
		func() []string { return []string{"PFMERGE", k, other} },
		func() []string {
			return []string{"PFDEBUG", pick(g.generator, "ENCODING", "DECODE", "GETREG", "bad"), k}
		},
		func() []string { return []string{pick(g.generator, "DEL", "STRLEN"), k} },
		func() []string { return []string{"SET", "{x}text", "HYLL"} },
	)()
}
