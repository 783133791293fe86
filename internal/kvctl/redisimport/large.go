package redisimport

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/respclient"
)

// largeKey is a collection that is written in parts. It is built under a temporary name with a TTL, so that clients
// never see it incomplete and an interrupted import leaves nothing permanent behind.
type largeKey struct {
	name, tempName []byte
	elements       int64
	expiring       int64 // hash fields with an expiry time
}

func (k *largeKey) fail(err error) error {
	return fmt.Errorf("key %s: %w", describeStored(k.name), err)
}

// beginLarge starts writing the key l.name in parts.
func (l *Loader) beginLarge() (*largeKey, error) {
	k := &largeKey{name: bytes.Clone(l.name), tempName: tempKeyFor(l.name)}
	_, err := l.writer.Do(k.name, makeArgs("DEL", k.tempName))
	return k, err
}

// abandon deletes the partly written key that e belongs to, and ignores its remaining parts.
func (l *Loader) abandon(e *rdb.Entry) (err error) {
	if l.large != nil {
		_, err = l.writer.Do(l.large.name, makeArgs("DEL", l.large.tempName))
	}
	l.large, l.dropping = nil, e.More
	return err
}

func (l *Loader) importPart(e *rdb.Entry) (err error) {
	if !isDecodable(e) {
		l.recordFailure(Describe(e), corruptReason)
		return l.abandon(e)
	}
	k := l.large
	if l.large = nil; k == nil {
		if k, err = l.beginLarge(); err != nil {
			return err
		}
	}
	for commands := range appendCommands(k.tempName, e, &k.elements) {
		if _, err := l.writer.Do(k.name, commands...); err != nil {
			return k.fail(err)
		}
	}
	if e.HasFieldTTLs() {
		rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) {
			if x.ExpireAt != 0 {
				k.expiring++
			}
		})
	}
	if e.More {
		l.large = k
		return nil
	}
	// If the cluster has evicted the temporary key, the later parts have created it again.
	reply, err := l.writer.Do(k.name, makeArgs(valuetype.Of(e.Kind).Commands.Length[0], k.tempName))
	if err == nil && parseInt(reply.Text) < k.elements-k.expiring {
		err = fmt.Errorf("the cluster kept only %s of %d elements", reply.Text, k.elements)
	}
	if err != nil {
		return k.fail(err)
	}
	return l.finishLarge(k, e.ExpireAt)
}

// importLargeStream sends each part as a transaction: if one XADD failed and the next succeeded, no retry could close the gap.
func (l *Loader) importLargeStream(s *rdb.Stream, expireAt int64) error {
	k, err := l.beginLarge()
	if err != nil {
		return err
	}
	for commands := range streamParts(k.tempName, s) {
		reply, err := l.writer.Do(k.name, slices.Concat([][][]byte{makeArgs("MULTI")}, commands, [][][]byte{makeArgs("EXEC")})...)
		if err != nil {
			return k.fail(err)
		}
		for i := range reply.Elements {
			if r := &reply.Elements[i]; r.Err() != nil && !isAlreadyApplied(r) {
				return k.fail(r.Err())
			}
		}
	}
	reply, err := l.writer.Do(k.name, makeArgs("XLEN", k.tempName))
	if err == nil && uint64(parseInt(reply.Text)) != s.Length {
		err = fmt.Errorf("%s of %d entries were written", reply.Text, s.Length)
	}
	if err != nil {
		return k.fail(err)
	}
	return l.finishLarge(k, expireAt)
}

// isAlreadyApplied reports whether an error means that an earlier attempt has executed the command.
func isAlreadyApplied(r *respclient.Reply) bool {
	return bytes.HasPrefix(r.Text, []byte("BUSYGROUP")) || bytes.Contains(r.Text, []byte("XADD is equal or smaller"))
}

func expiryCommand(key []byte, expireAt int64) [][]byte {
	if expireAt == 0 {
		return makeArgs("PERSIST", key)
	}
	return makeArgs("PEXPIREAT", key, formatInt(expireAt))
}

// finishLarge sets a collection's expiry time and renames it to its final name.
func (l *Loader) finishLarge(k *largeKey, expireAt int64) error {
	if _, err := l.writer.Do(k.name, expiryCommand(k.tempName, expireAt)); err != nil {
		return k.fail(err)
	}
	rename := "RENAMENX"
	if l.Replace {
		rename = "RENAME"
	}
	reply, err := l.writer.Do(k.name, makeArgs(rename, k.tempName, k.name))
	switch {
	case err != nil && !strings.Contains(err.Error(), "no such key"): // "no such key": an earlier attempt renamed it
		return k.fail(err)
	case err == nil && string(reply.Text) == "0":
		l.queueComparison(k, expireAt)
		_, err = l.writer.Do(k.name, makeArgs("DEL", k.tempName))
		return err
	}
	l.Written.Add(1)
	return nil
}

// queueComparison schedules an existing key for comparison with the collection written under the temporary name. A
// collection that is too large for DUMP counts as different.
func (l *Loader) queueComparison(k *largeKey, expireAt int64) {
	if !l.KeepExisting {
		if reply, err := l.writer.Do(k.name, makeArgs("DUMP", k.tempName)); err == nil {
			e := &rdb.Entry{ExpireAt: expireAt}
			e.SetPayload(reply.Text)
			l.existing.add(k.name, e, false)
			return
		}
	}
	l.keep(k.name)
}
