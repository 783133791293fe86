package redisimport

import (
	"bytes"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/units"
)

// Rules selects the keys to import and determines their names in the cluster.
type Rules struct {
	// Prefixes maps source databases to key prefixes. Their keys are imported into database 0 with that prefix. Other
	// databases keep their numbers, if the cluster supports them.
	Prefixes map[int]string `json:"prefixes,omitempty"`
	// SkipDatabases and SkipTypes list the database numbers and type names (such as "stream") to omit.
	SkipDatabases map[int]bool    `json:"skipDatabases,omitempty"`
	SkipTypes     map[string]bool `json:"skipTypes,omitempty"`
	// SkipLong omits keys that contain a string longer than MaxBytes.
	SkipLong bool `json:"skipLong,omitempty"`
}

// MaxBytes is the maximum length of a string in a cluster.
const MaxBytes = command.MaxValueBytes

// TypeOf returns the name of an entry's type, as used in SkipTypes.
func TypeOf(e *rdb.Entry) string {
	if e.Unsupported != "" {
		return e.Unsupported
	}
	return TypeName(e.Kind)
}

// TypeName returns the name of a type in SkipTypes.
func TypeName(kind store.Kind) string {
	if rdb.IsModuleKind(kind) { // TYPE returns the name of a module type
		return valuetype.Of(kind).JSONName
	}
	return valuetype.Of(kind).Name
}

// maxDocumentBytes leaves room for the rest of a RESTORE payload.
const maxDocumentBytes = MaxBytes - 32

// verdict classifies a key for import.
type verdict int

const (
	importable verdict = iota
	skipped
	expired
	empty
	unsupportedType // ringkv does not support the type
	dbOutOfRange    // the database is out of range and has no prefix
	tooLong
	bookkeeping // a key in which an import into another cluster recorded its state
)

// IDMP in Rules.SkipTypes imports streams without the producer IDs that XADD IDMP records.
const IDMP = "idmp"

func (r *Rules) classify(e *rdb.Entry, now time.Time) verdict {
	_, known := r.Prefixes[e.DB]
	long := e.MaxStringLen > MaxBytes || len(e.Key) > MaxBytes || e.Kind == store.Document && e.MaxStringLen > maxDocumentBytes
	switch {
	case r.isBookkeeping(e):
		return bookkeeping
	case r.SkipTypes[TypeOf(e)], r.SkipDatabases[e.DB] && e.Unsupported != rdb.Function, long && r.SkipLong:
		return skipped
	case e.Unsupported == rdb.Function:
		return importable
	case e.Unsupported != "":
		return unsupportedType
	case e.ExpireAt != 0 && e.ExpireAt <= now.UnixMilli():
		return expired
	case e.DB >= ring.Databases && !known:
		return dbOutOfRange
	case long:
		return tooLong
	case e.IsEmpty():
		return empty
	}
	return importable
}

// isBookkeeping reports whether a key would be imported under a name that the import itself uses.
func (r *Rules) isBookkeeping(e *rdb.Entry) bool {
	return bytes.HasPrefix(e.Key, []byte(KeyPrefix)) && r.mapsToDB0(e.DB) && r.Prefixes[e.DB] == ""
}

// isBlocker reports whether a key cannot be imported and the rules do not skip it.
func (v verdict) isBlocker() bool {
	return v == unsupportedType || v == dbOutOfRange || v == tooLong
}

const documentAdvice = rdb.EncodingAdvice + ". --skip-types json imports the other keys, and leaves every document behind"

// advice explains why an entry blocks the import, and which flag resolves that.
func (v verdict) advice(e *rdb.Entry) string {
	switch v {
	case unsupportedType:
		if e.Unsupported == rdb.UnreadableDocument {
			return "the encoding of the document is unreadable. " + documentAdvice
		}
		return fmt.Sprintf("ringkv does not support the type %[1]s; skip it with --skip-types %[1]s", e.Unsupported)
	case dbOutOfRange:
		return fmt.Sprintf("ringkv supports databases 0 to %d; use --db %[2]d=PREFIX or --skip-db %[2]d", ring.Databases-1, e.DB)
	}
	return fmt.Sprintf("it contains a string larger than %s; skip it with --skip-long", units.Bytes(MaxBytes))
}

// hasDatabase reports whether keys of a database are imported.
func (r *Rules) hasDatabase(db int) bool {
	_, prefixed := r.Prefixes[db]
	return !r.SkipDatabases[db] && (prefixed || db < ring.Databases)
}

// mapsToDB0 reports whether the keys of a database are imported into database 0.
func (r *Rules) mapsToDB0(db int) bool {
	_, known := r.Prefixes[db]
	return db == 0 || known
}

// appendName appends the name under which the cluster stores a key. The port for cluster clients also accepts these
// names.
func (r *Rules) appendName(dst []byte, e *rdb.Entry) []byte {
	if prefix, known := r.Prefixes[e.DB]; known {
		return append(append(dst, prefix...), e.Key...)
	}
	return ring.Spread.AppendStoredKey(dst, e.DB, e.Key)
}

// sourcesOf returns the source keys that would be imported as the given key of the cluster.
func (r *Rules) sourcesOf(db int, key []byte) (sources []keyRef) {
	if _, prefixed := r.Prefixes[db]; !prefixed && !r.SkipDatabases[db] {
		sources = append(sources, keyRef{db, string(key)})
	}
	for other, prefix := range r.Prefixes {
		if rest, ok := bytes.CutPrefix(key, []byte(prefix)); ok && db == 0 && !r.SkipDatabases[other] {
			sources = append(sources, keyRef{other, string(rest)})
		}
	}
	return sources
}

// Describe formats an entry's name for messages.
func Describe(e *rdb.Entry) string {
	if e.Unsupported == rdb.Function {
		return fmt.Sprintf("function library %.100q", e.Key)
	}
	return describe(e.DB, e.Key)
}

// describeStored formats a stored key name for messages.
func describeStored(stored []byte) string { return describe(ring.ParseStoredKey(stored)) }

func describe(db int, key []byte) string {
	if db == 0 {
		return fmt.Sprintf("%.100q", key)
	}
	return fmt.Sprintf("%.100q of database %d", key, db)
}
