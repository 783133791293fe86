package redisimport

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/tasks"
)

// readerPool reads keys from the followed servers. It reconnects as needed and follows Redis Cluster redirects.
type readerPool struct {
	servers map[string]*Origin
	open    map[string]*reader
}

func newReaderPool(servers []*Origin) *readerPool {
	r := &readerPool{servers: map[string]*Origin{}, open: map[string]*reader{}}
	for _, server := range servers {
		r.servers[server.address] = server
	}
	return r
}

func (rs *readerPool) close() {
	for _, r := range rs.open {
		_ = r.conn.Close() // read-only connection
	}
}

// once calls f with a server's reader. After an error replies may be unread, so the connection is dropped.
func (rs *readerPool) once(ctx context.Context, server *Origin, f func(*reader) error) (err error) {
	r := rs.open[server.address]
	if r == nil {
		if r, err = server.reader(ctx); err != nil {
			return err
		}
		rs.open[server.address] = r
	}
	if err = f(r); err != nil {
		_ = r.conn.Close() // read-only connection
		delete(rs.open, server.address)
	}
	return err
}

// finalError is an error that is not retried.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// retry is like once, but retries while the server is unreachable.
func (rs *readerPool) retry(ctx context.Context, server *Origin, f func(*reader) error) error {
	isLost := func(err error) bool { return err != nil && !errors.As(err, new(finalError)) && isTransient(err) }
	err := rs.once(ctx, server, f)
	if !isLost(err) {
		return err
	}
	for range reconnects.Attempts(ctx) { // the first is immediate, because the server may only have closed an idle connection
		if err = rs.once(ctx, server, f); !isLost(err) {
			break
		}
	}
	return err
}

// maxRedirects bounds the redirects per key. Nodes briefly disagree at the end of a slot migration.
const maxRedirects = 100

// fetch calls put with the current value of each key, following redirects. It calls flush before passing any key to put
// a second time.
func (rs *readerPool) fetch(
	ctx context.Context, server *Origin, db int, keys [][]byte, put func(*rdb.Entry) error, flush func() error,
) error {
	type request struct {
		server    *Origin
		keys      [][]byte
		ask       bool
		redirects int
	}
	for queue := []request{{server: server, keys: keys}}; len(queue) > 0; queue = queue[1:] {
		q := queue[0]
		var moved map[redirect][][]byte
		err := rs.retry(ctx, q.server, func(r *reader) (err error) {
			moved, err = r.fetchOwn(ctx, db, q.keys, q.ask, func(e *rdb.Entry) error {
				if err := put(e); err != nil {
					return finalError{err}
				}
				return nil
			})
			if err != nil {
				if err := flush(); err != nil {
					return finalError{err}
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		for to, keys := range moved {
			address := q.server.at(to.host, to.port).address
			if rs.servers[address] == nil || q.redirects == maxRedirects {
				return fmt.Errorf("key %s has moved to %s, where it cannot be followed: when the Redis Cluster is stable, "+
					"run the command again with --replace and without --only-node", describe(db, keys[0]), address)
			}
			queue = append(queue, request{rs.servers[address], keys, to.ask, q.redirects + 1})
		}
		if len(moved) > 0 && q.redirects > 2 && tasks.Sleep(ctx, retryDelay) != nil {
			return ctx.Err()
		}
	}
	return nil
}
