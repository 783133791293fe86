package wal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// Open opens the log in a directory, creating it if necessary. It replays all segments, truncates a torn tail, and
// reports the recovered and the quarantined replicas in Recovery. It returns an error if another process has locked the
// directory, if the log belongs to another node or has an unsupported format version, if a write or sync fails, or if
// no segment has a readable header.
func Open(o Options) (*Log, *Recovery, error) {
	if err := o.ensureDefaults(); err != nil {
		return nil, nil, err
	}
	for _, dir := range []string{o.Dir, o.SnapshotDir} {
		if err := o.FS.MkdirAll(dir); err != nil {
			return nil, nil, fmt.Errorf("create the log directory: %w", err)
		}
		if err := o.FS.SyncDir(path.Dir(path.Clean(dir))); err != nil {
			return nil, nil, fmt.Errorf("create the log directory: %w", err)
		}
	}
	lock, err := o.FS.Lock(path.Join(o.Dir, lockName))
	if err != nil {
		return nil, nil, err
	}
	l := newLog(o)
	l.lock = lock
	rec, err := l.open()
	if err != nil {
		l.segments.close()
		return nil, nil, errors.Join(err, lock.Close())
	}
	return l, rec, nil
}

const lockName = "LOCK"

func newLog(o Options) *Log {
	l := &Log{
		opts:    o,
		groups:  map[uint32]*Group{},
		wake:    make(chan struct{}, 1),
		quit:    make(chan struct{}),
		stopped: make(chan struct{}),
	}
	l.SetSync(o.Sync)
	l.KeepForArchive(o.KeepForArchive)
	l.KeepForStandby(o.KeepForStandby)
	l.fileManager = newFileManager(l)
	return l
}

func (l *Log) open() (*Recovery, error) {
	numbers, leftovers, err := l.listSegments()
	if err != nil {
		return nil, err
	}
	keep := l.hasSpaceToOpen()
	if !keep {
		if err := l.removeLeftovers(leftovers); err != nil {
			return nil, err
		}
	}
	w := &writer{Log: l, state: newState(), serial: 1}
	var rec *Recovery
	if len(numbers) == 0 {
		rec, err = l.create(w)
	} else {
		rec, err = l.recover(w, numbers)
	}
	if err != nil {
		return nil, err
	}
	if keep {
		if err := l.removeLeftovers(l.fileManager.adoptLeftovers(leftovers)); err != nil {
			return nil, err
		}
	}
	if err := l.removeUnknownSnapshots(w.state); err != nil {
		return nil, err
	}
	l.fileManager.firstInUse = w.seg.number
	if l.opts.Manual != nil {
		l.writer = w
		close(l.fileManager.done)
		l.opts.Manual(l.work)
		return rec, nil
	}
	go w.run()
	go l.fileManager.run()
	return rec, nil
}

// hasSpaceToOpen reports whether there is enough free space for everything Open writes, so that files left by the
// previous run can be kept.
func (l *Log) hasSpaceToOpen() bool {
	u, err := l.opts.FS.Usage(l.opts.Dir)
	return err == nil && u.Free >= 2*uint64(l.opts.SegmentBytes)
}

func (l *Log) removeLeftovers(names []string) error {
	for _, name := range names {
		if err := l.opts.FS.Remove(path.Join(l.opts.Dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove leftover files: %w", err)
		}
	}
	return nil
}

// listSegments returns the segment numbers in ascending order, and the names of the temporary and ballast files left by
// a previous run.
func (l *Log) listSegments() (numbers []uint64, leftovers []string, err error) {
	names, err := l.opts.FS.List(l.opts.Dir)
	if err != nil {
		return nil, nil, fmt.Errorf("list the log directory: %w", err)
	}
	for _, name := range names {
		if n := parseSegmentName(name); n != 0 {
			numbers = append(numbers, n)
		} else if strings.HasSuffix(name, temporarySuffix) || name == ballastName {
			leftovers = append(leftovers, name)
		}
	}
	slices.Sort(numbers)
	return numbers, leftovers, nil
}

// create writes the first segment of a new log.
func (l *Log) create(w *writer) (*Recovery, error) {
	if l.opts.NodeID == "" {
		return nil, fmt.Errorf("no write-ahead log found in %s, and creating one requires a node ID", l.opts.Dir)
	}
	var salt [8]byte
	if _, err := rand.Read(salt[:]); err != nil {
		return nil, fmt.Errorf("generate a salt: %w", err)
	}
	l.salt = binary.LittleEndian.Uint64(salt[:])
	p, err := l.prepareNow()
	if err != nil {
		return nil, fmt.Errorf("create the log: %w", err)
	}
	h := &segmentHeader{segment: 1, salt: l.salt, nodeID: l.opts.NodeID}
	if err := w.startSegment(p, h); err != nil {
		return nil, errors.Join(err, p.file.Close())
	}
	return &Recovery{
		NodeID: l.opts.NodeID, New: true, Clean: true,
		Replicas: map[uint32]*Replica{}, Quarantined: map[uint32]Quarantine{}, Tombstones: map[uint32]uint64{},
	}, nil
}

// prepareNow prepares a segment file synchronously, before the file manager is running.
func (l *Log) prepareNow() (*preparedFile, error) {
	p := &preparedFile{name: path.Join(l.opts.Dir, preparedName(0)), bytes: l.opts.SegmentBytes}
	var err error
	if p.file, err = l.opts.FS.Create(p.name); err != nil {
		return nil, err
	}
	err = p.file.Preallocate(p.bytes)
	for at := int64(0); err == nil && at < p.bytes; at += maxZeroChunk {
		err = p.zero(at, maxZeroChunk)
	}
	if err != nil {
		return nil, errors.Join(err, p.file.Close())
	}
	return p, nil
}

// removeUnknownSnapshots deletes unreferenced snapshot files.
func (l *Log) removeUnknownSnapshots(s *state) error {
	known := map[string]bool{}
	for _, r := range s.replicas {
		if r.snapshot != nil {
			known[r.snapshot.File] = true
		}
	}
	names, err := l.opts.FS.List(l.opts.SnapshotDir)
	if err != nil {
		return fmt.Errorf("list the snapshots: %w", err)
	}
	for _, name := range names {
		if known[name] {
			continue
		}
		if err := l.opts.FS.Remove(path.Join(l.opts.SnapshotDir, name)); err != nil {
			return fmt.Errorf("remove an unreferenced snapshot: %w", err)
		}
	}
	return nil
}
