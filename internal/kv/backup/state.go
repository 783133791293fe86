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
const window = 1 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// PutSnapshot compresses the output of write into the named object, and returns the object's size and checksum. If
// write fails, no object is created and its error is returned.
func PutState(ctx context.Context, b bucket.Bucket, name string, write func(io.Writer) error) (size int64, crc uint32, err error) {
	r, w := io.Pipe()
	object := &sum{w: w}
	written := make(chan error, 1)
	go func() {
		err := pack(object, write)
		_ = w.CloseWithError(err) // nil yields io.EOF
		written <- err
	}()
	err = b.Put(ctx, name, r)
	_ = r.CloseWithError(errNotWanted)
	if writeErr := <-written; writeErr != nil && !errors.Is(writeErr, errNotWanted) {
		return 0, 0, writeErr
	}
	if err != nil {
		return 0, 0, err
	}
	return object.size, object.crc, nil
}

var errNotWanted = errors.New("the object could not be written")

func pack(to io.Writer, write func(io.Writer) error) error {
	z, err := newPacker(to)
	if err != nil {
		return err
	}
	if err := write(z); err != nil {
		return err // skip Close, which would make the truncated stream look valid
	}
	return z.Close()
}

// newEncoder returns a zstd encoder that compresses in the calling goroutine.
func newPacker(to io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(to, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderLevel(zstd.SpeedFastest))
}

// OpenSnapshot opens a partition's snapshot, in the format of store.Snapshot. If the object is corrupt, Read returns a
// *cluster.BackupProblem, at the latest in place of io.EOF.
func OpenState(ctx context.Context, b bucket.Bucket, m *Manifest, partition int) (io.ReadCloser, error) {
	name := StateName(m.ClusterID, m.Name, m.Attempt, partition)
	object, err := b.Get(ctx, name)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, damaged(m.Name, "%s is missing", name)
	}
	if err != nil {
		return nil, err
	}
	s := &state{object: object, packed: &sum{r: object}, backup: m.Name, name: name, want: m.Partitions[partition]}
	s.unpacked, err = zstd.NewReader(s.packed, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20))
	if err != nil {
		return nil, errors.Join(err, object.Close())
	}
	return s, nil
}

// verifyingReader decompresses an object and checks its size and checksum against the manifest.
type state struct {
	object   io.ReadCloser
	packed   *sum
	unpacked *zstd.Decoder
	backup   string
	name     string
	want     Partition
}

func (s *state) Read(p []byte) (int, error) {
	n, err := s.unpacked.Read(p)
	switch {
	case err == nil:
	case s.packed.err != nil && s.packed.err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = fmt.Errorf("read %s: %w", s.name, s.packed.err)
	case err != io.EOF: //nolint:errorlint // the end is never wrapped
		err = damaged(s.backup, "%s cannot be decompressed: %v", s.name, err)
	case s.packed.size != s.want.Size || s.packed.crc != s.want.CRC:
		err = damaged(s.backup, "%s has %d bytes with checksum %08x, expected %d bytes with checksum %08x",
			s.name, s.packed.size, s.packed.crc, s.want.Size, s.want.CRC)
	}
	return n, err
}

func (s *state) Close() error {
	s.unpacked.Close()
	return s.object.Close()
}

// checksummer tracks the size and CRC of the data that passes through it, and the last read error.
type sum struct {
	w    io.Writer
	r    io.Reader
	size int64
	crc  uint32
	err  error
}

func (s *sum) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	s.add(p[:n])
	return n, err
}

func (s *sum) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	s.add(p[:n])
	s.err = err
	return n, err
}

func (s *sum) add(p []byte) {
	s.size += int64(len(p))
	s.crc = crc32.Update(s.crc, castagnoli, p)
}
