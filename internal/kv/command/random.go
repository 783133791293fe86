package command

// Begin prepares the context for the commands of a batch: all replicas run them at the same time, and
// with the same random numbers.
func (c *Context) Begin(b *Batch) {
	c.Now, c.grown = b.Now, 0
	// A leader that was started anew counts its batches from one again, but later.
	c.random.Seed(b.Proposer^uint64(b.Now)<<20, b.Seq)
}

// Random returns a random number for a write, the same on all replicas. Reads have math/rand: they
// run at the same time as others, and their answers may differ.
func (c *Context) Random() uint64 { return c.random.Uint64() }
