package command

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/storage/buffers"
	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

const (
	// maxDoublingSize is the size up to which the buffer of a read grows by doubling. A longer reply is measured first.
	maxDoublingSize = 8 << 20
	// MaxEncodedReply is MaxReplyBytes with room for the header of a string of that length.
	MaxEncodedReply = MaxReplyBytes + 64
	// maxWriteReply is the size of a transaction's reply above which even long replies to writes are dropped.
	maxWriteReply = 256 << 20
	// maxUnreadReply limits the replies that a replica builds when no client is waiting for them. Short replies
	// are kept because the next leader may have to resend them.
	maxUnreadReply = 1 << 20
)

// growthPolicy determines how the buffer of a reply may grow.
type growthPolicy uint8

const (
	growAlways    growthPolicy = iota // a write's reply, which is built whole; see write_reply.go
	growIfAllowed                     // a read's reply, limited by the allowance
	growMeasured                      // likewise, but a long reply is measured, then built by a second run
	growGranted                       // the second run
)

// metering is the memory accounting state of a Reply.
type metering struct {
	allowance *Allowance    // nil: the memory is not charged
	loan      *buffers.Loan // nil unless a read is running; see Call.FreeReply
	charged   int64         // for the current buffer
	working   int64         // see ReserveWork
	skipped   int           // bytes of the current read that were counted instead of stored
	start     int           // where the reply of the current read begins
	dropped   int           // bytes of earlier reads that were replaced by errors
	limit     int           // if nonzero, overrides MaxReplyBytes
	growth    growthPolicy
	overdraws bool // see Lock.Overdraws
	hasWorked bool // the current read has reserved working memory
}

// MarkUnread marks a reply that no client waits for.
func (r *Reply) MarkUnread() {
	r.limit = maxUnreadReply
	if cap(r.Buf) > 2*maxUnreadReply {
		r.Buf = nil
	}
}

// AllowOverdraft sets whether the replies to reads within a write may exceed the memory budget; see Lock.Overdraws.
func (r *Reply) AllowOverdraft(allowed bool) { r.overdraws = allowed }

// IsComplete reports whether no part of the reply was replaced by an error because of its size.
func (r *Reply) IsComplete() bool { return r.dropped == 0 }

// Len returns the length of the reply, including bytes that were measured but not stored.
func (r *Reply) Len() int { return len(r.Buf) + r.skipped }

// Take replaces the contents of r with an encoded reply. It may retain the slice, which the caller must not modify.
func (r *Reply) Take(reply []byte) {
	if len(reply) > smallReply {
		r.Buf = reply[:len(reply):len(reply)]
	} else {
		r.Buf = append(r.Buf[:0], reply...)
	}
}

// Raw adds replies that are already encoded.
func (r *Reply) Raw(b []byte) {
	if len(b) <= cap(r.Buf)-len(r.Buf) || r.grow(len(b)) {
		r.Buf = append(r.Buf, b...)
	}
}

// Nested returns an empty reply, subject to the same limits as r, for elements whose count is not known yet. Pass it to
// Join when done.
func (r *Reply) Nested(buf []byte) Reply {
	return Reply{Buf: buf, Proto: r.Proto, metering: metering{allowance: r.allowance, growth: r.growth, limit: r.limit}}
}

// Join appends the contents of a nested reply and releases its memory.
func (r *Reply) Join(nested *Reply) {
	if nested.skipped > 0 {
		r.skipped += nested.Len()
	} else {
		r.Raw(nested.Buf)
	}
	nested.uncharge()
}

// headRoom is enough space for a value's header line and trailing line break.
const headRoom = 25

// hasRoom reports whether a header with the number n, followed by the given number of bytes, should be stored.
func (r *Reply) hasRoom(n int64, bytes int) bool {
	return bytes+headRoom <= cap(r.Buf)-len(r.Buf) || r.growFor(n, bytes)
}

func (r *Reply) growFor(n int64, bytes int) bool {
	if r.skipped == 0 && len(r.Buf)+bytes+headRoom <= maxUnchargedReply {
		return true // the exact size does not matter
	}
	var digits [20]byte
	bytes += len(strconv.AppendInt(digits[:0], n, 10)) + 3
	return bytes <= cap(r.Buf)-len(r.Buf) || r.grow(bytes)
}

// grow reports whether n bytes that do not fit in the buffer should be stored. If not, it counts them as skipped.
func (r *Reply) grow(n int) bool {
	need := len(r.Buf) + n
	switch {
	case r.skipped > 0, r.growth != growAlways && need > r.maxSize():
	case need <= maxUnchargedReply:
		return true // append grows it
	case r.allowance == nil:
		if r.growth != growAlways && need > smallReply {
			r.Buf = append(make([]byte, 0, r.nextSize(need)), r.Buf...)
		} else {
			heapguard.Before(need) // for append
		}
		return true
	case r.growth == growMeasured && need > r.doublingLimit():
	case r.growth == growIfAllowed && r.resizeToPrepaid(need):
		return true
	case r.resize(r.nextSize(need), r.growth == growAlways || r.growth == growGranted ||
		r.growth == growIfAllowed && (need <= smallReply || r.overdraws)):
		return true
	}
	r.skipped += n
	return false
}

// SkipsUnread reports whether a string of about n bytes can be skipped because no client waits for the reply and the
// string is far too long to keep. If so, it counts the bytes as skipped, and the caller need not build the string.
func (r *Reply) SkipsUnread(n int64) bool {
	if r.growth != growIfAllowed || r.limit != maxUnreadReply || n < 4*maxUnreadReply {
		return false
	}
	r.skipped += int(n)
	return true
}

// nextSize returns the size of a new buffer for at least need bytes. It is slightly more than twice the current size,
// so that values of equal size leave room for the short replies and errors that follow them.
func (r *Reply) nextSize(need int) int {
	size := max(need+headRoom, 2*cap(r.Buf)+cap(r.Buf)/16)
	switch {
	case r.growth != growAlways:
		return min(size, r.maxSize())
	case cap(r.Buf) > maxDoublingSize: // the buffer is not limited by the budget, so it wastes less
		return max(need+headRoom, cap(r.Buf)+cap(r.Buf)/4)
	}
	return size
}

func (r *Reply) maxSize() int {
	if r.limit > 0 {
		return r.limit
	}
	return MaxEncodedReply
}

// doublingLimit returns the size up to which a read's buffer grows without a second run. The reservation for a deferred call
// covers only the exact size, and on a small node the discarded buffers must not crowd out the final one.
func (r *Reply) doublingLimit() int {
	account := r.allowance.account
	if account.prepaid {
		return maxUnchargedReply
	}
	return int(min(account.Budget().Capacity()/256, maxDoublingSize))
}

// resize moves the reply into a buffer of the given size, and reports whether the allowance had room for it.
func (r *Reply) resize(size int, force bool) bool {
	cost := int64(size) * int64(r.allowance.copies)
	if !r.allowance.reserve(cost, force) {
		return false
	}
	heapguard.Before(size)
	r.Buf = append(r.loan.Get(size), r.Buf...)
	if r.growth == growIfAllowed {
		r.charged -= r.charged / int64(r.allowance.copies) // a write cannot wait for the old buffer to be collected
	}
	r.uncharge()
	r.charged = cost
	return true
}

// resizeToPrepaid moves the reply into a buffer as large as the memory that its deferred call has waited for, if that holds need
// bytes. Doubling would exceed that memory, and the call would be deferred again and again while other calls wait.
func (r *Reply) resizeToPrepaid(need int) bool {
	size := int(min(r.allowance.account.credit.Load()/int64(r.allowance.copies), int64(r.maxSize())))
	return size >= need && r.resize(size, false)
}

func (r *Reply) uncharge() {
	if r.charged > 0 {
		r.allowance.release(r.charged)
		r.charged = 0
	}
}

// runRead runs a read-only call within the reply size limit and the call's allowance.
func (c *Call) runRead(ctx *Context) {
	r := &c.Out
	r.growth, r.start = growMeasured, 0
	r.hasWorked, r.loan = false, &c.loan
	c.Run(ctx)
	if r.skipped > 0 || r.charged > 0 {
		c.finishRead(ctx)
	}
	r.growth, r.loan = growAlways, nil
}

// FreeReply drops the reply of a complete call. Other calls may reuse its memory, so nothing may refer to any part of it.
func (c *Call) FreeReply() {
	c.Out.Buf = nil
	c.loan.Return()
}

// finishRead handles a long reply after the first run of a read, running the read again if necessary.
func (c *Call) finishRead(ctx *Context) {
	r, a := &c.Out, c.Out.allowance
	size := r.Len()
	if ctx.needsOffload || ctx.Store.Tiering.Missed() {
		r.skipped = 0
		return
	}
	if r.skipped > 0 {
		// A read runs again if its lease ended meanwhile. It keeps the buffer that it has paid for: as garbage, that buffer
		// would keep a new one from fitting.
		paid := r.charged > 0 && size <= cap(r.Buf)
		if r.Buf, r.skipped = r.Buf[:0], 0; !paid {
			r.Buf = nil
			r.uncharge()
		}
		switch {
		case paid:
		case size > r.maxSize():
			if a != nil {
				a.recordSize(ctx.Partition, int64(size), true) // another part may be deferred, and the caller needs the whole size
			}
			r.Error(ErrReplyTooLong)
			return
		case a == nil: // the reply's size is random and exceeded the limit only temporarily
		case !r.resize(size, r.mayReplaceWork(size)):
			c.Defer(ctx.Partition, int64(size))
			return
		}
		r.growth, r.start = growGranted, 0
		if c.Run(ctx); r.skipped > 0 {
			r.Reset()
			r.Error(ErrReplyTooLong)
		}
	}
	if a != nil {
		a.recordSize(ctx.Partition, int64(len(r.Buf)), false)
	}
}

// mayReplaceWork reports whether a reply may take the place of the working memory that its read has just released. That memory counts as
// garbage, and would keep the reply from fitting at every attempt.
func (r *Reply) mayReplaceWork(size int) bool {
	a := r.allowance
	cost := int64(size) * int64(a.copies)
	return r.hasWorked && cost <= a.account.Budget().Available() && a.account.Reserved()+cost <= a.account.Window
}

// hasDroppableReply reports whether the command changes nothing when it has a long reply, so that an OOM error can replace the reply.
func (s *Spec) hasDroppableReply() bool {
	return !s.IsWrite() || s.Name == "sort" || s.IsLoggedRead()
}

// ExecuteWithin is Execute for one command of a transaction. Inside a write, an error replaces a reply that does not fit.
func (c *Context) ExecuteWithin(spec *Spec, args [][]byte, r *Reply) {
	if r.growth != growAlways { // the whole call is a read
		if r.start = len(r.Buf); r.skipped > 0 {
			r.start = -1
		}
		c.Execute(spec, args, r)
		return
	}
	if !spec.hasDroppableReply() {
		c.executeWriteWithin(spec, args, r)
		return
	}
	from := len(r.Buf)
	r.growth, r.start = growIfAllowed, from
	c.Execute(spec, args, r)
	r.growth = growAlways
	if r.skipped == 0 || c.Store.Tiering.Missed() {
		return
	}
	a, size := r.allowance, r.Len()
	if a != nil {
		a.recordSize(c.Partition, int64(size+r.dropped), true)
	}
	if a == nil || size > r.maxSize() {
		r.drop(from, ErrReplyTooLong)
	} else {
		r.drop(from, a.oomError(int64(size)*int64(a.copies)))
	}
}

// ExecuteCapped is like Execute for a read whose reply may have at most limit bytes. If the reply is longer, it adds
// nothing and returns false.
func (c *Context) ExecuteCapped(spec *Spec, args [][]byte, r *Reply, limit int) bool {
	return r.capped(limit, func() { c.Execute(spec, args, r) })
}

func (r *Reply) capped(limit int, add func()) bool {
	before, from := r.metering, len(r.Buf)
	r.growth, r.start, r.limit = growIfAllowed, from, limit
	add()
	fits := r.skipped == 0 && len(r.Buf) <= limit // the buffer may have had room for more
	if r.growth, r.limit, r.skipped = before.growth, before.limit, 0; !fits {
		r.Buf = r.Buf[:from]
	}
	return fits
}

// drop replaces the part of the reply after offset from with an error.
func (r *Reply) drop(from int, message string) {
	r.dropped += r.Len() - from
	r.Buf, r.skipped = r.Buf[:from], 0
	r.Error(message)
}

// MaxStreamReadBytes is the approximate size limit of a stream read's reply. The remaining entries are left for the next read.
const MaxStreamReadBytes = 32 << 20

// GrowForCopy makes room for a copy of other replies, which has already been charged to them; see Allowance.WillCopy.
func (r *Reply) GrowForCopy(size int) { r.Buf = slices.Grow(r.Buf, size+headRoom) }
