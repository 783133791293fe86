package inspectcmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestMergeHotKeys(t *testing.T) {
	rows := mergeHotKeys([][]cluster.HotKey{
		{{Key: []byte("a"), Reads: 50}, {Key: []byte("b"), Reads: 1, Writes: 30}},
		nil,
		{{Key: []byte("b"), Writes: 1000}, {Key: []byte("a"), Database: 3, Reads: 60}},
	})
	require.Equal(t, []hotRow{{Key: "b", Reads: 1, Writes: 1030}, {Key: "a", Database: 3, Reads: 60}, {Key: "a", Reads: 50}}, rows)
	var b strings.Builder
	require.NoError(t, showHotKeys(&b, rows, []string{"n2"}))
	require.Equal(t, "DB  READS/s  WRITES/s  KEY\n0         1     1,030  b\n3        60         0  a\n0        50         0  a\n"+
		"clients of n2 are not included: no response, or an older version\n", b.String())
}
