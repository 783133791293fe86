package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/ringkv/ringkv/internal/kv/bucket"
)

// compressionWindow is the zstd window size. A larger one costs memory in both encoder and decoder, and barely improves
// compression.
const compressionWindow = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// PutSnapshot compresses the output of write into the named object, and returns the object's size and checksum. If
// write fails, no object is created and its error is returned.
func PutSnapshot(ctx context.Context, b bucket.Bucket, name string, write func(io.Writer) error) (size int64, crc uint32, err error) {
	r, w := io.Pipe()
	object := &checksummer{w: w}
	written := make(chan error, 1)
	go func() {
		err := compress(object, write)
		_ = w.CloseWithError(err) // nil yields io.EOF
		written <- err
	}()
	err = b.Put(ctx, name, r)
	_ = r.CloseWithError(errUploadAborted)
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, errUploadAborted) {
		return 0, 0, writeErr
	}
	if err != nil {
		return 0, 0, err
	}
	return object.size, object.crc, nil
}

var errUploadAborted = errors.New("the object could not be written")

func compress(to io.Writer, write func(io.Writer) error) error {
	z, err := newEncoder(to)
	if err != nil {
		return err
	}
	if err := write(z); err != nil {
		return err // skip Close, which would make the truncated stream look valid
	}
	return z.Close()
}

// newEncoder returns a zstd encoder that compresses in the calling goroutine.
func newEncoder(to io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(compressionWindow), zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderLevel(zstd.SpeedFastest))
}

// OpenSnapshot opens a partition's snapshot, in the format of store.Snapshot. If the object is corrupt, Read returns a
// *cluster.BackupProblem, at the latest in place of io.EOF.
func OpenSnapshot(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) (io.ReadCloser, error) {
	name := SnapshotObjectName(m.ClusterID, m.Name, m.Attempt, partition)
	object, err := b.Get(ctx, name)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, damaged(m.Name, "%s is missing", name)
	}
	if err != nil {
		return nil, err
	}
	s := &verifyingReader{object: object, compressed: &checksummer{r: object}, backup: m.Name, name: name, want: m.Partitions[partition]}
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
	want       Partition
}

func (s *verifyingReader) Read(p []byte) (int, error) {
	n, err := s.decoder.Read(p)
	switch {
	case err == nil:
	case s.compressed.err != nil && s.compressed.err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = fmt.Errorf("read %s: %w", s.name, s.compressed.err)
	case err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = damaged(s.backup, "%s cannot be decompressed: %v", s.name, err)
	case s.compressed.size != s.want.Size || s.compressed.crc != s.want.CRC:
		err = damaged(s.backup, "%s has %d bytes with checksum %08x, expected %d bytes with checksum %08x",
			s.name, s.compressed.size, s.compressed.crc, s.want.Size, s.want.CRC)
	}
	return n, err
}

func (s *verifyingReader) Close() error {
	s.decoder.Close()
	return s.object.Close()
}

// checksummer tracks the size and CRC of the data that passes through it, and the last read error.
type checksummer struct {
	w    io.Writer
	r    io.Reader
	size int64
	crc  uint32
	err  error
}

func (s *checksummer) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	s.add(p[:n])
	return n, err
}

func (s *checksummer) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.add(p[:n])
	s.err = err
	return n, err
}

func (s *checksummer) add(p []byte) {
	s.size += int64(len(p))
	s.crc = crc32.Update(s.crc, castagnoli, p)
}
