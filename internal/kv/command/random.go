package command

// Begin prepares the context for a batch, so that all replicas run its commands with the same timestamp and random
// numbers.
func (c *Context) Begin(b *Batch) {
	c.Now, c.grown = b.Now, 0
	// Sequence numbers start over when a leader restarts, so the seed also includes the time.
	c.random.Seed(b.Proposer^uint64(b.Now)<<20, b.Seq)
}

// Random returns a random number for a write, identical on all replicas. Reads use math/rand instead, because they run
// concurrently and need not be deterministic.
func (c *Context) Random() uint64 { return c.random.Uint64() }
