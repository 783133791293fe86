package command

import "strconv"

const (
	// doublingReply is the size up to which the buffer of a read grows by doubling. A longer reply is measured first.
	doublingReply = 8 << 20
	// longestReply is MaxReplyBytes with room for the header of a string of that length.
	longestReply = MaxReplyBytes + 64
	// longestWriteReply is the size of a transaction's reply from which even long replies to writes are dropped.
	longestWriteReply = 256 << 20
	// unreadReply is how much of the replies to reads a replica builds that has no client for them. The next leader may
	// have to repeat a short reply.
	unreadReply = 1 << 20
)

// growth is how the buffer of a reply may grow.
type growth uint8

const (
	always   growth = iota // a write's reply: nothing is left out
	ifGiven                // a read's reply: as far as the allowance goes
	measured               // the same, and a long one is measured and then built by a second run
	granted                // that second run
)

// metering is what a Reply knows about its memory.
type metering struct {
	allowance *Allowance // nil: the memory is not charged
	charged   int64      // for the current buffer
	working   int64      // see ReserveWork
	skipped   int        // bytes of the current read that were counted instead of stored
	start     int        // where the reply of the current read begins
	dropped   int        // bytes of earlier reads that errors have replaced
	most      int        // the longest reply, if it is not MaxReplyBytes
	growth    growth
	overdraws bool // see Lock.Overdraws
}

// Unread marks a reply that no client waits for.
func (r *Reply) Unread() {
	r.most = unreadReply
	if cap(r.Buf) > 2*unreadReply {
		r.Buf = nil
	}
}

// IsComplete tells whether no part of the reply was replaced by an error because of its size.
func (r *Reply) IsComplete() bool { return r.dropped == 0 }

// Len returns the length of the reply, including what was only measured.
func (r *Reply) Len() int { return len(r.Buf) + r.skipped }

// Take makes an encoded reply the whole reply. It may keep the slice, which the caller must not change.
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

// Nested returns an empty reply for elements whose number is not known yet. It is held to the same limits. Join ends it.
func (r *Reply) Nested(buf []byte) Reply {
	return Reply{Buf: buf, Proto: r.Proto, metering: metering{allowance: r.allowance, growth: r.growth, most: r.most}}
}

// Join adds what a nested reply has.
func (r *Reply) Join(nested *Reply) {
	if nested.skipped > 0 {
		r.skipped += nested.Len()
	} else {
		r.Raw(nested.Buf)
	}
	nested.uncharge()
}

// headRoom is enough for the line that begins a value, and the line break that ends it.
const headRoom = 25

// hasRoom tells whether a header with the number n, and so many bytes after it, are to be stored.
func (r *Reply) hasRoom(n int64, bytes int) bool {
	return bytes+headRoom <= cap(r.Buf)-len(r.Buf) || r.growFor(n, bytes)
}

func (r *Reply) growFor(n int64, bytes int) bool {
	if r.skipped == 0 && len(r.Buf)+bytes+headRoom <= freeReply {
		return true // the exact size does not matter
	}
	var digits [20]byte
	bytes += len(strconv.AppendInt(digits[:0], n, 10)) + 3
	return bytes <= cap(r.Buf)-len(r.Buf) || r.grow(bytes)
}

// grow tells whether n bytes that do not fit into the buffer are to be stored. If not, it counts them.
func (r *Reply) grow(n int) bool {
	need := len(r.Buf) + n
	switch {
	case r.skipped > 0, r.growth != always && need > r.longest():
	case need <= freeReply:
		return true // append grows it
	case r.allowance == nil:
		if r.growth != always && need > smallReply {
			r.Buf = append(make([]byte, 0, r.nextSize(need)), r.Buf...)
		}
		return true
	case r.growth == measured && need > r.doubling():
	case r.resize(r.nextSize(need), r.growth == always || r.growth == granted ||
		r.growth == ifGiven && (need <= smallReply || r.overdraws)):
		return true
	}
	r.skipped += n
	return false
}

// skipsUnread counts a string of about n bytes as left out if no client waits for the reply and the string is far too long to
// be kept. The caller then need not build it.
func (r *Reply) skipsUnread(n int64) bool {
	if r.growth != ifGiven || r.most != unreadReply || n < 4*unreadReply {
		return false
	}
	r.skipped += int(n)
	return true
}

// nextSize returns the size of a buffer for at least so many bytes. It is a little more than twice the current one, so that values
// of equal size leave room for the short replies and errors that follow them.
func (r *Reply) nextSize(need int) int {
	size := max(need+headRoom, 2*cap(r.Buf)+cap(r.Buf)/16)
	if r.growth != always {
		size = min(size, r.longest())
	}
	return size
}

func (r *Reply) longest() int {
	if r.most > 0 {
		return r.most
	}
	return longestReply
}

// doubling returns up to which size the buffer of a read grows without a second run. What was reserved for a deferred call
// is only enough for the exact size, and on a small node the outgrown buffers must not take the place of the final one.
func (r *Reply) doubling() int {
	account := r.allowance.account
	if account.prepaid {
		return freeReply
	}
	return int(min(account.Budget().Capacity()/256, doublingReply))
}

// resize moves the reply into a buffer of that size, if the allowance has room for it.
func (r *Reply) resize(size int, force bool) bool {
	cost := int64(size) * int64(r.allowance.copies)
	if !r.allowance.take(cost, force) {
		return false
	}
	r.Buf = append(make([]byte, 0, size), r.Buf...)
	if r.growth == ifGiven {
		r.charged -= r.charged / int64(r.allowance.copies) // a write cannot wait for the old buffer to be collected
	}
	r.uncharge()
	r.charged = cost
	return true
}

func (r *Reply) uncharge() {
	if r.charged > 0 {
		r.allowance.release(r.charged)
		r.charged = 0
	}
}

// runRead runs a call that only reads, within the limit of a reply and within its allowance.
func (c *Call) runRead(ctx *Context) {
	r := &c.Out
	r.growth, r.start = measured, 0
	c.Run(ctx)
	if r.skipped > 0 || r.charged > 0 {
		c.finishRead(ctx)
	}
	r.growth = always
}

// finishRead follows the first run of a read with a long reply.
func (c *Call) finishRead(ctx *Context) {
	r, a := &c.Out, c.Out.allowance
	size := r.Len()
	if ctx.long {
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
		case size > r.longest():
			if a != nil {
				a.note(ctx.Partition, int64(size), true) // another part may be deferred, and the caller needs the whole size
			}
			r.Error(ErrReplyTooLong)
			return
		case a == nil: // its size is random, and was over the limit for a moment
		case !r.resize(size, false):
			c.Defer(ctx.Partition, int64(size))
			return
		}
		r.growth, r.start = granted, 0
		if c.Run(ctx); r.skipped > 0 {
			r.Reset()
			r.Error(ErrReplyTooLong)
		}
	}
	if a != nil {
		a.note(ctx.Partition, int64(len(r.Buf)), false)
	}
}

// isDispensable tells whether the reply to a command can be had again, so that nothing is lost if an error replaces it.
func (s *Spec) isDispensable() bool {
	return !s.IsWrite() || s.Name == "getex" || s.IsLoggedRead()
}

// ExecuteWithin is Execute for one command of a transaction. Inside a write, an error replaces a reply that does not fit.
func (c *Context) ExecuteWithin(spec *Spec, args [][]byte, r *Reply) {
	if r.growth != always { // the whole call is a read
		if r.start = len(r.Buf); r.skipped > 0 {
			r.start = -1
		}
		c.Execute(spec, args, r)
		return
	}
	from := len(r.Buf)
	if !spec.isDispensable() {
		if c.Execute(spec, args, r); len(r.Buf) > longestWriteReply && len(r.Buf)-from > freeReply {
			r.drop(from, "ERR the command was executed, but its reply was discarded: the replies of a transaction are limited to "+
				strconv.Itoa(longestWriteReply>>20)+" MiB")
		}
		return
	}
	r.growth, r.start = ifGiven, from
	c.Execute(spec, args, r)
	r.growth = always
	if r.skipped == 0 {
		return
	}
	a, size := r.allowance, r.Len()
	if a != nil {
		a.note(c.Partition, int64(size+r.dropped), true)
	}
	if a == nil || size > r.longest() {
		r.drop(from, ErrReplyTooLong)
	} else {
		r.drop(from, a.refusal(int64(size)*int64(a.copies)))
	}
}

// ExecuteCapped is Execute for a read whose reply may have so many bytes. If it is longer, it adds nothing and returns false.
func (c *Context) ExecuteCapped(spec *Spec, args [][]byte, r *Reply, most int) bool {
	before, from := r.metering, len(r.Buf)
	r.growth, r.start, r.most = ifGiven, from, most
	c.Execute(spec, args, r)
	fits := r.skipped == 0 && len(r.Buf) <= most // the buffer may have had room for more
	if r.growth, r.most, r.skipped = before.growth, before.most, 0; !fits {
		r.Buf = r.Buf[:from]
	}
	return fits
}

// drop replaces what was added since the reply had so many bytes by an error.
func (r *Reply) drop(from int, message string) {
	r.dropped += r.Len() - from
	r.Buf, r.skipped = r.Buf[:from], 0
	r.Error(message)
}
