package batch

import (
	"fmt"
	"slices"

	"github.com/klauspost/compress/s2"
)

// The steps of a cross-partition transaction consist mostly of command names, and repeat their keys and the transaction's ID. Since
// formats.CompressedBatches, the commands of a batch can therefore be compressed:
//
//	+--------+---+-------------------------------+
//	| header | 0 | S2 block, with stepDictionary |
//	+--------+---+-------------------------------+
//
// No command begins with 0, because that is its argument count.
const (
	compressedMarker = 0
	// maxCompressed limits the commands of a compressed batch, in bytes. Larger batches consist mostly of values.
	maxCompressed = 64 << 10
)

// stepDictionary is part of the log format and must never change.
var stepDictionary = s2.MakeDict([]byte("\x02\x0cringkv.names\x09\x00"+
	"\x05\x0bringkv.lock\x08"+"\x00\x04\x01\x02\x0cringkv.check\x07"+
	"\x05\x0dringkv.finish\x08"+"\x00\x03\x01\x02\x0cringkv.clock\x07"+
	"\x05\x0dringkv.commit\x08"+"\x05\x10ringkv.trydecide\x08"+"\x00\x00\x00\x00\x00\x00\x00\x00"), nil)

// Compress compresses the commands of a complete batch in place, if that makes it shorter. The batch's format must be at least
// formats.CompressedBatches.
func Compress(batch []byte) []byte {
	commands, end := batch[headerSize:], len(batch)
	if len(commands) > maxCompressed {
		return batch
	}
	batch = slices.Grow(batch, s2.MaxEncodedLen(len(commands)))
	//nolint:staticcheck // S2 is part of the log format, and its successor MinLZ has no dictionaries
	block := stepDictionary.Encode(batch[end:cap(batch)], commands)
	if 1+len(block) >= len(commands) {
		return batch
	}
	return append(append(batch[:headerSize], compressedMarker), block...)
}

func decompressCommands(block []byte) ([]byte, error) {
	if n, err := s2.DecodedLen(block); err != nil || n > maxCompressed {
		return nil, fmt.Errorf("length of the compressed commands: %w", ErrMalformed)
	}
	commands, err := stepDictionary.Decode(nil, block)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, ErrMalformed)
	}
	return commands, nil
}
