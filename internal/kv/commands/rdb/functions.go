package rdb

import (
	"bytes"
	"encoding/binary"
)

// AppendLibraries appends a FUNCTION DUMP payload that holds the source of each library.
func AppendLibraries(dst []byte, codes [][]byte) []byte {
	from := len(dst)
	for _, code := range codes {
		dst = AppendString(append(dst, opFunction), code)
	}
	dst = binary.LittleEndian.AppendUint16(dst, version)
	return binary.LittleEndian.AppendUint64(dst, checksum(dst[from:]))
}

// ReadLibraries returns the library sources in a payload, or false if it holds anything else. The caller must have
// verified the checksum.
func ReadLibraries(payload []byte) (codes [][]byte, ok bool) {
	var r reader
	r.rest, r.budget = payload[:len(payload)-footerBytes], maxDecompressedBytes
	for len(r.rest) > 0 && !r.bad {
		if r.byte() != opFunction {
			return nil, false
		}
		codes = append(codes, bytes.Clone(r.string(nil)))
	}
	return codes, !r.bad
}

// DecompressLibraries returns a payload with the same libraries and without compression, or nil if it has none or is malformed.
func DecompressLibraries(payload []byte) []byte {
	if LibraryConversionBytes(payload) == 0 || !VerifyChecksum(payload) {
		return nil
	}
	codes, ok := ReadLibraries(payload)
	if !ok {
		return nil
	}
	return AppendLibraries(nil, codes)
}
