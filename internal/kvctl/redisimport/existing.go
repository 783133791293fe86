package redisimport

import (
	"context"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// maxUncompared is how many existing keys are collected before they are compared.
	maxUncompared = 20_000
	// compareWindow is the time allowed for the comparison. Hash fields that expire within it are ignored.
	compareWindow = time.Minute
)

// existingKeys compares keys that already exist in the cluster, and so were not written, with the source. An equal key
// counts as imported: an interrupted run or an earlier attempt of the same write created it.
type existingKeys struct {
	options respcluster.Options
	// relative is set if the source's expiry times are relative to now, and so differ between runs.
	relative bool

	mu      sync.Mutex
	pending map[string]*existingKey
	reader  *Writer // created on first use
}

// existingKey is the source's version of a key that exists in the cluster.
type existingKey struct {
	value    uint64 // fingerprint of the value
	horizon  int64  // of the fingerprint
	expireAt int64
	retried  bool // an earlier attempt may have written it
	differs  bool
}

func (x *existingKeys) add(name []byte, e *rdb.Entry, retried bool) {
	horizon := time.Now().Add(compareWindow).UnixMilli()
	k := &existingKey{value: fingerprint(e, horizon), horizon: horizon, expireAt: e.ExpireAt, retried: retried}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.pending == nil {
		x.pending = map[string]*existingKey{}
	}
	x.pending[string(name)] = k
}

func (x *existingKeys) isFull() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.pending) >= maxUncompared
}

// compare returns the keys added since the last call, with differs set. It must not run concurrently with add.
func (x *existingKeys) compare(ctx context.Context) (_ map[string]*existingKey, err error) {
	if len(x.pending) == 0 {
		return nil, nil
	}
	if x.reader == nil {
		if x.reader, err = NewWriter(ctx, x.options, x.handleReply); err != nil {
			return nil, err
		}
	}
	for name := range x.pending {
		for _, cmd := range []string{"DUMP", "PEXPIRETIME"} {
			add := func(dst []byte) []byte { return respclient.AppendCommand(dst, cmd, name) }
			_ = x.reader.Write([]byte(name), add) // Flush returns the error
		}
	}
	if err := x.reader.Flush(); err != nil {
		return nil, err
	}
	compared := x.pending
	x.pending = nil
	return compared, nil
}

func (x *existingKeys) handleReply(name []byte, reply *respclient.Reply) {
	k, equal := x.pending[string(name)], false
	switch {
	case reply.Null, reply.Kind == respclient.Integer && parseInt(reply.Text) == -2: // the key is gone
		equal = k.expireAt != 0 && k.expireAt < time.Now().Add(clockSkew).UnixMilli()
	case reply.Kind == respclient.Integer:
		at := max(parseInt(reply.Text), 0)
		equal = at == k.expireAt || x.relative && at != 0 && k.expireAt != 0
	case reply.Kind == respclient.Bulk:
		var stored rdb.Entry
		stored.SetPayload(reply.Text)
		equal = fingerprint(&stored, k.horizon) == k.value
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	k.differs = k.differs || !equal
}

func (x *existingKeys) close() error {
	if x.reader == nil {
		return nil
	}
	return x.reader.Close()
}

// entryOf returns the value and expiry time that a SET or RESTORE of the Loader writes.
func entryOf(command []byte) (*rdb.Entry, error) {
	args, err := decodeCommand(command)
	if err != nil {
		return nil, err
	}
	e := new(rdb.Entry)
	if commandName(args) != "SET" {
		e.ExpireAt = parseInt(args[2])
		e.SetPayload(args[3])
		return e, nil
	}
	if last := len(args) - 1; last > 3 {
		e.ExpireAt = parseInt(args[last])
	}
	e.SetPayload(rdb.End(rdb.AppendString(rdb.Begin(nil, store.String, 1), args[2]), 0))
	return e, nil
}

// hasRelativeExpiry reports whether a source may compute expiry times from the current time.
func hasRelativeExpiry(s Source) bool {
	switch s := s.(type) {
	case *tempFileSource:
		return hasRelativeExpiry(s.Source)
	case *textFile, *scanSource:
		return true
	}
	return false
}
