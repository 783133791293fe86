package keyspace

// The Mark of a hash records the encoding that Redis would use, for OBJECT ENCODING. As in Redis, it never reverts to a
// more compact one.
const (
	hashListpack uint8 = iota
	hashTable
	hashListpackEx
)

// Redis's defaults for hash-max-listpack-entries and hash-max-listpack-value.
const (
	maxHashListpackEntries = 512
	maxHashListpackValue   = 64
)

// Encoding returns the encoding that Redis would use for the hash.
func (h *Hash) Encoding() string { return [...]string{"listpack", "hashtable", "listpackex"}[h.Mark()] }

// updateEncoding updates the encoding after f has been stored.
func (h *Hash) updateEncoding(f Field) {
	switch {
	case h.Mark() == hashTable:
	case len(f.Name) > maxHashListpackValue, len(f.Value) > maxHashListpackValue,
		h.elements.large && h.StoredLen() > maxHashListpackEntries: // a packed hash cannot have that many
		h.SetMark(hashTable)
	case f.ExpireAt != 0:
		h.SetMark(hashListpackEx)
	}
}
