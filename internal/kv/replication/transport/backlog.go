package transport

import (
	"net"
	"slices"
	"sync"
)

const (
	// chunkBytes is the largest TLS record, so TLS writes a chunk at once.
	chunkBytes = 16 << 10
	// maxBacklogBytes is how far a sender may get ahead of its receiver. It allows 100 MB/s at a round trip of 20 ms.
	maxBacklogBytes = 2 << 20
	// acknowledgeBytes is how much a receiver reads before it acknowledges without waiting for the next heartbeat.
	acknowledgeBytes = maxBacklogBytes / 16
)

type chunk [chunkBytes]byte

var freeChunks = sync.Pool{New: func() any { return new(chunk) }}

// backlog holds the end of a stream: the bytes that the receiver has not acknowledged. Offsets count from the start of the stream.
type backlog struct {
	chunks     []*chunk // the first one has the byte at start
	start, end uint64
}

// add appends as much of b as there is room for, and returns the rest.
func (l *backlog) add(b []byte) (rest []byte) {
	for len(b) > 0 && !l.isFull() {
		at := l.end % chunkBytes
		if at == 0 {
			l.chunks = append(l.chunks, freeChunks.Get().(*chunk))
		}
		n := copy(l.chunks[len(l.chunks)-1][at:], b)
		l.end += uint64(n)
		b = b[n:]
	}
	return b
}

func (l *backlog) isFull() bool { return l.end-l.start >= maxBacklogBytes }

// discard forgets the bytes before an offset.
func (l *backlog) discard(offset uint64) {
	offset = min(max(offset, l.start), l.end)
	done := l.index(offset)
	for _, c := range l.chunks[:done] {
		freeChunks.Put(c)
	}
	l.chunks = slices.Delete(l.chunks, 0, done)
	l.start = offset
}

// appendFrom appends the bytes from an offset on to dst. They are valid until the next discard.
func (l *backlog) appendFrom(dst net.Buffers, offset uint64) net.Buffers {
	for offset < l.end {
		at := offset % chunkBytes
		n := min(chunkBytes-at, l.end-offset)
		dst = append(dst, l.chunks[l.index(offset)][at:at+n])
		offset += n
	}
	return dst
}

// index returns the position in chunks of the byte at an offset.
func (l *backlog) index(offset uint64) int { return int(offset/chunkBytes - l.start/chunkBytes) }
