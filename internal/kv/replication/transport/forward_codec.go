package transport

import (
	"encoding/binary"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// A forwarded command is one record. Fields in brackets are present only if their flag is set. Bytes have a uvarint length.
//
//	+-----+-----------+-------+-------+-----------+---------+----------------+---------+----------+----------+---------+-------+
//	| id  | partition | flags | proto | timeoutMs | [term]  | [again, ageMs] | [limit] | [layout] | [extent] | count   | args  |
//	+-----+-----------+-------+-------+-----------+---------+----------------+---------+----------+----------+---------+-------+
//	  u64   uvarint     u8      u8      uvarint     uvarint   u64, uvarint     uvarint   uvarint    uvarint    uvarint   bytes
//
//	flags  bit 0 write, bit 1 any replica may respond, bit 2 no earlier write to the partition is in flight,
//	       bit 3 the reply must include revisions, bit 4 term, bit 5 again and ageMs, bit 6 limit, bit 7 pipelined write
//	proto  bits 0-1 the RESP version of the reply, bit 2 layout, bit 3 no touch,
//	       bits 4-7 the partition's extent for the sender, or 15 if that is in extent
//	layout the changes of the database layout that the sender knows of
//	count  the number of args, at least 1
//
// The reply:
//
//	+-----+--------+-------------+-------+-------+------------+-----------+
//	| id  | status | [revisions] | hint  | reply | [read set] | [denials] |
//	+-----+--------+-------------+-------+-------+------------+-----------+
//	  u64   u8       3 x uvarint   bytes   bytes   bytes        bytes
//
//	status     1 executed, 2 not the leader, 3 not executed, 4 unknown, 5 deferred; bit 7 revisions, bit 6 read set, bit 5 denials
//	revisions  of the partition: before the command, at its first read, and after the command
//	hint       the leader's node ID, or empty
//	read set   the keys that a script read: a uvarint count, and each key as bytes
//	denials    the reason, command and object of each command that a script was denied, encoded like the commands of a batch
//
// The command can have changed data only if the status is 1 or 4.
const (
	flagWrite     = 1 << 0
	flagReadAny   = 1 << 1
	flagFirst     = 1 << 2
	flagRevisions = 1 << 3
	flagTerm      = 1 << 4
	flagRetry     = 1 << 5
	flagLimit     = 1 << 6
	flagOrdered   = 1 << 7

	statusRevisions = 1 << 7
	statusReadSet   = 1 << 6
	statusDenials   = 1 << 5

	protoLayout  = 1 << 2 // the number of layout changes follows the limit
	protoNoTouch = 1 << 3 // in the byte of the protocol version
	protoBits    = 4      // the other bits hold the extent, or longExtent
	// longExtent means that the extent follows the number of layout changes.
	longExtent = ring.MaxHalvings + 1

	minRequestRecord = 13
	minReplyRecord   = 11

	maxHintBytes = 64
	// maxFrameArgs bounds the total number of arguments in a frame, because each takes more memory decoded than on the
	// wire.
	maxFrameArgs = 1 << 20
)

// requestSize returns an upper bound on the encoded size of r.
func requestSize(r *ForwardRequest) int {
	n := 80
	for _, a := range r.Args {
		n += 10 + len(a)
	}
	return n
}

func appendRequest(dst []byte, r *ForwardRequest) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, r.ID)
	dst = binary.AppendUvarint(dst, uint64(r.Partition))
	var flags uint8
	if r.Write {
		flags |= flagWrite
	}
	if r.ReadAny {
		flags |= flagReadAny
	}
	if r.First {
		flags |= flagFirst
	}
	if r.Revisions {
		flags |= flagRevisions
	}
	if r.Ordered {
		flags |= flagOrdered
	}
	if r.Term != 0 {
		flags |= flagTerm
	}
	if r.RetryOf != 0 {
		flags |= flagRetry
	}
	if r.ReplyLimit != 0 {
		flags |= flagLimit
	}
	proto := r.Proto | uint8(min(r.Extent, longExtent))<<protoBits
	if r.NoTouch {
		proto |= protoNoTouch
	}
	if r.LayoutChanges != 0 {
		proto |= protoLayout
	}
	dst = append(dst, flags, proto)
	dst = binary.AppendUvarint(dst, uint64(r.TimeoutMs))
	if r.Term != 0 {
		dst = binary.AppendUvarint(dst, r.Term)
	}
	if r.RetryOf != 0 {
		dst = binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, r.RetryOf), r.AgeMs)
	}
	if r.ReplyLimit != 0 {
		dst = binary.AppendUvarint(dst, uint64(r.ReplyLimit))
	}
	if r.LayoutChanges != 0 {
		dst = binary.AppendUvarint(dst, uint64(r.LayoutChanges))
	}
	if r.Extent >= longExtent {
		dst = binary.AppendUvarint(dst, uint64(r.Extent))
	}
	dst = binary.AppendUvarint(dst, uint64(len(r.Args)))
	for _, a := range r.Args {
		dst = appendBytes(dst, a)
	}
	return dst
}

// decodeRequests decodes the requests in a frame. Their arguments alias the payload.
func decodeRequests(payload []byte, count int) ([]ForwardRequest, error) {
	if count > len(payload)/minRequestRecord {
		return nil, malformed("%d requests in %d bytes", count, len(payload))
	}
	requests := make([]ForwardRequest, count)
	c := cursor{b: payload}
	var args [][]byte // slab shared by several requests
	left := maxFrameArgs
	for i := range requests {
		r := &requests[i]
		r.ID = c.u64()
		r.Partition = c.uvarint32()
		flags := c.u8()
		r.Write, r.ReadAny, r.First, r.Revisions = flags&flagWrite != 0, flags&flagReadAny != 0, flags&flagFirst != 0, flags&flagRevisions != 0
		r.Ordered = flags&flagOrdered != 0
		proto := c.u8()
		r.Proto, r.NoTouch, r.Extent = proto&(protoLayout-1), proto&protoNoTouch != 0, ring.Extent(proto>>protoBits)
		r.TimeoutMs = c.uvarint32()
		if flags&flagTerm != 0 {
			r.Term = c.uvarint()
		}
		if flags&flagRetry != 0 {
			r.RetryOf, r.AgeMs = c.u64(), c.uvarint()
		}
		if flags&flagLimit != 0 {
			r.ReplyLimit = c.uvarint32()
		}
		if proto&protoLayout != 0 {
			r.LayoutChanges = c.uvarint32()
		}
		if r.Extent == longExtent {
			r.Extent = ring.Extent(c.uvarint32())
		}
		n := c.uvarint()
		if c.bad || r.Ordered && !r.Write || n == 0 || n > uint64(len(c.b)) || n > uint64(left) {
			return nil, malformed("request %d of %d", i, count)
		}
		left -= int(n)
		if int(n) > len(args) {
			args = make([][]byte, max(int(n), min(count-i, slabLength)*3))
		}
		r.Args, args = args[:n:n], args[n:]
		for j := range r.Args {
			r.Args[j] = c.bytes()
		}
		if c.bad {
			return nil, malformed("request %d of %d", i, count)
		}
	}
	if len(c.b) > 0 {
		return nil, malformed("%d bytes after %d requests", len(c.b), count)
	}
	return requests, nil
}

// replySize returns an upper bound on the encoded size of r.
func replySize(r *ForwardReply) int {
	return 76 + len(r.Hint) + len(r.Reply) + len(r.ReadSet) + len(r.Denials)
}

func appendReply(dst []byte, r *ForwardReply) []byte {
	return appendReplyTail(append(appendReplyHead(dst, r), r.Reply...), r)
}

// appendReplyHead encodes what precedes the bytes of r.Reply.
func appendReplyHead(dst []byte, r *ForwardReply) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, r.ID)
	status := uint8(r.Status)
	if len(r.ReadSet) > 0 {
		status |= statusReadSet
	}
	if len(r.Denials) > 0 {
		status |= statusDenials
	}
	if r.After == 0 {
		dst = append(dst, status)
	} else {
		dst = append(dst, status|statusRevisions)
		dst = binary.AppendUvarint(dst, r.Before)
		dst = binary.AppendUvarint(dst, r.Seen)
		dst = binary.AppendUvarint(dst, r.After)
	}
	dst = binary.AppendUvarint(dst, uint64(len(r.Hint)))
	dst = append(dst, r.Hint...)
	return binary.AppendUvarint(dst, uint64(len(r.Reply)))
}

// appendReplyTail encodes what follows the bytes of r.Reply.
func appendReplyTail(dst []byte, r *ForwardReply) []byte {
	if len(r.ReadSet) > 0 {
		dst = appendBytes(dst, r.ReadSet)
	}
	if len(r.Denials) > 0 {
		dst = appendBytes(dst, r.Denials)
	}
	return dst
}

// decodeReplies decodes the replies in a frame. They alias the payload.
func decodeReplies(payload []byte, count int) ([]ForwardReply, error) {
	if count > len(payload)/minReplyRecord {
		return nil, malformed("%d replies in %d bytes", count, len(payload))
	}
	replies := make([]ForwardReply, count)
	c := cursor{b: payload}
	for i := range replies {
		r := &replies[i]
		status := c.replyHead(r)
		r.Reply = c.bytes()
		c.replyTail(r, status)
		if c.bad {
			return nil, malformed("reply %d of %d", i, count)
		}
	}
	if len(c.b) > 0 {
		return nil, malformed("%d bytes after %d replies", len(c.b), count)
	}
	return replies, nil
}

// replyHead decodes the fields before the body of a reply, and returns the status byte.
func (c *cursor) replyHead(r *ForwardReply) uint8 {
	r.ID = c.u64()
	status := c.u8()
	if r.Status = ForwardStatus(status &^ (statusRevisions | statusReadSet | statusDenials)); status&statusRevisions != 0 {
		r.Before, r.Seen, r.After = c.uvarint(), c.uvarint(), c.uvarint()
	}
	if hint := c.bytes(); r.Status < ForwardOK || r.Status > ForwardDeferred || len(hint) > maxHintBytes {
		c.bad = true
	} else {
		r.Hint = cluster.NodeID(hint)
	}
	return status
}

// replyTail decodes the fields after the body of a reply.
func (c *cursor) replyTail(r *ForwardReply, status uint8) {
	if status&statusReadSet != 0 {
		r.ReadSet = c.bytes()
		c.bad = c.bad || len(r.ReadSet) == 0
	}
	if status&statusDenials != 0 {
		r.Denials = c.bytes()
		c.bad = c.bad || len(r.Denials) == 0
	}
}
