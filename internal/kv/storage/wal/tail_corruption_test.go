package wal_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// crashImage is the state of a log after a crash, with the position of its last batch.
type crashImage struct {
	fs          *crashfs.FS
	history     history
	segment     string
	from, to    int64                // byte range of the last batch
	records     map[int64]wal.Record // all records of that segment, by offset
	before      int                  // number of writes before the last batch
	all         int                  // number of writes in the undamaged image
	quarantined int                  // total replicas quarantined in all checks
}

// crashScenario puts a log's last batch into a particular state before the machine stops.
type crashScenario struct {
	name string
	// end appends the last batch, calls written, and performs any further steps.
	end func(t *testing.T, s *script, batch []*wal.Write, written func())
	// knownSynced means that corruption must not be able to hide that the batch was synced.
	knownSynced bool
	// idles means that the log is idle for long enough to write a sync marker.
	idles bool
	// followed means that every partition has a record after the batch.
	followed bool
	// forced requires a batch with a write that forces a sync marker before it is acknowledged. unforced requires a
	// batch without one.
	forced, unforced bool
}

var crashScenarios = []crashScenario{
	{name: "in flight", end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		s.fs.StopAfter(1) // the write, but not the sync
		require.False(t, s.append(batch...)())
		written()
	}},
	{name: "synced", unforced: true, end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		require.True(t, s.append(batch...)())
		written()
	}},
	{name: "marked at once", knownSynced: true, forced: true, end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		require.True(t, s.append(batch...)())
		written()
	}},
	{name: "marked while idle", knownSynced: true, idles: true, end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		require.True(t, s.append(batch...)())
		written()
		require.Eventually(t, func() bool {
			synced := s.fs.Crash(0, 0)
			segment, end, _ := layout(t, synced)
			p, err := synced.ReadFile(segment)
			require.NoError(t, err)
			return wal.SyncedOffset(p) == end
		}, 10*time.Second, time.Millisecond)
	}},
	{name: "closed", knownSynced: true, end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		require.True(t, s.append(batch...)())
		written()
		require.NoError(t, s.log.Close())
	}},
	{name: "followed", knownSynced: true, followed: true, end: func(t *testing.T, s *script, batch []*wal.Write, written func()) {
		require.True(t, s.append(batch...)())
		written()
		for p, r := range s.model.replicas {
			h := r.hard
			h.Term++
			require.True(t, s.do(&wal.Write{Partition: p, Replica: r.id, HardState: &h}))
		}
		require.True(t, s.do(&wal.Write{Meta: []byte("newer")}))
	}},
}

// newCrashImage runs a random script that ends in the given scenario. It retries until the last batch and everything
// after it are in one segment.
func newCrashImage(t *testing.T, seed uint64, e crashScenario) *crashImage {
	for ; ; seed++ {
		s, err := newScript(crashfs.New(), seed, func(o *wal.Options) {
			if e.idles {
				o.SyncMarkerDelay = time.Millisecond
			}
		})
		require.NoError(t, err)
		s.maxEntryBytes = 200
		require.True(t, s.run(20))
		awaitIdle(t, s)
		var batch []*wal.Write
		forced := false
		s.maxEntryBytes = 100
		for len(batch) < 6 {
			w, err := s.step()
			require.NoError(t, err)
			if w != nil {
				forced = forced || s.forcesSync(w) || e.unforced && w.Snapshot != nil // a snapshot may delete a file
				s.model.apply(w)
				batch = append(batch, w)
			}
		}
		if forced && e.unforced || !forced && e.forced {
			require.NoError(t, s.log.Close())
			continue
		}
		segment, from, _ := layout(t, s.fs)
		before := len(s.writes)
		var to int64
		e.end(t, s, batch, func() { _, to, _ = layout(t, s.fs.Crash(1, 0)) })
		s.fs.StopAfter(0)
		_ = s.log.Close() // the machine has stopped; this only ends the goroutines
		img := &crashImage{fs: s.fs.Crash(1, 0), history: s.history, from: from, to: to, before: before}
		img.segment, _, img.records = layout(t, img.fs)
		if img.segment == segment {
			l, rec, err := wal.Open(options(img.fs.Crash(1, 0)))
			require.NoError(t, err)
			img.all = img.recoveredWrites(t, l, rec)
			require.NoError(t, l.Close())
			return img
		}
	}
}

// recoveredWrites returns the number of writes in a log that may have lost its last batch. Any loss must be reported.
func (img *crashImage) recoveredWrites(t *testing.T, l *wal.Log, rec *wal.Recovery) int {
	h := img.history
	h.acked = min(h.acked, img.before)
	n := h.requirePrefix(t, l, rec)
	require.True(t, n >= min(img.all, img.history.acked) || len(rec.Quarantined) > 0 || rec.TornTail != nil, "data loss went unreported")
	return n
}

// forcesSync reports whether a write, not yet applied to the model, forces a sync marker before it is acknowledged.
func (s *script) forcesSync(w *wal.Write) bool {
	r := s.model.replicas[w.Partition]
	return w.Meta != nil || w.Create != nil || w.Tombstone != 0 ||
		w.HardState != nil && (w.HardState.Term != r.hard.Term || w.HardState.Vote != r.hard.Vote)
}

// awaitIdle waits until a log with a short SyncMarkerDelay has nothing left to do.
func awaitIdle(t *testing.T, s *script) {
	last := -1
	require.Eventually(t, func() bool {
		n := s.fs.Changes()
		defer func() { last = n }()
		return n == last
	}, 10*time.Second, 5*time.Millisecond)
}

// layout returns the newest segment's path, where its records end, and its records.
func layout(t *testing.T, fs *crashfs.FS) (segment string, end int64, records map[int64]wal.Record) {
	names, err := fs.List("/log")
	require.NoError(t, err)
	for _, n := range names {
		if len(n) == len("0000000000000001.wal") {
			segment = "/log/" + n
		}
	}
	end = wal.RecordsStart
	records = map[int64]wal.Record{}
	for item, err := range wal.Dump(fs, "/log") {
		require.NoError(t, err)
		require.Nil(t, item.Damage)
		if fmt.Sprintf("/log/%016x.wal", item.Record.Segment) == segment {
			records[item.Record.Offset] = item.Record
			end = item.Record.Offset + wal.RecordBytes(len(item.Record.Payload))
		}
	}
	return segment, end, records
}

// damage is a way to corrupt a file at an offset. do returns the byte range that may have changed.
type damage struct {
	name string
	do   func(img *crashImage, fs *crashfs.FS, off int64, rng *rand.Rand) (from, to int64, err error)
}

var damages = []damage{
	{"flipped bit", func(img *crashImage, fs *crashfs.FS, off int64, rng *rand.Rand) (int64, int64, error) {
		return off, off + 1, fs.Flip(img.segment, off, uint(rng.IntN(8)))
	}},
	{"zeroed sector", func(img *crashImage, fs *crashfs.FS, off int64, _ *rand.Rand) (int64, int64, error) {
		off &^= 511
		return off, off + 512, fs.Zero(img.segment, off, 512)
	}},
	{"cut", func(img *crashImage, fs *crashfs.FS, off int64, _ *rand.Rand) (int64, int64, error) {
		return off, 1 << 40, fs.Truncate(img.segment, off)
	}},
}

// damagedPartitions returns the partitions of the records that overlap a byte range and differ from the image.
func (img *crashImage) damagedPartitions(t *testing.T, fs *crashfs.FS, from, to int64) map[uint32]bool {
	before, err := img.fs.ReadFile(img.segment)
	require.NoError(t, err)
	after, err := fs.ReadFile(img.segment)
	require.NoError(t, err)
	ps := map[uint32]bool{}
	for off, r := range img.records {
		end := off + int64(wal.RecordHeader+len(r.Payload))
		if off < to && end > from && (end > int64(len(after)) || string(before[off:end]) != string(after[off:end])) {
			ps[r.Partition] = true
		}
	}
	return ps
}

// TestLastBatchCorruptedAtEveryOffset applies each kind of damage to every byte of the last batch, in every crash
// scenario.
func TestLastBatchCorruptedAtEveryOffset(t *testing.T) {
	seed := seeds.Pick(t)
	rng := rand.New(rand.NewPCG(seed, 2))
	for _, e := range crashScenarios {
		t.Run(e.name, func(t *testing.T) {
			img := newCrashImage(t, seed, e)
			stride := long.Pick[int64](13, 1)
			hidden := 0
			for off := img.from; off < img.to; off += stride {
				for _, d := range damages {
					fs := img.fs.Crash(1, 0)
					from, to, err := d.do(img, fs, off, rng)
					require.NoError(t, err)
					func() {
						defer func() {
							if t.Failed() {
								t.Logf("%s at offset %d of %s (last batch %d to %d)", d.name, off, img.segment, img.from, img.to)
							}
						}()
						if img.check(t, e, fs, from, to) {
							hidden++
						}
					}()
				}
			}
			t.Logf("%d bytes; %d replicas quarantined; %d corruptions hid an acknowledged write", img.to-img.from, img.quarantined, hidden)
			require.Equal(t, e.knownSynced, img.quarantined > 0)
			open := e.name == "synced"
			require.Equal(t, open, hidden > 0, "truncation may hide writes only as docs/inside/log-format.md describes")
		})
	}
}

// check opens a damaged copy of the image. It reports whether an acknowledged write is missing with Recovery.TornTail
// as the only indication.
func (img *crashImage) check(t *testing.T, e crashScenario, fs *crashfs.FS, from, to int64) (hidden bool) {
	touched := img.damagedPartitions(t, fs, from, to)
	earlier := img.damagedPartitions(t, fs, from, img.from)
	l, rec, err := wal.Open(options(fs))
	require.NoError(t, err)
	defer func() { require.NoError(t, l.Close()) }()
	for _, r := range rec.Replicas {
		require.Equal(t, rec.TornTail != nil, r.TailUnverified)
	}
	// Later records prove nothing if they were destroyed together with the batch.
	knownSynced := e.knownSynced && (!e.followed || to <= img.to)
	if !knownSynced && len(earlier) > 0 {
		// The last batch shares this sector with earlier records. Either the rest of the batch proves that they were
		// synced, or they are lost with the whole batch.
		img.recoveredWrites(t, l, rec)
		return false
	}
	if !knownSynced {
		// The batch looks like a torn write. If it was acknowledged, it is the only data that can be lost without a
		// quarantine, unless it caused a file to be deleted.
		if img.history.acked == img.before {
			requireIntact(t, rec)
		}
		n := img.recoveredWrites(t, l, rec)
		require.False(t, rec.Clean)
		return n < min(img.all, img.history.acked) && len(rec.Quarantined) == 0
	}
	if len(touched) == 0 {
		requireIntact(t, rec)
		img.history.requirePrefix(t, l, rec)
		return false
	}
	quarantined := slices.Collect(maps.Keys(rec.Quarantined))
	for _, p := range quarantined {
		require.NotZero(t, rec.Quarantined[p].Segment)
		require.NotEmpty(t, rec.Quarantined[p].Reason)
	}
	require.NotEmpty(t, rec.Damage)
	img.quarantined += len(quarantined)
	if e.followed && to-from <= 512 {
		for _, p := range quarantined {
			require.True(t, touched[p], "partition %d is quarantined but lost nothing: %+v", p, rec.Quarantined[p])
		}
	}
	img.history.requirePrefix(t, l, rec) // replicas that are not quarantined have all their data
	img.checkQuarantinePersists(t, l, fs, rec)
	return false
}

// checkQuarantinePersists restarts the log and checks that replicas stay quarantined until they are removed, and that
// the others are unaffected.
func (img *crashImage) checkQuarantinePersists(t *testing.T, l *wal.Log, fs *crashfs.FS, rec *wal.Recovery) {
	require.NoError(t, l.Close())
	l, again, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.Equal(t, rec.Quarantined, again.Quarantined)
	require.Equal(t, rec.MetaStale != nil, again.MetaStale != nil)
	again.Unaccounted, again.Damage = rec.Unaccounted, rec.Damage // the damaged segment may be gone by now
	img.history.requirePrefix(t, l, again)
	done := make(chan struct{})
	for p := range rec.Quarantined {
		_, err := l.Group(p).Entries(1, 2, 1)
		require.Error(t, err, "a quarantined replica's entries must be unreadable")
		l.Append(&wal.Write{Partition: p, Replica: rec.Quarantined[p].Replica, HardState: &wal.HardState{Term: 9}})
		l.Append(&wal.Write{Partition: p, Tombstone: 1000})
		l.Append(&wal.Write{Partition: p, Replica: 1000, Create: []byte("new"), HardState: &wal.HardState{Term: 1}})
	}
	l.Append(&wal.Write{Meta: []byte("new"), Done: func() { close(done) }})
	<-done
	require.NoError(t, l.Close())
	l, after, err := wal.Open(options(fs))
	require.NoError(t, err)
	require.Empty(t, after.Quarantined)
	require.Nil(t, after.MetaStale)
	require.Equal(t, "new", string(after.Meta))
	for p := range rec.Quarantined {
		require.Equal(t, &wal.Replica{
			Replica: 1000, Create: []byte("new"), HardState: wal.HardState{Term: 1}, First: 1, TailUnverified: rec.TornTail != nil,
		}, after.Replicas[p])
	}
	for p, r := range rec.Replicas {
		require.Equal(t, r.HardState, after.Replicas[p].HardState)
		require.Equal(t, r.Last, after.Replicas[p].Last)
	}
	require.NoError(t, l.Close())
}
