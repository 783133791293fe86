package retry

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync/atomic"
)

// A download is read in chunks, each of which is a request to Do. The first is small, because many readers need only a header.
const firstChunkBytes, chunkBytes = 16 << 10, 128 << 10

// Source is data that can be requested from any offset.
type Source interface {
	// Open requests the data after its first offset bytes. Those were read from a response with the given version, and Open must fail
	// if the data has changed since. A truncated body must end with an error.
	Open(ctx context.Context, offset int64, version string) (body io.ReadCloser, newVersion string, err error)
}

// SourceFunc is a function that implements Source.
type SourceFunc func(ctx context.Context, offset int64, version string) (io.ReadCloser, string, error)

// Open implements Source.
func (f SourceFunc) Open(ctx context.Context, offset int64, version string) (io.ReadCloser, string, error) {
	return f(ctx, offset, version)
}

// Open starts a download that continues with another request when its response breaks or stalls. The time between two reads is not
// limited. The result is not safe for concurrent use.
func Open(ctx context.Context, p *Policy, source Source) (io.ReadCloser, error) {
	d := &download{ctx: ctx, policy: p, source: source}
	if err := d.fetch(firstChunkBytes); err != nil {
		return nil, err
	}
	return d, nil
}

type download struct {
	ctx    context.Context // the context passed to Open
	policy *Policy
	source Source

	current *response // nil after an error
	offset  int64     // of the end of its chunk
	version string
	err     error
}

// response is an open body, and the last chunk that was read from it.
type response struct {
	body    io.ReadCloser
	cancel  context.CancelFunc
	version string
	chunk   bytes.Buffer
	ended   bool
}

func (r *response) Close() error {
	defer r.cancel()
	return r.body.Close()
}

func (d *download) Read(p []byte) (int, error) {
	if d.err == nil && d.current.chunk.Len() == 0 && !d.current.ended {
		d.err = d.fetch(chunkBytes)
	}
	if d.err != nil {
		return 0, d.err
	}
	return d.current.chunk.Read(p)
}

// fetch reads the next chunk. The first attempt continues the current response, and the others request new ones.
func (d *download) fetch(size int64) (err error) {
	var unused atomic.Pointer[response]
	unused.Store(d.current)
	d.current, err = Do(d.ctx, d.policy, func(attempt context.Context) (r *response, err error) {
		if r = unused.Swap(nil); r == nil {
			if r, err = d.request(attempt); err != nil {
				return nil, err
			}
		}
		defer context.AfterFunc(attempt, r.cancel)()
		r.chunk.Reset()
		n, err := r.chunk.ReadFrom(io.LimitReader(Track(attempt, r.body), size))
		if r.ended = n < size; err != nil {
			return nil, errors.Join(err, r.Close())
		}
		return r, nil
	})
	if err == nil {
		d.offset, d.version = d.offset+int64(d.current.chunk.Len()), d.current.version
	}
	return err
}

// request opens a response that can outlive the attempt.
func (d *download) request(attempt context.Context) (*response, error) {
	ctx, cancel := context.WithCancel(progressOf(attempt).trace(d.ctx))
	defer context.AfterFunc(attempt, cancel)()
	body, version, err := d.source.Open(ctx, d.offset, d.version)
	if err != nil {
		cancel()
		return nil, err
	}
	return &response{body: body, cancel: cancel, version: version}, nil
}

func (d *download) Close() error {
	if d.current == nil {
		return nil
	}
	return d.current.Close()
}
