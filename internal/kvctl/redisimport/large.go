package redisimport

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/respclient"
)

// largeKey is a collection that is written in parts. It is built under a temporary name with a TTL, so that clients
// never see it incomplete and an interrupted import leaves nothing permanent behind.
type largeKey struct {
	name, aside []byte
	elements    int64
}

func (k *largeKey) fail(err error) error { return fmt.Errorf("key %s: %w", described(k.name), err) }

// beginLarge starts writing the key l.name in parts.
func (l *Loader) begin() (*largeKey, error) {
	k := &largeKey{name: bytes.Clone(l.name), aside: asideOf(l.name)}
	_, err := l.writer.Do(k.name, words("DEL", k.aside))
	return k, err
}

// abandon deletes the partly written key that e belongs to, and ignores its remaining parts.
func (l *Loader) abandon(e *rdb.Entry) (err error) {
	if l.large != nil {
		_, err = l.writer.Do(l.large.name, words("DEL", l.large.aside))
	}
	l.large, l.dropping = nil, e.More
	return err
}

func (l *Loader) takePart(e *rdb.Entry) (err error) {
	if !isSound(e) {
		l.refuse(Describe(e), damaged)
		return l.abandon(e)
	}
	k := l.large
	if l.large = nil; k == nil {
		if k, err = l.begin(); err != nil {
			return err
		}
	}
	for commands := range growth(k.aside, e, &k.elements) {
		if _, err := l.writer.Do(k.name, commands...); err != nil {
			return k.fail(err)
		}
	}
	if e.More {
		l.large = k
		return nil
	}
	return l.finish(k, e.ExpireAt)
}

// takeLargeStream sends each part as a transaction: if one XADD failed and the next succeeded, no retry could close the gap.
func (l *Loader) takeLargeStream(s *rdb.Stream, expireAt int64) error {
	k, err := l.begin()
	if err != nil {
		return err
	}
	for commands := range streamParts(k.aside, s) {
		reply, err := l.writer.Do(k.name, slices.Concat([][][]byte{words("MULTI")}, commands, [][][]byte{words("EXEC")})...)
		if err != nil {
			return k.fail(err)
		}
		for i := range reply.Elements {
			if r := &reply.Elements[i]; r.Err() != nil && !isRepetition(r) {
				return k.fail(r.Err())
			}
		}
	}
	reply, err := l.writer.Do(k.name, words("XLEN", k.aside))
	if err == nil && uint64(parse(reply.Text)) != s.Length {
		err = fmt.Errorf("%s of %d entries were written", reply.Text, s.Length)
	}
	if err != nil {
		return k.fail(err)
	}
	return l.finish(k, expireAt)
}

// isRepetition reports whether an error means that an earlier attempt has executed the command.
func isRepetition(r *respclient.Reply) bool {
	return bytes.HasPrefix(r.Text, []byte("BUSYGROUP")) || bytes.Contains(r.Text, []byte("XADD is equal or smaller"))
}

func expiryCommand(key []byte, expireAt int64) [][]byte {
	if expireAt == 0 {
		return words("PERSIST", key)
	}
	return words("PEXPIREAT", key, number(expireAt))
}

// finishLarge sets a collection's expiry time and renames it to its final name.
func (l *Loader) finish(k *largeKey, expireAt int64) error {
	if _, err := l.writer.Do(k.name, expiryCommand(k.aside, expireAt)); err != nil {
		return k.fail(err)
	}
	rename := "RENAMENX"
	if l.Replace {
		rename = "RENAME"
	}
	reply, err := l.writer.Do(k.name, words(rename, k.aside, k.name))
	switch {
	case err != nil && !strings.Contains(err.Error(), "no such key"): // "no such key": an earlier attempt renamed it
		return k.fail(err)
	case err == nil && string(reply.Text) == "0":
		l.noteExisting(k, expireAt)
		_, err = l.writer.Do(k.name, words("DEL", k.aside))
		return err
	}
	l.Written.Add(1)
	return nil
}

// queueComparison schedules an existing key for comparison with the collection written under the temporary name. A
// collection that is too large for DUMP counts as different.
func (l *Loader) noteExisting(k *largeKey, expireAt int64) {
	if !l.KeepExisting {
		if reply, err := l.writer.Do(k.name, words("DUMP", k.aside)); err == nil {
			e := &rdb.Entry{ExpireAt: expireAt}
			e.TakePayload(reply.Text)
			l.existing.add(k.name, e, false)
			return
		}
	}
	l.keep(k.name)
}
