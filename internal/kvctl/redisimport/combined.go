package redisimport

import (
	"errors"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// combined presents the snapshots of a Redis Cluster's primaries as one Source.
type combined []Source

// combine returns the non-nil sources as one.
func combine(sources []Source) combined {
	return slices.DeleteFunc(slices.Clone(sources), func(s Source) bool { return s == nil })
}

// Each implements Source.
func (c combined) Each(f func(*rdb.Entry) error) error {
	f = withoutRepeatedLibraries(f)
	for _, s := range c {
		if err := s.Each(f); err != nil {
			return err
		}
	}
	return nil
}

// withoutRepeatedLibraries passes on each function library once, although every primary has it.
func withoutRepeatedLibraries(f func(*rdb.Entry) error) func(*rdb.Entry) error {
	seen := map[string]bool{}
	return func(e *rdb.Entry) error {
		if e.Unsupported == rdb.Function {
			if seen[string(e.Code)] {
				return nil
			}
			seen[string(e.Code)] = true
		}
		return f(e)
	}
}

// Progress implements Source. The total grows as snapshots are opened.
func (c combined) Progress() (done, total int64) {
	for _, s := range c {
		d, t := s.Progress()
		done, total = done+d, total+t
	}
	return done, total
}

// Producer implements Source.
func (c combined) Producer() string {
	var writers []string
	for _, s := range c {
		writers = append(writers, s.Producer())
	}
	slices.Sort(writers)
	return strings.Join(slices.Compact(writers), " and ")
}

// Warnings implements Source.
func (c combined) Warnings() (all []string) {
	if len(c) > 1 {
		all = append(all, "Each primary takes its own snapshot, so the snapshots are from slightly different points in time.")
	}
	return append(all, c.collect(Source.Warnings)...)
}

func (c combined) blockers(r *Rules) []string {
	return c.collect(func(s Source) []string { return blockersOf(s, r) })
}

func (c combined) indexes() (all indexSet) {
	for _, s := range c {
		all.add(indexesOf(s))
	}
	return all
}

// collect returns the messages of all sources, without repetitions.
func (c combined) collect(messages func(Source) []string) (all []string) {
	for _, s := range c {
		all = append(all, messages(s)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Close implements Source.
func (c combined) Close() (err error) {
	for _, s := range c {
		err = errors.Join(err, s.Close())
	}
	return err
}
