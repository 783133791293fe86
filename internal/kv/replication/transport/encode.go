package transport

import (
	"bufio"
	"bytes"
	"io"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// The functions in this file expose the wire format without connections, so that a simulated network can carry the same
// frames to the same Handler.

// EncodeRaft encodes messages as frames. Like Transport.Send, it drops messages that exceed the receiver's limits.
func EncodeRaft(msgs []Message) [][]byte {
	l := sendQueue{typ: frameRaft}
	for i := range msgs {
		m := &msgs[i]
		size := raftSize(m)
		if !fits(m.Raft, size) {
			continue
		}
		l.append(size, len(m.Raft.Entries), func(b []byte) ([]byte, error) { return appendRaft(b, m) })
	}
	return l.sealed()
}

// EncodeForward encodes a request as a frame, or returns ErrTooLarge.
func EncodeForward(req *ForwardRequest) ([]byte, error) {
	size := requestSize(req)
	if size > MaxRecordBytes || len(req.Args) > maxRecordArgs {
		return nil, ErrTooLarge
	}
	l := sendQueue{typ: frameRequests}
	l.append(size, len(req.Args), func(b []byte) ([]byte, error) { return appendRequest(b, req), nil })
	return l.sealed()[0], nil
}

// EncodeForwardReply encodes a reply as a frame.
func EncodeForwardReply(reply *ForwardReply) []byte {
	size := replySize(reply)
	if size > MaxRecordBytes {
		reply = &ForwardReply{ID: reply.ID, Status: ForwardUnknown}
	}
	l := sendQueue{typ: frameReplies}
	l.append(size, 0, func(b []byte) ([]byte, error) { return appendReply(b, reply), nil })
	return l.sealed()[0]
}

// EncodeLeaderships encodes leader announcements as frames.
func EncodeLeaderships(leaderships []cluster.Leadership) [][]byte {
	l := sendQueue{typ: frameLeaderships}
	for len(leaderships) > 0 {
		part := leaderships[:min(len(leaderships), leadershipsPerRecord)]
		l.append(0, 0, func(b []byte) ([]byte, error) { return appendLeaderships(b, part) })
		leaderships = leaderships[len(part):]
	}
	return l.sealed()
}

// append encodes a record into the queue, or drops it if encoding fails.
func (q *sendQueue) append(size, items int, encode func([]byte) ([]byte, error)) {
	f := q.frameFor(size)
	before := len(f.buf)
	buf, err := encode(f.buf)
	if err != nil {
		f.buf = f.buf[:before]
		return
	}
	f.buf = buf
	q.add(f, before, items)
}

// sealed removes all frames from the queue and returns them ready to send.
func (q *sendQueue) sealed() [][]byte {
	var out [][]byte
	for _, f := range q.frames {
		sealFrame(f.buf, f.typ, f.records)
		out = append(out, f.buf)
	}
	q.frames = nil
	return out
}

// Deliver decodes a frame from a peer and passes its records to h, which may retain parts of the frame.
func Deliver(h Handler, from cluster.NodeID, sealed []byte) error {
	if len(sealed) < frameHeaderBytes {
		return malformed("frame of %d bytes", len(sealed))
	}
	f, payload, err := newFrameReader(bufio.NewReaderSize(bytes.NewReader(sealed), frameHeaderBytes)).next()
	if err != nil {
		return err
	}
	_, err = deliver(h, from, &raftDecoder{}, f, payload)
	return err
}

// EncodeSnapshot returns the encoded stream for a snapshot.
func EncodeSnapshot(header *SnapshotHeader, body io.Reader) (io.Reader, error) {
	return newSnapshotEncoder(header, body, func(int) error { return nil })
}

// DecodeSnapshot reads the header of a snapshot stream and returns a reader that verifies the body.
func DecodeSnapshot(stream io.Reader) (SnapshotHeader, io.Reader, error) {
	body, header, err := decodeSnapshotHeader(stream)
	return header, body, err
}
