package store

// Access says what clients may do in a partition of a cluster that has or is a standby. The values are stored and must not change.
type Access uint8

// The kinds of access. In all but Writable, the leader proposes no client writes, and reads must allow stale data.
const (
	Writable  Access = iota
	Fenced           // the partition belongs to a former primary
	Following        // it is at a consistent point of the primary
	Advancing        // it may be between two consistent points, so reads wait
)

// accessEntry is the entry in the Replication namespace that holds the Access.
const accessEntry = "access"

// Access returns what clients may do. The caller must hold the read lock.
func (s *Store) Access() Access {
	if entries := s.metadata.namespaces[Replication]; len(entries) > 0 && len(entries[accessEntry]) == 1 {
		return Access(entries[accessEntry][0])
	}
	return Writable
}

// SetAccess changes what clients may do. The caller must hold the write lock.
func (s *Store) SetAccess(a Access) { s.PutMetadata(Replication, accessEntry, []byte{byte(a)}) }
