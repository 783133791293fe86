package transport

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/ringkv/ringkv/internal/kv/storage/heapguard"
)

// A stream is a sequence of frames. All fixed-width numbers are little-endian.
//
//	 0        4        8    9          12       16       20
//	+--------+--------+----+----------+--------+--------+---------------+
//	| length | count  |type| 0  0  0  |  crc   |  hcrc  | payload       |
//	+--------+--------+----+----------+--------+--------+---------------+
//	   u32      u32     u8    u8 x 3     u32      u32     length bytes
//
//	length  payload size, at most frameType.maxBytes
//	count   number of records in the payload
//	crc     CRC-32C of the payload
//	hcrc    CRC-32C of the preceding 16 bytes, so that a corrupt length is
//	        detected before the reader waits for that many bytes
//
// The frame types and their records are:
//
//	1 heartbeat    none; in the reverse direction, the payload is the number of bytes read (u64)
//	2 raft         Raft messages         (raft_encode.go)
//	3 requests     forwarded commands    (forward_codec.go)
//	4 replies      their replies         (forward_codec.go)
//	5 leaderships  leader announcements  (leadership_codec.go)
//
// The reverse direction of a stream carries only heartbeats.
type frameType uint8

const (
	frameHeartbeat   frameType = 1
	frameRaft        frameType = 2
	frameRequests    frameType = 3
	frameReplies     frameType = 4
	frameLeaderships frameType = 5
	frameTypes                 = 6 // one more than the highest
)

const (
	frameHeaderBytes = 20
	// targetFrameBytes is the size at which a frame is closed; its last record may exceed it. Larger frames would save
	// nothing and add latency, because the receiver processes only complete frames.
	targetFrameBytes = 256 << 10
	// MaxRecordBytes is the largest message, request or reply.
	MaxRecordBytes = 128 << 20
	maxFrameBytes  = MaxRecordBytes + targetFrameBytes
	// maxLeadershipFrameBytes bounds a frame of leader announcements, which take far more memory decoded than on the
	// wire.
	maxLeadershipFrameBytes = 1 << 20
	// maxFrameRecords bounds the record count. Senders stay well below it.
	maxFrameRecords = 1 << 16
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errMalformed = errors.New("malformed")
)

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errMalformed, fmt.Sprintf(format, args...))
}

// sealFrame fills in the header at the start of b. The payload is the remainder of b, followed by rest.
func sealFrame(b []byte, typ frameType, count int, rest ...[]byte) {
	h, payload := b[:frameHeaderBytes], b[frameHeaderBytes:]
	length, checksum := len(payload), crc32.Checksum(payload, castagnoli)
	for _, part := range rest {
		length, checksum = length+len(part), crc32.Update(checksum, castagnoli, part)
	}
	binary.LittleEndian.PutUint32(h[0:], uint32(length))
	binary.LittleEndian.PutUint32(h[4:], uint32(count))
	binary.LittleEndian.PutUint32(h[8:], uint32(typ)) // includes the three zero bytes
	binary.LittleEndian.PutUint32(h[12:], checksum)
	binary.LittleEndian.PutUint32(h[16:], crc32.Checksum(h[:16], castagnoli))
}

// maxBytes returns the largest payload of a frame of that type.
func (t frameType) maxBytes() uint32 {
	switch t {
	case frameHeartbeat:
		return offsetBytes
	case frameLeaderships:
		return maxLeadershipFrameBytes
	}
	return maxFrameBytes
}

// frameHeader is a validated frame header.
type frameHeader struct {
	length, count int
	typ           frameType
	crc           uint32
}

func parseFrameHeader(h []byte) (frameHeader, error) {
	if got, want := crc32.Checksum(h[:16], castagnoli), binary.LittleEndian.Uint32(h[16:]); got != want {
		return frameHeader{}, malformed("frame header has checksum %08x, expected %08x", got, want)
	}
	f := frameHeader{typ: frameType(h[8]), crc: binary.LittleEndian.Uint32(h[12:])}
	length, count := binary.LittleEndian.Uint32(h[0:]), binary.LittleEndian.Uint32(h[4:])
	switch {
	case h[9]|h[10]|h[11] != 0 || f.typ == 0 || f.typ >= frameTypes:
		return frameHeader{}, malformed("frame of unknown type %d", binary.LittleEndian.Uint32(h[8:]))
	case length > f.typ.maxBytes():
		return frameHeader{}, malformed("frame of type %d has %d bytes, the limit is %d", f.typ, length, f.typ.maxBytes())
	case count > maxFrameRecords || count > length:
		return frameHeader{}, malformed("frame of %d bytes with %d records", length, count)
	}
	f.length, f.count = int(length), int(count)
	return f, nil
}

// frameReader splits a stream into frames.
type frameReader struct {
	r      *bufio.Reader
	header []byte // frameHeaderBytes
	spare  []byte // recycled payload buffer
}

func newFrameReader(r *bufio.Reader) *frameReader {
	return &frameReader{r: r, header: make([]byte, frameHeaderBytes)}
}

// firstAllocation bounds the memory allocated for a payload before its bytes arrive.
const firstAllocation = 1 << 20

// next returns the next frame. The caller owns the payload until it calls recycle. io.EOF means that the stream ended
// at a frame boundary.
func (fr *frameReader) next() (frameHeader, []byte, error) {
	f, err := fr.nextHeader()
	if err != nil {
		return frameHeader{}, nil, err
	}
	payload, err := fr.verifiedPayload(f)
	return f, payload, err
}

func (fr *frameReader) nextHeader() (frameHeader, error) {
	if _, err := io.ReadFull(fr.r, fr.header); err != nil {
		return frameHeader{}, err
	}
	return parseFrameHeader(fr.header)
}

func (fr *frameReader) verifiedPayload(f frameHeader) ([]byte, error) {
	payload, err := fr.payload(f.length)
	if err != nil {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	if err := f.verify(crc32.Checksum(payload, castagnoli)); err != nil {
		return nil, err
	}
	return payload, nil
}

// verify checks the checksum of the frame's payload.
func (f frameHeader) verify(crc uint32) error {
	if crc != f.crc {
		return malformed("frame of %d bytes has checksum %08x, expected %08x", f.length, crc, f.crc)
	}
	return nil
}

// payload reads n bytes. The buffer grows with the bytes received, not with the length that the header claims.
func (fr *frameReader) payload(n int) ([]byte, error) {
	b := fr.spare
	fr.spare = nil
	if cap(b) < min(n, firstAllocation) {
		b = make([]byte, min(n, firstAllocation))
	}
	b = b[:min(n, cap(b))]
	for done := 0; ; {
		if _, err := io.ReadFull(fr.r, b[done:]); err != nil {
			return nil, err
		}
		if done = len(b); done == n {
			return b, nil
		}
		size := 2 * done
		if done >= n/8 {
			size = n // doubling all the way would hold a large frame twice
		}
		heapguard.Before(min(n, size))
		grown := make([]byte, min(n, size))
		copy(grown, b)
		b = grown
	}
}

// recycle makes an unreferenced payload buffer available for reuse.
func (fr *frameReader) recycle(b []byte) {
	if cap(b) <= targetFrameBytes && cap(b) > cap(fr.spare) {
		fr.spare = b
	}
}
