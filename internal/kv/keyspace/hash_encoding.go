package keyspace

// The Mark of a hash records the encoding that Redis would use, for OBJECT ENCODING. As in Redis, it never reverts to a
// more compact one.
const (
	hashAsList uint8 = iota
	hashAsTable
	hashAsListWithTimes
)

// Redis's defaults for hash-max-listpack-entries and hash-max-listpack-value.
const (
	maxListedFields     = 512
	maxListedFieldBytes = 64
)

// Encoding returns the encoding that Redis would use for the hash.
func (h *Hash) Encoding() string { return [...]string{"listpack", "hashtable", "listpackex"}[h.Mark()] }

// noteEncoding updates the encoding after f has been stored.
func (h *Hash) noteEncoding(f Field) {
	switch {
	case h.Mark() == hashAsTable:
	case len(f.Name) > maxListedFieldBytes, len(f.Value) > maxListedFieldBytes,
		h.elements.large && h.Places() > maxListedFields: // a packed hash cannot have that many
		h.SetMark(hashAsTable)
	case f.ExpireAt != 0:
		h.SetMark(hashAsListWithTimes)
	}
}
