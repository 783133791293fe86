package resp

import (
	"math/bits"
	"sync"
)

// inputPools holds unused parser buffers whose size is a power of two, indexed by its exponent, up to 1 MiB. A connection gives up
// its buffer after each large request, and allocating a new one for the next would cost more than reading into it.
var inputPools [21]sync.Pool

// inputPool returns the pool for buffers of that size, or nil if there is none.
func inputPool(size int) *sync.Pool {
	if exponent := bits.TrailingZeros(uint(size)); exponent < len(inputPools) && size == 1<<exponent {
		return &inputPools[exponent]
	}
	return nil
}

// getInputBuffer returns an empty buffer with that capacity.
func getInputBuffer(size int) []byte {
	if pool := inputPool(size); pool != nil {
		if buf, ok := pool.Get().(*[]byte); ok {
			return (*buf)[:0]
		}
	}
	return make([]byte, 0, size)
}

// putInputBuffer makes a buffer available to other connections. Nothing may refer to it any longer.
func putInputBuffer(buf []byte) {
	if pool := inputPool(cap(buf)); pool != nil {
		pool.Put(&buf)
	}
}
