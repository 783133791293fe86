package standby

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

func TestEntryQueueReturnsExactlyTheEntriesUpToAnIndex(t *testing.T) {
	t.Parallel()
	random, q := rand.New(rand.NewPCG(1, 2)), entryQueue{spool: spool.In(vfs.OS{}, t.TempDir()).New(standbysteps.BlockBytes)}
	defer q.spool.Close()
	var queued []block
	last, through := uint64(0), uint64(0)
	for range 100 {
		for range random.IntN(40) {
			last += 1 + random.Uint64N(3)
			batch := bytes.Repeat([]byte{byte(last)}, 1+random.IntN(standbysteps.BlockBytes/8))
			require.NoError(t, q.push(last, batch))
			queued = append(queued, block{last, last, standbysteps.AppendEntry(nil, last, batch)})
		}
		require.NoError(t, q.flush())

		through += random.Uint64N(last - through + 1)
		var want, got []byte
		var wantLast, gotLast uint64
		for ; len(queued) > 0 && queued[0].last <= through; queued = queued[1:] {
			want, wantLast = append(want, queued[0].data...), queued[0].last
		}
		require.InDelta(t, len(want), q.bytesThrough(through), standbysteps.BlockBytes)
		for q.has(through) {
			b, err := q.take(through)
			require.NoError(t, err)
			require.NotEmpty(t, b.data)
			require.Less(t, len(b.data), 3*standbysteps.BlockBytes)
			got, gotLast = append(got, b.data...), b.last
		}
		require.Equal(t, wantLast, gotLast)
		require.True(t, bytes.Equal(want, got), "up to %d", through)
	}
}
