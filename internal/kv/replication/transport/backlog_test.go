package transport

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestBacklogHoldsWhatIsNotDiscarded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l backlog
		var all []byte
		size := rapid.OneOf(rapid.IntRange(0, 3*chunkBytes), rapid.Just(chunkBytes))
		for i := range rapid.IntRange(1, 20).Draw(t, "steps") {
			added := bytes.Repeat([]byte{byte(i)}, size.Draw(t, "added"))
			require.Empty(t, l.add(added))
			all = append(all, added...)
			l.discard(l.start + uint64(size.Draw(t, "discarded")))
			from := rapid.Uint64Range(l.start, l.end).Draw(t, "from")
			require.True(t, bytes.Equal(all[from:], bytes.Join(l.appendFrom(nil, from), nil)))
			require.LessOrEqual(t, len(l.chunks), int(l.end-l.start)/chunkBytes+2)
		}
	})
}

func TestBacklogIsBounded(t *testing.T) {
	var l backlog
	require.Len(t, l.add(make([]byte, 3*maxBacklogBytes)), 2*maxBacklogBytes)
	l.discard(chunkBytes)
	require.Len(t, l.add(make([]byte, 3*chunkBytes)), 2*chunkBytes)
}
