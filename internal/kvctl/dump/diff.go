package dump

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
)

// Contents is what Compare needs to know of a dump.
type Contents struct {
	digests dumpfile.Digests
	expired map[dumpfile.Name]bool // these have no digest
}

// Digest is like Write, but also returns the contents of the dump. They leave out streams that came without their state: restoring
// those would delete their consumer groups.
func (d *Dumper) Digest(ctx context.Context, to io.Writer) (*Contents, error) {
	in, out := io.Pipe()
	dumped := make(chan error, 1)
	go func() {
		err := d.Write(ctx, io.MultiWriter(to, out))
		out.CloseWithError(err)
		dumped <- err
	}()
	c, now := &Contents{digests: dumpfile.Digests{}, expired: map[dumpfile.Name]bool{}}, time.Now()
	err := dumpfile.Each(in, func(r *dumpfile.Record) error {
		if r.Expired(now) {
			c.expired[r.Name] = true
		} else if r.Type != dumpfile.Stream || r.State != nil {
			c.digests.Add(r)
		}
		return nil
	})
	if errors.Is(err, dumpfile.ErrEmpty) {
		err = nil
	}
	in.CloseWithError(err)
	return c, cmp.Or(<-dumped, err)
}

// Change says what has happened to a key between two dumps.
type Change string

// The values of Change.
const (
	Deleted Change = "deleted"
	Changed Change = "changed"
)

// Diff lists the keys, libraries and indexes of an earlier dump that differ in a later one.
type Diff struct {
	Keys map[dumpfile.Name]Change
	// Deleted and Changed count the entries of Keys.
	Deleted, Changed int
	// Expired holds the keys that exist now, and whose earlier values have expired by now. They are not in Keys.
	Expired map[dumpfile.Name]bool
}

// Compare returns the differences between two dumps. It ignores the keys that only the current one has.
func Compare(past, current *Contents) *Diff {
	d := &Diff{Keys: map[dumpfile.Name]Change{}, Expired: map[dumpfile.Name]bool{}}
	for name, was := range past.digests {
		switch is, exists := current.digests[name]; {
		case !exists:
			d.Keys[name] = Deleted
			d.Deleted++
		case is != was:
			d.Keys[name] = Changed
			d.Changed++
		}
	}
	for name := range past.expired {
		if _, exists := current.digests[name]; exists {
			d.Expired[name] = true
		}
	}
	return d
}

// DeleteExpired deletes the keys in d.Expired. Names without a database refer to the client's.
func (d *Diff) DeleteExpired(ctx context.Context, api *apiclient.Client) error {
	deletes, ctx := errgroup.WithContext(ctx)
	deletes.SetLimit(apiclient.MaxConcurrentRequests)
	for name := range d.Expired {
		deletes.Go(func() error {
			return api.Write(ctx, http.MethodDelete, apiclient.KeyPath(name.Key, url.Values{"db": {strconv.Itoa(name.DB)}}), nil)
		})
	}
	return deletes.Wait()
}
