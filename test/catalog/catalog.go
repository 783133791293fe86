// Package catalog is a workload of JSON documents and searches. One client writes numbered documents and retries until they are
// acknowledged, so the result of every search is known exactly. Once the catalog is full, each document replaces the oldest.
package catalog

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// Prefix begins the keys of all documents.
	Prefix = "item:"
	// Batch is the number of documents that Run writes between two rounds of searches.
	Batch = 10

	index     = "items"
	pause     = 500 * time.Millisecond
	fillBatch = 250
)

// errWrongResult marks the errors that are not retried.
var errWrongResult = errors.New("wrong search result")

// Catalog is the application. Call Connect and Create before the other methods.
type Catalog struct {
	// Size is the number of keys. It must be so large that a write whose reply was lost cannot arrive after the next one to its key.
	Size int
	// Padding is the number of bytes in each document that are not indexed.
	Padding int

	mu      sync.Mutex
	client  *redis.Client
	written int
	lastErr error
}

// Connect sends all further commands to the given cluster.
func (c *Catalog) Connect(options redis.Options) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.client != nil {
		_ = c.client.Close() // commands in flight fail and are retried
	}
	c.client = newClient(options)
}

func newClient(options redis.Options) *redis.Client {
	options.Protocol, options.MaxRetries = 2, -1
	return redis.NewClient(&options)
}

// Close closes the connections.
func (c *Catalog) Close() {
	if client, _ := c.state(); client != nil {
		_ = client.Close() // nothing is pending
	}
}

func (c *Catalog) state() (client *redis.Client, written int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client, c.written
}

// Progress returns the number of documents that were acknowledged, and the last error that was retried.
func (c *Catalog) Progress() (written int, lastErr error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.written, c.lastErr
}

// Create creates the index.
func (c *Catalog) Create(ctx context.Context) error {
	client, _ := c.state()
	return client.Do(ctx, "FT.CREATE", index, "ON", "JSON", "PREFIX", 1, Prefix, "SCHEMA",
		"$.serial", "AS", "serial", "NUMERIC", "$.category", "AS", "category", "TAG", "$.name", "AS", "name", "TEXT").Err()
}

// Fill writes documents until the catalog is full. It does not retry.
func (c *Catalog) Fill(ctx context.Context) error {
	for client, written := c.state(); written < c.Size; written += fillBatch {
		if err := c.write(ctx, client, written, fillBatch); err != nil {
			return err
		}
		c.record(fillBatch, nil)
	}
	return nil
}

// Run writes and searches until ctx ends, or until it has an error for a wrong result.
func (c *Catalog) Run(ctx context.Context, random *rand.Rand) error {
	for ctx.Err() == nil {
		client, written := c.state()
		err := c.write(ctx, client, written, Batch)
		if err == nil {
			err = c.search(ctx, client, written+Batch, random)
		}
		if errors.Is(err, errWrongResult) {
			return err
		}
		c.record(Batch, err)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return nil
}

func (c *Catalog) record(documents int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.lastErr = err
	} else {
		c.written += documents
	}
}

func (c *Catalog) key(serial int) string { return fmt.Sprint(Prefix, serial%c.Size) }

func category(serial int) string { return fmt.Sprint("category", serial%7) }

// name is a word that no other document has, so the index keeps gaining and losing words.
func name(serial int) string { return fmt.Sprint("model", serial) }

func (c *Catalog) document(serial int) string {
	random, padding := rand.New(rand.NewPCG(uint64(serial), 0)), make([]byte, c.Padding)
	for i := range padding {
		padding[i] = 'a' + byte(random.IntN(26))
	}
	return fmt.Sprintf(`{"serial":%d,"category":%q,"name":%q,"padding":%q}`, serial, category(serial), name(serial), padding)
}

func (c *Catalog) write(ctx context.Context, client *redis.Client, first, count int) error {
	pipeline := client.Pipeline()
	for serial := first; serial < first+count; serial++ {
		pipeline.Do(ctx, "JSON.SET", c.key(serial), "$", c.document(serial))
	}
	_, err := pipeline.Exec(ctx)
	return err
}

// search checks the number of documents, the keys of the newest ones, and the content of a random one.
func (c *Catalog) search(ctx context.Context, client *redis.Client, written int, random *rand.Rand) error {
	stored := min(written, c.Size)
	newest := []any{int64(Batch)}
	for serial := written - Batch; serial < written; serial++ {
		newest = append(newest, c.key(serial))
	}
	old := written - 1 - random.IntN(stored)
	for _, search := range []struct{ args, want []any }{
		{[]any{"*", "LIMIT", 0, 0}, []any{int64(stored)}},
		{[]any{fmt.Sprintf("@serial:[%d +inf]", written-Batch), "NOCONTENT", "SORTBY", "serial", "LIMIT", 0, Batch}, newest},
		{[]any{fmt.Sprintf("@category:{%s} %s", category(old), name(old))}, []any{int64(1), c.key(old), []any{"$", c.document(old)}}},
	} {
		got, err := client.Do(ctx, append([]any{"FT.SEARCH", index}, search.args...)...).Slice()
		switch {
		case err != nil && strings.Contains(err.Error(), "no such index"):
			return fmt.Errorf("%w: %w", errWrongResult, err)
		case err != nil:
			return err
		case !reflect.DeepEqual(got, search.want):
			return fmt.Errorf("%w: after %d documents, %v returned %.200s instead of %.200s", errWrongResult, written, search.args,
				fmt.Sprint(got), fmt.Sprint(search.want))
		}
	}
	return nil
}

// Count returns the number of documents that a search finds in a copy of the catalog.
func Count(ctx context.Context, options redis.Options) (int, error) {
	client := newClient(options)
	defer client.Close()
	result, err := client.FTSearchWithArgs(ctx, index, "*", &redis.FTSearchOptions{CountOnly: true}).Result()
	return result.Total, err
}
