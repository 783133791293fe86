package redisimport

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/rdb"
)

// Source has the keys of a server.
type Source interface {
	// Each calls f for every key, each time from the first one on, until f returns an error. A large
	// collection comes in parts.
	Each(f func(*rdb.Entry) error) error
	// Progress is how much of the bytes was read in this round, and how many there are; 0: that is
	// not known.
	Progress() (done, total int64)
	// Writer says which server wrote the data, as far as that is known.
	Writer() string
	// Remarks are what people should know about it.
	Remarks() []string
	// Close removes what was kept to read it again.
	Close() error
}

// progress counts the bytes of a file. Any goroutine may look.
type progress struct{ done, total atomic.Int64 }

// Progress implements Source.
func (p *progress) Progress() (done, total int64) { return p.done.Load(), p.total.Load() }

// counted is a reader that tells how much was read of it.
type counted struct {
	io.Reader
	done *atomic.Int64
}

// Read implements io.Reader.
func (c counted) Read(b []byte) (int, error) {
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
