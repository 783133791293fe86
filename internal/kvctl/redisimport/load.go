package redisimport

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Loader writes the keys of a source to a cluster. Its counters may be read concurrently.
type Loader struct {
	Rules Rules
	// Replace overwrites keys that exist in the cluster. Otherwise they are kept, and compared with the source.
	Replace bool
	// KeepExisting skips that comparison, and keeps existing function libraries too.
	KeepExisting bool

	// Written counts the keys that were written, and Kept those that existed already.
	Written, Kept atomic.Int64

	mu sync.Mutex
	// failed lists the keys that failed, with the reasons. kept lists the existing keys that are not known to equal the
	// source's.
	failed, kept Sample
	existing     existingKeys

	writer    *Writer
	large     *largeKey // the key being written in parts, or nil
	dropping  bool      // the remaining parts of the current key are ignored
	libraries map[string]bool
	indexes   []indexName
	name      []byte
}

// maxRestoreSize is the size up to which a collection is written with one RESTORE.
const maxRestoreSize = 4 << 20

// maxFailures is the number of failed keys at which the import is aborted.
const maxFailures = 100

// Open connects to the cluster.
func (l *Loader) Open(ctx context.Context, o respcluster.Options) error {
	w, err := NewWriter(ctx, o, l.handleReply)
	if err == nil {
		l.use(w, o)
	}
	return err
}

// openFenced is like Open, but the Loader writes only while c holds.
func (l *Loader) openFenced(ctx context.Context, to *Destination, c *claim) {
	l.use(newWriter(ctx, fenced, func() sender { return &fencedSender{c, newNodeLink(to)} }, l.handleReply), to.Options)
}

func (l *Loader) use(w *Writer, o respcluster.Options) {
	w.onExists = l.handleExists
	l.writer, l.existing.options, l.libraries = w, o, map[string]bool{}
}

// Close flushes pending writes and closes the connections.
func (l *Loader) Close() error { return cmp.Or(l.Flush(), l.existing.close(), l.writer.Close()) }

// Flush waits until all entries passed so far are written and counted.
func (l *Loader) Flush() error {
	if err := l.writer.Flush(); err != nil {
		return err
	}
	compared, err := l.existing.compare(l.writer.ctx)
	for _, name := range slices.Sorted(maps.Keys(compared)) {
		switch k := compared[name]; {
		case k.differs:
			l.keep([]byte(name))
		case k.retried:
			l.Written.Add(1)
		default:
			l.Kept.Add(1)
		}
	}
	return err
}

// Load writes all entries that the rules allow. Entries that cannot be imported are added to Failed.
func (l *Loader) Load(s Source) error {
	now := time.Now()
	l.existing.relative = hasRelativeExpiry(s)
	err := s.Each(func(e *rdb.Entry) error {
		if l.existing.isFull() {
			if err := l.Flush(); err != nil {
				return err
			}
		}
		v := l.Rules.classify(e, now)
		if v == importable {
			return l.Import(e)
		}
		if v.isBlocker() && !e.More { // a live server may have changed since Check
			l.recordFailure(Describe(e), v.advice(e))
		}
		return l.abandon(e)
	})
	if err != nil {
		l.writer.Stop(err)
	}
	return l.Flush()
}

// Failed returns the keys and libraries that could not be imported.
func (l *Loader) Failed() Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// KeptKeys returns the existing keys that were not overwritten, except those that were found to equal the source's.
func (l *Loader) KeptKeys() Sample {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept
}

func (l *Loader) recordFailure(name, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed.add(func() string { return fmt.Sprintf("%s (%s)", name, reason) })
	if l.failed.Count == maxFailures {
		l.writer.Stop(fmt.Errorf("too many keys failed to import: %s", &l.failed))
	}
}

func (l *Loader) keep(key []byte) {
	l.Kept.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept.add(func() string { return describeStored(key) })
}

// Import writes a key, a part of a key, or a function library. Large values are written in several commands under a
// temporary name, and renamed when complete.
func (l *Loader) Import(e *rdb.Entry) error {
	if e.Unsupported == rdb.Function {
		return l.importLibrary(e)
	}
	l.name = l.Rules.appendName(l.name[:0], e)
	switch {
	case l.dropping:
		return l.abandon(e)
	case e.Kind == store.String:
		return l.importString(e)
	case rdb.IsModuleKind(e.Kind):
		return l.importModuleValue(e)
	case e.Kind == store.Stream:
		s, ok := rdb.DecodeStream(e.Type, e.Value)
		if !ok {
			l.recordFailure(Describe(e), corruptReason)
			return nil
		}
		if !fitsRestore(e, s) {
			if l.Rules.SkipTypes[IDMP] {
				s.Messages = nil
			}
			return l.importLargeStream(s, e.ExpireAt)
		}
	case l.large != nil || e.More || len(e.Value) > maxRestoreSize:
		return l.importPart(e)
	}
	return l.writer.Write(l.name, func(dst []byte) []byte { return l.appendRestore(dst, e) })
}

// delete deletes a key, given its stored name.
func (l *Loader) delete(name []byte) error {
	return l.writer.Write(name, func(dst []byte) []byte { return respclient.AppendCommand(dst, makeArgs("DEL", name)...) })
}

// importString writes a string as SET, which costs the leaders less than RESTORE.
func (l *Loader) importString(e *rdb.Entry) (err error) {
	valid := rdb.ReadValue(e.Type, e.Value, func(value rdb.Element) {
		set := [][]byte{[]byte("SET"), l.name, value.Name}
		if !l.Replace {
			set = append(set, []byte("NX"))
		}
		if e.ExpireAt != 0 {
			set = append(set, []byte("PXAT"), strconv.AppendInt(nil, e.ExpireAt, 10))
		}
		err = l.writer.Write(l.name, func(dst []byte) []byte { return respclient.AppendCommand(dst, set...) })
		if err == nil && len(value.Name) > maxRestoreSize {
			err = l.writer.Flush() // bounds the number of large values in memory
		}
	})
	if !valid {
		l.recordFailure(Describe(e), corruptReason)
	}
	return err
}

// importModuleValue writes a document or a Bloom filter with one RESTORE, whatever its size.
func (l *Loader) importModuleValue(e *rdb.Entry) error {
	err := l.writer.Write(l.name, func(dst []byte) []byte { return l.appendRestore(dst, e) })
	if err == nil && len(e.Value) > maxRestoreSize {
		err = l.writer.Flush() // bounds the number of large values in memory
	}
	return err
}

// appendRestore appends the RESTORE command for e to dst.
func (l *Loader) appendRestore(dst []byte, e *rdb.Entry) []byte {
	words := [][]byte{[]byte("RESTORE"), l.name, strconv.AppendInt(nil, e.ExpireAt, 10), e.AppendPayload(nil), []byte("ABSTTL")}
	if l.Replace {
		words = append(words, []byte("REPLACE"))
	}
	return respclient.AppendCommand(dst, words...)
}

// handleReply records the result of a write. It is safe for concurrent use.
func (l *Loader) handleReply(key []byte, reply *respclient.Reply) {
	err, _ := reply.Err().(respclient.ServerError) //nolint:errorlint // as the reply gave it, never wrapped
	switch err.Prefix() {
	case "":
		l.Written.Add(1)
	case "OOM", "DISKFULL", "NOPERM", "NOAUTH", "READONLY":
		l.writer.Stop(fmt.Errorf("the cluster no longer accepts writes: %w", err))
	default:
		l.recordFailure(describeStored(key), string(err))
	}
}

// handleExists handles a SET or RESTORE whose key already exists. It is safe for concurrent use.
func (l *Loader) handleExists(key, command []byte, retried bool) {
	if !l.KeepExisting || retried {
		if e, err := entryOf(command); err == nil {
			l.existing.add(key, e, retried)
			return
		}
	}
	l.keep(key)
}
