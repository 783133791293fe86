package waiters

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// appendAwaitedKeys appends the keys that a command blocks on, which excludes destination keys.
func appendAwaitedKeys(keys [][]byte, c *command.Call) [][]byte {
	for _, k := range c.Spec.KeyArgs(c.Args) {
		if k.Flags&(command.KeyDelete|command.KeyRO) != 0 {
			keys = append(keys, c.Args[k.Index])
		}
	}
	return keys
}

// maxWakeups is how many waiters are retried after a write that may add any number of elements.
const maxWakeups = 64

// forEachPushedKey calls f for each key to which a write may add elements, with an upper bound on their number.
func forEachPushedKey(c *command.Call, f func(key []byte, maxElements int)) {
	keys := c.Spec.KeyArgs(c.Args)
	for _, k := range keys {
		maxElements := 1
		switch {
		case k.Flags&(command.KeyRO|command.KeyRM) != 0, k.Flags&command.KeyDelete != 0 && k.Flags&command.KeyInsert == 0:
			continue
		case k.Flags&command.KeyOW != 0 || c.Spec.Flags&command.Internal != 0: // a transaction, for example
			maxElements = maxWakeups
		case len(keys) == 1 && c.Spec.Group == "sorted-set":
			maxElements = (len(c.Args) - 2) / 2 // each has a score
		case len(keys) == 1:
			maxElements = len(c.Args) - 2
		}
		f(c.Args[k.Index], maxElements)
	}
}
