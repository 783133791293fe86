package resp

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Not compared: IDs derived from the clock, blocking reads, and fields added after Redis 7.0.
func TestStreamsMatchRedis(t *testing.T) {
	compareReplies(t, *differentialCommands/50, streamNames, func(d *differential) func() []string {
		for i := range 3 {
			d.captureStreamDump(t, 1+i*i*150)
		}
		return (&streamGenerator{generator: d.generator}).command
	})
}

var streamNames = []string{"{x}0", "{x}1", "{x}2"}

// captureStreamDump captures the DUMP payload of a stream with the given number of entries, a deleted entry and a
// consumer group.
func (d *differential) captureStreamDump(t *testing.T, entries int) {
	var lines []byte
	for i := range entries {
		lines = appendCommand(lines, []string{"XADD", "k", fmt.Sprint(i + 1), "f" + strconv.Itoa(i%20/19), strconv.Itoa(i * i * i), "g", ""})
	}
	for _, args := range [][]string{
		{"XGROUP", "CREATE", "k", "g0", "0"}, {"XREADGROUP", "GROUP", "g0", "c1", "COUNT", "7", "STREAMS", "k", ">"}, {"XDEL", "k", "3"},
	} {
		lines = appendCommand(lines, args)
		entries++
	}
	d.theirs.send(string(lines))
	for range entries {
		if _, err := readReply(d.theirs.in, false); err != nil {
			t.Fatal(err)
		}
	}
	d.captureDump(t, "TYPE", "k")
}

// streamGenerator generates random stream commands, most of them valid.
type streamGenerator struct {
	*generator
	last int // approximately the highest ID
}

func (g *streamGenerator) id() string {
	n := strconv.Itoa(g.IntN(g.last + 3))
	return pick(g.generator, n, n, n, n+"-0", n+"-"+strconv.Itoa(g.IntN(4)), n+"-18446744073709551615", "0", "00"+n, "18446744073709551615")
}

func (g *streamGenerator) ids() (all []string) {
	for range 1 + g.IntN(4) {
		all = append(all, g.id())
	}
	return all
}

func (g *streamGenerator) idRange() (args []string) {
	for range 2 {
		args = append(args, pick(g.generator, "-", "+", g.id(), g.id(), "("+g.id(), "(+", "x"))
	}
	return args
}

func (g *streamGenerator) maybe(options ...string) []string {
	if g.IntN(3) == 0 {
		return options
	}
	return nil
}

func (g *streamGenerator) count() string { return strconv.Itoa(g.IntN(12)) }

func (g *streamGenerator) trim() []string {
	return pick(g.generator, []string{"MAXLEN", strconv.Itoa(g.IntN(300))}, []string{"MAXLEN", "=", g.count()}, []string{"MINID", g.id()},
		[]string{"MINID", "="}, []string{"MAXLEN", "-1"}, []string{"MAXLEN", "5", "MINID", "1"}, []string{"MAXLEN", "5", "LIMIT", "3"})
}

func (g *streamGenerator) command() []string {
	k, group, consumer := g.key(), "g"+strconv.Itoa(g.IntN(2)), "c"+strconv.Itoa(g.IntN(3))
	join := func(parts ...[]string) (args []string) {
		for _, p := range parts {
			args = append(args, p...)
		}
		return args
	}
	idle := pick(g.generator, "0", "0", "100000000", "-1", "x")
	args := pick(g.generator,
		g.add, g.add, g.add, g.add, g.add, g.add,
		func() []string { return join([]string{"XDEL", k}, g.ids()) },
		func() []string { return []string{"XLEN", k} },
		func() []string {
			return join([]string{pick(g.generator, "XRANGE", "XREVRANGE"), k}, g.idRange(), g.maybe("COUNT", g.count()))
		},
		func() []string {
			return join([]string{"XREAD"}, g.maybe("COUNT", g.count()), []string{"STREAMS", k, g.key(), g.id(), g.id()})
		},
		func() []string {
			return join([]string{"XREADGROUP", "GROUP", group, consumer}, g.maybe("COUNT", g.count()), g.maybe("NOACK"),
				[]string{"STREAMS", k, pick(g.generator, ">", ">", ">", g.id())})
		},
		func() []string { return join([]string{"XACK", k, group}, g.ids()) },
		func() []string { return []string{"XPENDING", k, group} },
		func() []string {
			return join([]string{"XPENDING", k, group}, g.maybe("IDLE", "0"), g.idRange(), []string{g.count()}, g.maybe(consumer))
		},
		func() []string {
			return join([]string{"XCLAIM", k, group, consumer, idle}, g.ids(), g.maybe("JUSTID"), g.maybe("FORCE"), g.maybe("RETRYCOUNT", g.count()),
				g.maybe("LASTID", g.id()))
		},
		func() []string {
			return join([]string{"XAUTOCLAIM", k, group, consumer, idle, g.id()}, g.maybe("COUNT", g.count()), g.maybe("JUSTID"))
		},
		func() []string {
			return join([]string{"XGROUP", "CREATE", k, group, pick(g.generator, "$", "0", g.id())}, g.maybe("MKSTREAM"),
				g.maybe("ENTRIESREAD", g.count()))
		},
		func() []string {
			return join([]string{"XGROUP", "SETID", k, group, pick(g.generator, "$", "-", g.id())})
		},
		func() []string { return []string{"XINFO", "GROUPS", k} },
		func() []string { return []string{"XINFO", "STREAM", k} },
		func() []string {
			if g.IntN(5) > 0 {
				return []string{"XLEN", k}
			}
			return pick(g.generator, []string{"XGROUP", "DESTROY", k, group}, []string{"XGROUP", "DELCONSUMER", k, group, consumer},
				[]string{"DEL", k},
				[]string{"RENAME", k, g.key()}, []string{"COPY", k, g.key(), "REPLACE"}, []string{
					"RESTORE", k, "0", pick(g.generator, g.dumps...), "REPLACE",
				},
				join([]string{"XTRIM", k}, g.trim()), []string{"XSETID", k, g.id()})
		},
	)()
	if g.IntN(60) == 0 {
		args = args[:1+g.IntN(len(args))]
	}
	return args
}

func (g *streamGenerator) add() []string {
	args := []string{"XADD", g.key()}
	if g.IntN(10) == 0 {
		args = append(args, "NOMKSTREAM")
	}
	if g.IntN(10) == 0 {
		args = append(args, g.trim()...)
	}
	g.last += g.IntN(2)
	n := strconv.Itoa(g.last)
	args = append(args, pick(g.generator, n, n+"-*", n+"-"+strconv.Itoa(g.IntN(300)), n+"-*", "0-0", "x"))
	for range 1 + g.IntN(3) {
		args = append(args, "f"+strconv.Itoa(g.IntN(20)/19), g.value())
	}
	return args
}

// withoutCounts removes the XINFO fields that differ between versions: consumers that received nothing, a group's
// progress in a trimmed stream, and the size of the radix tree.
func withoutCounts(reply string) string { return countFields.ReplaceAllString(reply, "") }

var countFields = regexp.MustCompile(`(consumers|entries-read|lag|radix-tree-keys|radix-tree-nodes)\r\n(:-?\d+|\$-1|_)`)

// Redis restores streams dumped by ringkv, with deep payload validation enabled.
func TestRedisRestoresStreams(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	ours, theirs := dial(t, address), dial(t, startRedis(t))
	theirs.do("CONFIG SET sanitize-dump-payload yes", "+OK\r\n")
	ask := func(c *client, args ...string) string {
		c.send(string(appendCommand(nil, args)))
		reply, err := readReply(c.in, false)
		require.NoError(t, err)
		return reply
	}
	ask(ours, "XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	for i := range 120 {
		value := strings.Repeat("x", []int{0, 1, 63, 64, 126, 127, 4095, 4096, 17_000}[i%9])
		ask(ours, "XADD", "s", fmt.Sprintf("%d-%d", 1+i*i*i*i*i, uint64(i)<<57), "field"+strconv.Itoa(i%8/7), value, "number",
			strconv.Itoa(i*i*i*i-500))
	}
	for _, line := range []string{
		"XREADGROUP GROUP g a COUNT 9 STREAMS s >", "XREADGROUP GROUP g b COUNT 30 STREAMS s >",
		"XACK s g 1-0 2-144115188075855872", "XDEL s 1-0",
	} {
		ask(ours, strings.Fields(line)...)
	}
	_, payload, _ := strings.Cut(ask(ours, "DUMP", "s"), "\r\n")
	require.Equal(t, "+OK\r\n", ask(theirs, "RESTORE", "s", "0", strings.TrimSuffix(payload, "\r\n")))
	for _, line := range []string{"XRANGE s - +", "XPENDING s g", "XREADGROUP GROUP g b STREAMS s 0", "XINFO GROUPS s"} {
		require.Equal(t, withoutCounts(ask(theirs, strings.Fields(line)...)), withoutCounts(ask(ours, strings.Fields(line)...)), line)
	}
}
