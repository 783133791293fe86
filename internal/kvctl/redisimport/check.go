package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/units"
)

// Findings are what a source has, and what becomes of it.
type Findings struct {
	// Numbered: there are keys that come into databases above 0.
	Numbered bool
	// Types is how many keys hold what; keys that do not fit are among them.
	Types map[string]int64
	// Taken is how many keys go into the cluster, and Bytes about how long their values are.
	Taken, Bytes int64
	// Skipped and Expired are left out.
	Skipped, Expired int64
	// Libraries is the number of function libraries that go into the cluster.
	Libraries int64
	// Empty are collections without elements, which Redis skips too.
	Empty Sample
	// Unreadable are damaged. The other keys can still be imported.
	Unreadable Sample
	// What does not fit: types that a cluster does not have, by name, databases that it does not have and no prefix was
	// given for, and what is too long.
	Foreign  map[string]*Sample
	Homeless map[int]*Sample
	TooLong  Sample
	// Idempotent are streams with producer IDs.
	Idempotent Sample

	other   []string // misfits of other kinds
	damaged bool     // an earlier part of the current key is
}

// Sample is a number of things, with the names of a few.
type Sample struct {
	Count int64
	Names []string
}

const mostNames = 10

func (s *Sample) add(name func() string) {
	if s.Count++; len(s.Names) < mostNames {
		s.Names = append(s.Names, name())
	}
}

// String is the number and the names.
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

// incomplete is a source that can know of data which it cannot deliver as entries.
type incomplete interface {
	// misfits names that data, after Each has returned.
	misfits(r *Rules) []string
}

func misfitsOf(s Source, r *Rules) []string {
	if s, ok := s.(incomplete); ok {
		return s.misfits(r)
	}
	return nil
}

// Check looks at everything that a source has.
func Check(ctx context.Context, s Source, r *Rules) (*Findings, error) {
	now := time.Now()
	f := &Findings{Types: map[string]int64{}, Foreign: map[string]*Sample{}, Homeless: map[int]*Sample{}}
	functions, names := newScratch(), newCollisions()
	err := s.Each(func(e *rdb.Entry) error {
		if !e.More {
			f.Types[TypeOf(e)]++
		}
		v := r.judge(e, now)
		if v == taken && e.Foreign == rdb.Function {
			f.noteLibrary(e, functions)
			return ctx.Err()
		}
		if f.note(e, v, e.More); v == taken && !e.More {
			names.note(r, e)
		}
		f.Numbered = f.Numbered || v == taken && !r.isInFirst(e.DB)
		return ctx.Err()
	})
	if err == nil {
		f.other = slices.Concat(f.other, names.misfits(), misfitsOf(s, r))
	}
	return f, err
}

// noteLibrary compiles a library as the cluster will.
func (f *Findings) noteLibrary(e *rdb.Entry, functions *scratch) {
	load := words("FUNCTION", "LOAD", e.Code)
	if _, err := functions.function(load); err != nil {
		failure := describeFailure(load, err)
		f.other = append(f.other, fmt.Sprintf("%s fails in %s. Skip it with --skip-types function", Describe(e), failure))
		return
	}
	f.Libraries++
}

const damaged = "the value is corrupt"

// isSound reports whether an entry's value can be decoded.
func isSound(e *rdb.Entry) bool {
	if e.Kind == store.Stream {
		_, ok := rdb.DecodeStream(e.Type, e.Value)
		return ok
	}
	return rdb.ReadValue(e.Type, e.Value, func(rdb.Element) {})
}

// note counts a key at its last part, since any part can turn out to be too long or damaged.
func (f *Findings) note(e *rdb.Entry, v verdict, more bool) {
	if v == taken {
		f.Bytes += int64(len(e.Value))
		f.damaged = f.damaged || !isSound(e)
	}
	if more {
		return
	}
	name := func() string { return Describe(e) }
	switch v {
	case taken:
		if f.damaged {
			f.Unreadable.add(name)
		} else {
			f.Taken++
		}
	case skipped:
		f.Skipped++
	case expired:
		f.Expired++
	case empty:
		f.Empty.add(name)
	case tooLong:
		f.TooLong.add(name)
	case idempotent:
		f.Idempotent.add(name)
	case foreign:
		sampleIn(f.Foreign, strings.TrimSpace(e.Foreign+" "+e.Which)).add(name)
	case homeless:
		sampleIn(f.Homeless, e.DB).add(name)
	}
	f.damaged = false
}

// Misfits say what does not fit, and what to do about it. Without any, all can be taken over.
func (f *Findings) Misfits() []string {
	var all []string
	for _, what := range slices.Sorted(maps.Keys(f.Foreign)) {
		word, _, _ := strings.Cut(what, " ")
		all = append(all, fmt.Sprintf("unsupported type %s in %s. Skip with --skip-types %s", what, f.Foreign[what], word))
	}
	for _, db := range slices.Sorted(maps.Keys(f.Homeless)) {
		all = append(all, fmt.Sprintf("database %d (ringkv supports 0 to %d) with %s. Import with a key prefix using --db %d=PREFIX, or skip with --skip-db %d",
			db, ring.Databases-1, f.Homeless[db], db, db))
	}
	if f.TooLong.Count > 0 {
		all = append(all, fmt.Sprintf("strings larger than %s in %s. Skip with --skip-long", units.Bytes(MaxBytes), &f.TooLong))
	}
	return slices.Concat(all, idmpMisfits(&f.Idempotent), f.other)
}

func idmpMisfits(streams *Sample) []string {
	if streams.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the producer IDs of XADD IDMP in %s. You can %s", streams, idmpAdvice)}
}
