package redisimport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// readHashes calls f for compact hashes. Package rdb cannot decode their DUMP format, so their fields are read instead.
// A key that turns out to be something else stays unsupported.
func (r *reader) readHashes(entries []*rdb.Entry, f func(*rdb.Entry) error) error {
	if len(entries) == 0 {
		return nil
	}
	var commands [][][]byte
	for _, e := range entries {
		commands = append(commands, makeArgs("HGETALL", e.Key))
	}
	contents, err := r.pipeline(commands)
	if err != nil {
		return err
	}
	for i, e := range entries {
		pairs := contents[i].Elements
		commands[i] = makeArgs("HPEXPIRETIME", e.Key, "FIELDS", formatInt(int64(len(pairs)/2)))
		for pair := range slices.Chunk(pairs, 2) {
			commands[i] = append(commands[i], pair[0].Text)
		}
	}
	times, err := r.pipeline(commands)
	if err != nil {
		return err
	}
	for i, e := range entries {
		switch pairs := contents[i].Elements; {
		case contents[i].Err() != nil:
		case len(pairs) == 0: // it was deleted meanwhile
			e.Unsupported = ""
		case len(pairs) != 2*len(times[i].Elements):
			return fmt.Errorf("read the field expiry times of key %s: %w", Describe(e), cmp.Or(times[i].Err(), respclient.ErrProtocol))
		default:
			e.Unsupported = ""
			e.SetPayload(hashPayload(pairs, times[i].Elements))
		}
		if err := f(e); err != nil {
			return err
		}
	}
	return nil
}

func hashPayload(pairs, times []respclient.Reply) []byte {
	first := int64(0)
	for i := range times {
		if at := parseInt(times[i].Text); at > 0 && (first == 0 || at < first) {
			first = at
		}
	}
	payload := rdb.Begin(nil, store.Hash, len(times))
	if first > 0 {
		payload = rdb.BeginHashWithTTLs(nil, first, len(times))
	}
	for i := range times {
		if first > 0 {
			payload = rdb.AppendFieldTTL(payload, max(parseInt(times[i].Text), 0), first)
		}
		payload = rdb.AppendString(rdb.AppendString(payload, pairs[2*i].Text), pairs[2*i+1].Text)
	}
	return rdb.End(payload, 0)
}

func (r *reader) pipeline(commands [][][]byte) ([]respclient.Reply, error) {
	var out []byte
	for _, args := range commands {
		out = respclient.AppendCommand(out, args...)
	}
	if err := errors.Join(r.conn.SetDeadline(time.Now().Add(fetchTimeout)), r.conn.Write(out)); err != nil {
		return nil, err
	}
	replies := make([]respclient.Reply, len(commands))
	for i := range replies {
		if err := r.conn.Read(&replies[i]); err != nil {
			return nil, err
		}
	}
	return replies, nil
}
