package index

import (
	"errors"
	"maps"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The errors of an index that cannot serve queries.
var (
	ErrNotBuilt = errors.New("the index is being built")
	ErrClosed   = errors.New("the index is closed")
)

// errChanged ends a query that needs a value which has changed since its view was taken.
var errChanged = errors.New("a document has changed during the query")

// Reading describes a query to Index.Read.
type Reading struct {
	// Now is the time at which expiry is checked, in Unix milliseconds.
	Now int64
	// Layout is the store's layout of databases.
	Layout ring.Layout
	// Admit is called with the store at the instant of the view. Interrupt is called between the parts of a query, each of which takes
	// about a millisecond, or one pass over a segment. An error from either ends the query.
	Admit     func(*store.Store) error
	Interrupt func() error
	// Reserve is told how many bytes the query holds, whenever that has grown. An error ends the query too.
	Reserve func(bytes int64) error
}

// View is an index and its store at one instant, without the expired keys and fields. It is not safe for concurrent use.
type View struct {
	Reading
	definition *schema.Definition
	captured   snapshot
	parts      []*part
	unsettled  [][]byte // keys whose entries the view must make itself
	// maxEntryBytes limits each of those entries.
	maxEntryBytes int

	source Source
	frozen *store.Store // nil if values come from source, which must still be at stamp for their keys
	stamp  store.Stamp
	slots  ring.Range

	used int64 // bytes of filters, scores and candidates
}

// grow accounts for memory that is used until the query ends.
func (v *View) grow(bytes int) error {
	v.used += int64(bytes)
	return v.Reserve(v.used)
}

// Hold tells Reading.Reserve that the caller holds that many bytes of results.
func (v *View) Hold(bytes int) error { return v.Reserve(v.used + int64(bytes)) }

// part is a segment of a view.
type part struct {
	member
	// expired and failed match the documents that are not deleted, but are hidden from queries.
	expired, failed filter
}

// Read calls query with a view of the index. It may call it a second time, so query must start over in each call.
func (x *Index) Read(r Reading, query func(*View) error) (err error) {
	v := &View{Reading: r, definition: x.config.Definition, source: x.config.Source}
	v.source.View(func(st *store.Store) { err = x.capture(v, st) })
	if err == nil {
		err = v.run(query)
	}
	if !errors.Is(err, errChanged) {
		return err
	}

	v = &View{Reading: r, definition: v.definition, source: v.source}
	var release func()
	v.source.Update(func(st *store.Store) {
		if err = x.capture(v, st); err == nil {
			v.frozen, release = st.Freeze()
		}
	})
	if err != nil {
		return err
	}
	defer v.source.Update(func(*store.Store) { release() })
	defer store.CatchFailure(&err)
	return v.run(query)
}

// capture sets a view to the present state. The caller must hold the store's lock.
func (x *Index) capture(v *View, st *store.Store) error {
	if err := v.Admit(st); err != nil {
		return err
	}
	x.mu.Lock()
	defer x.unlock()
	if x.isClosed {
		return ErrClosed
	}
	if !x.scan.isDone {
		return ErrNotBuilt
	}
	v.stamp, v.slots, v.captured = st.Stamps.Now(), st.Slots.Range(), x.entries.snapshot()
	for _, key := range slices.Sorted(maps.Keys(x.pending)) {
		v.unsettled = append(v.unsettled, []byte(key))
		if !x.pending[key] { // there may be room for it now
			x.postpone([]byte(key))
		}
	}
	v.maxEntryBytes = x.config.maxEntryBytes()
	return nil
}

func (v *View) run(query func(*View) error) error {
	if err := v.addParts(v.captured, v.hide); err != nil {
		return err
	}
	if err := v.settle(); err != nil {
		return err
	}
	return query(v)
}

// addParts adds the segments of a snapshot, and calls hide with each.
func (v *View) addParts(s snapshot, hide func(*part)) error {
	for _, e := range s.long {
		if err := v.Interrupt(); err != nil {
			return err
		}
		s.parts = append(s.parts, part{member: *newMember(e.segment())})
	}
	for i := range s.parts {
		hide(&s.parts[i])
		v.parts = append(v.parts, &s.parts[i])
	}
	return nil
}

// hide finds the documents of a part that queries must not see. A hash with expired fields is replaced by what is left of it.
func (v *View) hide(p *part) {
	p.expired, p.failed = p.before(expiryColumn, v.Now), p.withAny(failureColumn)
	partlyExpired := p.before(fieldExpiryColumn, v.Now)
	if partlyExpired.estimate() == 0 {
		return
	}
	docs := p.unexpired(partlyExpired.apply(p.all))
	for doc := range roaring.Values(docs) {
		v.unsettled = append(v.unsettled, p.keys.at(doc))
	}
	p.deleted = roaring.Or(p.deleted, docs)
}

// before returns the filter for the documents whose time in a column is before now.
func (s *segment) before(column int, now int64) filter {
	c := s.columns[column]
	if c.terms.len == 0 {
		return nothing
	}
	return newTermFilter(c, spans{}.with(span{0, c.terms.firstFrom(AppendNumber(nil, float64(now)))}))
}

// withAny returns the filter for the documents that have a term in a column.
func (s *segment) withAny(column int) filter {
	c := s.columns[column]
	if c.terms.len == 0 {
		return nothing
	}
	return newTermFilter(c, spans{{0, c.terms.len}})
}

// unexpired returns the documents in docs that exist.
func (p *part) unexpired(docs *roaring.Bitmap) *roaring.Bitmap {
	docs = without(docs, p.deleted)
	return without(docs, p.expired.apply(docs))
}

// visible returns the documents in docs that exist and are indexed.
func (p *part) visible(docs *roaring.Bitmap) *roaring.Bitmap {
	docs = p.unexpired(docs)
	return without(docs, p.failed.apply(docs))
}

// settle adds parts with the unsettled keys.
func (v *View) settle() error {
	if len(v.unsettled) == 0 {
		return nil
	}
	es, e := entries{definition: v.definition}, extractor{definition: v.definition}
	err := v.fetch(v.unsettled, func(i int, st *store.Store, it store.Item) error {
		var r record.Record
		if r.Open(st, v.unsettled[i], it, v.Now); it.Expired(v.Now) || r.IsEmpty() {
			return nil
		}
		entry, fits := e.extract(st, v.unsettled[i], it, v.Now, v.maxEntryBytes)
		if st.Tiering.Missed() {
			return nil
		}
		if !fits {
			return errTooLarge(v.unsettled[i])
		}
		es.put(v.unsettled[i], entry)
		return v.grow(expectedSize(entry))
	})
	if err != nil {
		return err
	}
	return v.addParts(es.snapshot(), func(p *part) { p.expired, p.failed = nothing, p.withAny(failureColumn) })
}

// Load calls visit with the value of each of the keys, which must be in the view. The record is valid only during the call. A key may be
// visited more than once, and only the last call counts: the earlier ones may have seen placeholders for cold values.
func (v *View) Load(keys [][]byte, visit func(i int, r *record.Record) error) error {
	var r record.Record
	return v.fetch(keys, func(i int, st *store.Store, it store.Item) error {
		r.Open(st, keys[i], it, v.Now)
		return visit(i, &r)
	})
}

func (v *View) fetch(keys [][]byte, visit func(i int, st *store.Store, it store.Item) error) error {
	for first := 0; first < len(keys); first += fetchKeys {
		batch := keys[first:min(first+fetchKeys, len(keys))]
		err := v.Interrupt()
		read := func(st *store.Store) {
			for some := range slices.Chunk(batch, store.MaxPrefetch) {
				st.Prefetch(some)
			}
			if err = nil; v.frozen == nil && !v.isCurrent(st, batch) {
				err = errChanged
			}
			for i := 0; i < len(batch) && (err == nil || st.Tiering.Missed()); i++ {
				if it, exists := st.Get(batch[i]); exists {
					err = visit(first+i, st, it)
				}
			}
		}
		switch {
		case err != nil:
		case v.frozen != nil:
			read(v.frozen)
		default:
			failure := v.source.TryFetch(len(batch), read)
			if failure != nil {
				return failure
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isCurrent reports whether the keys are as they were when the view was taken.
func (v *View) isCurrent(st *store.Store, keys [][]byte) bool {
	return st.Slots.Range() == v.slots && !slices.ContainsFunc(keys, func(key []byte) bool {
		it, mayHaveChanged := st.Stamps.Head(key, v.stamp)
		return mayHaveChanged || !it.Exists()
	})
}

// RecordUses counts the keys as read, for eviction.
func (v *View) RecordUses(keys [][]byte) {
	v.source.View(func(st *store.Store) {
		for i := 0; i < len(keys) && st.TracksUses(); i++ {
			st.RecordUse(keys[i], false)
		}
	})
}
