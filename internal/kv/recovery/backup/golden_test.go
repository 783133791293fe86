package backup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// The golden location has two backups, and a third that is still running and whose base has been deleted.
func TestLayersOfAllGenerationsAreReadAndExtended(t *testing.T) {
	golden.Read(t, "layers", func(t *testing.T) []byte {
		dir := t.TempDir()
		l := newLayered(t, OpenDirBucket(t, dir))
		for i, name := range []string{"first", "second", "deleted"} {
			l.change(10*i, 2)
			l.backUp(name)
		}
		l.claim("running")
		l.remove("deleted")
		return golden.Pack(t, dir)
	}, func(t *testing.T, content []byte) {
		l := newLayered(t, OpenDirBucket(t, golden.Unpack(t, content)))
		for i, name := range []string{"first", "second"} {
			l.change(10*i, 2)
			l.requireRestores(name, l.store.Hash())
		}
		require.Equal(t, 3, l.remove(), "the claim is understood")
		layers := l.backUp("unchanged")
		require.Equal(t, l.load("second").Partitions[0].Layers, layers[:2], "the index is understood")
		for _, added := range layers[2:] {
			require.Less(t, added.Bytes, uint64(100), "only the snapshot's header, which has its format, is new")
		}
		l.requireRestores("unchanged", l.store.Hash())
	})
}
