package transport

import (
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strconv"
)

// ReplyReader reads the body of a reply as it arrives, and returns what ForwardReply.Reply should hold. Bytes that it leaves unread are
// skipped. The checksum is verified afterwards, so it must tolerate corrupt input.
type ReplyReader func(body io.Reader) ([]byte, error)

// DeferReply is the ReplyReader that skips the body. The reply is delivered as ForwardDeferred, as if the sender had withheld it.
func DeferReply(io.Reader) ([]byte, error) { return nil, errDeferred }

var errDeferred = errors.New("deferred reply")

const (
	// longReplyBytes is the size from which a reply is offered to Config.LongReply. Such a reply is alone in its frame.
	longReplyBytes = 1 << 20
	// maxReplyHead bounds the fields before the body of a reply.
	maxReplyHead = 64 + maxHintBytes
)

// longReply reads the payload of f with the ReplyReader that readerFor returns. If f does not hold a long reply, or there is no
// reader, it consumes nothing and returns nil.
func (fr *frameReader) longReply(f frameHeader, readerFor func(id uint64, size int) ReplyReader) (*ForwardReply, error) {
	if f.typ != frameReplies || f.count != 1 || f.length < longReplyBytes || readerFor == nil {
		return nil, nil
	}
	head, err := fr.r.Peek(maxReplyHead)
	if err != nil {
		return nil, err
	}
	reply, c := new(ForwardReply), cursor{b: head}
	status := c.replyHead(reply)
	size := int(c.uvarint32())
	head = slices.Clone(head[:len(head)-len(c.b)])
	tailBytes := f.length - len(head) - size
	if c.bad || tailBytes < 0 {
		return nil, malformed("long reply")
	}
	read := readerFor(reply.ID, size)
	if read == nil {
		return nil, nil
	}

	sum := crc32.New(castagnoli)
	payload := io.TeeReader(fr.r, sum)
	_, _ = io.ReadFull(payload, head) // cannot fail: it is buffered
	body := &io.LimitedReader{R: payload, N: int64(size)}
	if reply.Reply, err = read(body); errors.Is(err, errDeferred) {
		reply.Status, reply.Reply = ForwardDeferred, strconv.AppendInt(nil, int64(size), 10)
	} else if err != nil {
		return nil, err
	}
	if _, err := io.CopyN(io.Discard, payload, body.N); err != nil {
		return nil, err
	}
	if c.b, err = fr.payload(tailBytes); err != nil {
		return nil, err
	}
	if err := f.verify(crc32.Update(sum.Sum32(), castagnoli, c.b)); err != nil {
		return nil, err
	}
	if c.replyTail(reply, status); c.bad || len(c.b) > 0 {
		return nil, malformed("long reply")
	}
	return reply, nil
}
