package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
)

const (
	// restoreWorkers is the number of batches in flight. maxConcurrentRequests limits single-key requests, as used for
	// nodes that do not support batches.
	restoreWorkers        = 8
	maxConcurrentRequests = 128
	// batchElements and batchBytes limit a batch of more than one record.
	batchElements = 5000
	batchBytes    = 1 << 20
)

// restoreFile returns the RunE of restore FILE.
func restoreFile(s *session, selection keySelection, partial, allowEviction bool) func(*cobra.Command, target.Target, []string) error {
	return func(cmd *cobra.Command, t target.Target, args []string) error {
		file, cleanUp, err := openRereadable(args[0], cmd.InOrStdin())
		if err != nil {
			return err
		}
		defer cleanUp()
		r := s.newDumpRestorer(cmd, t)
		r.selection, r.partial, r.allowEviction = selection, partial, allowEviction
		if err := r.run(cmd, file); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s restored, %d skipped as expired\n", r.written(), r.expired)
		return err
	}
}

// openRereadable opens a file that can be read twice. Standard input and pipes are copied to a temporary file.
func openRereadable(path string, in io.Reader) (_ *os.File, cleanUp func(), _ error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, nil, err
		}
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			return file, func() { _ = file.Close() }, nil
		}
		defer file.Close()
		if err == nil && info.IsDir() {
			return nil, nil, fmt.Errorf("%s is a directory, not a dump file: to restore a backup, run kvctl local --restore %[1]s", path)
		}
		in = file
	}
	file, cleanUp, err := temporaryFile()
	if err != nil {
		return nil, nil, err
	}
	if _, err := io.Copy(file, in); err != nil {
		cleanUp()
		return nil, nil, fmt.Errorf("copy the input to a temporary file for validation: %w", err)
	}
	return file, cleanUp, nil
}

func temporaryFile() (_ *os.File, cleanUp func(), _ error) {
	file, err := os.CreateTemp("", "ringkv-restore-")
	return file, func() { _, _ = file.Close(), os.Remove(file.Name()) }, err
}

// dumpRestorer writes a dump to a cluster. Strings and collections go through the HTTP API, where they need only the
// permissions for their types' commands. Streams and libraries go through the importer's loader.
type dumpRestorer struct {
	api *apiClient
	// database is the destination database, or -1 to use the databases in the file.
	database  int
	only      dumpfile.Digests // keys to restore; nil means all
	selection keySelection
	partial   bool // the dump may lack its end

	allowEviction bool
	evictions     *redisimport.Evictions // nil unless the cluster is a cache

	loader          *redisimport.Loader // nil until it is needed
	inLoader        map[dumpfile.Name]bool
	keys, libraries atomic.Int64
	expired         int
}

func (s *session) newDumpRestorer(cmd *cobra.Command, t target.Target) *dumpRestorer {
	r := &dumpRestorer{api: &apiClient{session: s, target: t}, database: -1, inLoader: map[dumpfile.Name]bool{}}
	if s.hasDatabase(cmd) {
		r.database = s.databaseOf(cmd)
	}
	return r
}

func (r *dumpRestorer) written() string { return keysAndLibraries(r.keys.Load(), r.libraries.Load()) }

// run checks the whole file and then writes it.
func (r *dumpRestorer) run(cmd *cobra.Command, file io.ReadSeeker) error {
	ctx := cmd.Context()
	var warnings strings.Builder
	done := showProgress(cmd.ErrOrStderr(), func() string { return "checking the dump" })
	needsLoader, err := r.check(ctx, file, &warnings)
	if done(); err == nil {
		err = r.watchEvictions(ctx)
	}
	if r.evictions != nil {
		defer r.evictions.Close()
	}
	if err == nil && needsLoader {
		err = r.openLoader(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w (nothing was written)", err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), warnings.String())
	done = showProgress(cmd.ErrOrStderr(), func() string { return r.written() + " restored" })
	err = r.write(ctx, file)
	if r.loader != nil {
		if closeErr := r.closeLoader(); err == nil {
			err = closeErr
		}
	}
	switch done(); {
	case err == nil:
		return r.checkEvictions(cmd)
	case ctx.Err() != nil:
		return fmt.Errorf("interrupted: %s restored so far; run the command again to restore the rest", r.written())
	}
	return fmt.Errorf("%w (%s restored so far)", err, r.written())
}

// each calls f for every selected record, after setting its destination database. For unverified, see dumpfile.Reader.
func (r *dumpRestorer) each(ctx context.Context, file io.ReadSeeker, unverified, f func(*dumpfile.Record) error) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	err := dumpfile.Reader{Select: r.selection.matches, Unverified: unverified}.Each(file, func(record *dumpfile.Record) error {
		if _, wanted := r.only[record.Name]; ctx.Err() != nil || r.only != nil && !wanted {
			return context.Cause(ctx)
		}
		if r.database >= 0 && !record.Name.IsLibrary {
			if record.Name.DB != 0 {
				return record.WrapError(errors.New("the file specifies the database of each key: restore it without --db"))
			}
			record.Name.DB = r.database
		}
		return f(record)
	})
	switch {
	case errors.Is(err, dumpfile.ErrIncompleteKey):
		return fmt.Errorf("%w. A large key takes several lines: keep all or none of them, or select keys from the original file with "+
			`--key or --prefix. If you have edited its elements, remove "length" from its lines`, err)
	case !errors.Is(err, dumpfile.ErrIncomplete):
		return err
	case r.partial:
		return nil
	}
	return fmt.Errorf("%w. If you have removed lines on purpose, or accept the loss, pass --partial", err)
}

func isForLoader(r *dumpfile.Record) bool {
	return r.Type == dumpfile.Stream || r.Type == dumpfile.Library
}

func (r *dumpRestorer) check(ctx context.Context, file io.ReadSeeker, warnings io.Writer) (needsLoader bool, _ error) {
	unverified := func(record *dumpfile.Record) error {
		doubt := record.WrapError(errors.New(`the key may be incomplete, because its last line is full and has no "length"`))
		if r.partial {
			return fmt.Errorf(`%w. Select keys from the original file with --key or --prefix, or add "length":%d to the line if the key ends there`,
				doubt, len(record.Elements))
		}
		_, err := fmt.Fprintf(warnings, "warning: %v. Ignore this unless you have removed lines from the file\n", doubt)
		return err
	}
	err := r.each(ctx, file, unverified, func(record *dumpfile.Record) (err error) {
		if isForLoader(record) {
			needsLoader = true
			_, err = record.Entry()
		}
		return err
	})
	return needsLoader, cmp.Or(err, r.selection.checkFound())
}

// write distributes the records to workers by key.
func (r *dumpRestorer) write(ctx context.Context, file io.ReadSeeker) error {
	workers, ctx := errgroup.WithContext(ctx)
	var queues [restoreWorkers]chan *dumpfile.Record
	for i := range queues {
		queues[i] = make(chan *dumpfile.Record, 16)
		workers.Go(func() error { return r.writeBatches(ctx, queues[i]) })
	}
	workers.Go(func() error {
		defer func() {
			for _, queue := range queues {
				close(queue)
			}
		}()
		now := time.Now() // a single cutoff, so that no key is partially written
		return r.each(ctx, file, nil, func(record *dumpfile.Record) error {
			switch {
			case record.Expired(now):
				if !record.Continued {
					r.expired++
				}
				return nil
			case isForLoader(record):
				return r.load(record)
			}
			hash := fnv.New32a()
			hash.Write([]byte(record.Name.Key))
			select {
			case queues[hash.Sum32()%restoreWorkers] <- record:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
	})
	return workers.Wait()
}

// writeBatches writes the records from queue in batches. A batch never contains a key twice, because its writes are
// unordered.
func (r *dumpRestorer) writeBatches(ctx context.Context, queue <-chan *dumpfile.Record) error {
	var batch []*dumpfile.Record
	names, elements, size := map[dumpfile.Name]bool{}, 0, 0
	for record := range queue {
		elements, size = elements+len(record.Elements), size+record.Size
		if names[record.Name] || len(batch) == httpapi.MaxRestoredKeys || elements > batchElements || size > batchBytes {
			if err := r.writeBatch(ctx, batch); err != nil {
				return err
			}
			batch, elements, size = nil, len(record.Elements), record.Size
			clear(names)
		}
		batch, names[record.Name] = append(batch, record), true
	}
	return r.writeBatch(ctx, batch)
}

func (r *dumpRestorer) writeBatch(ctx context.Context, batch []*dumpfile.Record) error {
	if len(batch) == 0 || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var request httpapi.RestoreJSON
	keys := int64(0)
	for _, k := range batch {
		request.Keys = append(request.Keys, httpapi.RestoredKey{
			DB: uint32(k.Name.DB), Key: []byte(k.Name.Key), Type: k.Type, Value: k.Value, Elements: k.Elements,
			Continued: k.Continued, Expires: k.Expires,
		})
		if !k.Continued {
			keys++
		}
	}
	body, err := json.Marshal(request)
	if err == nil {
		err = r.api.write(ctx, http.MethodPost, "/v1/restore", body)
	}
	if isUnknownRoute(err) {
		var requests errgroup.Group
		requests.SetLimit(maxConcurrentRequests / restoreWorkers)
		for _, record := range batch {
			requests.Go(func() error { return r.writeToOldNode(ctx, record) })
		}
		err = requests.Wait()
	}
	if err == nil {
		r.keys.Add(keys)
	}
	return err
}

// writeToOldNode writes one record in its own request, for nodes that do not support batches.
func (r *dumpRestorer) writeToOldNode(ctx context.Context, k *dumpfile.Record) (err error) {
	method, path, body, query := http.MethodPut, "/v1/keys/"+url.PathEscape(k.Name.Key), k.Value, url.Values{}
	if k.Type != "" {
		path = elementsPath(k.Name.Key)
		if body, err = json.Marshal(map[string]any{"type": k.Type, "elements": k.Elements}); err != nil {
			return err
		}
	}
	if k.Continued {
		method = http.MethodPost
	}
	if k.Name.Key == "" {
		query.Set("key", "")
	}
	if k.Name.DB != 0 {
		query.Set("db", strconv.Itoa(k.Name.DB))
	}
	if !k.Expires.IsZero() {
		query.Set("ttl", max(time.Until(k.Expires).Truncate(time.Millisecond), time.Millisecond).String())
	}
	if err := r.api.write(ctx, method, path+"?"+query.Encode(), body); err != nil {
		return k.WrapError(err)
	}
	return nil
}

func (r *dumpRestorer) openLoader(ctx context.Context) error {
	options, err := r.api.session.clusterOptions(ctx)
	if err == nil {
		r.loader = &redisimport.Loader{Replace: true}
		err = r.loader.Open(ctx, options)
	}
	if err != nil {
		return fmt.Errorf("connect to restore streams and function libraries: %w", err)
	}
	return nil
}

// load writes a stream or a library.
func (r *dumpRestorer) load(record *dumpfile.Record) error {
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

func (r *dumpRestorer) closeLoader() error {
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
