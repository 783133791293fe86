package resp

import (
	"crypto/rand"
	"encoding/binary"
)

// clientIDBits keeps IDs exact in languages that hold numbers as doubles and print 14 digits.
const clientIDBits = 46

// firstClientID returns where a node starts to count its clients. Behind a Service, two connections of one program may reach
// different nodes, so an ID from another node, or from before a restart, must not name a client here. With random starting points,
// the chance that it names one of 10,000 clients is below one in a billion.
func firstClientID() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:]) >> (64 - clientIDBits)
}
