package command

const (
	// maxShortName is the length of the longest name that fits in a word.
	maxShortName  = 8
	shortNameBits = 10
)

// shortNames finds commands with short names, which are the most frequent ones, without the cost of hashing a string. It is a hash
// table with linear probing that is far larger than the number of commands.
type shortNames [1 << shortNameBits]shortName

type shortName struct {
	packed uint64
	spec   *Spec // nil if the slot is free
}

// find returns the slot that holds a name, ignoring case, or else the free slot where it belongs.
func (t *shortNames) find(name []byte) (slot *shortName, packed uint64) {
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		packed = packed<<8 | uint64(c)
	}
	const goldenRatio = 0x9e3779b97f4a7c15
	for i := packed * goldenRatio >> (64 - shortNameBits); ; i++ {
		if slot = &t[i%uint64(len(t))]; slot.spec == nil || slot.packed == packed && len(slot.spec.Name) == len(name) {
			return slot, packed
		}
	}
}

func (t *shortNames) add(s *Spec) {
	if len(s.Name) <= maxShortName {
		slot, packed := t.find([]byte(s.Name))
		*slot = shortName{packed, s}
	}
}
