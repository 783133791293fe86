package valuefile_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestReservationsOfAllGenerations(t *testing.T) {
	const name = "/data/last-value-file"
	nextFile := func(t *testing.T, fs *crashfs.FS) uint32 {
		d, found := open(t, fs)
		return write(t, d.NewWriter(), found, []byte("value")).File
	}
	golden.Read(t, "reservation", func(t *testing.T) []byte {
		fs := crashfs.New()
		nextFile(t, fs)
		content, err := fs.ReadFile(name)
		require.NoError(t, err)
		return content
	}, func(t *testing.T, content []byte) {
		intact := string(content)
		for stored, want := range map[string]uint32{intact: 257, "": 1, intact[:5]: 1, "x" + intact[1:]: 1} {
			fs := crashfs.New()
			require.NoError(t, fs.MkdirAll("/data"))
			require.NoError(t, vfs.ReplaceFile(fs, name, []byte(stored)))
			require.Equal(t, want, nextFile(t, fs), "%q", stored)
		}
	})
}
