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

// keeper does what must not make the writer wait: it prepares the next segment,
// deletes what nothing needs, and watches the free space (space.go).
type keeper struct {
	*Log

	kick     chan struct{}
	prepared chan *preparedFile // at most one
	// wanted is how far the next file should be filled by now; 0 means that none is
	// needed yet. filled is how far it is.
	wanted, filled atomic.Int64
	quitting       chan struct{}
	done           chan struct{}

	mu      sync.Mutex
	garbage []string   // snapshot files to delete
	sealed  []*segment // with a last note that is not synced

	full    atomic.Bool
	trim    atomic.Bool // see Log.Trim
	lent    atomic.Bool // see Log.LendReserve
	ballast bool        // the ballast is in place
	usage   atomic.Pointer[vfs.Usage]
	stuck   bool // deleting failed; what else could be deleted stays
	files   int  // prepared so far; the next one must not have the name of one that has no other yet
	filling *preparedFile
	// spare is a file that nothing needs, with anything in it; "" if there is none. The next
	// segment is made of it: a sync waits for whatever is deleted beside it, some 25 ms for
	// 64 MiB.
	spare string
}

// preparedFile is the next segment: zero-filled and synced, but not yet renamed. Zero-filling doubles the bytes that the
// disk writes, but lets recovery distinguish a lost write from one that never happened.
type preparedFile struct {
	name  string
	file  vfs.File
	bytes int64
	err   error // instead of a file
}

const (
	// zeroPiece is how much of the next file is written and synced at a time, because the
	// writer's own syncs wait for it; maxZeroPiece if the writer is faster than that.
	zeroPiece     = 128 << 10
	maxZeroPiece  = 1 << 20
	spaceInterval = 5 * time.Second // how often the free space is looked at when nothing happens
	fullRetry     = 200 * time.Millisecond
)

var zeros [maxZeroPiece]byte

const spareName = "spare" + temporarySuffix

func preparedName(n int) string { return fmt.Sprintf("next-%d%s", n, temporarySuffix) }

func newKeeper(l *Log) *keeper {
	return &keeper{
		Log:      l,
		kick:     make(chan struct{}, 1),
		prepared: make(chan *preparedFile, 1),
		quitting: make(chan struct{}),
		done:     make(chan struct{}),
	}
}

// wakeUp makes the keeper look at everything again.
func (k *keeper) wakeUp() {
	select {
	case k.kick <- struct{}{}:
	default:
	}
}

// collect takes snapshot files that nothing refers to any more, and looks for
// segments that nothing needs.
func (k *keeper) collect(files []string) {
	k.mu.Lock()
	k.garbage = append(k.garbage, files...)
	k.mu.Unlock()
	k.wakeUp()
}

// want has the next file prepared, at the pace at which the current one fills up to end:
// from an eighth of it, so that a log that is hardly used has no other, to seven eighths.
// To write more at a time would make the disk slow for the writer. Only the writer calls it.
func (k *keeper) want(end int64) {
	eighth := k.opts.SegmentBytes / 8
	if end < eighth {
		return
	}
	k.wanted.Store(min((end-eighth)*4/3+1, k.opts.SegmentBytes))
	if k.behind() {
		k.wakeUp()
	}
}

// behind tells whether a piece of the next file is due.
func (k *keeper) behind() bool {
	wanted, filled := k.wanted.Load(), k.filled.Load()
	return wanted > 0 && filled < k.opts.SegmentBytes && (wanted >= filled+zeroPiece || wanted == k.opts.SegmentBytes)
}

// seal syncs the last note of a segment that is not written any more.
func (k *keeper) seal(s *segment) {
	k.mu.Lock()
	k.sealed = append(k.sealed, s)
	k.mu.Unlock()
	k.wakeUp()
}

func (k *keeper) syncSealed() {
	k.mu.Lock()
	sealed := k.sealed
	k.sealed = nil
	k.mu.Unlock()
	for _, s := range sealed {
		if err := s.file.SyncData(); err != nil { // what matters was synced before
			k.opts.Logger.Error("failed to sync the segment's continuation marker", "segment", s.number, "error", err)
		}
	}
}

// next returns the prepared file, and waits for it if need be. When the volume is
// full that lasts until it is not, or until quit is closed.
func (k *keeper) next(quit <-chan struct{}) (*preparedFile, error) {
	k.want(k.opts.SegmentBytes)
	if k.opts.Manual != nil {
		return k.nextNow()
	}
	for {
		select {
		case p := <-k.prepared:
			return k.taken(p)
		case <-quit:
		}
		if k.full.Load() {
			return nil, ErrClosed
		}
		select {
		case p := <-k.prepared:
			return k.taken(p)
		case <-time.After(fullRetry):
		}
	}
}

// taken lets the keeper begin another file when the writer wants one.
func (k *keeper) taken(p *preparedFile) (*preparedFile, error) {
	k.wanted.Store(0)
	k.filled.Store(0)
	return p, p.err
}

// run works until stop.
func (k *keeper) run() {
	defer close(k.done)
	ticker := time.NewTicker(spaceInterval)
	defer ticker.Stop()
	for {
		var retry <-chan time.Time
		if !k.round() {
			retry = time.After(fullRetry)
		} else if k.behind() {
			k.wakeUp()
		}
		select {
		case <-k.kick:
		case <-ticker.C:
		case <-retry:
		case <-k.quitting:
			k.syncSealed() // so that a log that was closed in order is promised to its end
			return
		}
	}
}

// round looks at everything once, and fills a piece of the next file. It returns false if
// there was no room for a file that is wanted.
func (k *keeper) round() bool {
	k.syncSealed()
	k.removeGarbage()
	k.removeSegments()
	k.checkSpace()
	return !k.behind() || k.prepare()
}

// stop ends the keeper, and is called when the writer is gone. The file that was to be the
// next segment stays for the next start.
func (k *keeper) stop() {
	close(k.quitting)
	<-k.done
	p := k.filling
	select {
	case p = <-k.prepared:
	default:
	}
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds nothing
	}
}

// discard deletes a file that nobody will use.
func (k *keeper) discard(p *preparedFile) {
	if p != nil && p.file != nil {
		_ = p.file.Close() // it holds nothing
		_ = k.opts.FS.Remove(p.name)
	}
}

// prepare fills the next piece of the next segment's file, and hands it over when it is
// complete. It returns false if there is no room now.
func (k *keeper) prepare() bool {
	if k.filling == nil {
		k.files++
		k.filling = &preparedFile{name: path.Join(k.opts.Dir, preparedName(k.files)), bytes: k.opts.SegmentBytes}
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
		k.filled.Store(p.bytes) // no more of them
		p = &preparedFile{err: fmt.Errorf("prepare a segment: %w", err)}
	}
	k.prepared <- p
	return true
}

// zero makes up to size bytes from an offset on durable zeros. A file whose blocks are only
// reserved would make every first write to a block change metadata, which costs a sync
// several times as much.
func (p *preparedFile) zero(from, size int64) error {
	if _, err := p.file.WriteAt(zeros[:min(size, p.bytes-from)], from); err != nil {
		return err
	}
	return p.file.SyncData()
}

// fill makes the next piece of the next segment's file zeros.
func (k *keeper) fill(p *preparedFile) (err error) {
	if p.file == nil {
		if p.file, err = k.makeFile(p.name, p.bytes); err != nil {
			return err
		}
	}
	from := k.filled.Load()
	due := min(max((k.wanted.Load()-from)/zeroPiece, 1)*zeroPiece, maxZeroPiece)
	if err := p.zero(from, due); err != nil {
		return err
	}
	k.filled.Store(min(from+due, p.bytes))
	return nil
}

// makeFile makes a file of that many bytes, of the spare one if that can be had and is as
// long.
func (k *keeper) makeFile(name string, bytes int64) (vfs.File, error) {
	spare := k.spare
	if k.spare = ""; spare != "" && k.opts.FS.Rename(spare, name) == nil {
		// The file gets its next name only when this one is durable: a power loss that takes
		// back the first of two renames and not the second leaves one file with two names.
		if err := k.opts.FS.SyncDir(k.opts.Dir); err != nil {
			k.spare = name // still
			return nil, fmt.Errorf("rename the next segment file: %w", err)
		}
		if f, err := k.opts.FS.OpenReadWrite(name); err == nil {
			if has, err := f.Size(); err == nil && has == bytes {
				return f, nil
			}
			_ = f.Close() // it holds nothing
		}
	}
	f, err := k.opts.FS.Create(name)
	if err != nil {
		return nil, err
	}
	return f, f.Preallocate(bytes)
}

// retire makes a segment that nothing needs the spare file, or deletes it. It is no segment
// any more for certain when retire returns.
func (k *keeper) retire(s *segment, unread bool) error {
	name := path.Join(k.opts.Dir, segmentName(s.number))
	if !unread || k.spare != "" || k.full.Load() || k.lent.Load() {
		return errors.Join(k.opts.FS.Remove(name), k.opts.FS.SyncDir(k.opts.Dir))
	}
	spare := path.Join(k.opts.Dir, spareName)
	if err := errors.Join(k.opts.FS.Rename(name, spare), k.opts.FS.SyncDir(k.opts.Dir)); err != nil {
		return err
	}
	k.spare = spare
	return nil
}

// adopt takes over the ballast and a spare file from what an earlier run has left, and
// returns the rest.
func (k *keeper) adopt(leftovers []string) (rest []string) {
	for _, name := range leftovers {
		switch {
		case name == ballastName && k.opts.ReserveBytes > 0:
			k.placeBallast() // or deletes it
		case k.spare == "" && name != preparedName(0): // the start may have made a segment of that one
			k.spare = path.Join(k.opts.Dir, name)
		default:
			rest = append(rest, name)
		}
	}
	return rest
}

// dropSpare deletes the spare file, and tells whether there was one.
func (k *keeper) dropSpare() bool {
	if k.spare == "" {
		return false
	}
	if err := k.opts.FS.Remove(k.spare); err != nil {
		k.opts.Logger.Error("failed to delete a spare segment file", "error", err)
	}
	k.spare = ""
	return true
}

// removeGarbage deletes snapshot files. Their names need not be gone for good:
// Open deletes what nothing refers to.
func (k *keeper) removeGarbage() {
	k.mu.Lock()
	files := k.garbage
	k.garbage = nil
	k.mu.Unlock()
	for _, f := range files {
		if err := k.opts.FS.Remove(path.Join(k.opts.SnapshotDir, f)); err != nil {
			k.opts.Logger.Warn("failed to delete a superseded snapshot", "file", f, "error", err)
		}
	}
}

// removeSegments deletes segments from the oldest on, as far as no replica needs
// an entry in them. Each is gone for good before the next one goes, so that what a
// crash leaves has no hole.
func (k *keeper) removeSegments() {
	list := k.segments.snapshot()
	oldest := uint64(list[len(list)-1].number)
	for _, g := range k.allGroups() {
		if s, _, ok := g.needs(); ok {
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
		if s.number >= oldest || k.stuck {
			return
		}
		sealed -= s.size()
		if sealed < k.opts.RetainBytes && !k.isShort() || k.keepsForArchive(s.number, unneeded) {
			return
		}
		unneeded -= s.size()
		for _, g := range k.allGroups() {
			g.release(uint32(s.number))
		}
		unread := k.segments.removeOldest()
		if err := k.retire(s, unread); err != nil {
			k.stuck = true
			k.opts.Logger.Error("failed to delete a segment; segment deletion is disabled until the node restarts",
				"segment", s.number, "error", err)
		}
	}
}
