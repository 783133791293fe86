package wal

import (
	"errors"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// fileManager does the file operations that must not block the writer: it preallocates the next segment, deletes
// obsolete files and monitors free space (space.go).
type fileManager struct {
	*Log

	kick     chan struct{}
	prepared chan *preparedFile // at most one
	// fillTarget is how many bytes of the next file should be zeroed by now, or 0 if no file is needed yet. filled is
	// how many are.
	fillTarget, filled atomic.Int64
	quitting           chan struct{}
	done               chan struct{}

	mu       sync.Mutex
	obsolete []string   // snapshot files to delete
	sealed   []*segment // segments whose final sync marker is not yet synced

	// firstInUse is the number of the oldest segment that may still be written or synced. The writer leaves a segment
	// only after it has started the next one, so this is not always the newest.
	firstInUse uint64

	// extension is the number of bytes that the writer is waiting for; see writer.extend.
	extension atomic.Int64

	full         atomic.Bool
	trim         atomic.Bool // see Log.Trim
	reserveLent  atomic.Bool // see Log.LendReserve
	hasBallast   bool        // the ballast file exists
	usage        atomic.Pointer[vfs.Usage]
	backlog      backlog
	pace         deletionPace
	removing     []string // snapshot files that were taken from obsolete
	deleteFailed bool     // a deletion failed, so no more segments are deleted
	fileSeq      int      // number of files prepared; keeps their temporary names unique
	filling      *preparedFile
	// spare is the path of an obsolete file with arbitrary content, or "". It is recycled as the next segment, because
	// deleting a file stalls concurrent syncs, by about 25 ms for 64 MiB.
	spare string
}

// preparedFile is the next segment: zero-filled and synced, but not yet renamed. Zero-filling doubles the bytes that the
// disk writes, but lets recovery distinguish a lost write from one that never happened.
type preparedFile struct {
	name  string
	file  vfs.File
	bytes int64
	err   error // set if the file could not be prepared
}

const (
	// zeroChunk is how much of the next file is zeroed and synced at a time. It is small because the writer's syncs
	// wait for it, and grows up to maxZeroChunk if the writer is faster.
	zeroChunk     = 128 << 10
	maxZeroChunk  = 1 << 20
	spaceInterval = 5 * time.Second // how often free space is checked while the log is idle
	fullRetry     = 200 * time.Millisecond
)

var zeros [maxZeroChunk]byte

const spareName = "spare" + temporarySuffix

func preparedName(n int) string { return fmt.Sprintf("next-%d%s", n, temporarySuffix) }

func newFileManager(l *Log) *fileManager {
	return &fileManager{
		Log:      l,
		kick:     make(chan struct{}, 1),
		prepared: make(chan *preparedFile, 1),
		quitting: make(chan struct{}),
		done:     make(chan struct{}),
	}
}

// wakeUp schedules another pass of the file manager.
func (m *fileManager) wakeUp() {
	select {
	case m.kick <- struct{}{}:
	default:
	}
}

// scheduleCleanup queues obsolete snapshot files for deletion and triggers a check for obsolete segments.
func (m *fileManager) scheduleCleanup(files []string) {
	m.mu.Lock()
	m.obsolete = append(m.obsolete, files...)
	m.mu.Unlock()
	m.wakeUp()
}

// paceFill paces the zeroing of the next file by end, the write offset in the current segment. Zeroing starts when the
// segment is one eighth full, so that a mostly idle log needs no second file, and finishes at seven eighths. Zeroing
// faster would slow the writer's I/O. Only the writer calls it.
func (m *fileManager) paceFill(end int64) {
	eighth := m.opts.SegmentBytes / 8
	if end < eighth {
		return
	}
	m.fillTarget.Store(min((end-eighth)*4/3+1, m.opts.SegmentBytes))
	if m.fillDue() {
		m.wakeUp()
	}
}

// fillDue reports whether another chunk of the next file should be zeroed.
func (m *fileManager) fillDue() bool {
	wanted, filled := m.fillTarget.Load(), m.filled.Load()
	return wanted > 0 && filled < m.opts.SegmentBytes && (wanted >= filled+zeroChunk || wanted == m.opts.SegmentBytes)
}

// seal schedules a sync of the final sync marker of a completed segment.
func (m *fileManager) seal(s *segment) {
	m.mu.Lock()
	m.sealed = append(m.sealed, s)
	m.mu.Unlock()
	m.wakeUp()
}

func (m *fileManager) syncSealed() {
	m.mu.Lock()
	sealed := m.sealed
	m.sealed = nil
	m.mu.Unlock()
	for _, s := range sealed {
		if err := s.file.SyncData(); err != nil { // not fatal: the records are already synced
			m.opts.Logger.Error("failed to sync the segment's continuation marker", "segment", s.number, "error", err)
		}
		m.firstInUse = s.number + 1
	}
}

// next returns the prepared file, waiting for it if necessary. On a full volume it waits until space is freed or quit
// is closed.
func (m *fileManager) next(quit <-chan struct{}) (*preparedFile, error) {
	m.paceFill(m.opts.SegmentBytes)
	if m.opts.Manual != nil {
		return m.nextManual()
	}
	for {
		select {
		case p := <-m.prepared:
			return m.handOver(p)
		case <-quit:
		}
		if m.full.Load() {
			return nil, ErrClosed
		}
		select {
		case p := <-m.prepared:
			return m.handOver(p)
		case <-time.After(fullRetry):
		}
	}
}

// handOver returns a prepared file and resets the fill progress for the next one.
func (m *fileManager) handOver(p *preparedFile) (*preparedFile, error) {
	m.fillTarget.Store(0)
	m.filled.Store(0)
	return p, p.err
}

// run is the file manager's main loop. It returns when stop is called.
func (m *fileManager) run() {
	defer close(m.done)
	ticker := time.NewTicker(spaceInterval)
	defer ticker.Stop()
	for {
		var retry <-chan time.Time
		switch {
		case !m.runOnce():
			retry = time.After(fullRetry)
		case m.fillDue():
			m.wakeUp()
		case m.pace.isWaiting:
			retry = time.After(m.pace.next.Sub(m.opts.Clock()))
		}
		select {
		case <-m.kick:
		case <-ticker.C:
		case <-retry:
		case <-m.quitting:
			m.syncSealed() // so that every marker of a cleanly closed log is durable
			return
		}
	}
}

// runOnce does one pass over all tasks and zeroes one chunk of the next file. It returns false if that file is needed
// but there is no space for it.
func (m *fileManager) runOnce() bool {
	m.syncSealed()
	m.pace.isWaiting = false
	m.removeObsoleteSnapshots()
	m.removeSegments()
	m.checkSpace()
	return !m.fillDue() || m.prepare()
}

// stop shuts down the file manager. The writer must have exited. The file prepared for the next segment is left for the
// next Open.
func (m *fileManager) stop() {
	close(m.quitting)
	<-m.done
	p := m.filling
	select {
	case p = <-m.prepared:
	default:
	}
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds no data
	}
}

// discard closes and deletes an unused prepared file.
func (m *fileManager) discard(p *preparedFile) {
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds no data
		_ = m.opts.FS.Remove(p.name)
	}
}

// prepare zeroes the next chunk of the next segment's file and publishes the file when it is complete. It returns false
// if the volume is out of space.
func (m *fileManager) prepare() bool {
	if m.filling == nil {
		m.fileSeq++
		m.filling = &preparedFile{name: path.Join(m.opts.Dir, preparedName(m.fileSeq)), bytes: m.opts.SegmentBytes}
	}
	p := m.filling
	err := m.fill(p)
	if err == nil && m.filled.Load() < p.bytes {
		return true
	}
	m.filling = nil
	if err != nil {
		m.discard(p)
		if vfs.IsOutOfSpace(err) {
			m.filled.Store(0)
			m.outOfSpace()
			return false
		}
		m.filled.Store(p.bytes) // prepare no further files
		p = &preparedFile{err: fmt.Errorf("prepare a segment: %w", err)}
	}
	m.prepared <- p
	return true
}

// zero writes and syncs up to size zero bytes at offset from. If the blocks were only preallocated, the first write to
// each would change file system metadata, which makes a sync several times slower.
func (p *preparedFile) zero(from, size int64) error {
	if _, err := p.file.WriteAt(zeros[:min(size, p.bytes-from)], from); err != nil {
		return err
	}
	return p.file.SyncData()
}

// fill zeroes the next chunk of the next segment's file.
func (m *fileManager) fill(p *preparedFile) (err error) {
	if p.file == nil {
		if p.file, err = m.recycleOrCreate(p.name, p.bytes); err != nil {
			return err
		}
	}
	from := m.filled.Load()
	due := min(max((m.fillTarget.Load()-from)/zeroChunk, 1)*zeroChunk, maxZeroChunk)
	if err := p.zero(from, due); err != nil {
		return err
	}
	m.filled.Store(min(from+due, p.bytes))
	return nil
}

// recycleOrCreate returns a file of the given size. It recycles the spare file if there is one of that size.
func (m *fileManager) recycleOrCreate(name string, bytes int64) (vfs.File, error) {
	spare := m.spare
	if m.spare = ""; spare != "" && m.opts.FS.Rename(spare, name) == nil {
		// This rename must be durable before the file is renamed again. A power loss that undid the first rename but
		// not the second would leave one file with two names.
		if err := m.opts.FS.SyncDir(m.opts.Dir); err != nil {
			m.spare = name // still the spare, under its new name
			return nil, fmt.Errorf("rename the next segment file: %w", err)
		}
		if f, err := m.opts.FS.OpenReadWrite(name); err == nil {
			if size, err := f.Size(); err == nil && size == bytes {
				return f, nil
			}
			_ = f.Close() // it holds no data
		}
	}
	f, err := m.opts.FS.Create(name)
	if err != nil {
		return nil, err
	}
	return f, f.Preallocate(bytes)
}

// recycleOrDelete turns an obsolete segment into the spare file, or deletes it. On success the segment's name is
// durably removed.
func (m *fileManager) recycleOrDelete(s *segment, noReaders bool) error {
	name := path.Join(m.opts.Dir, segmentName(s.number))
	if !noReaders || m.spare != "" || m.full.Load() || m.reserveLent.Load() {
		return errors.Join(m.opts.FS.Remove(name), m.opts.FS.SyncDir(m.opts.Dir))
	}
	spare := path.Join(m.opts.Dir, spareName)
	if err := errors.Join(m.opts.FS.Rename(name, spare), m.opts.FS.SyncDir(m.opts.Dir)); err != nil {
		return err
	}
	m.spare = spare
	return nil
}

// adoptLeftovers reuses the ballast and one spare file from the files left by a previous run, and returns the rest.
func (m *fileManager) adoptLeftovers(leftovers []string) (rest []string) {
	for _, name := range leftovers {
		switch {
		case name == ballastName && m.opts.ReserveBytes > 0:
			m.createBallast() // deletes the file on failure
		case m.spare == "" && name != preparedName(0): // Open may have turned that file into a segment
			m.spare = path.Join(m.opts.Dir, name)
		default:
			rest = append(rest, name)
		}
	}
	return rest
}

// dropSpare deletes the spare file and reports whether there was one.
func (m *fileManager) dropSpare() bool {
	if m.spare == "" {
		return false
	}
	if err := m.opts.FS.Remove(m.spare); err != nil {
		m.opts.Logger.Error("failed to delete a spare segment file", "error", err)
	}
	m.spare = ""
	return true
}

// removeObsoleteSnapshots deletes the queued snapshot files, piece by piece. The deletions need not be durable, because Open deletes
// unreferenced files.
func (m *fileManager) removeObsoleteSnapshots() {
	m.mu.Lock()
	m.removing, m.obsolete = append(m.removing, m.obsolete...), nil
	m.mu.Unlock()
	for len(m.removing) > 0 && m.mayDelete() {
		start, name := m.opts.Clock(), path.Join(m.opts.SnapshotDir, m.removing[0])
		if !m.opts.FS.Shrink(name, deletionPiece) {
			if err := m.opts.FS.Remove(name); err != nil {
				m.opts.Logger.Warn("failed to delete a superseded snapshot", "file", m.removing[0], "error", err)
			}
			m.removing = m.removing[1:]
		}
		m.restAfter(start)
	}
}

// removeSegments deletes segments, oldest first, until it reaches one that is in use or that a replica needs. Each
// deletion is durable before the next starts, so that a crash cannot leave a gap.
func (m *fileManager) removeSegments() {
	list := m.segments.snapshot()
	oldest := m.firstInUse
	for _, g := range m.allGroups() {
		if s, _, ok := g.oldestNeeded(); ok {
			oldest = min(oldest, uint64(s))
		}
	}
	sealed := m.segments.bytes() - list[len(list)-1].size()
	unneeded := int64(0)
	for _, s := range list {
		if s.number < oldest {
			unneeded += s.size()
		}
	}
	var freed, retained int64
	defer func() { m.backlog.bytes.Store(retained) }()
	for _, s := range list {
		if s.number >= oldest || m.deleteFailed {
			return
		}
		if sealed -= s.size(); sealed < m.opts.RetainBytes && !m.lowOnSpace() {
			return
		}
		if m.retains(s, unneeded, freed) {
			retained = unneeded
			return
		}
		if !m.mayDelete() {
			retained = min(m.backlog.bytes.Load(), unneeded)
			return
		}
		start := m.opts.Clock()
		unneeded, freed = unneeded-s.size(), freed+s.size()
		for _, g := range m.allGroups() {
			g.release(uint32(s.number))
		}
		noReaders := m.segments.removeOldest()
		if err := m.recycleOrDelete(s, noReaders); err != nil {
			m.deleteFailed = true
			m.opts.Logger.Error("failed to delete a segment; segment deletion is disabled until the node restarts",
				"segment", s.number, "error", err)
		}
		m.restAfter(start)
	}
}
