package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
)

// digest copies a dump to a writer, and returns the digests of its keys and the names of the expired ones. It leaves out streams that
// came without their state: restoring those would delete their consumer groups.
func digest(ctx context.Context, d *dumper, to io.Writer) (_ dumpfile.Digests, expired map[dumpfile.Name]bool, _ error) {
	in, out := io.Pipe()
	dumped := make(chan error, 1)
	go func() {
		err := d.run(ctx, io.MultiWriter(to, out))
		out.CloseWithError(err)
		dumped <- err
	}()
	digests, expired, now := dumpfile.Digests{}, map[dumpfile.Name]bool{}, time.Now()
	err := dumpfile.Each(in, func(r *dumpfile.Record) error {
		if r.Expired(now) {
			expired[r.Name] = true
		} else if r.Type != dumpfile.Stream || r.State != nil {
			digests.Add(r)
		}
		return nil
	})
	if errors.Is(err, dumpfile.ErrEmpty) {
		err = nil
	}
	in.CloseWithError(err)
	return digests, expired, cmp.Or(<-dumped, err)
}

// keepDifferent removes unchanged keys from past, and counts the deleted and changed keys that remain.
func (r *keyRestorer) keepDifferent(past, current dumpfile.Digests) (deleted, changed int) {
	for _, name := range slices.SortedFunc(maps.Keys(past), byName) {
		has, exists := current[name]
		what := "changed"
		switch {
		case !exists:
			deleted++
			what = "deleted"
		case has != past[name]:
			changed++
		default:
			delete(past, name)
			continue
		}
		if r.dryRun {
			r.list(what, name)
		}
	}
	return deleted, changed
}

func byName(a, b dumpfile.Name) int {
	return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(a.Key, b.Key))
}
