package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// compressionWindow is the zstd window size. A larger one costs memory in both encoder and decoder, and barely improves
// compression.
const compressionWindow = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// PutSnapshot compresses the output of write into the named object, and returns the object's size and checksum. If
// write fails, no object is created and its error is returned.
func PutSnapshot(ctx context.Context, b bucket.Bucket, name string, write func(io.Writer) error) (size int64, crc uint32, err error) {
	sum, err := putObject(ctx, b, name, compressionWindow, write)
	return sum.Size, sum.CRC, err
}

// putObject is PutSnapshot with a given window size.
func putObject(ctx context.Context, b bucket.Bucket, name string, window int, write func(io.Writer) error) (ObjectSum, error) {
	r, w := io.Pipe()
	object := &checksummer{w: w}
	written := make(chan error, 1)
	go func() {
		err := compress(object, window, write)
		_ = w.CloseWithError(err) // nil yields io.EOF
		written <- err
	}()
	err := b.Put(ctx, name, r)
	_ = r.CloseWithError(errUploadAborted)
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, errUploadAborted) {
		return ObjectSum{}, writeErr
	}
	if err != nil {
		return ObjectSum{}, err
	}
	return ObjectSum{Size: object.size, CRC: object.crc}, nil
}

var errUploadAborted = errors.New("the object could not be written")

func compress(to io.Writer, window int, write func(io.Writer) error) error {
	z, err := newEncoder(to, window)
	if err != nil {
		return err
	}
	if err := write(z); err != nil {
		return err // skip Close, which would make the truncated stream look valid
	}
	return z.Close()
}

// newEncoder returns a zstd encoder that compresses in the calling goroutine.
func newEncoder(to io.Writer, window int) (*zstd.Encoder, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderLevel(zstd.SpeedFastest))
}

// OpenSnapshot opens a partition's snapshot, in the format of store.Snapshot. If the object is corrupt, Read returns a
// *cluster.BackupProblem, at the latest in place of io.EOF.
func OpenSnapshot(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) (io.ReadCloser, error) {
	p := &m.Partitions[partition]
	if len(p.Layers) > 0 {
		return openLayers(ctx, b, m, partition, DataPart)
	}
	return OpenObject(ctx, b, m.Name, SnapshotObjectName(m.ClusterID, m.Name, m.Attempt, partition), ObjectSum{Size: p.Size, CRC: p.CRC})
}

// OpenObject opens a compressed object of the named backup.
func OpenObject(ctx context.Context, b bucket.Bucket, backup, name string, want ObjectSum) (io.ReadCloser, error) {
	object, err := b.Get(ctx, name)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, Damaged(backup, "%s is missing", name)
	}
	if err != nil {
		return nil, err
	}
	s := &verifyingReader{object: object, compressed: &checksummer{r: object}, backup: backup, name: name, want: want}
	s.decoder, err = zstd.NewReader(s.compressed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return nil, errors.Join(err, object.Close())
	}
	return s, nil
}

// verifyingReader decompresses an object and checks its size and checksum against the manifest.
type verifyingReader struct {
	object     io.ReadCloser
	compressed *checksummer
	decoder    *zstd.Decoder
	backup     string
	name       string
	want       ObjectSum
}

func (r *verifyingReader) Read(p []byte) (int, error) {
	n, err := r.decoder.Read(p)
	switch {
	case err == nil:
	case r.compressed.err != nil && r.compressed.err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = fmt.Errorf("read %s: %w", r.name, r.compressed.err)
	case err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = Damaged(r.backup, "%s cannot be decompressed: %v", r.name, err)
	case r.compressed.size != r.want.Size || r.compressed.crc != r.want.CRC:
		err = Damaged(r.backup, "%s has %d bytes with checksum %08x, expected %d bytes with checksum %08x",
			r.name, r.compressed.size, r.compressed.crc, r.want.Size, r.want.CRC)
	}
	return n, err
}

func (r *verifyingReader) Close() error {
	r.decoder.Close()
	return r.object.Close()
}

// checksummer tracks the size and CRC of the data that passes through it, and the last read error.
type checksummer struct {
	w    io.Writer
	r    io.Reader
	size int64
	crc  uint32
	err  error
}

func (c *checksummer) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.add(p[:n])
	return n, err
}

func (c *checksummer) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.add(p[:n])
	c.err = err
	return n, err
}

func (c *checksummer) add(p []byte) {
	c.size += int64(len(p))
	c.crc = crc32.Update(c.crc, castagnoli, p)
}
