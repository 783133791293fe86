package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

// Findings summarizes the contents of a source and how they would be imported.
type Findings struct {
	// Types counts keys by type, including keys that cannot be imported.
	Types map[string]int64
	// Importable is the number of keys to import, and Bytes is the approximate size of their values.
	Importable, Bytes int64
	// Skipped and Expired count the keys that are omitted.
	Skipped, Expired int64
	// Libraries is the number of function libraries to import.
	Libraries int64
	// Indexes lists the search indexes to create, and IndexWarnings describes what is left out of them.
	Indexes       []schema.Declaration
	IndexWarnings []string
	// Empty lists collections without elements, which Redis also skips.
	Empty Sample
	// Unreadable lists corrupt keys. The other keys can still be imported.
	Unreadable Sample
	// Keys that block the import: those of unsupported types, by type name; those in out-of-range databases that have
	// no prefix; and those that are too long.
	Unsupported map[string]*Sample
	OutOfRange  map[int]*Sample
	TooLong     Sample

	other   []string // blockers of other kinds
	damaged bool     // an earlier part of the current key is corrupt
}

// Sample is a count of keys, with the names of the first few.
type Sample struct {
	Count int64
	Names []string
}

const maxSampleNames = 10

func (s *Sample) add(name func() string) {
	if s.Count++; len(s.Names) < maxSampleNames {
		s.Names = append(s.Names, name())
	}
}

// String formats the count and the names.
func (s *Sample) String() string {
	names := strings.Join(s.Names, ", ")
	if s.Count > int64(len(s.Names)) {
		names += ", ..."
	}
	return units.Plural(s.Count, "key") + ": " + names
}

func sampleIn[K comparable](samples map[K]*Sample, key K) *Sample {
	if samples[key] == nil {
		samples[key] = new(Sample)
	}
	return samples[key]
}

// blockerReporter is implemented by sources that may contain data that they cannot deliver as entries.
type blockerReporter interface {
	// blockers describes that data. It is valid after Each has returned.
	blockers(r *Rules) []string
}

func blockersOf(s Source, r *Rules) []string {
	if s, ok := s.(blockerReporter); ok {
		return s.blockers(r)
	}
	return nil
}

// Check reads the whole source and classifies its keys, without writing anything.
func Check(ctx context.Context, s Source, r *Rules) (*Findings, error) {
	now := time.Now()
	f := &Findings{Types: map[string]int64{}, Unsupported: map[string]*Sample{}, OutOfRange: map[int]*Sample{}}
	functions, names := newScratchDB(), newCollisions()
	err := s.Each(func(e *rdb.Entry) error {
		if !e.More {
			f.Types[TypeOf(e)]++
		}
		v := r.classify(e, now)
		if v == importable && e.Unsupported == rdb.Function {
			f.checkLibrary(e, functions)
			return ctx.Err()
		}
		if f.count(e, v, e.More); v == importable && !e.More {
			names.add(r, e)
		}
		return ctx.Err()
	})
	if err == nil {
		f.other = slices.Concat(f.other, names.blockers(), blockersOf(s, r))
		f.checkIndexes(indexesOf(s), r)
	}
	return f, err
}

// checkIndexes parses the definitions of search indexes as the cluster would.
func (f *Findings) checkIndexes(s indexSet, r *Rules) {
	var refused []string
	f.Indexes, refused = s.resolve(r)
	for _, index := range refused {
		if r.SkipTypes["module"] {
			f.IndexWarnings = append(f.IndexWarnings, "Skipped as requested: "+index+".")
		} else {
			f.other = append(f.other, index+". Skip with --skip-types module")
		}
	}
	if s.mayHaveOthers && !r.SkipTypes[Indexes] {
		f.IndexWarnings = append(f.IndexWarnings, "The source's user may not run FT._LIST, so any search indexes are not copied.")
	}
	if s.lacksAliases && len(f.Indexes) > 0 {
		f.IndexWarnings = append(f.IndexWarnings, "The source cannot list the aliases of search indexes. If you use any, run FT.ALIASADD again.")
	}
}

// checkLibrary compiles a function library as the cluster would.
func (f *Findings) checkLibrary(e *rdb.Entry, functions *scratchDB) {
	load := makeArgs("FUNCTION", "LOAD", e.Code)
	if _, err := functions.function(load); err != nil {
		failure := describeFailure(load, err)
		f.other = append(f.other, fmt.Sprintf("%s fails in %s. Skip it with --skip-types function", Describe(e), failure))
		return
	}
	f.Libraries++
}

const corruptReason = "the value is corrupt"

// isDecodable reports whether an entry's value can be decoded.
func isDecodable(e *rdb.Entry) bool {
	if e.Kind == store.Stream {
		_, ok := rdb.DecodeStream(e.Type, e.Value)
		return ok
	}
	if e.Kind == store.Document {
		return documentText(e) != nil
	}
	if e.Kind == store.Bloom {
		var err error
		return rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) { _, _, err = bloom.Decode(x.Name) }) && err == nil
	}
	return rdb.ReadValue(e.Type, e.Value, func(rdb.Element) {})
}

// documentText returns a document as the cluster would store it, or nil if it is not valid JSON.
func documentText(e *rdb.Entry) (text []byte) {
	rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) {
		if l, err := document.Parse(x.Name, nil); err == nil {
			text = l.Text
		}
	})
	return text
}

// count counts a key when its last part is seen, since any part may turn out to be too long or corrupt.
func (f *Findings) count(e *rdb.Entry, v verdict, more bool) {
	if v == importable {
		f.Bytes += int64(len(e.Value))
		f.damaged = f.damaged || !isDecodable(e)
	}
	if more {
		return
	}
	name := func() string { return Describe(e) }
	switch v {
	case importable:
		if f.damaged {
			f.Unreadable.add(name)
		} else {
			f.Importable++
		}
	case skipped:
		f.Skipped++
	case expired:
		f.Expired++
	case empty:
		f.Empty.add(name)
	case tooLong:
		f.TooLong.add(name)
	case unsupportedType:
		sampleIn(f.Unsupported, strings.TrimSpace(e.Unsupported+" "+e.ModuleName)).add(name)
	case dbOutOfRange:
		sampleIn(f.OutOfRange, e.DB).add(name)
	}
	f.damaged = false
}

// Blockers describes the data that cannot be imported, with advice for each case. If it is empty, the import can
// proceed.
func (f *Findings) Blockers() []string {
	var all []string
	for _, what := range slices.Sorted(maps.Keys(f.Unsupported)) {
		word, _, _ := strings.Cut(what, " ")
		if word == rdb.UnreadableDocument {
			all = append(all, fmt.Sprintf("unreadable %s in %s. %s", what, f.Unsupported[what], documentAdvice))
			continue
		}
		all = append(all, fmt.Sprintf("unsupported type %s in %s. Skip with --skip-types %s", what, f.Unsupported[what], word))
	}
	for _, db := range slices.Sorted(maps.Keys(f.OutOfRange)) {
		all = append(all,
			fmt.Sprintf("database %d (ringkv supports 0 to %d) with %s. Import with a key prefix using --db %d=PREFIX, or skip with --skip-db %d",
				db, ring.Databases-1, f.OutOfRange[db], db, db))
	}
	if f.TooLong.Count > 0 {
		all = append(all, fmt.Sprintf("strings larger than %s in %s. Skip with --skip-long", units.Bytes(MaxBytes), &f.TooLong))
	}
	return slices.Concat(all, f.other)
}
