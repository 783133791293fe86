// Package storetest has helpers for tests that use stores.
package storetest

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// ErrDiskFull is the error of a Swap that would exceed its DiskLimit.
var ErrDiskFull = errors.New("the disk is full")

// Swap is a store.Swap that records what it uses. All sizes are in bytes.
type Swap struct {
	*store.Swap
	// DiskLimit bounds Disk unless it is 0.
	DiskLimit                  int64
	Disk, PeakDisk, PeakMemory int64

	limit int64
}

// NewSwap returns a Swap that keeps up to limit bytes of blocks on the heap. It is closed when the test ends.
func NewSwap(t *testing.T, limit int64) *Swap {
	w := &Swap{limit: limit}
	w.Swap = store.NewSwap(t.TempDir(), w)
	t.Cleanup(func() {
		w.Close()
		require.Zero(t, w.Disk)
	})
	return w
}

// UseMemory implements store.SwapHost.
func (w *Swap) UseMemory(bytes int64) (limit int64, err error) {
	w.PeakMemory = max(w.PeakMemory, bytes)
	return w.limit, nil
}

// AwaitDisk implements store.SwapHost.
func (w *Swap) AwaitDisk(bytes int64) error {
	if w.DiskLimit > 0 && w.Disk+bytes > w.DiskLimit {
		return ErrDiskFull
	}
	return nil
}

// AddDisk implements store.SwapHost.
func (w *Swap) AddDisk(bytes int64) {
	w.Disk += bytes
	w.PeakDisk = max(w.PeakDisk, w.Disk)
}
