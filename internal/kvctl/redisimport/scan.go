package redisimport

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// scanSource reads the keys of a running server with SCAN. The result is not a consistent snapshot.
type scanSource struct {
	progress
	ctx    context.Context //nolint:containedctx // a source is used within one command
	origin *Origin
	// librariesErr is the error from reading the function libraries, if any.
	librariesErr error
	listed       indexSet
}

// Scan returns a Source that scans a server's keys. It is for servers that do not allow replication.
func Scan(ctx context.Context, o *Origin) Source { return &scanSource{ctx: ctx, origin: o} }

// Producer implements Source.
func (s *scanSource) Producer() string { return s.origin.String() }

// Warnings implements Source.
func (s *scanSource) Warnings() []string {
	return []string{"Keys are read one at a time, so concurrent changes may be missed. Stop writes for an exact copy."}
}

// Close implements Source.
func (s *scanSource) Close() error { return nil }

func (s *scanSource) blockers(r *Rules) []string {
	if s.librariesErr == nil || r.SkipTypes[rdb.Function] {
		return nil
	}
	const advice = "Allow FUNCTION DUMP, or skip them with --skip-types function"
	return []string{fmt.Sprintf("function libraries cannot be read (%v). %s", s.librariesErr, advice)}
}

func (s *scanSource) indexes() indexSet { return s.listed }

// Each implements Source.
func (s *scanSource) Each(f func(*rdb.Entry) error) error {
	before, err := s.origin.stableTopology(s.ctx)
	if err != nil {
		return err
	}
	s.done.Store(0)
	s.total.Store(0)
	s.librariesErr, s.listed = nil, indexSet{}
	f = withoutRepeatedLibraries(f)
	for _, server := range before.servers {
		if err := s.eachOf(server, f); err != nil {
			return fmt.Errorf("%s: %w", server, err)
		}
	}
	return s.origin.checkUnchanged(s.ctx, before)
}

func (s *scanSource) eachOf(server *Origin, f func(*rdb.Entry) error) error {
	r, err := server.reader(s.ctx)
	if err != nil {
		return err
	}
	defer r.conn.Close()
	all, err := r.libraries(s.ctx)
	if isServerError(err) {
		s.librariesErr = err
	} else if err != nil {
		return err
	}
	if err := all.each(f); err != nil {
		return err
	}
	if err := r.each(s.ctx, &s.progress, f); err != nil {
		return err
	}
	indexes, err := server.indexes(s.ctx)
	if err != nil {
		return fmt.Errorf("read the search indexes: %w", err)
	}
	s.listed.add(indexes)
	info, err := server.info(s.ctx)
	if err != nil {
		return err
	}
	return server.checkCurrent(info)
}

// each calls f for all keys of the server.
func (r *reader) each(ctx context.Context, p *progress, f func(*rdb.Entry) error) error {
	databases, err := r.databases(ctx)
	if err != nil {
		return err
	}
	for _, keys := range databases {
		p.total.Add(keys)
	}
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		err := r.scan(ctx, db, func(keys [][]byte) error {
			p.done.Add(int64(len(keys)))
			return r.fetch(ctx, db, keys, func(e *rdb.Entry) error {
				if !e.Exists() {
					return nil
				}
				return f(e)
			})
		})
		if err != nil {
			return fmt.Errorf("database %d: %w", db, err)
		}
	}
	return nil
}
