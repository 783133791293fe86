package dump

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
)

// batchElements and batchBytes limit a batch of more than one record.
const (
	batchElements = 5000
	batchBytes    = 1 << 20
)

// batcher collects records into the requests of one worker. A batch never contains a key twice, because its writes are unordered.
type batcher struct {
	full chan []httpapi.RestoredKey

	keys           []httpapi.RestoredKey
	names          map[dumpfile.Name]bool
	elements, size int
}

func newBatcher() *batcher {
	return &batcher{full: make(chan []httpapi.RestoredKey), names: map[dumpfile.Name]bool{}}
}

func (b *batcher) add(ctx context.Context, r *dumpfile.Record) error {
	fits := len(b.keys) < httpapi.MaxRestoredKeys && b.elements+len(r.Elements) <= batchElements && b.size+r.Size <= batchBytes
	if !fits || b.names[r.Name] {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.keys = append(b.keys, httpapi.RestoredKey{
		DB: uint32(r.Name.DB), Key: []byte(r.Name.Key), Type: r.Type, Value: r.Value, Elements: r.Elements,
		Continued: r.Continued, Expires: r.Expires,
	})
	b.names[r.Name] = true
	b.elements += len(r.Elements)
	b.size += r.Size
	return nil
}

// flush waits until the worker has taken the batch.
func (b *batcher) flush(ctx context.Context) error {
	if len(b.keys) == 0 {
		return nil
	}
	select {
	case b.full <- b.keys:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	b.keys = make([]httpapi.RestoredKey, 0, len(b.keys))
	b.elements, b.size = 0, 0
	clear(b.names)
	return nil
}
