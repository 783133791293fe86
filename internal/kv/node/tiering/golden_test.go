package tiering

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestHintsOfAllGenerations(t *testing.T) {
	want := hint{partition: 1023, tags: []uint32{0, 1, 0x00abcdef}}
	golden.Read(t, "hot-keys", func(*testing.T) []byte { return want.encode() }, func(t *testing.T, content []byte) {
		require.Equal(t, content, want.encode(), "hints must stay readable by earlier versions")
		s := &Service{config: Config{Enabled: true}}
		s.ReceiveHint("leader", content)
		require.Equal(t, []hint{want}, s.hinter.queue)
	})
}
