package wal

import (
	"errors"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/vfs"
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

	full         atomic.Bool
	trim         atomic.Bool // see Log.Trim
	reserveLent  atomic.Bool // see Log.LendReserve
	hasBallast   bool        // the ballast file exists
	usage        atomic.Pointer[vfs.Usage]
	deleteFailed bool // a deletion failed, so no more segments are deleted
	fileSeq      int  // number of files prepared; keeps their temporary names unique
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
func (k *fileManager) wakeUp() {
	select {
	case k.kick <- struct{}{}:
	default:
	}
}

// scheduleCleanup queues obsolete snapshot files for deletion and triggers a check for obsolete segments.
func (k *fileManager) scheduleCleanup(files []string) {
	k.mu.Lock()
	k.obsolete = append(k.obsolete, files...)
	k.mu.Unlock()
	k.wakeUp()
}

// paceFill paces the zeroing of the next file by end, the write offset in the current segment. Zeroing starts when the
// segment is one eighth full, so that a mostly idle log needs no second file, and finishes at seven eighths. Zeroing
// faster would slow the writer's I/O. Only the writer calls it.
func (k *fileManager) paceFill(end int64) {
	eighth := k.opts.SegmentBytes / 8
	if end < eighth {
		return
	}
	k.fillTarget.Store(min((end-eighth)*4/3+1, k.opts.SegmentBytes))
	if k.fillDue() {
		k.wakeUp()
	}
}

// fillDue reports whether another chunk of the next file should be zeroed.
func (k *fileManager) fillDue() bool {
	wanted, filled := k.fillTarget.Load(), k.filled.Load()
	return wanted > 0 && filled < k.opts.SegmentBytes && (wanted >= filled+zeroChunk || wanted == k.opts.SegmentBytes)
}

// seal schedules a sync of the final sync marker of a completed segment.
func (k *fileManager) seal(s *segment) {
	k.mu.Lock()
	k.sealed = append(k.sealed, s)
	k.mu.Unlock()
	k.wakeUp()
}

func (k *fileManager) syncSealed() {
	k.mu.Lock()
	sealed := k.sealed
	k.sealed = nil
	k.mu.Unlock()
	for _, s := range sealed {
		if err := s.file.SyncData(); err != nil { // not fatal: the records are already synced
			k.opts.Logger.Error("failed to sync the segment's continuation marker", "segment", s.number, "error", err)
		}
	}
}

// next returns the prepared file, waiting for it if necessary. On a full volume it waits until space is freed or quit
// is closed.
func (k *fileManager) next(quit <-chan struct{}) (*preparedFile, error) {
	k.paceFill(k.opts.SegmentBytes)
	if k.opts.Manual != nil {
		return k.nextManual()
	}
	for {
		select {
		case p := <-k.prepared:
			return k.handOver(p)
		case <-quit:
		}
		if k.full.Load() {
			return nil, ErrClosed
		}
		select {
		case p := <-k.prepared:
			return k.handOver(p)
		case <-time.After(fullRetry):
		}
	}
}

// handOver returns a prepared file and resets the fill progress for the next one.
func (k *fileManager) handOver(p *preparedFile) (*preparedFile, error) {
	k.fillTarget.Store(0)
	k.filled.Store(0)
	return p, p.err
}

// run is the file manager's main loop. It returns when stop is called.
func (k *fileManager) run() {
	defer close(k.done)
	ticker := time.NewTicker(spaceInterval)
	defer ticker.Stop()
	for {
		var retry <-chan time.Time
		if !k.runOnce() {
			retry = time.After(fullRetry)
		} else if k.fillDue() {
			k.wakeUp()
		}
		select {
		case <-k.kick:
		case <-ticker.C:
		case <-retry:
		case <-k.quitting:
			k.syncSealed() // so that every marker of a cleanly closed log is durable
			return
		}
	}
}

// runOnce does one pass over all tasks and zeroes one chunk of the next file. It returns false if that file is needed
// but there is no space for it.
func (k *fileManager) runOnce() bool {
	k.syncSealed()
	k.removeObsoleteSnapshots()
	k.removeSegments()
	k.checkSpace()
	return !k.fillDue() || k.prepare()
}

// stop shuts down the file manager. The writer must have exited. The file prepared for the next segment is left for the
// next Open.
func (k *fileManager) stop() {
	close(k.quitting)
	<-k.done
	p := k.filling
	select {
	case p = <-k.prepared:
	default:
	}
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds no data
	}
}

// discard closes and deletes an unused prepared file.
func (k *fileManager) discard(p *preparedFile) {
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds no data
		_ = k.opts.FS.Remove(p.name)
	}
}

// prepare zeroes the next chunk of the next segment's file and publishes the file when it is complete. It returns false
// if the volume is out of space.
func (k *fileManager) prepare() bool {
	if k.filling == nil {
		k.fileSeq++
		k.filling = &preparedFile{name: path.Join(k.opts.Dir, preparedName(k.fileSeq)), bytes: k.opts.SegmentBytes}
	}
	p := k.filling
	err := k.fill(p)
	if err == nil && k.filled.Load() < p.bytes {
		return true
	}
	k.filling = nil
	if err != nil {
		k.discard(p)
		if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
			k.filled.Store(0)
			k.outOfSpace()
			return false
		}
		k.filled.Store(p.bytes) // prepare no further files
		p = &preparedFile{err: fmt.Errorf("prepare a segment: %w", err)}
	}
	k.prepared <- p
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
func (k *fileManager) fill(p *preparedFile) (err error) {
	if p.file == nil {
		if p.file, err = k.recycleOrCreate(p.name, p.bytes); err != nil {
			return err
		}
	}
	from := k.filled.Load()
	due := min(max((k.fillTarget.Load()-from)/zeroChunk, 1)*zeroChunk, maxZeroChunk)
	if err := p.zero(from, due); err != nil {
		return err
	}
	k.filled.Store(min(from+due, p.bytes))
	return nil
}

// recycleOrCreate returns a file of the given size. It recycles the spare file if there is one of that size.
func (k *fileManager) recycleOrCreate(name string, bytes int64) (vfs.File, error) {
	spare := k.spare
	if k.spare = ""; spare != "" && k.opts.FS.Rename(spare, name) == nil {
		// This rename must be durable before the file is renamed again. A power loss that undid the first rename but
		// not the second would leave one file with two names.
		if err := k.opts.FS.SyncDir(k.opts.Dir); err != nil {
			k.spare = name // still the spare, under its new name
			return nil, fmt.Errorf("rename the next segment file: %w", err)
		}
		if f, err := k.opts.FS.OpenReadWrite(name); err == nil {
			if size, err := f.Size(); err == nil && size == bytes {
				return f, nil
			}
			_ = f.Close() // it holds no data
		}
	}
	f, err := k.opts.FS.Create(name)
	if err != nil {
		return nil, err
	}
	return f, f.Preallocate(bytes)
}

// recycleOrDelete turns an obsolete segment into the spare file, or deletes it. On success the segment's name is
// durably removed.
func (k *fileManager) recycleOrDelete(s *segment, noReaders bool) error {
	name := path.Join(k.opts.Dir, segmentName(s.number))
	if !noReaders || k.spare != "" || k.full.Load() || k.reserveLent.Load() {
		return errors.Join(k.opts.FS.Remove(name), k.opts.FS.SyncDir(k.opts.Dir))
	}
	spare := path.Join(k.opts.Dir, spareName)
	if err := errors.Join(k.opts.FS.Rename(name, spare), k.opts.FS.SyncDir(k.opts.Dir)); err != nil {
		return err
	}
	k.spare = spare
	return nil
}

// adoptLeftovers reuses the ballast and one spare file from the files left by a previous run, and returns the rest.
func (k *fileManager) adoptLeftovers(leftovers []string) (rest []string) {
	for _, name := range leftovers {
		switch {
		case name == ballastName && k.opts.ReserveBytes > 0:
			k.createBallast() // deletes the file on failure
		case k.spare == "" && name != preparedName(0): // Open may have turned that file into a segment
			k.spare = path.Join(k.opts.Dir, name)
		default:
			rest = append(rest, name)
		}
	}
	return rest
}

// dropSpare deletes the spare file and reports whether there was one.
func (k *fileManager) dropSpare() bool {
	if k.spare == "" {
		return false
	}
	if err := k.opts.FS.Remove(k.spare); err != nil {
		k.opts.Logger.Error("failed to delete a spare segment file", "error", err)
	}
	k.spare = ""
	return true
}

// removeObsoleteSnapshots deletes the queued snapshot files. The deletions need not be durable, because Open deletes
// unreferenced files.
func (k *fileManager) removeObsoleteSnapshots() {
	k.mu.Lock()
	files := k.obsolete
	k.obsolete = nil
	k.mu.Unlock()
	for _, f := range files {
		if err := k.opts.FS.Remove(path.Join(k.opts.SnapshotDir, f)); err != nil {
			k.opts.Logger.Warn("failed to delete a superseded snapshot", "file", f, "error", err)
		}
	}
}

// removeSegments deletes segments, oldest first, until it reaches one that a replica needs. Each deletion is durable
// before the next starts, so that a crash cannot leave a gap.
func (k *fileManager) removeSegments() {
	list := k.segments.snapshot()
	oldest := uint64(list[len(list)-1].number)
	for _, g := range k.allGroups() {
		if s, _, ok := g.oldestNeeded(); ok {
			oldest = min(oldest, uint64(s))
		}
	}
	sealed := k.segments.bytes() - list[len(list)-1].size()
	unneeded := int64(0)
	for _, s := range list {
		if s.number < oldest {
			unneeded += s.size()
		}
	}
	for _, s := range list {
		if s.number >= oldest || k.deleteFailed {
			return
		}
		sealed -= s.size()
		if sealed < k.opts.RetainBytes && !k.lowOnSpace() || k.neededForArchive(s.number, unneeded) {
			return
		}
		unneeded -= s.size()
		for _, g := range k.allGroups() {
			g.release(uint32(s.number))
		}
		noReaders := k.segments.removeOldest()
		if err := k.recycleOrDelete(s, noReaders); err != nil {
			k.deleteFailed = true
			k.opts.Logger.Error("failed to delete a segment; segment deletion is disabled until the node restarts",
				"segment", s.number, "error", err)
		}
	}
}
