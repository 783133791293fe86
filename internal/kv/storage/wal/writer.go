package wal

import (
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"
	"time"
	"weak"

	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// writer is the only goroutine that appends to the log. It owns all of its fields.
//
// It implements group commit. A batch is whatever was queued while the previous batch was being synced. Each batch
// takes one write and one fdatasync, after which the Done callbacks run in order. The writer never waits for a batch to
// grow.
type writer struct {
	*Log

	seg          *segment
	header       *segmentHeader // header of seg
	seed         uint32         // CRC seed of seg
	chain        crcChain       // over seg's records
	end          int64          // offset of the next batch in seg
	synced       int64          // offset up to which seg is synced
	syncedSerial uint32         // serial of the record at synced
	serial       uint32         // serial of the next record
	state        *state         // state after the last record

	buf           []byte        // the encoded batch
	scratch       []byte        // buffer for encoding payloads
	batch         []queuedWrite // the Writes encoded in buf
	locations     []location    // locations of the batch's entries
	syncRequested bool          // a write in the batch needs a sync
	syncForced    bool          // a write needs a sync and a sync marker, even with an Interval
	// termUnmarked is set when a term or vote has been written that no sync marker covers yet.
	termUnmarked bool
	afterSync    postSyncWork

	// largeBuf is the last buffer that exceeded keptBufferBytes. It is reused until the garbage collector frees it.
	largeBuf weak.Pointer[[]byte]

	lastSync      time.Time
	lastMarker    time.Time
	lastWork      time.Time // used only by a manual log
	markerCurrent bool      // the sync marker covers everything in seg
}

// postSyncWork is work that must wait until everything written so far is synced.
type postSyncWork struct {
	updates []durableUpdate
	files   []string // obsolete snapshot files
}

// durableUpdate describes a write that dropped entries or installed a snapshot.
type durableUpdate struct {
	group                          *Group
	truncations, generation, index uint64
}

// maxBatchBytes is the size at which a batch is flushed even if more writes are queued. Beyond it, the latency of the
// first write matters more than saving a sync.
const maxBatchBytes = 8 << 20

// keptBufferBytes is the size up to which the writer keeps its buffer between batches. No memory budget counts that buffer.
const keptBufferBytes = 1 << 20

// run writes until the log is closed or fails.
func (w *writer) run() {
	err := w.loop()
	if err == nil {
		err = w.finish()
	}
	w.terminate(err)
}

// terminate marks the writer as stopped and reports a failure to the log's owner.
func (w *writer) terminate(err error) {
	w.rejectAppends()
	failed := err != nil && !errors.Is(err, ErrClosed)
	if failed {
		w.failed.Store(&err)
	}
	close(w.stopped)
	if failed {
		w.opts.Logger.Error("the write-ahead log failed", "error", err)
		w.opts.Fatal(err)
	}
}

func (w *writer) loop() error {
	timer := time.NewTimer(w.opts.SyncMarkerDelay)
	defer timer.Stop()
	var q []queuedWrite
	for {
		if q = w.takeQueue(q); len(q) > 0 {
			if err := w.write(q); err != nil {
				return err
			}
			clear(q)
			timer.Reset(w.idleDelay())
			continue
		}
		select {
		case <-w.wake:
			runtime.Gosched() // let other runnable goroutines join the batch
		case <-timer.C:
			if err := w.idle(); err != nil {
				return err
			}
			if d := w.idleDelay(); d > 0 {
				timer.Reset(d)
			}
		case <-w.quit:
			if q = w.takeQueue(q); len(q) > 0 {
				return w.write(q)
			}
			return nil
		}
	}
}

// idleDelay returns the time until idle should next be called, or 0 if it has nothing to do before the next write.
func (w *writer) idleDelay() time.Duration {
	switch {
	case w.synced < w.end && w.mode() != Always:
		return max(time.Duration(w.mode())-w.opts.Clock().Sub(w.lastSync), time.Millisecond)
	case w.synced < w.end || !w.markerCurrent:
		return w.opts.SyncMarkerDelay
	}
	return 0
}

// idle syncs any unsynced data, or else brings the sync marker up to date.
func (w *writer) idle() error {
	if w.synced < w.end {
		return w.sync()
	}
	if w.markerCurrent {
		return nil
	}
	return w.syncMarker()
}

// finish syncs the log and writes a sync marker that covers all of it.
func (w *writer) finish() error {
	if w.synced < w.end {
		if err := w.sync(); err != nil {
			return err
		}
	}
	if !w.tailUnverified.Load() { // otherwise the next Open must see that status
		w.header.status = statusClosed
	}
	if err := w.syncMarker(); err != nil {
		return err
	}
	// The sync marker now records where the log ends, so erase the end mark. Versions that do not know the mark would
	// mistake it for a torn write.
	if _, err := w.seg.file.WriteAt(make([]byte, len(endMark)), w.end); err != nil {
		return fmt.Errorf("remove the end marker at %s: %w", w.position(w.end), err)
	}
	if err := w.seg.file.SyncData(); err != nil {
		return fmt.Errorf("sync %s: %w", w.position(w.end), err)
	}
	return nil
}

// write makes queued Writes durable, in as few batches as possible.
func (w *writer) write(q []queuedWrite) error {
	for i := range q {
		size := encodedSize(q[i].Write)
		switch {
		case w.end+int64(len(w.buf))+size+int64(len(endMark)) > w.opts.SegmentBytes && w.end+int64(len(w.buf)) > w.header.checkpointEnd:
			if err := w.flush(); err != nil {
				return err
			}
			if err := w.roll(); err != nil {
				if errors.Is(err, errNoSpace) {
					w.requeue(q[i:])
				}
				return err
			}
		case len(w.buf) > 0 && int64(len(w.buf))+size > maxBatchBytes:
			if err := w.flush(); err != nil {
				return err
			}
		}
		if w.end+int64(len(w.buf))+size > maxOffset {
			return fmt.Errorf("wal: a write of %d bytes does not fit into a segment", size)
		}
		if err := w.extend(w.end + int64(len(w.buf)) + size + int64(len(endMark))); err != nil {
			if errors.Is(err, errNoSpace) {
				w.requeue(q[i:])
			}
			return err
		}
		w.growBuffer(int(size) + len(endMark))
		w.encode(&q[i])
		w.written.Add(size)
	}
	return w.flush()
}

// growBuffer makes room for n more bytes in the batch.
func (w *writer) growBuffer(n int) {
	if need := len(w.buf) + n; need > cap(w.buf) {
		if large := w.largeBuf.Value(); large != nil && need <= cap(*large) {
			w.buf = append(*large, w.buf...)
		}
		heapguard.Before(need - cap(w.buf))
		w.buf, w.largeBuf = slices.Grow(w.buf, n), weak.Pointer[[]byte]{}
	}
}

// extend allocates the active segment up to end, for a write that is larger than a segment. A failed write would be fatal,
// so on a full volume it waits until space is freed, as roll does.
func (w *writer) extend(end int64) error {
	if end <= w.opts.SegmentBytes {
		return nil
	}
	for {
		err := w.seg.file.Preallocate(end)
		if !vfs.IsOutOfSpace(err) {
			w.fileManager.extension.Store(0)
			if err != nil {
				return fmt.Errorf("extend segment %d to %d bytes: %w", w.header.segment, end, err)
			}
			return nil
		}
		w.fileManager.extension.Store(end - w.opts.SegmentBytes)
		if w.opts.Manual != nil {
			w.fileManager.runOnce()
			return errNoSpace
		}
		w.fileManager.wakeUp()
		select {
		case <-w.quit:
			return ErrClosed
		case <-time.After(fullRetry):
		}
	}
}

// flush writes the batch, syncs it if required, and runs its Done callbacks.
func (w *writer) flush() error {
	if len(w.batch) == 0 {
		return nil
	}
	if len(w.buf) > 0 { // empty Writes only wait for earlier ones
		size := len(w.buf)
		w.buf = append(w.buf, endMark...)
		if _, err := w.seg.file.WriteAt(w.buf, w.end); err != nil {
			return fmt.Errorf("write %d bytes at %s: %w", size, w.position(w.end), err)
		}
		w.end += int64(size)
		w.seg.end.Store(w.end)
		w.stats.batches.Add(1)
		w.stats.bytes.Add(uint64(size))
		w.markerCurrent = false
		w.publish()
		w.fileManager.paceFill(w.end)
	}
	syncs := w.wantsSync()
	if syncs {
		if err := w.sync(); err != nil {
			return err
		}
	}
	if w.syncForced && w.synced == w.end {
		// Write a sync marker before acknowledging the write, so that later corruption of it cannot be mistaken for a
		// torn write. Such writes are rare enough to afford a second sync.
		if err := w.syncMarker(); err != nil {
			return err
		}
		w.termUnmarked = false
	}
	if syncs || w.syncForced {
		w.stats.syncedBatches.Add(1)
	}
	w.stats.writes.Add(uint64(len(w.batch)))
	for i := range w.batch {
		if done := w.batch[i].Done; done != nil {
			done()
		}
	}
	clear(w.batch)
	w.batch, w.locations, w.syncRequested, w.syncForced = w.batch[:0], w.locations[:0], false, false
	if w.buf = w.buf[:0]; cap(w.buf) > keptBufferBytes {
		w.buf, w.largeBuf = nil, weak.Make(new(w.buf))
	}
	return nil
}

func (w *writer) wantsSync() bool {
	switch mode := w.mode(); {
	case w.synced == w.end:
		return false
	case mode == Always:
		return w.syncRequested
	default:
		return w.syncForced || w.opts.Clock().Sub(w.lastSync) >= time.Duration(mode)
	}
}

// publish passes the locations of the batch's entries to their groups, and evicts cached entries until the cache is
// within its limit.
func (w *writer) publish() {
	locations := w.locations
	for i := range w.batch {
		if q := &w.batch[i]; len(q.Entries) > 0 {
			q.group.setLocations(q.generation, q.Entries, locations[:len(q.Entries)])
			locations = locations[len(q.Entries):]
		}
	}
	for w.tailBytes.Load() > w.opts.TailBytes {
		before := w.tailBytes.Load()
		for _, g := range w.allGroups() {
			g.evict()
		}
		if w.tailBytes.Load() >= before {
			return // the remaining entries are not yet written
		}
	}
}

// sync makes everything written durable. A failure is fatal; see the package comment.
func (w *writer) sync() error {
	start := w.opts.Clock()
	if start.Sub(w.lastMarker) >= w.opts.SyncMarkerDelay {
		if err := w.writeMarker(start); err != nil {
			return err
		}
	}
	if err := w.seg.file.SyncData(); err != nil {
		return fmt.Errorf("sync %s: %w", w.position(w.end), err)
	}
	w.lastSync = w.opts.Clock()
	w.stats.synced(w.lastSync.Sub(start))
	w.synced, w.syncedSerial = w.end, w.serial
	d := &w.afterSync
	if len(d.updates) == 0 && len(d.files) == 0 {
		return nil
	}
	for _, e := range d.updates {
		e.group.markDurable(e.truncations, e.generation, e.index)
	}
	w.fileManager.scheduleCleanup(d.files)
	clear(d.updates)
	d.updates, d.files = d.updates[:0], nil
	return nil
}

// syncMarker writes and syncs a sync marker, so that even the last batch, which no later record covers, is known to be
// synced.
func (w *writer) syncMarker() error {
	if err := w.writeMarker(w.opts.Clock()); err != nil {
		return err
	}
	if err := w.seg.file.SyncData(); err != nil {
		return fmt.Errorf("sync the continuation marker of segment %d: %w", w.header.segment, err)
	}
	w.markerCurrent = true
	return nil
}

// writeMarker writes a sync marker without syncing it. At most one marker is unsynced at any time, so the other one is
// always intact.
func (w *writer) writeMarker(now time.Time) error {
	w.header.syncedOffset, w.header.syncedSerial = w.synced, w.syncedSerial
	if w.header.status != statusClosed {
		w.header.status = w.openStatus()
	}
	w.lastMarker = now
	return writeMarker(w.seg.file, w.header)
}

// openStatus returns the header status for the active segment.
func (w *writer) openStatus() segmentStatus {
	if w.tailUnverified.Load() {
		return statusUnverified
	}
	return statusOpen
}

func writeMarker(f vfs.File, h *segmentHeader) error {
	h.generation++
	off := int64(markerOffset1)
	if h.generation%2 == 0 {
		off = markerOffset2
	}
	if _, err := f.WriteAt(h.encode(), off); err != nil {
		return fmt.Errorf("write the continuation marker of segment %d: %w", h.segment, err)
	}
	return nil
}

// roll switches to a new segment.
func (w *writer) roll() error {
	if w.synced < w.end {
		if err := w.sync(); err != nil {
			return err
		}
	}
	next, err := w.fileManager.next(w.quit)
	// The error is ErrClosed if the log is closed while the volume is full.
	if err != nil {
		return err
	}
	old, oldSegment := w.header, w.seg
	h := &segmentHeader{
		segment: old.segment + 1, salt: old.salt, nodeID: old.nodeID,
		previousEnd: w.end, previousChain: w.chain.sum, firstSerial: w.serial,
	}
	old.syncedOffset, old.syncedSerial, old.status = w.end, w.serial, statusContinued
	if err := w.startSegment(next, h); err != nil {
		return err
	}
	if err := writeMarker(oldSegment.file, old); err != nil {
		return err
	}
	w.fileManager.seal(oldSegment)
	return nil
}

// startSegment writes a segment's header and checkpoint to a zeroed file, then renames the file to its final name.
func (w *writer) startSegment(next *preparedFile, h *segmentHeader) error {
	w.header, w.seed = h, seed(h.salt, h.segment)
	w.chain.sum, w.end, w.synced, w.buf = w.seed, recordsStart, recordsStart, w.buf[:0]
	w.checkpoint()
	h.status = w.openStatus()
	h.checkpointEnd = w.end + int64(len(w.buf))
	block := make([]byte, recordsStart)
	copy(block, h.encode())
	for _, part := range []struct {
		p   []byte
		off int64
	}{{block, 0}, {append(w.buf, endMark...), recordsStart}} {
		if _, err := next.file.WriteAt(part.p, part.off); err != nil {
			return fmt.Errorf("write the start of segment %d: %w", h.segment, err)
		}
	}
	if err := next.file.SyncData(); err != nil {
		return fmt.Errorf("sync the start of segment %d: %w", h.segment, err)
	}
	name := path.Join(w.opts.Dir, segmentName(h.segment))
	if err := w.opts.FS.Rename(next.name, name); err != nil {
		return fmt.Errorf("rename segment %d: %w", h.segment, err)
	}
	if err := w.opts.FS.SyncDir(w.opts.Dir); err != nil {
		return fmt.Errorf("rename segment %d: %w", h.segment, err)
	}
	w.end = h.checkpointEnd
	w.synced, w.syncedSerial = w.end, w.serial
	w.buf = w.buf[:0]
	w.markerCurrent = true // checkpointEnd shows that the checkpoint is synced
	w.seg = &segment{number: h.segment, file: next.file, bytes: max(next.bytes, w.end)}
	w.segments.add(w.seg)
	w.newest.Store(uint32(w.seg.number))
	w.fileManager.scheduleCleanup(nil)
	return nil
}

func (w *writer) position(off int64) Position {
	return Position{Segment: w.header.segment, Offset: off}
}
