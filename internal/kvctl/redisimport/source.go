package redisimport

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// Source provides the keys of a server.
type Source interface {
	// Each calls f for every key until f returns an error. Each call starts from the beginning. A large collection is
	// delivered in parts.
	Each(f func(*rdb.Entry) error) error
	// Progress returns the bytes read in the current pass and the total, which is 0 if unknown.
	Progress() (done, total int64)
	// Producer describes the server that wrote the data, if known.
	Producer() string
	// Warnings returns notes about the data to show to the user.
	Warnings() []string
	// Close deletes any temporary files.
	Close() error
}

// progress tracks how much of a source has been read. It is safe for concurrent use.
type progress struct{ done, total atomic.Int64 }

// Progress implements Source.
func (p *progress) Progress() (done, total int64) { return p.done.Load(), p.total.Load() }

// countingReader adds the number of bytes read to a counter.
type countingReader struct {
	io.Reader
	done *atomic.Int64
}

// Read implements io.Reader.
func (c countingReader) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	c.done.Add(int64(n))
	return n, err
}

// eachEntry calls f for the keys of a snapshot.
func eachEntry(file *rdb.File, f func(*rdb.Entry) error) error {
	for {
		e, err := file.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := f(e); err != nil {
			return err
		}
	}
}
