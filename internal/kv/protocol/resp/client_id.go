package resp

import (
	"crypto/rand"
	"encoding/binary"
)

// clientIDBits keeps IDs exact in languages that store numbers as doubles and print 14 digits.
const clientIDBits = 46

// firstClientID returns a random starting point for this node's client IDs. Behind a Service, two connections of one
// application may reach different nodes, so an ID from another node, or from before a restart, must not identify a
// client here. With random starting points, the chance that it matches one of 10,000 clients is below one in a billion.
func firstClientID() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:]) >> (64 - clientIDBits)
}
