package operations

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestNodeCursorEncodesStartTime(t *testing.T) {
	require.Equal(t, store.CursorEnd, 1<<positionBits)
	start := time.Date(2026, 12, 22, 19, 0, 3, 0, time.UTC).UnixMilli()
	c, begins, ok := ParseNodeCursor([]byte("0"), start)
	require.True(t, begins && ok)
	require.Equal(t, start, c.Start)
	c.Partition, c.Position = 1<<partitionBits-1, store.CursorEnd-1
	for after, early := range map[time.Duration]time.Duration{
		time.Second: fineUnit, 59 * time.Minute: fineUnit, 2 * time.Hour: fineUnit,
	} {
		n := c.encode()
		require.Less(t, n, uint64(1)<<53, "some clients support only 53-bit integers")
		next, begins, ok := ParseNodeCursor(strconv.AppendUint(nil, n, 10), start+after.Milliseconds())
		require.True(t, !begins && ok)
		require.Equal(t, []uint64{uint64(c.Partition), c.Position}, []uint64{uint64(next.Partition), next.Position})
		require.LessOrEqual(t, next.Start, start)
		require.Greater(t, next.Start, start-early.Milliseconds(), after)
	}
	// A long scan switches to the coarse unit that older versions use.
	c, _, _ = ParseNodeCursor(strconv.AppendUint(nil, c.encode(), 10), start+2*time.Hour.Milliseconds())
	for hours := range int64(20) {
		c, _, ok = ParseNodeCursor(strconv.AppendUint(nil, c.encode(), 10), start+(2+hours/2)*time.Hour.Milliseconds())
		require.True(t, ok)
		require.LessOrEqual(t, c.Start, start)
		require.Greater(t, c.Start, start-2*ScanUnit.Milliseconds())
	}
	old, _, ok := ParseNodeCursor(strconv.AppendUint(nil, uint64(start/ScanUnit.Milliseconds())&127<<46|5<<32|77, 10),
		start+time.Hour.Milliseconds())
	require.True(t, ok)
	require.Equal(t, NodeCursor{Start: start / ScanUnit.Milliseconds() * ScanUnit.Milliseconds(), Partition: 5, Position: 77, coarse: true},
		old)
}
