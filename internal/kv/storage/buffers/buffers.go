// Package buffers reuses the buffers of long requests and replies. Allocating and clearing one costs more than filling it.
//
// A spare buffer is referenced only weakly. Unlike one in a sync.Pool, it is therefore garbage, as the memory budget assumes of everything
// that has been released, and the next collection frees it.
package buffers

import (
	"math/bits"
	"sync"
	"unsafe"
	"weak"
)

// Only buffers of more than 1<<minBits and at most 1<<maxBits bytes are reused. They have 1<<stepBits sizes for each power of two.
const minBits, maxBits, stepBits = 11, 21, 4

// class holds the spare buffers of one size.
type class struct {
	mu    sync.Mutex
	spare []weak.Pointer[byte] // guarded by mu
}

var classes [(maxBits - minBits) << stepBits]class

// classOf returns the class of the smallest buffers with at least n bytes, and their size. It returns nil and n if no class fits.
func classOf(n int) (c *class, size int) {
	if n <= 1<<minBits || n > 1<<maxBits {
		return nil, n
	}
	exponent := bits.Len(uint(n-1)) - 1
	steps := (n - 1) >> (exponent - stepBits)
	return &classes[(exponent-minBits-1)<<stepBits+steps], (steps + 1) << (exponent - stepBits)
}

// take removes a buffer and returns its first byte. It returns nil if all have been collected.
func (c *class) take() (first *byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for first == nil && len(c.spare) > 0 {
		last := len(c.spare) - 1
		first = c.spare[last].Value()
		c.spare = c.spare[:last]
	}
	return first
}

func (c *class) add(first weak.Pointer[byte]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare = append(c.spare, first)
}

// Get returns an empty buffer with a capacity of exactly n bytes. It has not been cleared.
func Get(n int) []byte {
	c, size := classOf(n)
	if c == nil {
		return make([]byte, 0, n)
	}
	first := c.take()
	if first != nil {
		return unsafe.Slice(first, size)[:0:n]
	}
	return make([]byte, 0, size)[:0:n]
}

// Put makes a buffer available for reuse if its capacity is the size of a class, as a power of two is. Nothing may refer to it any longer.
func Put(buf []byte) {
	c, size := classOf(cap(buf))
	if c != nil && size == cap(buf) {
		c.add(weak.Make(unsafe.SliceData(buf)))
	}
}

// Loan is a list of buffers that are returned together. It does not keep them in memory. The zero value is empty.
type Loan struct{ lent []lentBuffer }

type lentBuffer struct {
	class *class
	first weak.Pointer[byte]
}

// Get is like the function Get, and adds the buffer to the loan. l may be nil, and the buffer is then never reused.
func (l *Loan) Get(n int) []byte {
	c, _ := classOf(n)
	if l == nil || c == nil {
		return make([]byte, 0, n)
	}
	buf := Get(n)
	l.lent = append(l.lent, lentBuffer{c, weak.Make(unsafe.SliceData(buf))})
	return buf
}

// Return makes all buffers available for reuse, and empties the loan. Nothing may refer to them any longer.
func (l *Loan) Return() {
	for _, b := range l.lent {
		b.class.add(b.first)
	}
	l.Forget()
}

// Forget empties the loan. Its buffers stay with whatever refers to them.
func (l *Loan) Forget() { l.lent = l.lent[:0] }
