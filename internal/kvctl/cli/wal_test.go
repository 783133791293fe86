package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/walinspect"
)

func TestWALCommandsFailOnADamagedLog(t *testing.T) {
	dir := t.TempDir()
	log, _, err := wal.Open(wal.Options{
		FS: vfs.OS{}, Dir: filepath.Join(dir, "log"), SnapshotDir: filepath.Join(dir, "snapshots"), NodeID: "test", SegmentBytes: 1 << 20,
		Fatal: func(err error) { t.Error(err) },
	})
	require.NoError(t, err)
	entry := batch.AppendCommand(batch.AppendHeader(nil, 1, 1, 0), [][]byte{[]byte("DEL"), []byte("apple")})
	done := make(chan struct{})
	log.Append(
		&wal.Write{Partition: 3, Replica: 1, Create: []byte("first configuration")},
		&wal.Write{Partition: 3, Replica: 1, Entries: []wal.Entry{{Term: 2, Index: 1, Data: entry}}, Done: func() { close(done) }},
	)
	<-done
	require.NoError(t, log.Close())

	out, err := runKvctl(t, "wal", "dump", "--places", "--all", dir)
	require.NoError(t, err)
	require.Contains(t, out, "partition 3 term 2 index 1 DEL apple\n")
	require.Contains(t, out, "partition 3: create\n")
	out, err = runKvctl(t, "wal", "verify", dir)
	require.NoError(t, err)
	require.Contains(t, out, "no damage\n")

	segments, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
	require.NoError(t, err)
	content, err := os.ReadFile(segments[0])
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(segments[0], bytes.Replace(content, []byte("first"), []byte("worst"), 1), 0o644))
	out, err = runKvctl(t, "wal", "dump", dir)
	require.ErrorIs(t, err, cmdline.ErrReported)
	require.Contains(t, out, "\nDEL apple\n")
	out, err = runKvctl(t, "wal", "verify", "-o", "json", dir)
	require.ErrorIs(t, err, cmdline.ErrReported)
	var report walinspect.Report
	require.NoError(t, json.Unmarshal([]byte(out), &report))
	require.False(t, report.OK)
	require.EqualValues(t, 3, report.Refused[0].Partition)
}
