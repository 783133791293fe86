package state

import (
	"errors"
	"io"
	"iter"
)

// snapshotReader adapts a Snapshot to io.ReadCloser. It runs the writer as a coroutine, so there is no goroutine to
// wait for. It must be closed.
type snapshotReader struct {
	snap *Snapshot
	next func() ([]byte, error, bool)
	stop func()
	rest []byte
	err  error
}

// Open returns a reader for the serialized snapshot. Closing the reader releases the snapshot.
func (s *Snapshot) Open() io.ReadCloser {
	b := &snapshotReader{snap: s}
	b.next, b.stop = iter.Pull2(func(yield func([]byte, error) bool) {
		_, err := s.WriteTo(writerFunc(func(chunk []byte) error {
			if !yield(chunk, nil) {
				return errReaderClosed
			}
			return nil
		}))
		if err != nil && !errors.Is(err, errReaderClosed) {
			yield(nil, err)
		}
	})
	return b
}

var errReaderClosed = errors.New("the snapshot reader is closed")

// Read implements io.Reader.
func (r *snapshotReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 && r.err == nil {
		var more bool
		if r.rest, r.err, more = r.next(); !more {
			r.err = io.EOF
		}
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// Close releases the snapshot.
func (r *snapshotReader) Close() error {
	r.stop()
	r.snap.Release()
	return nil
}

type writerFunc func(p []byte) error

// Write implements io.Writer.
func (f writerFunc) Write(p []byte) (int, error) {
	if err := f(p); err != nil {
		return 0, err
	}
	return len(p), nil
}
