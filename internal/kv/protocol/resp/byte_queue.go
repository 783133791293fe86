package resp

import (
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/storage/buffers"
)

// queueChunkBytes is the size of the chunks of a byteQueue. Only chunks of this size are charged to the budget.
const queueChunkBytes = maxRetainedInput

// byteQueue is a FIFO of bytes. It is stored in chunks, so it grows without copying and frees memory as it drains.
type byteQueue struct {
	account budget.Account
	chunks  [][]byte
	head    int // offset of the first byte in chunks[0]
	size    int
}

// tail returns the free space after the last byte. Bytes written to it are added by commit.
func (q *byteQueue) tail() []byte {
	if len(q.chunks) == 0 {
		return nil
	}
	last := q.chunks[len(q.chunks)-1]
	return last[len(last):cap(last)]
}

// grow adds a chunk. The tail must be empty.
func (q *byteQueue) grow(size int) {
	if size == queueChunkBytes {
		q.account.Force(queueChunkBytes)
	}
	q.chunks = append(q.chunks, buffers.Get(size))
}

// commit adds the first n bytes of the tail to the queue.
func (q *byteQueue) commit(n int) {
	last := &q.chunks[len(q.chunks)-1]
	*last = (*last)[:len(*last)+n]
	if q.size += n; q.size == 0 {
		q.consume(0) // free the unused chunk
	}
}

// front returns the bytes of the first chunk. The queue must not be empty.
func (q *byteQueue) front() []byte { return q.chunks[0][q.head:] }

// consume removes the first n bytes of front.
func (q *byteQueue) consume(n int) {
	q.head += n
	q.size -= n
	for len(q.chunks) > 0 && len(q.front()) == 0 {
		if cap(q.chunks[0]) == queueChunkBytes {
			q.account.Release(queueChunkBytes)
		}
		buffers.Put(q.chunks[0])
		q.chunks[0] = nil
		q.chunks, q.head = q.chunks[1:], 0
	}
}

// drain empties the queue and passes its bytes to f, which must not retain them.
func (q *byteQueue) drain(f func([]byte)) {
	for q.size > 0 {
		front := q.front()
		f(front)
		q.consume(len(front))
	}
}
