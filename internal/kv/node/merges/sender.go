package merges

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// maxRequestBytes is the usual size of a request. The parent's other writes wait while it is logged.
	maxRequestBytes = 512 << 10
	// maxEntryBytes is the size of the largest entry that is forwarded. After a larger one, the copy starts again.
	maxEntryBytes = 32 << 20
	// A child declines to merge if its snapshot makes no progress for progressTimeout, if the copy then does not catch up with its
	// log in that time, or if it needs more than maxSnapshots.
	progressTimeout = 30 * time.Second
	maxSnapshots    = 4
	// parentTimeout is how long calls wait for a merge whose parent does not reply. It covers a write pause or an election.
	parentTimeout = 3 * time.Second
)

// sender copies a child to its parent while the local replica leads the child, with one request at a time. Every reply has the
// status of the copy, so a new leader continues where the last one stopped, unless that was in the middle of the snapshot. Only
// the goroutine that owns the child uses a sender.
type sender struct {
	config   *Config
	window   *window
	child    *replica.Replica
	parent   atomic.Uint32 // of the attempt; any goroutine may read it
	isActive atomic.Bool   // an attempt has started; any goroutine may read it
	// awaitedUntil is the monotonic time until which calls should wait for the merge; any goroutine may read it.
	awaitedUntil atomic.Int64
	inFlight     bool
	attempt
}

// attempt is one leader's work on one merge.
type attempt struct {
	number, term uint64
	deadline     int64 // monotonic
	snapshots    int
	refusal      string // why the child declines, or ""
	export       *export
	// status is the last status of the copy, and changedAt the monotonic time of its last change.
	status    store.CopyStatus
	changedAt int64
}

// export is a snapshot that is being sent.
type export struct {
	state       *state.Store
	pieces      *store.Exporter
	index, term uint64
	rest        []byte // of the current piece
	isLast      bool   // the current piece is the last
	// isReading is set while the next piece is being read in the background.
	isReading bool
	// isStarted is set once the first piece has been read in the background.
	isStarted bool
	// sent is the last request, which is repeated until the copy has its status.
	sent *command.CopyRequest
}

// advance asks for the status of the copy, unless a request is in flight. number is the merge in the cluster map, or 0.
func (s *sender) advance(number uint64, slots *ring.SlotMap) {
	source, ok := s.child.MergeSource()
	if !ok || number <= source.Declined {
		number = 0
	}
	if number != s.number || source.Term != s.term {
		s.endExport()
		s.attempt = attempt{number: number, term: source.Term}
		s.extendDeadline()
		s.isActive.Store(number != 0)
		s.child.KeepLogForMerge(number != 0)
	}
	if number == 0 {
		return
	}
	s.parent.Store(slots.Absorber(s.child.Partition()))
	if s.changedAt == 0 {
		s.keepCallsWaiting(s.status)
	}
	if e := s.export; e != nil && e.isReading && !e.isStarted { // detaching takes as long as a snapshot of the child
		s.extendDeadline()
	}
	if s.refusal == "" && source.Frozen == 0 && s.config.Runtime.Clock.Monotonic() > s.deadline {
		s.refuse("the copy takes too long")
	}
	switch {
	case s.refusal != "" && source.Frozen == 0:
		s.endExport()
		s.child.Decline(number)
	case !s.inFlight:
		s.send(&command.CopyRequest{Step: command.CopyQuery}, source)
	}
}

// keepCallsWaiting records that the parent is available. The whole merge extends deadlines, because the copy slows down the parent's
// writes, and transactions lose their work at the freeze. Like a long command, it stops doing so after stall.Max without progress.
func (s *sender) keepCallsWaiting(status store.CopyStatus) {
	now := s.config.Runtime.Clock.Monotonic()
	if s.changedAt == 0 || status != s.status {
		s.status, s.changedAt = status, now
	}
	s.awaitedUntil.Store(min(now+parentTimeout.Nanoseconds(), s.changedAt+stall.Max.Nanoseconds()))
}

// delaysCalls reports whether the merge extends deadlines. It is safe to call from any goroutine.
func (s *sender) delaysCalls(now int64) bool { return s.isActive.Load() && now < s.awaitedUntil.Load() }

func (s *sender) extendDeadline() {
	s.deadline = s.config.Runtime.Clock.Monotonic() + progressTimeout.Nanoseconds()
}

func (s *sender) refuse(why string) {
	if s.refusal == "" {
		s.refusal = why
		s.config.Runtime.Logger.Warn("a merge is postponed", "partition", s.child.Partition(), "into", s.parent.Load(), "reason", why)
	}
}

func (s *sender) send(request *command.CopyRequest, source replica.MergeSource) {
	s.inFlight = true
	mayRefuse := source.Frozen == 0 && len(request.Data) > 0
	if mayRefuse && s.export != nil {
		s.window.add(s.config.Runtime.Clock.Monotonic(), batch.CommandSize(request.Data))
	}
	s.config.send(s.parent.Load(), request, mayRefuse, func(reply []byte) {
		s.config.Replicas.Post(s.child, func() { s.onReply(reply) })
	})
}

// onReply sends the next request. If no request is due or the last one failed, the next call of advance continues.
func (s *sender) onReply(reply []byte) {
	s.inFlight = false
	source, leads := s.child.MergeSource()
	if !leads || s.number == 0 || source.Term != s.term || s.refusal != "" && source.Frozen == 0 {
		return
	}
	status, ok := command.ParseCopyReply(reply)
	if !ok {
		if source.Frozen == 0 && !bytes.HasPrefix(reply, []byte("-"+command.ClusterDown)) &&
			!bytes.HasPrefix(reply, []byte("-"+command.UnknownResult)) {
			s.refuse(string(bytes.Trim(reply, "-\r\n")))
		}
		return
	}
	if s.keepCallsWaiting(status); s.export != nil && source.Frozen == 0 && s.window.isFull() {
		return
	}
	if request := s.next(status, source); request != nil {
		s.send(request, source)
	}
}

// next returns the request that advances a copy with the given status, or nil.
func (s *sender) next(status store.CopyStatus, source replica.MergeSource) *command.CopyRequest {
	switch e := s.export; {
	case e != nil && status == e.sent.From:
		return e.sent
	case e != nil && status == e.sent.To && status.Index == 0:
		if s.extendDeadline(); len(e.rest) == 0 && e.pieces.HasVolume() {
			s.readPiece(e)
			return nil
		}
		if len(e.rest) == 0 {
			e.rest, e.isLast = e.pieces.Next()
		}
		if e.pieces.Err() == nil { // otherwise the copy starts again
			return e.nextFragment(s.config.FragmentBytes)
		}
	}
	s.endExport()
	switch {
	case status.Merge > s.number, status.Merge == s.number && status.Frozen:
		return nil
	case status.Merge == s.number && status.Index != 0:
		if request, ok := s.nextEntries(status, source); ok {
			return request
		}
	}
	if s.snapshots++; s.snapshots > maxSnapshots && source.Frozen == 0 {
		s.refuse("the copy was interrupted too often")
		return nil
	}
	return s.startExport(status, source)
}

func (s *sender) startExport(status store.CopyStatus, source replica.MergeSource) *command.CopyRequest {
	e := &export{state: source.State, index: source.Index, term: source.Term}
	e.state.Update(func(st *store.Store) { e.pieces = st.NewExporter(s.config.FragmentBytes / 2) }) // most then fit into one fragment
	s.export, e.sent = e, &command.CopyRequest{Step: command.CopyReset, From: status, To: store.CopyStatus{
		Merge: s.number, Child: s.child.Partition(), FirstSlot: uint16(source.Slots.First), EndSlot: uint16(source.Slots.End),
		ID: s.config.NextID(),
	}}
	return e.sent
}

func (s *sender) endExport() {
	if e := s.export; e != nil {
		if s.export = nil; !e.isReading {
			e.release()
		}
	}
}

func (e *export) release() { e.state.Update(func(*store.Store) { e.pieces.Release() }) }

// readPiece prepares the next piece in the background, because it may need the disk, and then sends its first fragment.
//
// The export first moves to the volume. Memory that it pins cannot be spilled, and a node that also has the parent needs it for the copy.
func (s *sender) readPiece(e *export) {
	s.inFlight, e.isReading = true, true
	s.config.Runtime.Background(func() {
		if !e.isStarted && e.pieces.Detach() {
			e.state.Update(func(*store.Store) { e.pieces.Unpin() })
		}
		piece, isLast := e.pieces.Next()
		s.config.Replicas.Post(s.child, func() {
			s.inFlight, e.isReading, e.isStarted, e.rest, e.isLast = false, false, true, piece, isLast
			switch source, leads := s.child.MergeSource(); {
			case s.export != e:
				e.release()
			case e.pieces.Err() != nil:
				s.endExport() // the copy starts again, or the replica quarantines itself
			case leads && source.Term == s.term:
				s.send(e.nextFragment(s.config.FragmentBytes), source)
			}
		})
	})
}

func (e *export) nextFragment(limit int) *command.CopyRequest {
	n := min(len(e.rest), limit)
	request := &command.CopyRequest{Step: command.CopyFragment, From: e.sent.To, To: e.sent.To, Data: [][]byte{e.rest[:n]}}
	request.To.Fragments++
	if e.rest = e.rest[n:]; len(e.rest) == 0 {
		if request.Step = command.CopyPiece; e.isLast {
			request.To.Index, request.To.Term = e.index, e.term
		}
	}
	e.sent = request
	return request
}

// nextEntries returns the request with the child's next entries, or nil if it has no more. It freezes the child once one request
// holds them all. It returns false if the copy cannot continue from its last entry.
func (s *sender) nextEntries(status store.CopyStatus, source replica.MergeSource) (request *command.CopyRequest, ok bool) {
	batches, index, term, err := s.child.BatchesAfter(status.Index, status.Term, maxRequestBytes)
	if err != nil || batch.CommandSize(batches) > maxEntryBytes {
		return nil, false
	}
	to := status
	to.Index, to.Term = index, term
	switch {
	case index < source.Index:
	case source.Frozen == 0:
		s.child.Freeze(s.number)
	case source.Frozen == s.number:
		to.Frozen, to.Revision, to.Newest = true, source.State.Revision(), source.Newest
	}
	if to == status {
		return nil, true
	}
	return &command.CopyRequest{Step: command.CopyEntries, From: status, To: to, Data: batches}, true
}
