package redisimport

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// snapshot is an RDB file written by SAVE, BGSAVE or redis-cli --rdb.
type snapshot struct {
	progress
	path    string
	writer  string
	modules moduleData
	// noted has the indexes in a file that ringkv has written. live has the indexes of the server that has just sent the file.
	noted, live indexSet
}

// Producer implements Source.
func (s *snapshot) Producer() string { return s.writer }

// Warnings implements Source.
func (s *snapshot) Warnings() []string { return s.modules.warnings() }

func (s *snapshot) blockers(r *Rules) []string { return s.modules.blockers(r) }

func (s *snapshot) indexes() indexSet {
	if s.live.isListed {
		return s.live
	}
	return s.noted
}

// Close implements Source.
func (s *snapshot) Close() error { return nil }

// Each implements Source.
func (s *snapshot) Each(f func(*rdb.Entry) error) error {
	in, err := openCounted(s.path, &s.progress)
	if err != nil {
		return err
	}
	defer in.Close()
	decompressed, err := decompress(in)
	if err != nil {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	file, err := rdb.NewFile(decompressed)
	if err == nil {
		err = eachEntry(file, f)
		s.writer, s.modules, s.noted = writerOf(file), file.ModuleData(), indexSet{}
	}
	if s.live.isListed {
		maps.DeleteFunc(s.modules, func(name string, _ bool) bool { return indexModuleTypes[name] })
	}
	if err == nil {
		err = s.noted.addScript(file.AuxFields()[rdb.IndexesField])
	}
	if err == nil {
		err = checkEnd(file, decompressed)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	return nil
}

// checkEnd fails if data follows a snapshot. Padding is allowed, and the end mark that redis-cli --rdb leaves in a pipe.
func checkEnd(file *rdb.File, in io.Reader) error {
	tail, err := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(file.Rest()), in), 1<<20))
	if errors.Is(err, errCompressedTruncated) || err != nil && !file.HasChecksum() { // a decompressor takes padding for corruption
		return err
	}
	if tail = bytes.Trim(tail, "\x00\r\n "); len(tail) > eofMarkLen || isSnapshot(tail) {
		return errors.New("more data follows the end of the snapshot: if several files were concatenated, import them one at a time")
	}
	return nil
}

// writerOf describes the server that wrote a file, based on the AUX fields read so far.
func writerOf(f *rdb.File) string {
	notes := f.AuxFields()
	source := "Redis " + cmp.Or(notes["redis-ver"], "of unknown version")
	if version := notes["valkey-ver"]; version != "" {
		source = "Valkey " + version
	}
	return source + ", format " + f.Version()
}

// countedFile is a file that reports read progress.
type countedFile struct {
	countingReader
	*os.File
}

// Read implements io.Reader.
func (c countedFile) Read(b []byte) (int, error) { return c.countingReader.Read(b) }

func openCounted(path string, p *progress) (countedFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return countedFile{}, err
	}
	if info, err := file.Stat(); err == nil {
		p.total.Store(info.Size())
	}
	p.done.Store(0)
	return countedFile{countingReader{file, &p.done}, file}, nil
}
