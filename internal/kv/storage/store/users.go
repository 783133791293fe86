package store

import (
	"encoding/binary"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// MaxUsersBytes is the maximum size of the encoded user list.
const MaxUsersBytes = 1 << 20

// users is the cluster's encoded user list. It is part of one partition's replicated state but is not a key. Operations
// that count, list, watch or delete keys do not see it, and it has its own revision. The store does not interpret it.
type users struct {
	revision uint64 // 0 if there is no user list
	encoded  []byte // immutable; replaced as a whole
}

// Users returns the encoded user list and its revision, which is 0 if there is none. The list may be retained but must
// not be modified. The caller must hold the read lock.
func (s *Store) Users() (revision uint64, encoded []byte) {
	return s.users.revision, s.users.encoded
}

// SetUsers replaces the user list with a copy of encoded, which must not exceed MaxUsersBytes. The revision must be
// positive. The caller must hold the write lock.
func (s *Store) SetUsers(revision uint64, encoded []byte) {
	if revision == 0 || len(encoded) > MaxUsersBytes {
		panic("store: user list has no revision or is too large")
	}
	s.users = users{revision: revision, encoded: append([]byte(nil), encoded...)}
}

func (u *users) hash() uint64 {
	const seed = 0x757372
	if u.revision == 0 {
		return 0
	}
	return wyhash.Mix(u.revision^wyhash.K0, wyhash.Sum64(u.encoded, seed)^wyhash.K1)
}

// encode returns the users section of a snapshot (see snapshot.go).
func (u *users) encode() []byte {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, usersHeader+len(u.encoded)), u.revision)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(u.encoded)))
	return append(b, u.encoded...)
}

func (u *users) load(in *checksumReader) error {
	head, err := in.next(usersHeader)
	if err != nil {
		return err
	}
	revision, length := binary.LittleEndian.Uint64(head), binary.LittleEndian.Uint32(head[8:])
	if revision == 0 && length > 0 || length > MaxUsersBytes {
		return fmt.Errorf("user list with revision %d and %d bytes: %w", revision, length, ErrCorrupt)
	}
	encoded, err := in.next(int(length))
	if err != nil {
		return err
	}
	*u = users{revision: revision, encoded: append([]byte(nil), encoded...)}
	return nil
}
