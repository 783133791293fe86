package store

import "sync"

// Readers runs attempts at reads. Concurrent reads need different Loads, so each runs on a shallow copy of the store, which later reads
// reuse until the store changes. Its components still see the original. The zero value is ready to use, and is safe for concurrent use.
type Readers struct{ pool sync.Pool }

type reader struct {
	view    Store
	version uint64
	spare   *Loads
}

// Try makes an attempt at a read with that many arguments. version identifies the store and its state, so it must differ after every
// write lock; 0 never matches. l is nil for the first attempt, and is returned by the previous one otherwise. Try returns nil if the
// first attempt did not miss. The caller must hold the read lock.
func (p *Readers) Try(s *Store, version uint64, l *Loads, args int, read func(*Store)) *Loads {
	r, ok := p.pool.Get().(*reader)
	if !ok {
		r = new(reader)
	}
	if version == 0 || version != r.version {
		r.view, r.version = *s, version
	}
	if l == nil {
		if r.spare == nil {
			r.spare = new(Loads)
		}
		l = r.spare
	}
	l.begin(s.Tiering.tier, args)
	r.view.Tiering.loads = l
	l.Try(func() { read(&r.view) })
	r.view.Tiering.loads, l.parent = nil, nil
	switch {
	case l != r.spare:
	case l.missed:
		r.spare = nil
	default:
		l = nil
	}
	p.pool.Put(r)
	return l
}

// Peek calls f, which must not modify the store, without reading the disk. If f needs cold values, Peek returns at least some of
// their size, and f may have seen placeholders or ended early. The caller must hold the read lock.
func (s *Store) Peek(f func(*Store)) (missedBytes int64) {
	if !s.Tiering.HasCold() {
		f(s)
	} else if l := peekers.Try(s, 0, nil, 0, f); l != nil {
		return max(l.bytes, 1)
	}
	return 0
}

var peekers Readers
