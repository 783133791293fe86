package command

import (
	"math/rand/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Some reads have several correct replies, such as SRANDMEMBER and KEYS. A script can write what it reads, so in a script that is
// logged they must reply the same on every replica.

// IsLoggedScript reports whether the command was called by a script that may write.
func (c *Context) IsLoggedScript() bool { return c.InScript && !c.isRead }

// SeedChoices starts the sequence of Choice for a script. It is separate from the sequence of Random, on which logged writes depend.
func (c *Context) SeedChoices(seed uint64) { c.choices.Seed(seed, 1) }

// Choice returns a random number for a read.
func (c *Context) Choice() uint64 {
	if c.IsLoggedScript() {
		return c.choices.Uint64()
	}
	return rand.Uint64()
}

// ChooseIndex returns a random integer in [0, n) for a read.
func (c *Context) ChooseIndex(n int) int { return UniformInt(c.Choice(), n) }

// ScanKeys is store.Store.Scan for a command that replies with the keys.
func (c *Context) ScanKeys(cursor uint64, count int, fn func(key []byte, item store.Item) bool) (next uint64) {
	if c.IsLoggedScript() && c.Format >= formats.OrderedListings {
		return c.Store.ScanInOrder(cursor, count, fn)
	}
	return c.Store.Scan(cursor, count, fn)
}
