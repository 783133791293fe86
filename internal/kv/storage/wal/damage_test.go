package wal_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// intactLog returns a cleanly closed log of several segments, its history, and the names of its files.
func intactLog(t *testing.T, seed uint64) (*crashfs.FS, *history, []string) {
	s, err := newScript(crashfs.New(), seed, nil)
	require.NoError(t, err)
	require.True(t, s.run(120))
	require.NoError(t, s.log.Close())
	fs := s.fs.Crash(0, 0)
	var files []string
	for _, dir := range []string{"/log/", "/log/snapshots/"} {
		names, err := fs.List(dir)
		require.NoError(t, err)
		for _, n := range names {
			if n != "snapshots" {
				files = append(files, dir+n)
			}
		}
	}
	return fs, &s.history, files
}

// TestCorruptionIsReportedOrHarmless corrupts the files of a cleanly closed log in various ways. Every replica that is
// not quarantined must have all its data.
func TestCorruptionIsReportedOrHarmless(t *testing.T) {
	seed := seeds.Pick(t)
	rng := rand.New(rand.NewPCG(seed, 3))
	image, h, files := intactLog(t, seed)
	rounds := long.Pick(300, 3000)
	quarantined, harmless := 0, 0
	for range rounds {
		fs := image.Crash(0, 0)
		what := []string{corruptRandomFile(t, fs, files, rng)}
		twice := rng.IntN(4) == 0
		if twice {
			what = append(what, corruptRandomFile(t, fs, files, rng))
		}
		t.Log(what)
		l, rec, err := wal.Open(options(fs))
		if err != nil {
			require.ErrorIs(t, err, wal.ErrCorrupt)
			continue
		}
		if rec.New {
			require.Contains(t, fmt.Sprint(what), "removed", "the log may look new only if its only segment was removed")
			require.NoError(t, l.Close())
			continue
		}
		if len(rec.Quarantined) > 0 {
			quarantined++
		} else {
			harmless++
		}
		for p, r := range rec.Quarantined {
			require.NotEmpty(t, r.Reason, "partition %d", p)
			require.NotZero(t, r.Segment, "partition %d", p)
		}
		if !twice { // two corruptions can destroy both the data and the evidence that it was synced
			h.requirePrefix(t, l, rec)
		}
		require.NoError(t, l.Close())
	}
	t.Logf("%d files; replicas were quarantined in %d of %d rounds, none in %d", len(files), quarantined, rounds, harmless)
	require.Positive(t, quarantined)
	require.Positive(t, harmless)
}

// corruptRandomFile damages one of the files and returns a description of the damage.
func corruptRandomFile(t *testing.T, fs *crashfs.FS, files []string, rng *rand.Rand) string {
	name := files[rng.IntN(len(files))]
	p, err := fs.ReadFile(name)
	if err != nil || len(p) == 0 {
		return "nothing"
	}
	used := len(strings.TrimRight(string(p), "\x00")) // aim at the data, not the trailing zeros
	off := int64(rng.IntN(min(len(p), used+100)))
	switch k := rng.IntN(10); {
	case k < 5:
		require.NoError(t, fs.Flip(name, off, uint(rng.IntN(8))))
		return fmt.Sprintf("a flipped bit at %s:%d", name, off)
	case k < 7:
		off &^= 511
		n := min(512, int64(len(p))-off)
		require.NoError(t, fs.Zero(name, off, n))
		return fmt.Sprintf("a zeroed sector at %s:%d", name, off)
	case k < 8:
		off &^= 4095
		n := min(4096, int64(len(p))-off)
		require.NoError(t, fs.Zero(name, off, n))
		return fmt.Sprintf("a zeroed page at %s:%d", name, off)
	case k < 9:
		require.NoError(t, fs.Truncate(name, off))
		return fmt.Sprintf("%s cut to %d bytes", name, off)
	default:
		require.NoError(t, fs.Remove(name))
		return name + " removed"
	}
}

// TestMissingNewestSegmentIsDetected removes the last segment of a log. Any replica may have had data in it, so all are
// quarantined.
func TestMissingNewestSegmentIsDetected(t *testing.T) {
	fs, h, _ := intactLog(t, 1)
	newest, _, _ := layout(t, fs)
	require.NoError(t, fs.Remove(newest))
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.Empty(t, rec.Replicas)
	require.NotEmpty(t, rec.Quarantined)
	require.NotNil(t, rec.MetaStale)
	require.False(t, rec.Clean)
	h.requirePrefix(t, l, rec)
	require.NoError(t, l.Close())
}

func TestOpenRejectsUnknownFormatVersion(t *testing.T) {
	fs, _, files := intactLog(t, 1)
	p, err := fs.ReadFile(files[1])
	require.NoError(t, err)
	wal.SetFormatVersion(p, 2)
	require.NoError(t, fs.WriteFile(files[1], p))
	_, _, err = wal.Open(options(fs))
	require.ErrorContains(t, err, "format version 2, but this binary supports version 1: use the kvnode version that wrote it, or a newer one")
	require.ErrorContains(t, err, files[1])
}

func TestOpenRejectsLogOfAnotherNode(t *testing.T) {
	fs, _, _ := intactLog(t, 1)
	o := options(fs)
	o.NodeID = "node-2"
	_, _, err := wal.Open(o)
	require.EqualError(t, err, "the log in /log belongs to node node-1, not to node-2")
	o.NodeID = ""
	l, rec, err := wal.Open(o)
	require.NoError(t, err)
	require.Equal(t, "node-1", rec.NodeID)
	require.NoError(t, l.Close())
}

func TestOpenLocksDirectory(t *testing.T) {
	fs, _, _ := intactLog(t, 1)
	l, _, err := wal.Open(options(fs))
	require.NoError(t, err)
	_, _, err = wal.Open(options(fs))
	require.Error(t, err)
	_, err = wal.Verify(options(fs))
	require.Error(t, err)
	require.NoError(t, l.Close())
	l, _, err = wal.Open(options(fs))
	require.NoError(t, err)
	require.NoError(t, l.Close())
}

func TestVerifyMatchesOpenAndIsReadOnly(t *testing.T) {
	fs, _, files := intactLog(t, 1)
	require.NoError(t, fs.Flip(files[1], 20000, 3))
	before := map[string]string{}
	for _, f := range files {
		p, err := fs.ReadFile(f)
		require.NoError(t, err)
		before[f] = string(p)
	}
	found, err := wal.Verify(options(fs))
	require.NoError(t, err)
	for _, f := range files {
		p, err := fs.ReadFile(f)
		require.NoError(t, err)
		require.Equal(t, before[f], string(p), "file %s", f)
	}
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.NotEmpty(t, rec.Damage)
	require.Equal(t, rec.Damage, found.Damage)
	require.Equal(t, rec.Quarantined, found.Quarantined)
	require.Equal(t, rec.Replicas, found.Replicas)
	require.NoError(t, l.Close())
}

func TestReadErrorIsNotTreatedAsCorruption(t *testing.T) {
	fs, h, _ := intactLog(t, 1)
	fs.Fail(crashfs.OpRead, ".wal", 2, fmt.Errorf("the cable is loose"))
	_, _, err := wal.Open(options(fs))
	require.ErrorContains(t, err, "the cable is loose")
	l := recoverAndCheck(t, fs, h)
	require.NoError(t, l.Close())
}
