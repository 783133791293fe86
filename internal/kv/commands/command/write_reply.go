package command

import (
	"math"
	"slices"
	"strconv"
)

// A write cannot be deferred once it has run, so its reply may overdraw the memory budget. That is safe if the write has removed the
// data that it returns, as a pop does, or if its request was as large as its reply. Other writes, such as GETEX, XREADGROUP and
// scripts, can return the same large value any number of times. When the budget is exhausted, an error replaces their reply.

// ErrReplyDiscarded replaces the reply to a write for which the node has no memory. It does not start with OOM, which means that a
// command was not executed.
const ErrReplyDiscarded = discarded + "the node's memory budget is exhausted. Read large values with read-only commands, which " +
	"wait for memory"

const discarded = "ERR the command was executed, but its reply was discarded: "

// longTransactionReply is the size of a transaction's reply above which the reply to each further write is built separately, so that
// it can be discarded before the transaction's buffer has doubled.
const longTransactionReply = 1 << 20

// hasDiscardableReply reports whether a write's reply of the given size may be discarded. removed is the number of bytes by which the
// write has shrunk the store, if that is known.
func (s *Spec) hasDiscardableReply(args [][]byte, size int, removed int64) bool {
	return size > smallReply && size > s.maxKeptReply(args, removed)
}

// maxKeptReply returns the size up to which the reply to a write is never discarded.
func (s *Spec) maxKeptReply(args [][]byte, removed int64) int {
	if s.Program != nil || s.Flags&Internal != 0 && s.ClientArgs == nil || s.isPop() {
		return math.MaxInt
	}
	covered := max(0, removed)
	for _, arg := range args {
		covered += int64(len(arg))
	}
	return max(smallReply, int(2*covered))
}

// isPop reports whether the command removes the data that it returns, and stores it nowhere else.
func (s *Spec) isPop() bool {
	const pops = KeyAccess | KeyDelete
	return !slices.ContainsFunc(s.KeySpecs, func(k KeySpec) bool { return k.Flags&pops != pops })
}

// limitWriteReply discards the part of r after offset from, which is the reply to a write, if the budget is exhausted. stored is the
// size of the store before the write.
func (c *Context) limitWriteReply(spec *Spec, args [][]byte, r *Reply, from int, stored int64) {
	if r.charged == 0 || !spec.hasDiscardableReply(args, len(r.Buf)-from, stored-c.Store.Bytes()) ||
		r.allowance.account.Budget().MayKeep(r.charged) {
		return
	}
	r.drop(from, ErrReplyDiscarded)
	kept := r.Buf
	if r.Buf = nil; len(kept) > maxUnchargedReply {
		r.resize(len(kept), true)
	} else {
		r.uncharge()
	}
	r.Buf = append(r.Buf, kept...)
}

// executeWriteWithin is ExecuteWithin for a write.
func (c *Context) executeWriteWithin(spec *Spec, args [][]byte, r *Reply) {
	from, stored := len(r.Buf), c.Store.Bytes()
	if from <= longTransactionReply || r.allowance == nil {
		c.Execute(spec, args, r)
		c.limitWriteReply(spec, args, r, from, stored)
	} else {
		own := r.Nested(nil)
		c.Execute(spec, args, &own)
		if r.dropped += own.dropped; spec.hasDiscardableReply(args, len(own.Buf), stored-c.Store.Bytes()) {
			r.growth = growIfAllowed
		}
		r.Join(&own)
		if r.growth = growAlways; r.skipped > 0 {
			r.drop(from, ErrReplyDiscarded)
		}
	}
	switch {
	case len(r.Buf)-from <= maxUnchargedReply:
	case r.limit == maxUnreadReply && from > maxUnreadReply:
		r.drop(from, ErrReplyDiscarded)
	case len(r.Buf) > maxWriteReply:
		r.drop(from, discarded+"the replies of a transaction are limited to "+strconv.Itoa(maxWriteReply>>20)+" MiB")
	}
}
