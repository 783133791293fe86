package valuefile

import (
	"encoding/binary"
	"hash/crc32"
)

// Ref identifies a value in a file.
type Ref struct {
	File, Offset, Length uint32
	CRC                  uint32 // CRC-32C of the value
}

// RefBytes is the size of an encoded Ref.
const RefBytes = 16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the checksum of a value, for Ref.CRC.
func Checksum(value []byte) uint32 { return crc32.Checksum(value, castagnoli) }

// Append appends the fields of r to dst, little endian.
func (r Ref) Append(dst []byte) []byte {
	for _, n := range [...]uint32{r.File, r.Offset, r.Length, r.CRC} {
		dst = binary.LittleEndian.AppendUint32(dst, n)
	}
	return dst
}

// DecodeRef undoes Ref.Append. b must have at least RefBytes bytes.
func DecodeRef(b []byte) Ref {
	le := binary.LittleEndian
	return Ref{File: le.Uint32(b), Offset: le.Uint32(b[4:]), Length: le.Uint32(b[8:]), CRC: le.Uint32(b[12:])}
}

func (r Ref) end() int64 { return int64(r.Offset) + int64(r.Length) }
