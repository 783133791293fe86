// Package redisexport saves a consistent snapshot of a cluster as an RDB file for Redis or Valkey. It asks a node for the snapshot as a
// replica of Redis would, and parses the file on its way, so that an incomplete one is an error.
package redisexport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Stats counts the contents of an exported file. It may be read during the export.
type Stats struct {
	Keys, Bytes, Libraries atomic.Int64
	Redis8                 atomic.Int64 // streams with the state of XADD IDMP or XNACK
	FieldTTLs              atomic.Int64 // hashes with fields that expire
	Documents              atomic.Int64 // JSON documents
	Filters                atomic.Int64 // Bloom filters, whether included or skipped
	ImportKeys             atomic.Int64 // keys in which an import has recorded its state

	// Indexes lists the search indexes, which Redis and Valkey do not load from the file. It is set when Export returns.
	Indexes []schema.Declaration
}

// Export writes the file and counts its contents in seen. conn is unusable afterwards.
func Export(ctx context.Context, conn *respclient.Conn, to io.Writer, conversion rdb.Conversion, seen *Stats) error {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Do(ctx, "REPLCONF", "capa", "eof", "rdb-only", "1"); err != nil {
		return err
	}
	if err := conn.Write(respclient.AppendCommand(nil, "SYNC")); err != nil {
		return err
	}
	read, copied := io.Pipe()
	checked := make(chan error, 1)
	go func() {
		err := seen.read(read)
		_ = read.CloseWithError(err) // never fails
		checked <- err
	}()
	err := receiveFile(conn, io.MultiWriter(to, copied), conversion, seen.countReduced)
	_ = copied.CloseWithError(err) // never fails
	if err = cmp.Or(err, <-checked); err != nil {
		return fmt.Errorf("export keys: %w", err)
	}
	return nil
}

// receiveFile copies the reply to SYNC, converting it if necessary.
func receiveFile(conn *respclient.Conn, to io.Writer, conversion rdb.Conversion, reduced func(store.Kind)) error {
	if conversion == (rdb.Conversion{}) {
		return redisimport.Receive(conn.Stream(), to)
	}
	in, out := io.Pipe()
	defer in.Close()
	go func() { out.CloseWithError(redisimport.Receive(conn.Stream(), out)) }()
	return conversion.Convert(to, in, reduced)
}

// countReduced counts a key that the conversion has left out or reduced.
func (x *Stats) countReduced(kind store.Kind) {
	if kind == store.Bloom {
		x.Filters.Add(1)
	} else {
		x.Redis8.Add(1)
	}
}

func (x *Stats) read(in io.Reader) error {
	file, err := rdb.NewFile(in)
	for err == nil {
		var e *rdb.Entry
		if e, err = file.Next(); err == nil && e.Unsupported == rdb.Function {
			x.Libraries.Add(1)
		} else if err == nil && !e.More {
			x.Keys.Add(1)
			if e.DB == 0 && bytes.HasPrefix(e.Key, []byte(redisimport.KeyPrefix)) {
				x.ImportKeys.Add(1)
			}
			if e.HasRedis8State() {
				x.Redis8.Add(1)
			}
			if e.Kind == store.Document {
				x.Documents.Add(1)
			}
			if e.Kind == store.Bloom {
				x.Filters.Add(1)
			}
			if e.HasFieldTTLs() {
				x.FieldTTLs.Add(1)
			}
		}
		x.Bytes.Store(file.Offset())
	}
	if errors.Is(err, io.EOF) && file != nil {
		x.Indexes, err = redisimport.ParseIndexes(file.AuxFields()[rdb.IndexesField])
	}
	return err
}
