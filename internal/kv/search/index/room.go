package index

import (
	"fmt"
	"math"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

// The leader admits a write without knowing the indexes, and a few bytes of it can change a huge value. So each replica checks that it has
// the memory to index that value. If not, the key stays pending, and queries fail until it fits: leaving it out would make them wrong.

const (
	// sealingCopies is how many times its size an entry takes while it is sealed, if its terms are short and all different.
	sealingCopies = 12
	// A full node of the smallest size has just enough memory for an entry of ordinaryEntry bytes, at ordinaryCopies times that.
	ordinaryEntry, ordinaryCopies = 2 << 20, 8
)

// maxEntryBytes returns the limit for what is indexed of one key.
func (c *Config) maxEntryBytes() int {
	if c.WorkingBytes == nil {
		return math.MaxInt
	}
	working := c.WorkingBytes()
	return int(max(working/sealingCopies, min(working/ordinaryCopies, ordinaryEntry), minLongEntry))
}

func errTooLarge(key []byte) error {
	return fmt.Errorf("OOM a node lacks the memory to index the key '%s': add memory, shorten its indexed fields or delete it",
		arguments.Shown(nameOf(key)))
}
