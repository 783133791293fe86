package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/vfs/golden"
)

func TestWantedMemoryOfAllGenerations(t *testing.T) {
	want := Report{Name: "n1", MemoryLimit: 1 << 30, Wanted: []Wanted{{0, 1}, {1023, 5 << 20}}}
	golden.Read(t, "wanted", func(*testing.T) []byte { return want.Encode() }, func(t *testing.T, content []byte) {
		got, ok := Decode(content)
		require.True(t, ok)
		require.Equal(t, want, got)
	})
}
