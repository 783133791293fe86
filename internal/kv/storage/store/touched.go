package store

import "slices"

// Touched describes a key that a command modified, and its previous state.
type Touched struct {
	Key []byte
	// Existed is true if the key existed. Expires is its previous expiry time in Unix milliseconds, or 0 for none.
	Existed bool
	Expires int64
	// Length is the length of the previous value, if that was a string.
	Length int
	// Stream is the previous record value, if that was a stream.
	Stream []byte
	// Kind is the kind of the last change.
	Kind ChangeKind
}

// touched holds the keys modified since the last TakeTouched, in order of first modification.
type touched struct {
	keys    []Touched
	indexOf map[string]int
}

// TrackTouched enables or disables the tracking of modified keys. The caller must hold the write lock.
func (s *Store) TrackTouched(on bool) {
	if s.touched = nil; on {
		s.touched = &touched{indexOf: map[string]int{}}
	}
}

// TakeTouched returns the keys modified since TrackTouched or the previous call. Keys removed by Clear are not
// included. The caller must hold the write lock.
func (s *Store) TakeTouched() []Touched {
	t := s.touched
	if t == nil || len(t.keys) == 0 {
		return nil
	}
	keys := t.keys
	t.keys = nil
	clear(t.indexOf)
	return keys
}

// touch records a change that is about to be made.
func (s *Store) touch(kind ChangeKind, key []byte) {
	t := s.touched
	if kind == ChangeClear {
		return
	}
	if i, exists := t.indexOf[string(key)]; exists {
		t.keys[i].Kind = kind
		return
	}
	it, existed := s.Head(key)
	if it.IsCold() && it.Kind == Stream && s.Tiering.loads != nil && kind == ChangeSet {
		it, _ = s.Get(key)
	}
	k := Touched{Key: slices.Clone(key), Existed: existed, Expires: it.ExpireAt, Length: it.Len(), Kind: kind}
	if it.Kind == Stream {
		k.Stream = slices.Clone(it.Value)
	}
	t.indexOf[string(key)] = len(t.keys)
	t.keys = append(t.keys, k)
}
