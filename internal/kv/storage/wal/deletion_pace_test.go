package wal_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

const (
	pieceTime  = 10 * time.Millisecond
	filePieces = 20
)

// discardingFS takes pieceTime to free a segment or a piece of a snapshot, and gives each snapshot filePieces of them.
type discardingFS struct {
	vfs.FS
	mu    sync.Mutex
	cut   map[string]int
	freed []time.Time // when each piece was begun
}

func (fs *discardingFS) free() {
	fs.mu.Lock()
	fs.freed = append(fs.freed, time.Now())
	fs.mu.Unlock()
	time.Sleep(pieceTime)
}

func (fs *discardingFS) Shrink(name string, _ int64) bool {
	if fs.cut[name] == filePieces-1 {
		return false
	}
	fs.cut[name]++
	fs.free()
	return true
}

func (fs *discardingFS) Remove(name string) error {
	fs.free()
	for strings.Contains(name, "snapshots/") && fs.Shrink(name, 0) {
	}
	return fs.FS.Remove(name)
}

func TestDeletionsLeaveTheDiskToTheWriter(t *testing.T) {
	const segments = 10
	for isLowOnSpace, interval := range map[bool]time.Duration{false: 3 * pieceTime, true: pieceTime} {
		synctest.Test(t, func(t *testing.T) {
			disk := crashfs.New()
			fs := &discardingFS{FS: disk, cut: map[string]int{}}
			s := startScript(t, disk, func(o *wal.Options) { o.FS = fs })
			defer func() { require.NoError(t, s.log.Close()) }()
			s.log.SetTrimming(isLowOnSpace)
			compact := func(index uint64) {
				ref, err := snapshotFile(disk, fmt.Sprint(index), content(100))
				require.NoError(t, err)
				ref.Term, ref.Index = 1, index
				require.True(t, s.do(&wal.Write{Partition: 1, Replica: 1, Snapshot: ref, HardState: &wal.HardState{Term: 1, Commit: index}}))
			}
			for i := uint64(1); i <= 2*segments; i++ {
				require.True(t, s.do(put(1, i, segmentBytes/3)))
			}
			compact(1)
			compact(2 * segments)
			time.Sleep(2 * time.Second)

			names, err := disk.List("/log/snapshots")
			require.NoError(t, err)
			require.Len(t, names, 1)
			require.EqualValues(t, segmentBytes, s.log.Usage().Log)
			fs.mu.Lock()
			defer fs.mu.Unlock()
			require.Greater(t, len(fs.freed), filePieces+segments/2)
			for i, at := range fs.freed[1:] {
				require.Equal(t, interval, at.Sub(fs.freed[i]), "deletion %d; low on space: %v", i+1, isLowOnSpace)
			}
		})
	}
}
