package server

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
	"github.com/ringkv/ringkv/internal/version"
)

// rdbWriter returns a function that writes a consistent snapshot of the cluster's keys and function libraries as an RDB
// file. The file cannot hold search indexes, so it has the commands that create them in rdb.IndexesField.
func rdbWriter(k *manager.Manager, logger *slog.Logger) func(ctx context.Context, w io.Writer, only resp.RDBFilter) error {
	return func(ctx context.Context, w io.Writer, only resp.RDBFilter) error {
		snapshot, err := k.Snapshot(ctx)
		if err != nil {
			return err
		}
		defer snapshot.Close()
		file := rdb.NewWriter(w, "redis-ver", "7.2.0", "redis-bits", "64",
			"ctime", strconv.FormatInt(int64(snapshot.Taken)/1000, 10), "ringkv-ver", version.OfProgram())
		var catalogs restore.IndexCatalogs
		for _, n := range snapshot.Existing() {
			if err := addPartition(ctx, snapshot, n, file, only, &catalogs); err != nil {
				return fmt.Errorf("partition %d: %w", n, err)
			}
		}
		if !only.NoKeys {
			err = noteIndexes(file, &catalogs, logger)
		}
		if err != nil {
			return err
		}
		return file.Close()
	}
}

// noteIndexes names the search indexes in the file and in the log, since the reply to SYNC has no room for a warning.
func noteIndexes(file *rdb.Writer, catalogs *restore.IndexCatalogs, logger *slog.Logger) error {
	var all []schema.Declaration
	for database, c := range catalogs {
		indexes, err := schema.DecodeDeclarations(c.Content())
		if err != nil {
			return fmt.Errorf("database %d: %w", database, err)
		}
		all = append(all, indexes...)
	}
	if file.AddIndexes(schema.Script(all...)); len(all) > 0 {
		logger.Warn("Redis and Valkey will load this RDB file without its search indexes; kvctl export prints the commands that create them",
			"indexes", units.List(all, ", "))
	}
	return nil
}

func addPartition(
	ctx context.Context, snapshot *manager.SnapshotSet, n int, file *rdb.Writer, only resp.RDBFilter, catalogs *restore.IndexCatalogs,
) error {
	if only.NoKeys && n > 0 {
		return nil
	}
	state, err := snapshot.Open(ctx, n)
	if err != nil {
		return err
	}
	defer state.Close()
	metadata, err := store.ReadRecords(state, func(r *store.Record) error {
		if !only.Has(r.Key) {
			return nil
		}
		return file.Add(r)
	})
	if err != nil {
		return err
	}
	if catalogs.Add(metadata, snapshot.SlotMap().Ranges[n]); n > 0 { // libraries are changed in partition 0 and copied to the others
		return nil
	}
	documents := store.New(0)
	metadata.CopySharedTo(documents)
	for _, code := range scripts.LibraryCodes(documents) {
		if err := file.AddLibrary(code); err != nil {
			return err
		}
	}
	return nil
}
