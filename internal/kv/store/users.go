package store

import (
	"encoding/binary"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// MaxUsersBytes is the longest document of users that a store takes.
const MaxUsersBytes = 1 << 20

// users is the document that says who may use the cluster. It is part of the state of one
// partition and none of its keys: nothing that counts, lists, follows or deletes keys meets
// it, and it raises no revision but its own. What it says is not the store's business.
type users struct {
	revision uint64 // 0: there is none
	document []byte // replaced as a whole, never changed
}

// Users returns the document of users and its revision; 0 if there is none. The document
// may be kept, and must not be changed. It needs the lock for reading.
func (s *Store) Users() (revision uint64, document []byte) {
	return s.users.revision, s.users.document
}

// SetUsers replaces the document of users by a copy of another one, of a revision above 0
// and with up to MaxUsersBytes. It needs the lock for writing.
func (s *Store) SetUsers(revision uint64, document []byte) {
	if revision == 0 || len(document) > MaxUsersBytes {
		panic("store: user list has no revision or is too large")
	}
	s.users = users{revision: revision, document: append([]byte(nil), document...)}
}

func (u *users) hash() uint64 {
	const seed = 0x757372
	if u.revision == 0 {
		return 0
	}
	return wyhash.Mix(u.revision^wyhash.K0, wyhash.Sum64(u.document, seed)^wyhash.K1)
}

// encode returns what a snapshot has of the document; see there.
func (u *users) encode() []byte {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, usersHeader+len(u.document)), u.revision)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(u.document)))
	return append(b, u.document...)
}

func (u *users) load(in *summingReader) error {
	head, err := in.next(usersHeader)
	if err != nil {
		return err
	}
	revision, length := binary.LittleEndian.Uint64(head), binary.LittleEndian.Uint32(head[8:])
	if revision == 0 && length > 0 || length > MaxUsersBytes {
		return fmt.Errorf("user list with revision %d and %d bytes: %w", revision, length, ErrCorrupt)
	}
	document, err := in.next(int(length))
	if err != nil {
		return err
	}
	*u = users{revision: revision, document: append([]byte(nil), document...)}
	return nil
}
