package wal

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// logBuilder builds a log record by record, including logs that the writer would never produce.
type logBuilder struct {
	fs       *crashfs.FS
	serial   uint32
	sequence map[uint32]uint32
	headers  []*segmentHeader
	bodies   [][]byte
	sums     []uint32
}

// step is one operation on a logBuilder.
type step struct {
	do func(f *logBuilder)
}

func newLogBuilder() *logBuilder {
	return &logBuilder{fs: crashfs.New(), serial: 1, sequence: map[uint32]uint32{}}
}

func builderOptions(fs *crashfs.FS) Options {
	return Options{FS: fs, Dir: "/log", SegmentBytes: minSegmentBytes, RetainBytes: 1 << 20,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil))}
}

// put adds a record to the newest segment.
func (b *logBuilder) put(r Record, payload []byte) {
	i := len(b.bodies) - 1
	if r.Type != TypeCheckpoint {
		b.sequence[r.Partition]++
	}
	r.Serial, r.Sequence = b.serial, b.sequence[r.Partition]
	b.serial++
	start := len(b.bodies[i])
	b.bodies[i] = append(beginRecord(b.bodies[i]), payload...)
	c := crcChain{sum: b.sums[i]}
	var crc uint32
	b.bodies[i], crc = endRecord(b.bodies[i], start, seed(7, b.headers[i].segment), &r)
	c.add(crc)
	b.sums[i] = c.sum
}

// roll starts a segment. The following steps write its checkpoint.
func (b *logBuilder) roll(checkpoints int) {
	h := &segmentHeader{segment: uint64(len(b.headers) + 1), salt: 7, nodeID: "n", firstSerial: b.serial, checkpointEnd: recordsStart,
		checkpointCount: uint32(checkpoints)}
	if i := len(b.headers) - 1; i >= 0 {
		h.previousEnd, h.previousChain = recordsStart+int64(len(b.bodies[i])), b.sums[i]
	}
	b.headers = append(b.headers, h)
	b.bodies = append(b.bodies, nil)
	b.sums = append(b.sums, seed(7, h.segment))
}

func (b *logBuilder) write(t testing.TB) {
	require.NoError(t, b.fs.MkdirAll("/log/snapshots"))
	for i, h := range b.headers {
		file := make([]byte, recordsStart)
		copy(file, h.encode())
		file = append(file, b.bodies[i]...)
		file = append(file, make([]byte, max(0, minSegmentBytes-len(file)))...)
		require.NoError(t, b.fs.WriteFile("/log/"+segmentName(h.segment), file))
	}
}

// buildAndReplay builds a log from steps, opens it, and describes the recovered state.
func buildAndReplay(t testing.TB, steps ...step) string {
	f := newLogBuilder()
	f.roll(0)
	for _, s := range steps {
		s.do(f)
	}
	f.write(t)
	l, rec, err := Open(builderOptions(f.fs))
	if err != nil {
		return err.Error()
	}
	found := describe(t, l, rec)
	require.NoError(t, l.Close())
	l, rec, err = Open(builderOptions(f.fs))
	require.NoError(t, err)
	require.Equal(t, found, describe(t, l, rec), "after reopening")
	require.NoError(t, l.Close())
	return found
}

// describe summarizes the recovered partitions, one per line.
func describe(t testing.TB, l *Log, rec *Recovery) string {
	var lines []string
	for p, r := range rec.Replicas {
		line := fmt.Sprintf("%d: replica %d", p, r.Replica)
		if r.Snapshot != nil {
			line += fmt.Sprintf(" snapshot %d/%d", r.Snapshot.Term, r.Snapshot.Index)
		}
		if r.HardState != (HardState{}) {
			line += fmt.Sprintf(" term %d vote %d commit %d", r.HardState.Term, r.HardState.Vote, r.HardState.Commit)
		}
		es, err := l.Group(p).Entries(r.First, r.Last+1, 1<<20)
		require.NoError(t, err)
		line += fmt.Sprintf(" entries %d-%d:", r.First, r.Last)
		for _, e := range es {
			term, err := l.Group(p).Term(e.Index)
			require.NoError(t, err)
			require.Equal(t, e.Term, term)
			line += fmt.Sprintf(" %d%s", e.Term, e.Data)
		}
		lines = append(lines, line)
	}
	for p, r := range rec.Quarantined {
		lines = append(lines, fmt.Sprintf("%d: replica %d refused: %s", p, r.Replica, r.Reason))
	}
	for p, id := range rec.Tombstones {
		lines = append(lines, fmt.Sprintf("%d: tombstone %d", p, id))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// Step constructors. The argument p is the partition.

func create(p uint32, id uint64) step {
	return step{func(f *logBuilder) { f.put(Record{Type: TypeCreate, Last: true, Partition: p, Index: id}, nil) }}
}

func tombstone(p uint32, smallest uint64) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeTombstone, Last: true, Partition: p, Index: smallest}, nil)
	}}
}

// entry adds one entry, whose data is its index.
func entry(p uint32, term, index uint64) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeEntry, Last: true, Partition: p, Term: term, Index: index}, fmt.Appendf(nil, ".%d", index))
	}}
}

func unfinished(p uint32, term, index uint64) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeEntry, Partition: p, Term: term, Index: index}, []byte("?"))
	}}
}

func hard(p uint32, term, commit uint64) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeHardState, Last: true, Partition: p, Term: term}, appendHardState(nil, HardState{Vote: 1, Commit: commit}))
	}}
}

func snapshot(p uint32, term, index uint64, received bool) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeSnapshot, Last: true, Partition: p, Term: term, Index: index},
			appendSnapshotRef(nil, &SnapshotRef{Received: received}))
	}}
}

func raw(r Record, payload string) step {
	return step{func(f *logBuilder) { r.Last = true; f.put(r, []byte(payload)) }}
}

// lose runs a step but omits its record, leaving a gap.
func lose(s step) step {
	return step{func(f *logBuilder) {
		i := len(f.bodies) - 1
		body, sum := f.bodies[i], f.sums[i]
		s.do(f)
		f.bodies[i], f.sums[i] = body, sum
	}}
}

// roll starts a segment with the given checkpoints.
func roll(checkpoints ...step) step {
	return step{func(f *logBuilder) {
		f.roll(len(checkpoints))
		for _, c := range checkpoints {
			c.do(f)
		}
		f.headers[len(f.headers)-1].checkpointEnd = recordsStart + int64(len(f.bodies[len(f.bodies)-1]))
	}}
}

func checkpoint(p uint32, lastTerm, last uint64, s replicaState) step {
	return step{func(f *logBuilder) {
		f.put(Record{Type: TypeCheckpoint, Last: true, Partition: p, Term: lastTerm, Index: last}, appendCheckpoint(nil, &s))
	}}
}

func all(steps ...step) step {
	return step{func(f *logBuilder) {
		for _, s := range steps {
			s.do(f)
		}
	}}
}

func entries(p uint32, term, from, to uint64) step {
	var ss []step
	for i := from; i <= to; i++ {
		ss = append(ss, entry(p, term, i))
	}
	return all(ss...)
}
