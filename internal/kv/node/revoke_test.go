package node

import (
	"io"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestAnEntryThatWouldDoubleTheDataRevokesOpenSnapshots(t *testing.T) {
	t.Parallel()
	const limit, keys = 32 * mib, 28
	nodes := startLimited(t, 1, 1, limit)
	s := nodes[0]
	s.node.admission.ledger.SetHeapLimit(limit / 3 * 4)
	var expireAll [][]string
	for i := range keys {
		require.Equal(t, ":1000001\r\n", s.do("SETRANGE", strconv.Itoa(i), "1000000", "x"))
		expireAll = append(expireAll, []string{"EXPIRE", strconv.Itoa(i), "1000"})
	}
	snapshot := s.node.replica(0).State().Snapshot()
	defer snapshot.Release()

	require.Equal(t, "*2\r\n:1\r\n:1\r\n", s.do(multi(expireAll[:2]...)...))
	_, err := snapshot.WriteTo(io.Discard)
	require.NoError(t, err, "a few copies fit")

	require.NotContains(t, s.do(multi(expireAll...)...), "-")
	_, err = snapshot.WriteTo(io.Discard)
	require.ErrorIs(t, err, store.ErrRevoked)
	require.Less(t, s.node.admission.ledger.Footprint(), uint64(limit))
}
