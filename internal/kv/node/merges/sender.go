package merges

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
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
	child    *replica.Replica
	parent   uint32
	isActive atomic.Bool // an attempt has started; any goroutine may read it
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
func (x *sender) advance(number uint64) {
	source, ok := x.child.MergeSource()
	if !ok || number <= source.Declined {
		number = 0
	}
	if number != x.number || source.Term != x.term {
		x.endExport()
		x.attempt = attempt{number: number, term: source.Term}
		x.extendDeadline()
		x.isActive.Store(number != 0)
		x.child.KeepLogForMerge(number != 0)
	}
	if number == 0 {
		return
	}
	if x.changedAt == 0 {
		x.keepCallsWaiting(x.status)
	}
	if e := x.export; e != nil && e.isReading && !e.isStarted { // detaching takes as long as a snapshot of the child
		x.extendDeadline()
	}
	if x.refusal == "" && source.Frozen == 0 && x.config.Runtime.Clock.Monotonic() > x.deadline {
		x.refuse("the copy takes too long")
	}
	switch {
	case x.refusal != "" && source.Frozen == 0:
		x.endExport()
		x.child.Decline(number)
	case !x.inFlight:
		x.send(&command.CopyRequest{Step: command.CopyQuery}, source)
	}
}

// keepCallsWaiting records that the parent is available. The whole merge extends deadlines, because the copy slows down the parent's
// writes, and transactions lose their work at the freeze. Like a long command, it stops doing so after stall.Max without progress.
func (x *sender) keepCallsWaiting(status store.CopyStatus) {
	now := x.config.Runtime.Clock.Monotonic()
	if x.changedAt == 0 || status != x.status {
		x.status, x.changedAt = status, now
	}
	x.awaitedUntil.Store(min(now+parentTimeout.Nanoseconds(), x.changedAt+stall.Max.Nanoseconds()))
}

// delaysCalls reports whether the merge extends deadlines. It is safe to call from any goroutine.
func (x *sender) delaysCalls(now int64) bool { return x.isActive.Load() && now < x.awaitedUntil.Load() }

func (x *sender) extendDeadline() {
	x.deadline = x.config.Runtime.Clock.Monotonic() + progressTimeout.Nanoseconds()
}

func (x *sender) refuse(why string) {
	if x.refusal == "" {
		x.refusal = why
		x.config.Runtime.Logger.Warn("a merge is postponed", "partition", x.child.Partition(), "into", x.parent, "reason", why)
	}
}

func (x *sender) send(request *command.CopyRequest, source replica.MergeSource) {
	x.inFlight = true
	mayRefuse := source.Frozen == 0 && len(request.Data) > 0
	x.config.send(x.parent, request, mayRefuse, func(reply []byte) {
		x.config.Replicas.Post(x.child, func() { x.onReply(reply) })
	})
}

// onReply sends the next request. If no request is due or the last one failed, the next call of advance continues.
func (x *sender) onReply(reply []byte) {
	x.inFlight = false
	source, leads := x.child.MergeSource()
	if !leads || x.number == 0 || source.Term != x.term || x.refusal != "" && source.Frozen == 0 {
		return
	}
	status, ok := command.ParseCopyReply(reply)
	if !ok {
		if source.Frozen == 0 && !bytes.HasPrefix(reply, []byte("-"+command.ClusterDown)) &&
			!bytes.HasPrefix(reply, []byte("-"+command.UnknownResult)) {
			x.refuse(string(bytes.Trim(reply, "-\r\n")))
		}
		return
	}
	x.keepCallsWaiting(status)
	if request := x.next(status, source); request != nil {
		x.send(request, source)
	}
}

// next returns the request that advances a copy with the given status, or nil.
func (x *sender) next(status store.CopyStatus, source replica.MergeSource) *command.CopyRequest {
	switch e := x.export; {
	case e != nil && status == e.sent.From:
		return e.sent
	case e != nil && status == e.sent.To && status.Index == 0:
		if x.extendDeadline(); len(e.rest) == 0 && e.pieces.HasVolume() {
			x.readPiece(e)
			return nil
		}
		return e.nextFragment(x.config.FragmentBytes)
	}
	x.endExport()
	switch {
	case status.Merge > x.number, status.Merge == x.number && status.Frozen:
		return nil
	case status.Merge == x.number && status.Index != 0:
		if request, ok := x.nextEntries(status, source); ok {
			return request
		}
	}
	if x.snapshots++; x.snapshots > maxSnapshots && source.Frozen == 0 {
		x.refuse("the copy was interrupted too often")
		return nil
	}
	return x.startExport(status, source)
}

func (x *sender) startExport(status store.CopyStatus, source replica.MergeSource) *command.CopyRequest {
	e := &export{state: source.State, index: source.Index, term: source.Term}
	e.state.Update(func(st *store.Store) { e.pieces = st.NewExporter(x.config.FragmentBytes / 2) }) // most then fit into one fragment
	x.export, e.sent = e, &command.CopyRequest{Step: command.CopyReset, From: status, To: store.CopyStatus{
		Merge: x.number, Child: x.child.Partition(), FirstSlot: uint16(source.Slots.First), EndSlot: uint16(source.Slots.End),
		ID: x.config.NextID(),
	}}
	return e.sent
}

func (x *sender) endExport() {
	if e := x.export; e != nil {
		if x.export = nil; !e.isReading {
			e.release()
		}
	}
}

func (e *export) release() { e.state.Update(func(*store.Store) { e.pieces.Release() }) }

// readPiece prepares the next piece in the background, because it may need the disk, and then sends its first fragment.
//
// The export first moves to the volume. Memory that it pins cannot be spilled, and a node that also has the parent needs it for the copy.
func (x *sender) readPiece(e *export) {
	x.inFlight, e.isReading = true, true
	x.config.Runtime.Background(func() {
		if !e.isStarted && e.pieces.Detach() {
			e.state.Update(func(*store.Store) { e.pieces.Unpin() })
		}
		piece, isLast := e.pieces.Next()
		x.config.Replicas.Post(x.child, func() {
			x.inFlight, e.isReading, e.isStarted, e.rest, e.isLast = false, false, true, piece, isLast
			switch source, leads := x.child.MergeSource(); {
			case x.export != e:
				e.release()
			case e.pieces.Err() != nil:
				x.endExport() // the copy starts again, or the replica quarantines itself
			case leads && source.Term == x.term:
				x.send(e.nextFragment(x.config.FragmentBytes), source)
			}
		})
	})
}

func (e *export) nextFragment(limit int) *command.CopyRequest {
	if len(e.rest) == 0 {
		e.rest, e.isLast = e.pieces.Next()
	}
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
func (x *sender) nextEntries(status store.CopyStatus, source replica.MergeSource) (request *command.CopyRequest, ok bool) {
	batches, index, term, err := x.child.BatchesAfter(status.Index, status.Term, maxRequestBytes)
	if err != nil || command.CommandSize(batches) > maxEntryBytes {
		return nil, false
	}
	to := status
	to.Index, to.Term = index, term
	switch {
	case index < source.Index:
	case source.Frozen == 0:
		x.child.Freeze(x.number)
	case source.Frozen == x.number:
		to.Frozen, to.Revision, to.Newest = true, source.State.Revision(), source.Newest
	}
	if to == status {
		return nil, true
	}
	return &command.CopyRequest{Step: command.CopyEntries, From: status, To: to, Data: batches}, true
}
