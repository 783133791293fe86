package load

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// keyDigits is the length of the number in a key's name.
const keyDigits = 8

// keyName returns the name of the i-th key.
func keyName(prefix string, i int) string {
	return string(loadgen.AppendKey(nil, prefix, keyDigits, i))
}

// appendValue appends the value of one write. It contains the sequence number and the key, so that it can be checked in
// isolation, followed by padding derived from both.
//
//	"17 load-5eed:00000042 rstuvwxyzabcd..."
func appendValue(dst, key []byte, seq uint64, size int) []byte {
	start := len(dst)
	dst = strconv.AppendUint(dst, seq, 10)
	dst = append(dst, ' ')
	dst = append(dst, key...)
	dst = append(dst, ' ')
	for i := len(dst) - start; i < size; i++ {
		dst = append(dst, 'a'+byte((seq+uint64(i))%26))
	}
	return dst
}

// parseValue returns the sequence number in a value. ok is false unless the value is exactly what appendValue produces
// for this key and size. scratch is reused and returned.
func parseValue(value, key []byte, size int, scratch []byte) (seq uint64, ok bool, _ []byte) {
	digits, _, found := bytes.Cut(value, []byte{' '})
	if !found || len(digits) == 0 || len(digits) > 19 || digits[0] == '0' {
		return 0, false, scratch
	}
	for _, d := range digits {
		if d < '0' || d > '9' {
			return 0, false, scratch
		}
		seq = seq*10 + uint64(d-'0')
	}
	scratch = appendValue(scratch[:0], key, seq, size)
	return seq, bytes.Equal(scratch, value), scratch
}
