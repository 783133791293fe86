package server

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/version"
)

// rdbWriter returns a function that writes a consistent snapshot of the cluster's keys and function libraries as an RDB
// file.
func rdbWriter(k *backup.Manager) func(ctx context.Context, w io.Writer, only resp.RDBFilter) error {
	return func(ctx context.Context, w io.Writer, only resp.RDBFilter) error {
		snapshot, err := k.Snapshot(ctx)
		if err != nil {
			return err
		}
		defer snapshot.Close()
		file := rdb.NewWriter(w, "redis-ver", resp.RedisVersion, "redis-bits", "64",
			"ctime", strconv.FormatInt(int64(snapshot.Taken)/1000, 10), "ringkv-ver", version.OfProgram())
		for _, n := range snapshot.Existing() {
			if err := addPartition(ctx, snapshot, n, file, only); err != nil {
				return fmt.Errorf("partition %d: %w", n, err)
			}
		}
		return file.Close()
	}
}

func addPartition(ctx context.Context, snapshot *backup.SnapshotSet, n int, file *rdb.Writer, only resp.RDBFilter) error {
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
	if err != nil || n > 0 { // libraries are changed in partition 0 and copied to the others
		return err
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
