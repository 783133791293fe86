package batch

import "encoding/binary"

// PeekKeys stops at a command with more than maxPeekArgs arguments, and ignores arguments longer than maxPeekKey.
const maxPeekArgs, maxPeekKey = 8, 256

// PeekKeys appends the first arguments of up to n commands to keys, without advancing the batch. Most of them are keys, which is
// good enough for prefetching. They alias the payload.
func (b *Batch) PeekKeys(keys [][]byte, n int) [][]byte {
	for rest := b.rest; n > 0 && len(rest) > 0; n-- {
		argc, size := binary.Uvarint(rest)
		if argc > maxPeekArgs {
			break
		}
		rest = rest[size:]
		for i := range argc {
			length, size := binary.Uvarint(rest)
			end := size + int(length)
			if i == 1 && length <= maxPeekKey {
				keys = append(keys, rest[size:end:end])
			}
			rest = rest[end:]
		}
	}
	return keys
}
