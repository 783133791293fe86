package redisimport

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/test/need"
)

// sampleKeys is the number of keys in each sample file.
const sampleKeys = 6

// setCommands returns n commands whose keys start with prefix.
func setCommands(prefix string, n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("SET %s%d value%[2]d", prefix, i))
	}
	return lines
}

// snapshotOf returns the RDB file that results from commands.
func snapshotOf(t *testing.T, lines ...string) []byte {
	c, path := newContext(), filepath.Join(t.TempDir(), "dump.rdb")
	for _, line := range lines {
		do(c, line)
	}
	writeFile(t, path, c)
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	return file
}

// withRecords inserts records after the header of an RDB file, and turns off its checksum.
func withRecords(file []byte, records string) []byte {
	return slices.Concat(file[:9], []byte(records), file[9:len(file)-8], make([]byte, 8))
}

// sampleFile is an input file. Its content from commandsFrom on is commands, so that a part of it can be a valid file.
type sampleFile struct {
	content      []byte
	commandsFrom int
}

func sampleFiles(t *testing.T) map[string]sampleFile {
	lines := setCommands("key", sampleKeys)
	whole, text := snapshotOf(t, lines...), strings.Join(lines, "\n")+"\n"
	preamble := withRecords(snapshotOf(t, lines[:3]...), "\xfa\x0caof-preamble\x011")
	return map[string]sampleFile{
		"RDB":                  {whole, len(whole)},
		"RDB without checksum": {withRecords(whole, ""), len(whole)},
		"AOF":                  {encodeAOF(lines...), 0},
		"AOF with timestamps":  {slices.Concat(encodeAOF(lines[:3]...), []byte("#TS:1700000000\r\n"), encodeAOF(lines[3:]...)), 0},
		"AOF with preamble":    {slices.Concat(preamble, encodeAOF(lines[3:]...)), len(preamble)},
		"commands":             {[]byte(text), 0},
		"data.log":             {[]byte(strings.ReplaceAll(text, "SET", "PUT")), 0},
	}
}

// compressors write several blocks where they can, so that a part of the output can be decompressed.
var compressors = map[string]func(t *testing.T, content []byte) []byte{
	"gzip": func(t *testing.T, content []byte) []byte {
		var out bytes.Buffer
		writeInBlocks(t, gzip.NewWriter(&out), content)
		return out.Bytes()
	},
	"zstd": func(t *testing.T, content []byte) []byte {
		var out bytes.Buffer
		w, err := zstd.NewWriter(&out, zstd.WithWindowSize(zstd.MinWindowSize))
		require.NoError(t, err)
		writeInBlocks(t, w, content)
		return out.Bytes()
	},
	"bzip2": func(t *testing.T, content []byte) []byte {
		cmd := exec.Command(need.Program(t, "bzip2", "bzip2"), "-1")
		cmd.Stdin = bytes.NewReader(content)
		out, err := cmd.Output()
		require.NoError(t, err)
		return out
	},
}

type blockWriter interface {
	Write([]byte) (int, error)
	Flush() error
	Close() error
}

func writeInBlocks(t *testing.T, w blockWriter, content []byte) {
	for block := range slices.Chunk(content, len(content)/3+1) {
		_, err := w.Write(block)
		require.NoError(t, err)
		require.NoError(t, w.Flush())
	}
	require.NoError(t, w.Close())
}

// checkPath returns what a dry run finds. The error includes blockers.
func checkPath(t *testing.T, path string) (keys int, warnings []string, err error) {
	source, err := Open(path, nil)
	if err != nil {
		return 0, nil, err
	}
	defer source.Close()
	found, err := Check(t.Context(), source, new(Rules))
	if err == nil && len(found.Blockers()) > 0 {
		err = fmt.Errorf("%q", found.Blockers())
	}
	return int(found.Importable), source.Warnings(), err
}

// eachCut writes proper prefixes of content to path, and calls f with their lengths: all near the ends, where headers and checksums
// are, and every third in between. It restores the file at the end.
func eachCut(t *testing.T, path string, content []byte, f func(length int)) {
	for length := range len(content) {
		if min(length, len(content)-length) > 12 && length%3 != 0 {
			continue
		}
		require.NoError(t, os.WriteFile(path, content[:length], 0o600))
		f(length)
	}
	require.NoError(t, os.WriteFile(path, content, 0o600))
}

func requireComplete(t *testing.T, path string, want int) {
	t.Helper()
	keys, _, err := checkPath(t, path)
	require.NoError(t, err)
	require.Equal(t, want, keys)
}

func TestCompressedFileThatIsCutAnywhereIsRefused(t *testing.T) {
	for kind, file := range sampleFiles(t) {
		for name, compress := range compressors {
			t.Run(kind+"/"+name, func(t *testing.T) {
				path := filepath.Join(t.TempDir(), "file")
				eachCut(t, path, compress(t, file.content), func(length int) {
					_, _, err := checkPath(t, path)
					require.Error(t, err, "cut at %d", length)
					if length >= 4 { // it is recognized as compressed
						require.ErrorContains(t, err, "truncated", "cut at %d", length)
					}
				})
				requireComplete(t, path, sampleKeys)
			})
		}
	}
}

// Open reads only the start of a file, so the damage has to be found later.
func TestLongCompressedAOFThatIsCutIsRefused(t *testing.T) {
	var content []byte
	for _, line := range setCommands(strings.Repeat("key", 300), 1000) {
		content = append(append(content, "#TS:1700000000\r\n"...), encodeAOF(line)...)
	}
	for name, compress := range compressors {
		t.Run(name, func(t *testing.T) {
			compressed := compress(t, content)
			for _, length := range []int{len(compressed) / 2, len(compressed) * 4 / 5, len(compressed) - 1} {
				_, problem := importContent(t, compressed[:length], Rules{})
				require.Contains(t, problem, "truncated", "cut at %d", length)
			}
		})
	}
}

func TestSnapshotMayBeFollowedByPaddingAfterCompression(t *testing.T) {
	for name, compress := range compressors {
		t.Run(name, func(t *testing.T) {
			_, problem := importContent(t, append(compress(t, sampleFiles(t)["RDB"].content), make([]byte, 512)...), Rules{})
			require.Empty(t, problem)
		})
	}
}

// A file of commands has no end marker, so only a cut inside a command can be noticed.
func TestUncompressedFileThatIsCutIsRefusedOrReported(t *testing.T) {
	for kind, file := range sampleFiles(t) {
		path := filepath.Join(t.TempDir(), "file")
		eachCut(t, path, file.content, func(length int) {
			_, warnings, err := checkPath(t, path)
			rest := file.content[length:]
			switch between := length == file.commandsFrom || length > 0 && file.content[length-1] == '\n' && bytes.IndexAny(rest, "*#SP") == 0; {
			case length < file.commandsFrom:
				require.Error(t, err, "%s cut at %d", kind, length)
			case err == nil && !between:
				require.NotEmpty(t, warnings, "%s cut at %d", kind, length)
			}
		})
		requireComplete(t, path, sampleKeys)
	}
}

// writeDataDirectory writes a multi-part AOF of three keys, and returns its files.
func writeDataDirectory(t *testing.T) (dir string, files map[string][]byte) {
	dir = t.TempDir()
	parts := filepath.Join(dir, "appendonlydir")
	require.NoError(t, os.Mkdir(parts, 0o700))
	files = map[string][]byte{
		filepath.Join(parts, "a.aof.2.base.rdb"): snapshotOf(t, "SET a old"),
		filepath.Join(parts, "a.aof.2.incr.aof"): encodeAOF("SET b 1"),
		filepath.Join(parts, "a.aof.3.incr.aof"): encodeAOF("SET c 1"),
		filepath.Join(parts, "a.aof.1.incr.aof"): encodeAOF("SET superseded 1"),
		filepath.Join(parts, "a.aof.manifest"): []byte(
			"file a.aof.2.base.rdb seq 2 type b\nfile a.aof.2.incr.aof seq 2 type i\nfile a.aof.3.incr.aof seq 3 type i\n"),
	}
	for path, content := range files {
		require.NoError(t, os.WriteFile(path, content, 0o600))
	}
	return dir, files
}

func TestMultiPartAOFWithAFileThatIsCutIsRefused(t *testing.T) {
	dir, files := writeDataDirectory(t)
	for path, content := range files {
		if strings.HasSuffix(path, ".1.incr.aof") {
			continue
		}
		eachCut(t, path, content, func(length int) {
			keys, warnings, err := checkPath(t, dir)
			switch {
			case length == 0 && strings.HasSuffix(path, ".incr.aof"): // as if it had no commands
			case strings.HasSuffix(path, ".3.incr.aof"):
				require.NoError(t, err)
				require.Contains(t, strings.Join(warnings, " "), "ends with an incomplete command")
			case err == nil:
				require.Equal(t, 3, keys, "%s cut at %d", path, length)
			}
		})
	}
	requireComplete(t, dir, 3)
}

func TestDataDirectoryWithALeftoverAOFIsRefused(t *testing.T) {
	dir, _ := writeDataDirectory(t)
	save := func(age time.Duration, lines ...string) {
		path := filepath.Join(dir, "dump.rdb")
		require.NoError(t, os.WriteFile(path, snapshotOf(t, lines...), 0o600))
		require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-age)))
	}
	save(-time.Hour, "SET a new", "SET b 1", "SET c 1")
	_, _, err := checkPath(t, dir)
	require.ErrorContains(t, err, "dump.rdb is newer than the append-only file, and has different data")
	requireComplete(t, filepath.Join(dir, "appendonlydir"), 3)

	save(-time.Hour, "SET a old", "SET b 1", "SET c 1")
	requireComplete(t, dir, 3)

	save(time.Hour, "SET a older")
	keys, warnings, err := checkPath(t, dir)
	require.NoError(t, err)
	require.Equal(t, 3, keys)
	require.Contains(t, strings.Join(warnings, " "), "a.aof.manifest")
}

func TestModuleDataOutsideKeysIsReported(t *testing.T) {
	const module = "\xf7\x81\x7e\xdf\xe2\x9d\xd7\xb1\xd0\x02\x02\x01" // ft_index0, before the keys
	const noIndex, oneIndex, keyMetadata = module + "\x02\x00\x00", module + "\x02\x01\x05\x03idx\x00", "\xf3\x01ABCD\x02\x07\x00"
	file := snapshotOf(t, "SET a 1")
	for records, want := range map[string]string{
		oneIndex:                           "ft_index0",
		oneIndex + "\xfa\x08aof-base\x011": "ft_index0",
		keyMetadata:                        rdb.KeyMetadata,
	} {
		_, problem := importContent(t, withRecords(file, records), Rules{})
		require.Contains(t, problem, want)
		require.Contains(t, problem, "--skip-types module")
		_, problem = importContent(t, withRecords(file, records), Rules{SkipTypes: map[string]bool{"module": true}})
		require.Empty(t, problem)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	require.NoError(t, os.WriteFile(path, withRecords(file, noIndex), 0o600))
	_, warnings, err := checkPath(t, path)
	require.NoError(t, err, "a module that is loaded but not used")
	require.Contains(t, strings.Join(warnings, " "), "ft_index0")

	require.NoError(t, os.WriteFile(path, withRecords(file, oneIndex), 0o600))
	found, err := Check(t.Context(), combined{&tempFileSource{&snapshot{path: path}, path}}, new(Rules))
	require.NoError(t, err)
	require.Len(t, found.Blockers(), 1, "the snapshot of a running server")
}
