package index

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// For each bytesPerKey of its size, a sample looks at one key, and for each bytesPerDocument it may read one value.
	bytesPerKey, bytesPerDocument = 8, 512
	// minSample is the number of documents that a sample takes, however large they are.
	minSample = 4
)

// Sampling describes an estimate of the size of an index.
type Sampling struct {
	Definition *schema.Definition
	// Bytes is about how much of the fields is indexed. A smaller sample repeats fewer terms, so it gives a higher estimate.
	Bytes int
	// Counts selects the keys that matter. Interrupt is called between the parts of the work, and an error from it ends that.
	Counts    func(*store.Store, store.Item) bool
	Interrupt func() error
}

// Estimate returns about how much memory the index of a store would take.
func (s *Sampling) Estimate(source Source) (int64, error) {
	keys, documents, err := s.chooseKeys(source)
	if err != nil {
		return 0, err
	}
	entries, err := s.extract(source, keys)
	half := len(entries) / 2
	if err != nil || half == 0 {
		return 0, err
	}
	// The other documents are taken to cost what the smaller half adds to the larger one. That leaves out the terms that most
	// documents share, and keeps a single large document from being multiplied.
	whole := s.sizeOf(keys, entries[:2*half])
	added := max(0, whole-max(s.sizeOf(keys, entries[:half]), s.sizeOf(keys[half:], entries[half:2*half])))
	return int64(whole) + int64(float64(added)*(documents-float64(2*half))/float64(half)), nil
}

// chooseKeys returns some of the keys that count, and an estimate of their number. The order of a scan is as good as random.
func (s *Sampling) chooseKeys(source Source) (keys [][]byte, documents float64, err error) {
	d, wanted, seen, cursor := s.Definition, max(s.Bytes/bytesPerDocument, minSample), 0, uint64(0)
	for {
		source.View(func(st *store.Store) {
			cursor = st.Scan(cursor, scanKeys, func(key []byte, it store.Item) bool {
				if seen++; it.Kind == d.Kind && d.Covers(key) && s.Counts(st, it) {
					if documents++; len(keys) < wanted {
						keys = append(keys, bytes.Clone(key))
					}
				}
				return true
			})
		})
		if err := s.Interrupt(); err != nil || cursor == 0 {
			return keys, documents, err
		}
		if seen >= s.Bytes/bytesPerKey {
			return keys, documents * store.CursorEnd / float64(cursor), nil
		}
	}
}

// sampledEntry is an entry, or only its expected size if sealing it would take too long.
type sampledEntry struct {
	entry    []byte
	expected int
}

// extract returns the entries of the first keys. A key that has been deleted meanwhile has an empty entry.
func (s *Sampling) extract(source Source, keys [][]byte) (entries []sampledEntry, err error) {
	e, size := extractor{definition: s.Definition}, 0
	for batch := range slices.Chunk(keys, minSample) {
		read := make([]sampledEntry, len(batch))
		err = source.TryFetch(len(batch), func(st *store.Store) {
			clear(read)
			for i, key := range batch {
				if it, exists := st.Get(key); exists && it.Kind == s.Definition.Kind {
					entry, fits := e.extract(st, key, it, 0, ordinaryEntry)
					read[i] = s.keep(entry)
					if !fits {
						read[i] = sampledEntry{expected: max(ordinaryEntry, st.ValueLen(key))}
					}
				}
			}
		})
		if err != nil {
			return nil, err
		}
		for _, r := range read {
			entries, size = append(entries, r), size+len(r.entry)+r.expected
		}
		if err = s.Interrupt(); err != nil || size >= s.Bytes {
			break
		}
	}
	return entries, err
}

func (s *Sampling) keep(entry []byte) sampledEntry {
	if len(entry) > max(s.Bytes/minSample, minLongEntry) {
		return sampledEntry{expected: len(entry)}
	}
	return sampledEntry{entry: bytes.Clone(entry)}
}

// sizeOf returns the size of a segment with the entries of the first keys.
func (s *Sampling) sizeOf(keys [][]byte, entries []sampledEntry) (size int) {
	var b buffer
	for i, e := range entries {
		b.add(keys[i], hashOf(keys[i]), e.entry, 1)
		size += e.expected
	}
	return size + b.seal(s.Definition).size
}
