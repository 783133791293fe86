package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/catalog/catalogtest"
)

func TestPopsAcrossPartitionsReplyAsInOnePartition(t *testing.T) {
	t.Parallel()
	s, single := startTxnCluster(t, 1, 4, 1)[0], catalogtest.NewContext()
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
