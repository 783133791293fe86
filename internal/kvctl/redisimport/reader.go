package redisimport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// fetchBatchSize is the number of keys requested per pipeline.
	fetchBatchSize = 200
	// fetchTimeout bounds the wait for replies.
	fetchTimeout = 2 * time.Minute
)

// reader reads keys from one server.
type reader struct {
	conn  *respclient.Conn
	db    int
	exact bool // the server supports PEXPIRETIME, not only PTTL
}

func (o *Origin) reader(ctx context.Context) (*reader, error) {
	conn, _, err := o.connect(ctx)
	if err != nil {
		return nil, err
	}
	_, err = conn.Do(ctx, "PEXPIRETIME", "x")
	_, moved := redirectOf(err)
	return &reader{conn: conn, exact: err == nil || moved}, nil
}

// isSelectRefused reports whether err means that the server lacks the selected database.
func isSelectRefused(err error) bool {
	errReply, _ := errors.AsType[respclient.ServerError](err)
	return strings.Contains(string(errReply), "DB index is out of range") || strings.Contains(string(errReply), "SELECT is not allowed")
}

func (r *reader) selectDB(ctx context.Context, db int) error {
	if r.db == db {
		return nil
	}
	_, err := r.conn.Do(ctx, "SELECT", strconv.Itoa(db))
	if err == nil {
		r.db = db
	}
	return err
}

// redirect is a MOVED or ASK reply from a Redis Cluster node.
type redirect struct {
	host, port string
	ask        bool // the slot is being migrated there
}

func redirectOf(err error) (to redirect, ok bool) {
	errReply, _ := errors.AsType[respclient.ServerError](err)
	words := strings.Fields(string(errReply))
	if len(words) != 3 || words[0] != "MOVED" && words[0] != "ASK" {
		return to, false
	}
	colon := strings.LastIndexByte(words[2], ':')
	return redirect{words[2][:max(colon, 0)], words[2][colon+1:], words[0] == "ASK"}, true
}

// errResharded is the error for keys that have moved where no redirect can be followed.
var errResharded = errors.New("slots are moving between the nodes of the Redis Cluster")

// fetch calls f with the current value of each key. The entry of a missing key has no value.
func (r *reader) fetch(ctx context.Context, db int, keys [][]byte, f func(*rdb.Entry) error) error {
	moved, err := r.fetchOwn(ctx, db, keys, false, f)
	if err == nil && len(moved) > 0 {
		return fmt.Errorf("%w, or this node is a replica: run the command again when the Redis Cluster is stable", errResharded)
	}
	return err
}

// fetchOwn is like fetch, but returns the keys that this node does not own, grouped by redirect. asking must be set for
// keys that an ASK redirected here.
func (r *reader) fetchOwn(
	ctx context.Context, db int, keys [][]byte, asking bool, f func(*rdb.Entry) error,
) (map[redirect][][]byte, error) {
	if err := r.selectDB(ctx, db); err != nil {
		return nil, err
	}
	moved := map[redirect][][]byte{}
	var deadline, payload respclient.Reply
	for some := range slices.Chunk(keys, fetchBatchSize) {
		var out []byte
		for _, key := range some {
			for _, name := range []string{r.expiryCommand(), "DUMP"} {
				if asking {
					out = respclient.AppendCommand(out, "ASKING")
				}
				out = respclient.AppendCommand(out, makeArgs(name, key)...)
			}
		}
		if err := errors.Join(r.conn.SetDeadline(time.Now().Add(fetchTimeout)), r.conn.Write(out)); err != nil {
			return nil, err
		}
		var compact []*rdb.Entry
		for _, key := range some {
			err := r.read(asking, &deadline, &payload)
			if to, ok := redirectOf(err); ok {
				moved[to] = append(moved[to], key)
				continue
			} else if err != nil {
				return nil, fmt.Errorf("read key %s: %w", describe(db, key), err)
			}
			e := rdb.Entry{DB: db, Key: key, ExpireAt: max(parseInt(deadline.Text), 0)}
			if !r.exact && string(deadline.Text) != "-1" && string(deadline.Text) != "-2" {
				e.ExpireAt += time.Now().UnixMilli()
			}
			if !payload.Null {
				e.SetPayload(payload.Text)
			}
			if e.IsCompactHash() {
				compact = append(compact, &e)
			} else if err := cmp.Or(f(&e), ctx.Err(), r.conn.SetDeadline(time.Now().Add(fetchTimeout))); err != nil { // f may be slow
				return nil, err
			}
		}
		if err := r.readHashes(compact, f); err != nil {
			return nil, err
		}
	}
	return moved, r.conn.SetDeadline(time.Time{})
}

// read reads all of the replies, and returns the first error among them.
func (r *reader) read(asking bool, replies ...*respclient.Reply) (errReply error) {
	for _, reply := range replies {
		if asking {
			if err := r.conn.Read(reply); err != nil {
				return err
			}
		}
		if err := r.conn.Read(reply); err != nil {
			return err
		}
		errReply = cmp.Or(errReply, reply.Err())
	}
	return errReply
}

// find calls found for each key that exists. It returns the keys that another node of a Redis Cluster has to be asked about.
func (r *reader) find(ctx context.Context, db int, keys [][]byte, found func(key []byte)) (moved [][]byte, err error) {
	if err := r.selectDB(ctx, db); err != nil {
		return nil, err
	}
	var reply respclient.Reply
	for some := range slices.Chunk(keys, fetchBatchSize) {
		var out []byte
		for _, key := range some {
			out = respclient.AppendCommand(out, makeArgs(r.expiryCommand(), key)...)
		}
		if err := errors.Join(r.conn.SetDeadline(time.Now().Add(fetchTimeout)), r.conn.Write(out)); err != nil {
			return nil, err
		}
		for _, key := range some {
			err := r.read(false, &reply)
			switch _, redirected := redirectOf(err); {
			case redirected:
				moved = append(moved, key)
			case err != nil:
				return nil, fmt.Errorf("read key %s: %w", describe(db, key), err)
			case parseInt(reply.Text) != noKey:
				found(key)
			}
		}
	}
	return moved, r.conn.SetDeadline(time.Time{})
}

func (r *reader) expiryCommand() string {
	if r.exact {
		return "PEXPIRETIME"
	}
	return "PTTL"
}

// scan calls f with batches of the key names in a database. The options are those of SCAN.
func (r *reader) scan(ctx context.Context, db int, f func(keys [][]byte) error, options ...string) error {
	if err := r.selectDB(ctx, db); err != nil {
		return err
	}
	for cursor := "0"; ; {
		reply, err := r.conn.Do(ctx, append([]string{"SCAN", cursor, "COUNT", "1000"}, options...)...)
		if err != nil {
			return err
		}
		if len(reply.Elements) != 2 {
			return respclient.ErrProtocol
		}
		cursor = string(reply.Elements[0].Text)
		var keys [][]byte
		for i := range reply.Elements[1].Elements {
			keys = append(keys, bytes.Clone(reply.Elements[1].Elements[i].Text))
		}
		if err := f(keys); err != nil || cursor == "0" {
			return err
		}
	}
}

// databases returns how many keys each database has, by number.
func (r *reader) databases(ctx context.Context) (map[int]int64, error) {
	reply, err := r.conn.Do(ctx, "INFO", "keyspace")
	if err != nil {
		return nil, err
	}
	all := map[int]int64{0: 0} // proxies list no databases
	for line := range strings.Lines(string(reply.Text)) {
		var db int
		var keys int64
		if _, err := fmt.Sscanf(line, "db%d:keys=%d", &db, &keys); err == nil {
			all[db] = keys
		}
	}
	return all, nil
}
