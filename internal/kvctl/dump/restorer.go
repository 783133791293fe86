package dump

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
)

// restoreWorkers is the number of batches in flight.
const restoreWorkers = 8

// FileDatabases is the Restorer.Database that restores each key to the database that the file names.
const FileDatabases = -1

// Restorer writes one dump to a cluster, in three steps: Check, Connect and Write. Strings and collections go through the HTTP API, where
// they need only the permissions for their types' commands. Streams, libraries and search indexes go through the importer.
type Restorer struct {
	// API must be a client for database 0.
	API *apiclient.Client
	// Database is the destination of a file with one database, or FileDatabases.
	Database int
	// Override allows a Database other than the one that the file names.
	Override  bool
	Selection Selection
	// Only, if not nil, limits the restore to the keys that differ.
	Only *Diff
	// Partial accepts a dump that lacks its end.
	Partial bool

	needsLoader                     bool
	loader                          *redisimport.Loader // nil unless it is needed
	inLoader                        map[dumpfile.Name]bool
	indexes                         []schema.Declaration     // found by Check
	destination                     *redisimport.Destination // nil unless it is needed
	keys, libraries, createdIndexes atomic.Int64
	expired                         int
}

// Written returns what has been restored so far. It may be called during Write.
func (r *Restorer) Written() (keys, libraries, indexes int64) {
	return r.keys.Load(), r.libraries.Load(), r.createdIndexes.Load()
}

// Expired returns the number of keys that Write has skipped because they have expired.
func (r *Restorer) Expired() int { return r.expired }

// each calls f for every selected record, after setting its destination database. For unverified, see dumpfile.Reader.
func (r *Restorer) each(ctx context.Context, file io.ReadSeeker, unverified, f func(*dumpfile.Record) error) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	source := FileDatabases // the database of the records so far
	err := dumpfile.Reader{Select: r.Selection.matches, Unverified: unverified}.Each(file, func(record *dumpfile.Record) error {
		if ctx.Err() != nil || r.Only != nil && r.Only.Keys[record.Name] == "" {
			return context.Cause(ctx)
		}
		if r.Database != FileDatabases && !record.Name.IsLibrary {
			if err := r.checkDatabase(record.Name.DB, source); err != nil {
				return record.WrapError(err)
			}
			source = record.Name.DB
			record.Name.DB, record.Index.Database = r.Database, r.Database
		}
		return f(record)
	})
	switch {
	case errors.Is(err, dumpfile.ErrIncompleteKey):
		return fmt.Errorf("%w. A large key takes several lines: keep all or none of them, or select keys from the original file with "+
			`--key or --prefix. If you have edited its elements, remove "length" from its lines`, err)
	case !errors.Is(err, dumpfile.ErrIncomplete):
		return err
	case r.Partial:
		return nil
	}
	return fmt.Errorf("%w. If you have removed lines on purpose, or accept the loss, pass --partial", err)
}

// checkDatabase returns an error if a record must not go to r.Database. previous is the database of the record before it, or
// FileDatabases.
func (r *Restorer) checkDatabase(database, previous int) error {
	switch {
	case previous != FileDatabases && database != previous:
		return fmt.Errorf("the file has several databases, which would be mixed in database %d: restore it without --db or SELECT", r.Database)
	case !r.Override && database != 0 && database != r.Database:
		return fmt.Errorf("database %d is selected: pass --db %[1]d or --db %d to choose where the keys go", r.Database, database)
	}
	return nil
}

func isForLoader(r *dumpfile.Record) bool {
	return r.Type == dumpfile.Stream || r.Type == dumpfile.Library
}

// Check validates the whole file without contacting the cluster. It writes a line to warnings for each key that may be incomplete.
func (r *Restorer) Check(ctx context.Context, file io.ReadSeeker, warnings io.Writer) error {
	unverified := func(record *dumpfile.Record) error {
		doubt := record.WrapError(errors.New(`the key may be incomplete, because its last line is full and has no "length"`))
		if r.Partial {
			return fmt.Errorf(`%w. Select keys from the original file with --key or --prefix, or add "length":%d to the line if the key ends there`,
				doubt, len(record.Elements))
		}
		_, err := fmt.Fprintf(warnings, "warning: %v. Ignore this unless you have removed lines from the file\n", doubt)
		return err
	}
	err := r.each(ctx, file, unverified, func(record *dumpfile.Record) (err error) {
		switch {
		case record.Type == dumpfile.Index:
			r.indexes = append(r.indexes, record.Index)
		case isForLoader(record):
			r.needsLoader = true
			_, err = record.Entry()
		}
		return err
	})
	return cmp.Or(err, r.Selection.checkFound())
}

// Connect connects to the Redis ports if Check has found streams, libraries or search indexes. Otherwise it does not call destination.
func (r *Restorer) Connect(ctx context.Context, destination func(context.Context) (*redisimport.Destination, error)) (err error) {
	if !r.needsLoader && len(r.indexes) == 0 {
		return nil
	}
	r.destination, err = destination(ctx)
	if err == nil && r.needsLoader {
		r.loader, r.inLoader = &redisimport.Loader{Replace: true}, map[dumpfile.Name]bool{}
		err = r.loader.Open(ctx, r.destination.Options)
	}
	if err != nil {
		return fmt.Errorf("connect to restore streams, function libraries and search indexes: %w", err)
	}
	return nil
}

// Write writes the keys and then the search indexes, and closes what Connect has opened. If it fails, some keys may be written.
func (r *Restorer) Write(ctx context.Context, file io.ReadSeeker) error {
	err := r.distribute(ctx, file)
	if err = cmp.Or(err, r.closeLoader()); err != nil {
		return err
	}
	for _, index := range r.indexes {
		if err := redisimport.PutIndex(ctx, r.destination, index); err != nil {
			return fmt.Errorf("restore %s: %w", index, err)
		}
		r.createdIndexes.Add(1)
	}
	return nil
}

// distribute passes the records to workers by key, so that the writes of each key stay in order.
func (r *Restorer) distribute(ctx context.Context, file io.ReadSeeker) error {
	workers, ctx := errgroup.WithContext(ctx)
	var batchers [restoreWorkers]*batcher
	for i := range batchers {
		batchers[i] = newBatcher()
		workers.Go(func() error { return r.writeBatches(ctx, batchers[i].full) })
	}
	workers.Go(func() error {
		now := time.Now() // a single cutoff, so that no key is partially written
		seed := maphash.MakeSeed()
		err := r.each(ctx, file, nil, func(record *dumpfile.Record) error {
			switch {
			case record.Expired(now):
				if !record.Continued {
					r.expired++
				}
				return nil
			case record.Type == dumpfile.Index:
				return nil
			case isForLoader(record):
				return r.load(record)
			}
			return batchers[maphash.String(seed, record.Name.Key)%restoreWorkers].add(ctx, record)
		})
		for _, b := range batchers {
			if err == nil {
				err = b.flush(ctx)
			}
			close(b.full)
		}
		return err
	})
	return workers.Wait()
}

func (r *Restorer) writeBatches(ctx context.Context, batches <-chan []httpapi.RestoredKey) error {
	for batch := range batches {
		if err := r.writeBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (r *Restorer) writeBatch(ctx context.Context, batch []httpapi.RestoredKey) error {
	keys := int64(0)
	for i := range batch {
		if !batch[i].Continued {
			keys++
		}
	}
	body, err := json.Marshal(httpapi.RestoreJSON{Keys: batch})
	if err == nil {
		err = r.API.Write(ctx, http.MethodPost, "/v1/restore", body)
	}
	if err == nil {
		r.keys.Add(keys)
	}
	return err
}

// load writes a stream or a library.
func (r *Restorer) load(record *dumpfile.Record) error {
	e, err := record.Entry()
	if err != nil {
		return err
	}
	if r.inLoader[record.Name] { // a dump repeats keys after a node has failed, and the later copy must win
		err = r.loader.Flush()
		clear(r.inLoader)
	}
	if r.inLoader[record.Name] = true; err == nil {
		err = r.loader.Import(e)
	}
	if err != nil {
		return record.WrapError(err)
	}
	return nil
}

func (r *Restorer) closeLoader() error {
	if r.loader == nil {
		return nil
	}
	err := r.loader.Close()
	r.keys.Add(r.loader.Written.Load())
	r.libraries.Add(int64(len(r.loader.Libraries())))
	if err != nil {
		return fmt.Errorf("restore streams: %w", err)
	}
	if refused := r.loader.Failed(); refused.Count > 0 {
		return fmt.Errorf("the cluster rejected %s", &refused)
	}
	return nil
}
