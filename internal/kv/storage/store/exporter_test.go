package store

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDetachedExporterPinsNoMemory(t *testing.T) {
	const limit = 16 << 10
	_, s := spilledPair(t)
	s.Feed.KeepHistory(1 << 20)
	addMembers(s, []byte("hot"), 0, 5000)
	s.Set([]byte("key1"), []byte("hot"), 0)
	pieces := func(e *Exporter) (all [][]byte) {
		defer e.Release()
		for isLast := false; !isLast; {
			var piece []byte
			piece, isLast = e.Next()
			require.NoError(t, e.Err())
			require.True(t, len(all) == 0 || len(piece) <= 2*limit, "a piece has %d bytes", len(piece))
			all = append(all, piece)
		}
		return all
	}
	want := pieces(s.NewExporter(limit))

	s.Tiering.tier.MayDetach = func() bool { return false }
	e := s.NewExporter(limit)
	require.False(t, e.Detach())
	require.Equal(t, want, pieces(e))

	s.Tiering.tier.MayDetach = nil
	e = s.NewExporter(limit)
	require.True(t, e.Detach())
	e.Unpin()
	s.Clear()
	require.False(t, s.Usage().Frozen)
	require.Zero(t, s.Usage().Garbage)
	s.Tiering.SealFile(false)
	_, files := writeLocal(t, s) // drops all files from the store
	files.Close()
	require.Equal(t, want, pieces(e))
}
