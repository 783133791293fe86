package restore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
)

// scratchFile is an unlinked temporary file that several goroutines append to.
type scratchFile struct {
	file *os.File
	end  atomic.Int64
}

func newScratchFile(dir string) (*scratchFile, error) {
	file, err := os.CreateTemp(dir, "log-*")
	if err != nil {
		return nil, fmt.Errorf("create a file for the archived log: %w", err)
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &scratchFile{file: file}, nil
}

// reserve returns the offset of size bytes that the caller may write.
func (s *scratchFile) reserve(size int64) (offset int64) { return s.end.Add(size) - size }

// append stores data and returns its offset.
func (s *scratchFile) append(data []byte) (offset int64, err error) {
	offset = s.reserve(int64(len(data)))
	_, err = s.file.WriteAt(data, offset)
	return offset, err
}

func (s *scratchFile) section(offset, size int64) io.Reader {
	return io.NewSectionReader(s.file, offset, size)
}
