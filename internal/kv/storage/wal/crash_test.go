package wal_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// recoverAndCheck opens the log after a crash, checks it against the history, and returns it.
func recoverAndCheck(t *testing.T, fs *crashfs.FS, h *history) *wal.Log {
	t.Helper()
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	requireIntact(t, rec)
	h.requirePrefix(t, l, rec)
	return l
}

// TestCrashAtAnyPointKeepsAcknowledgedWrites runs a script repeatedly, crashing one operation later each time.
func TestCrashAtAnyPointKeepsAcknowledgedWrites(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*wal.Options)
		// lazy means that acknowledged writes survive a process crash but not a machine crash.
		lazy bool
	}{
		{name: "plain"},
		{name: "with a sync marker at every sync", change: func(o *wal.Options) { o.SyncMarkerDelay = 1 }},
		{name: "with retained segments", change: func(o *wal.Options) { o.RetainBytes = 3 * segmentBytes }},
		{name: "with an interval", change: func(o *wal.Options) { o.Sync, o.SyncMarkerDelay = wal.Interval(time.Hour), 1 }, lazy: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			seed := seeds.Pick(t)
			t.Parallel()
			steps, stride := long.Pick(60, 120), long.Pick(3, 1)
			for stop := 1 + int(seed%uint64(stride)); ; stop += stride {
				fs := crashfs.New()
				fs.StopAfter(stop)
				s, err := newScript(fs, seed, c.change)
				finished := err == nil && s.run(steps)
				if err == nil {
					finished = s.log.Close() == nil && finished
				}
				for i, keep := range []float64{0, 1, 0.5, 0.9} {
					h := s.history
					if c.lazy && keep < 1 {
						h.acked = 0
					}
					t.Logf("crashed after %d operations, keep probability %g", stop, keep)
					checkCrash(t, fs.Crash(keep, seed+uint64(stop*10+i)), &h, keep, stop)
					// The process is killed first, and the machine crashes during the following recovery.
					checkCrash(t, fs.Kill(), &h, keep, stop)
				}
				if finished {
					t.Logf("%d operations, %d writes", fs.Changes(), len(s.writes))
					return
				}
			}
		})
	}
}

// checkCrash crashes again at a random point of the recovery, and then recovers twice.
func checkCrash(t *testing.T, fs *crashfs.FS, h *history, keep float64, stop int) {
	trial := fs.Kill()
	if l, _, err := wal.Open(options(trial)); err == nil {
		require.NoError(t, l.Close())
	}
	fs.StopAfter(rand.New(rand.NewPCG(uint64(stop), uint64(keep*10))).IntN(trial.Changes() + 1))
	if l, _, err := wal.Open(options(fs)); err == nil {
		_ = l.Close()
	}
	fs = fs.Crash(keep, uint64(stop))
	l := recoverAndCheck(t, fs, h)
	require.NoError(t, l.Close())
	l = recoverAndCheck(t, fs, h)
	require.NoError(t, l.Close())
}
