package walinspect

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// writeLog creates a node directory whose log has one entry with the given commands.
func writeLog(t *testing.T, commands ...[]string) string {
	t.Helper()
	dir := t.TempDir()
	log, _, err := wal.Open(wal.Options{
		FS: vfs.OS{}, Dir: filepath.Join(dir, "log"), SnapshotDir: filepath.Join(dir, "snapshots"), NodeID: "test",
		SegmentBytes: 1 << 20, Fatal: func(err error) { t.Error(err) },
	})
	require.NoError(t, err)
	payload := batch.AppendHeader(nil, 1, 1, 0)
	for _, c := range commands {
		var args [][]byte
		for _, a := range c {
			args = append(args, []byte(a))
		}
		payload = batch.AppendCommand(payload, args)
	}
	done := make(chan struct{})
	log.Append(
		&wal.Write{Partition: 3, Replica: 1, Create: []byte("first configuration")},
		&wal.Write{Partition: 3, Replica: 1, Entries: []wal.Entry{{Term: 2, Index: 1, Data: payload}}, Done: func() { close(done) }},
	)
	<-done
	require.NoError(t, log.Close())
	return dir
}

func dump(t *testing.T, dir string, o DumpOptions) (out string, damaged bool) {
	t.Helper()
	l, err := Find(dir)
	require.NoError(t, err)
	var b strings.Builder
	damaged, err = l.Dump(&b, o)
	require.NoError(t, err)
	return b.String(), damaged
}

// verify returns the report on a log, and its text.
func verify(t *testing.T, dir string) (*Report, string) {
	t.Helper()
	l, err := Find(dir)
	require.NoError(t, err)
	v, err := l.Verify()
	require.NoError(t, err)
	var b strings.Builder
	v.Print(&b)
	return v, b.String()
}

func TestDumpPrintsPutAndDel(t *testing.T) {
	dir := writeLog(t,
		[]string{"SET", "apple", "123"}, []string{"set", "a b", "line\nend", "PX", "100"}, []string{"MSET", "x", "1", "y", "2"},
		[]string{"DEL", "x", "y"}, []string{"RINGKV.EXPIRE", "a b"}, []string{"INCRBY", "n", "5"}, []string{"SET", "empty", ""},
		[]string{"ringkv.users.set", "0", "1", "2", "hashes"},
	)
	want := strings.Join([]string{
		"PUT apple 123", `PUT "a b" "line\nend" PX 100`, "PUT x 1", "PUT y 2",
		"DEL x", "DEL y", `DEL "a b"`, "INCRBY n 5", `PUT empty ""`,
		"RINGKV.USERS.SET 0 1 2 (redacted)",
	}, "\n") + "\n"
	for _, location := range []string{dir, filepath.Join(dir, "log")} {
		out, damaged := dump(t, location, DumpOptions{})
		require.False(t, damaged)
		require.Equal(t, want, out)
	}
	out, _ := dump(t, dir, DumpOptions{Places: true, All: true})
	require.Contains(t, out, "partition 3 term 2 index 1 PUT apple 123\n")
	require.Contains(t, out, "partition 3: create\n")

	v, out := verify(t, dir)
	require.True(t, v.OK)
	require.Contains(t, out, "1 entry with 10 commands, 1 replica, 0 snapshots\n")
	require.Contains(t, out, "no damage\n")
}

// corruptLog flips a bit in the first segment, at the first occurrence of text.
func corruptLog(t *testing.T, dir, text string) {
	t.Helper()
	segments, err := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
	require.NoError(t, err)
	content, err := os.ReadFile(segments[0])
	require.NoError(t, err)
	at := strings.Index(string(content), text)
	require.Positive(t, at)
	content[at] ^= 1
	require.NoError(t, os.WriteFile(segments[0], content, 0o644))
}

func TestVerifyReportsCorruptionAndAffectedPartitions(t *testing.T) {
	dir := writeLog(t, []string{"SET", "apple", "123"})
	corruptLog(t, dir, "first configuration")
	v, out := verify(t, dir)
	require.Regexp(t, `segment \d+ offset \d+, \d+ bytes: damaged`, out)
	require.Regexp(t, `partition 3 cannot be loaded: segment \d+ offset \d+: `, out)
	require.Contains(t, out, "DAMAGED: ")
	require.False(t, v.OK)
	require.EqualValues(t, 3, v.Refused[0].Partition)
	require.NotZero(t, v.Damage[0].Bytes)

	out, damaged := dump(t, dir, DumpOptions{})
	require.True(t, damaged)
	require.Contains(t, out, "PUT apple 123", "entries after the corruption are still printed")
}

func TestVerifyChangesNothing(t *testing.T) {
	dir := writeLog(t, []string{"SET", "apple", "123"}, []string{"DEL", "apple"})
	corruptLog(t, dir, "apple")
	read := func() map[string]string {
		files := map[string]string{}
		require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				content, err := os.ReadFile(path)
				files[path] = string(content)
				return err
			}
			return err
		}))
		return files
	}
	before := read()
	for range 2 {
		v, _ := verify(t, dir)
		require.False(t, v.OK)
	}
	require.Equal(t, before, read())
}

func TestVerifyReadsSnapshotsToo(t *testing.T) {
	dir := t.TempDir()
	snapshots := filepath.Join(dir, "snapshots")
	log, _, err := wal.Open(wal.Options{
		FS: vfs.OS{}, Dir: filepath.Join(dir, "log"), SnapshotDir: snapshots, NodeID: "test", SegmentBytes: 1 << 20,
		Fatal: func(err error) { t.Error(err) },
	})
	require.NoError(t, err)
	w, err := wal.CreateSnapshotFile(vfs.OS{}, snapshots, "p3-5")
	require.NoError(t, err)
	_, err = w.Write([]byte(strings.Repeat("what the partition holds", 1000)))
	require.NoError(t, err)
	size, crc, err := w.Commit()
	require.NoError(t, err)
	done := make(chan struct{})
	log.Append(
		&wal.Write{Partition: 3, Replica: 1, Create: []byte("first configuration")},
		&wal.Write{
			Partition: 3, Replica: 1, Snapshot: &wal.SnapshotRef{File: "p3-5", Index: 5, Term: 1, Size: size, CRC: crc},
			Done: func() { close(done) },
		},
	)
	<-done
	require.NoError(t, log.Close())
	v, out := verify(t, dir)
	require.True(t, v.OK, out)
	require.Contains(t, out, "1 replica, 1 snapshot\nno damage\n")

	name := filepath.Join(snapshots, "p3-5")
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	content[len(content)/2] ^= 1
	require.NoError(t, os.WriteFile(name, content, 0o644))
	v, out = verify(t, dir)
	require.False(t, v.OK)
	require.Regexp(t, `partition 3 cannot be loaded: .*snapshot p3-5`, out)
}

func TestVerifyRejectsLogInUse(t *testing.T) {
	dir := t.TempDir()
	log, _, err := wal.Open(wal.Options{
		FS: vfs.OS{}, Dir: filepath.Join(dir, "log"), SnapshotDir: filepath.Join(dir, "snapshots"), NodeID: "test", SegmentBytes: 1 << 20,
		Fatal: func(err error) { t.Error(err) },
	})
	require.NoError(t, err)
	l, err := Find(dir)
	require.NoError(t, err)
	_, err = l.Verify()
	require.ErrorContains(t, err, "is in use: stop the node first")
	require.NoError(t, log.Close())
}

func TestMissingLogError(t *testing.T) {
	dir := t.TempDir()
	_, err := Find(dir)
	require.ErrorContains(t, err, "no write-ahead log found in "+dir)
	_, err = Find(filepath.Join(dir, "none"))
	require.ErrorIs(t, err, os.ErrNotExist)
}
