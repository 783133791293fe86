package keyscan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

// pageTimeout bounds the scan and deletion of one page.
const pageTimeout = 10 * time.Second

// Deleter scans for the keys with a prefix and deletes them page by page. A cursor is valid on every node, so another node
// can take over when one fails.
type Deleter struct {
	// Dial connects to any node that responds, and selects the database.
	Dial   func(context.Context) (*respclient.Conn, error)
	Prefix string
	// DryRun, if not nil, receives the keys instead, one per line.
	DryRun io.Writer

	// Keys is the number of keys that were deleted so far, or that would be.
	Keys int
	// AtLeast is set if replies may have been lost, so that Keys may be too low.
	AtLeast bool

	conn *respclient.Conn // nil until connected, and after a failure
}

// Run deletes the keys, and calls progress after each page.
func (d *Deleter) Run(ctx context.Context, progress func()) error {
	defer d.disconnect()
	if err := d.connect(ctx); err != nil {
		return err
	}
	for cursor := "0"; ; {
		var err error
		cursor, err = d.retryPage(ctx, cursor, progress)
		if err != nil || cursor == "0" {
			return err
		}
	}
}

// retries allows twice the time of an HTTP request, because one attempt can take pageTimeout.
var retries = retry.Schedule{Delay: apiclient.RetryInterval, Timeout: 2 * apiclient.RetryTimeout}

// retryPage is like deletePage, but continues on another node after a transient error.
func (d *Deleter) retryPage(ctx context.Context, cursor string, progress func()) (next string, err error) {
	for range retries.Attempts(ctx) {
		next, err = d.deletePage(ctx, cursor)
		progress()
		if err == nil || !isTransient(err) {
			return next, err
		}
		d.disconnect()
	}
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	return "", fmt.Errorf("%w: run the command again to continue (%w)", target.ErrNoNode, err)
}

// permanentError marks an error that another node cannot fix.
type permanentError struct{ error }

// isTransient reports whether an idempotent Redis command may succeed if it is sent again.
func isTransient(err error) bool {
	if refusal, refused := errors.AsType[respclient.ServerError](err); refused {
		return slices.Contains([]string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "UNKNOWNRESULT"}, refusal.Prefix())
	}
	return !errors.As(err, new(permanentError)) && !errors.Is(err, target.ErrUnreachable)
}

func (d *Deleter) connect(ctx context.Context) (err error) {
	if d.conn, err = d.Dial(ctx); err != nil {
		return err
	}
	return d.conn.DisableOrdering(ctx)
}

func (d *Deleter) disconnect() {
	if d.conn != nil {
		_ = d.conn.Close() // the connection is being discarded
		d.conn = nil
	}
}

// deletePage deletes the keys of one page of SCAN, and returns the next cursor.
func (d *Deleter) deletePage(ctx context.Context, cursor string) (next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	if d.conn == nil {
		if err := d.connect(ctx); err != nil {
			return "", err
		}
	}
	conn := d.conn
	keys, next, err := readPage(ctx, conn, PrefixPattern(d.Prefix), cursor)
	if err != nil {
		return "", err
	}
	var out []byte
	if d.DryRun != nil {
		for _, key := range keys {
			out = append(append(out, escape.Quoted(key)...), '\n')
		}
		if _, err := d.DryRun.Write(out); err != nil {
			return "", permanentError{err}
		}
		d.Keys += len(keys)
		return next, nil
	}
	// Each key has its own command, because one DEL for keys of several partitions would be a cross-partition transaction.
	for _, key := range keys {
		out = respclient.AppendCommand(out, "DEL", key)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { d.AtLeast = d.AtLeast || err != nil && isTransient(err) }()
	if err := conn.Write(out); err != nil {
		return "", err
	}
	var deleted respclient.Reply
	for _, key := range keys {
		if err := conn.Read(&deleted); err != nil {
			return "", err
		}
		if string(deleted.Text) == "1" {
			d.Keys++
		} else if refusal := deleted.Err(); refusal != nil && err == nil {
			err = fmt.Errorf("delete %s: %w", escape.Quoted(key), refusal)
		}
	}
	return next, err
}
