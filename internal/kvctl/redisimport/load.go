package redisimport

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/rdb"
	"github.com/ringkv/ringkv/internal/kv/store"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Loader writes the keys of a source into a cluster. Its counters may be looked at meanwhile.
type Loader struct {
	Rules Rules
	// Replace writes over keys that the cluster has; else they stay as they are.
	Replace bool

	// Written is how many keys were, and Kept how many stayed.
	Written, Kept atomic.Int64

	mu sync.Mutex
	// refused are keys that did not arrive, with the reasons, and kept those that the cluster already had.
	refused, kept Sample
	// doubtful are keys that existed when their write was retried: the first attempt may have created them.
	doubtful []doubtfulKey

	writer    *Writer
	large     *largeKey // that is being written; nil: none
	dropping  bool      // the remaining parts of the current key are ignored
	libraries map[string]bool
	name      []byte
}

// longestRestore is the size up to which a collection is written with one RESTORE.
const longestRestore = 4 << 20

// mostRefused is how many keys may be refused before it is given up.
const mostRefused = 100

// Open connects to the cluster.
func (l *Loader) Open(ctx context.Context, o respcluster.Options) (err error) {
	if l.writer, err = NewWriter(ctx, o, l.answer); err == nil {
		l.writer.resent, l.libraries = l.answerResent, map[string]bool{}
	}
	return err
}

// Close waits until everything is written.
func (l *Loader) Close() error { return cmp.Or(l.Flush(), l.writer.Close()) }

// Flush waits until everything that was taken so far is written and counted.
func (l *Loader) Flush() error {
	if err := l.writer.Flush(); err != nil {
		return err
	}
	return l.resolveDoubts()
}

// Load writes everything that the rules take. What does not fit is added to Refused.
func (l *Loader) Load(s Source) error {
	now := time.Now()
	err := s.Each(func(e *rdb.Entry) error {
		v := l.Rules.judge(e, now)
		if v == taken {
			return l.Take(e)
		}
		if v.isMisfit() && !e.More { // a running server can have changed since Check
			l.refuse(Describe(e), v.advice(e))
		}
		return l.abandon(e)
	})
	if err != nil {
		l.writer.Stop(err)
	}
	return l.Flush()
}

// Refused returns the keys and libraries that did not arrive.
func (l *Loader) Refused() Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.refused
}

// KeptKeys returns the keys that were not written because the cluster already had them.
func (l *Loader) KeptKeys() Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept
}

func (l *Loader) refuse(name, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refused.add(func() string { return fmt.Sprintf("%s (%s)", name, reason) })
	if l.refused.Count == mostRefused {
		l.writer.Stop(fmt.Errorf("too many keys failed to import: %s", &l.refused))
	}
}

func (l *Loader) keep(key []byte) {
	l.Kept.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept.add(func() string { return described(key) })
}

// Take writes a key, a part of one, or a function library. Large values are written in several commands under a temporary
// name, and renamed when they are complete.
func (l *Loader) Take(e *rdb.Entry) error {
	if e.Foreign == rdb.Function {
		return l.takeLibrary(e)
	}
	l.name = l.Rules.appendName(l.name[:0], e)
	switch {
	case l.dropping:
		return l.abandon(e)
	case e.Kind == store.String:
		return l.takeString(e)
	case e.Kind == store.Stream:
		s, ok := rdb.DecodeStream(e.Type, e.Value)
		if !ok {
			l.refuse(Describe(e), damaged)
			return nil
		}
		if !fitsRestore(e, s) {
			return l.takeLargeStream(s, e.ExpireAt)
		}
	case l.large != nil || e.More || len(e.Value) > longestRestore:
		return l.takePart(e)
	}
	return l.writer.Write(l.name, func(dst []byte) []byte { return l.appendRestore(dst, e) })
}

// takeString writes a string as SET, which costs the leaders less than RESTORE.
func (l *Loader) takeString(e *rdb.Entry) (err error) {
	sound := rdb.ReadValue(e.Type, e.Value, func(value rdb.Element) {
		set := [][]byte{[]byte("SET"), l.name, value.Name}
		if !l.Replace {
			set = append(set, []byte("NX"))
		}
		if e.ExpireAt != 0 {
			set = append(set, []byte("PXAT"), strconv.AppendInt(nil, e.ExpireAt, 10))
		}
		err = l.writer.Write(l.name, func(dst []byte) []byte { return respclient.AppendCommand(dst, set...) })
		if err == nil && len(value.Name) > longestRestore {
			err = l.writer.Flush() // so that few long values are in memory
		}
	})
	if !sound {
		l.refuse(Describe(e), damaged)
	}
	return err
}

// appendRestore adds the command that makes a collection.
func (l *Loader) appendRestore(dst []byte, e *rdb.Entry) []byte {
	words := [][]byte{[]byte("RESTORE"), l.name, strconv.AppendInt(nil, e.ExpireAt, 10), e.AppendPayload(nil), []byte("ABSTTL")}
	if l.Replace {
		words = append(words, []byte("REPLACE"))
	}
	return respclient.AppendCommand(dst, words...)
}

// answer takes note of a reply. Any goroutine may call it.
func (l *Loader) answer(key []byte, reply *respclient.Reply) {
	err, _ := reply.Err().(respclient.ServerError) //nolint:errorlint // as the reply gave it, never wrapped
	switch err.Prefix() {
	case "":
		if reply.Null {
			l.keep(key)
		} else {
			l.Written.Add(1)
		}
	case "BUSYKEY":
		l.keep(key)
	case "OOM", "DISKFULL", "NOPERM", "NOAUTH", "READONLY":
		l.writer.Stop(fmt.Errorf("the cluster no longer accepts writes: %w", err))
	default:
		l.refuse(described(key), string(err))
	}
}

// doubtfulKey is a key with the fingerprint of the value that was sent for it.
type doubtfulKey struct {
	name []byte
	sent uint64
}

// answerResent is answer for a SET or RESTORE that was retried.
func (l *Loader) answerResent(key, command []byte, reply *respclient.Reply) {
	args, err := (&commandReader{in: bufio.NewReader(bytes.NewReader(command))}).next()
	if exists := reply.Null || bytes.HasPrefix(reply.Text, []byte("BUSYKEY")); err != nil || !exists {
		l.answer(key, reply)
		return
	}
	var sent rdb.Entry
	if commandName(args) == "SET" {
		sent.TakePayload(rdb.End(rdb.AppendString(rdb.Begin(nil, store.String, 1), args[2]), 0))
	} else {
		sent.TakePayload(args[3])
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.doubtful = append(l.doubtful, doubtfulKey{bytes.Clone(key), fingerprint(&sent, 0)})
}

// resolveDoubts counts a doubtful key as written if it has the value that was sent. No write is in flight.
func (l *Loader) resolveDoubts() error {
	doubtful := l.doubtful
	l.doubtful = nil
	for _, k := range doubtful {
		reply, err := l.writer.Do(k.name, words("DUMP", k.name))
		if reply == nil {
			return err
		}
		var stored rdb.Entry
		if err == nil {
			stored.TakePayload(reply.Text)
		}
		if fingerprint(&stored, 0) == k.sent {
			l.Written.Add(1)
		} else {
			l.keep(k.name)
		}
	}
	return nil
}
