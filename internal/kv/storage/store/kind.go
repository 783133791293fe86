package store

// Kind is the type of a value. The numbers are stored in snapshots and must not change.
type Kind uint8

// The value types. The formats have room for maxKinds.
const (
	String Kind = iota
	Hash
	List
	Set
	SortedSet
	Stream
	Document
	Bloom

	// NumKinds is the number of value types.
	NumKinds = iota
)

const (
	// originalKinds is the number of kinds that every version with format 6 knows.
	originalKinds = 6
	maxKinds      = 64
	// coldKind is added to the kind of a record whose value is in a file; see stub.go.
	coldKind Kind = 0x80
)

// Records and snapshots keep a kind in the unused top bits of the key's length and version:
//
//	keyLen   . k5 k4 k3 ...     32 bits
//	version  c k2 k1 k0 ...     64 bits; c is coldKind
//
// k3 to k5 were always 0 before, because no key is longer than a command's argument.
const (
	maxKeyBytes = 1<<28 - 1
	keyKindMask = 7 << 28
	versionMask = 1<<60 - 1
)

// bits returns what the kind adds to a key's length and version.
func (k Kind) bits() (keyLen uint32, version uint64) {
	return uint32(k&0x38) << 25, uint64(k&coldKind|k&7<<4) << 56
}

// kindOf undoes Kind.bits, given the most significant bytes of the length and the version.
func kindOf(keyLen, version byte) Kind {
	return Kind(version)&coldKind | Kind(keyLen>>1&0x38|version>>4&7)
}
