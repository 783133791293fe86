package command

import "github.com/ringkv/ringkv/internal/kv/commands/batch"

// Begin prepares the context for a batch, so that all replicas run its commands with the same timestamp and random
// numbers.
func (c *Context) Begin(b *batch.Batch) {
	c.Now, c.grown, c.growth = b.Now, 0, growthAccount{}
	c.Format, c.Micros = b.Format, b.Micros
	c.batchTime, c.isBorrowing = b.Now, false
	// Sequence numbers start over when a leader restarts, so the seed also includes the time.
	c.random.Seed(b.Proposer^uint64(b.Now)<<20, b.Seq)
}

// Random returns a random number for a write, identical on all replicas. Reads use Choice instead.
func (c *Context) Random() uint64 {
	c.hasDrawn = true
	return c.random.Uint64()
}

// Reseed restarts the sequence of Random.
func (c *Context) Reseed(seed uint64) {
	c.random.Seed(seed, 0)
	c.hasDrawn = false
}

// HasDrawnRandom reports whether Random was called since Reseed.
func (c *Context) HasDrawnRandom() bool { return c.hasDrawn }
