package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestPopsAcrossPartitionsReplyAsInOnePartition(t *testing.T) {
	t.Parallel()
	s, single := startCluster(t, 1, 4, 1)[0], catalogtest.NewContext()
	keys := strings.NewReplacer("$a", keyOf(3, 4), "$b", keyOf(0, 4), "$c", keyOf(1, 4), "$s", keyOf(2, 4))
	for _, proto := range []uint8{2, 3} {
		for _, line := range []string{
			"SET $s v", "RPUSH $b 1 2 3 4 5", "RPUSH $c 6", "LMPOP 3 $a $b $c LEFT", "LMPOP 3 $a $b $s RIGHT COUNT 2", "LMPOP 2 $s $b LEFT",
			"LMPOP 2 $a $b UP", "LMPOP 3 $b $b $c RIGHT COUNT 9223372036854775807", "LMPOP 2 $b $c LEFT COUNT 2", "LMPOP 2 $b $c LEFT",
			"ZADD $b 1 m 1 n 2.5 o inf p inf q", "ZMPOP 2 $a $b MIN", "ZMPOP 3 $a $b $s MAX COUNT 2", "ZMPOP 2 $s $b MAX",
			"ZMPOP 2 $a $b MIN COUNT 0", "ZMPOP 2 $a $b MIN COUNT 9223372036854775807", "ZMPOP 2 $a $b MIN", "EXISTS $b $c",
		} {
			line = keys.Replace(line)
			want, got := catalogtest.Call(t, line), catalogtest.Call(t, line)
			want.Out.Proto, got.Out.Proto = proto, proto
			want.Run(single)
			require.Equal(t, string(want.Out.Buf), s.submit(got), "%s in RESP%d", line, proto)
		}
	}
}

// A group read checks all its streams before it reads any.
func TestFailingGroupReadAcrossPartitionsHasNoEffect(t *testing.T) {
	t.Parallel()
	s, single := startCluster(t, 1, 4, 1)[0], catalogtest.NewContext()
	keys := strings.NewReplacer("$a", keyOf(3, 4), "$b", keyOf(0, 4), "$c", keyOf(1, 4), "$s", keyOf(2, 4))
	inOnePartition := func(line string) string {
		c := catalogtest.Call(t, line)
		c.Run(single)
		return string(c.Out.Buf)
	}
	compare := func(line string) {
		line = keys.Replace(line)
		require.Equal(t, inOnePartition(line), s.do(strings.Fields(line)...), line)
	}
	for _, line := range []string{
		"SET $s v", "XGROUP CREATE $a g 0 MKSTREAM", "XGROUP CREATE $b g 0 MKSTREAM", "XADD $a 1 f v", "XADD $b 1 f v",
	} {
		compare(line)
	}
	for _, streams := range []string{"$a $c > >", "$c $a > >", "$a $s > >", "$a $b > x", "$a $b > $", "$a $b $c > > >"} {
		for _, option := range []string{"", "NOACK", "BLOCK 0"} {
			line := keys.Replace("XREADGROUP GROUP g c " + option + " STREAMS " + streams)
			compare(line)
			want := inOnePartition(line)
			require.Equal(t, "*1\r\n"+want, s.exec(nil, line), line)
			if option != "BLOCK 0" {
				require.Contains(t, repliesOf(s.startPipeline(true, line, line, line, line)), flattenReply(want), line)
			}
			compare("XINFO GROUPS $a")
			compare("XINFO GROUPS $b")
		}
	}
	for _, line := range []string{
		"XREADGROUP GROUP g c STREAMS $a $b > >", "XREADGROUP GROUP g c STREAMS $a $b > >", "XREADGROUP GROUP g c STREAMS $b $a 0 0",
		"XINFO GROUPS $a", "XINFO GROUPS $b",
		"RPUSH $c 1 2", "BLPOP $s $c 0", "BLMPOP 0 3 none $s $c LEFT", "BLPOP $c $s 0", "LLEN $c", "DEL $c",
		"ZADD $c 1 m 2 n", "BZPOPMIN $s $c 0", "BZMPOP 0 3 none $s $c MIN", "BZPOPMIN $c $s 0", "ZCARD $c", "XREAD STREAMS $a $s 0 0",
	} {
		compare(line)
	}
}

// A reply that ends at its size limit leaves the other entries undelivered.
func TestLargeGroupReadAcrossPartitionsSkipsNoEntry(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 2, 1)[0]
	a, b := keyOf(0, 2), keyOf(1, 2)
	for key, size := range map[string]int{a: 32 << 20, b: 1} {
		require.Equal(t, "+OK\r\n", s.do("XGROUP", "CREATE", key, "g", "0", "MKSTREAM"))
		require.Equal(t, bulk("1-0"), s.do("XADD", key, "1", "field", strings.Repeat("v", size)))
	}
	entries := 0
	for range 2 {
		entries += strings.Count(s.do("XREADGROUP", "GROUP", "g", "c", "NOACK", "STREAMS", a, b, ">", ">"), bulk("field"))
	}
	require.Equal(t, 2, entries)
}
