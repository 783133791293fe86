package backup_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	. "github.com/ringkv/ringkv/internal/kv/recovery/backup/backuptest"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// watchedLog calls check before each read of a log object, with the size of the buffer and the bytes read so far.
type watchedLog struct {
	bucket.Bucket
	check func(buffer, offset int) error
}

type watchedObject struct {
	io.ReadCloser
	check  func(buffer, offset int) error
	offset int
}

func (b watchedLog) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := b.Bucket.Get(ctx, name)
	if err != nil || !strings.HasSuffix(name, backup.LogSuffix) {
		return r, err
	}
	return &watchedObject{ReadCloser: r, check: b.check}, nil
}

func (o *watchedObject) Read(b []byte) (int, error) {
	if err := o.check(len(b), o.offset); err != nil {
		return 0, err
	}
	n, err := o.ReadCloser.Read(b)
	o.offset += n
	return n, err
}

func TestRestoreStreamsTheArchivedLog(t *testing.T) {
	c := NewCluster(t, OpenDirBucket(t, t.TempDir()))
	m := c.BackUp("first")
	c.Now = c.Now.Add(time.Second)
	value := make([]byte, 3<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value)
	for i := range c.Live {
		payload := batch.AppendCommand(batch.AppendHeader(nil, 1, 0, c.Now.UnixMilli()), [][]byte{[]byte("SET"), []byte("k"), value})
		batch.SetFormat(payload, formats.Latest)
		c.Batches[i] = append(c.Batches[i], payload)
		c.Archive("n"+strings.Repeat("1", i), i, 1, 0)
	}
	restore := func(check func(buffer, offset int) error) error {
		past := restore.OpenPointInTime(watchedLog{c.Location, check}, m, At(c.Now), t.TempDir())
		defer past.Close()
		s, err := past.Store(t.Context(), 0)
		if err == nil {
			it, _ := s.Get([]byte("k"))
			require.True(t, string(value) == string(it.Value))
		}
		return err
	}
	require.NoError(t, restore(func(buffer, _ int) error {
		if buffer > 256<<10 {
			return errors.New("the object is buffered")
		}
		return nil
	}))

	errReset := errors.New("connection reset")
	require.ErrorIs(t, restore(func(_, offset int) error {
		if offset > 1<<20 {
			return errReset
		}
		return nil
	}), errReset, "a failed download is not a gap")
}
