package command

import (
	"encoding/binary"
	"hash/crc64"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// IndexCatalog is the stored list of a database's search indexes. It is the entry in store.Indexes whose name is the database's number
// as one byte, and is empty if the database never had an index.
//
//	+---------+-----------------------+---------+
//	| version | CRC-64 of the content | content |   big endian, so that a later version is greater
//	+---------+-----------------------+---------+
//	     8                8               rest
//
// The partition that has the slot of the database's ring.Anchor is its home, which decides every change. The others hold a copy that may
// lag. The content is a schema.Catalog, which no log entry interprets.
type IndexCatalog []byte

// IndexCatalogTagBytes is the length of the version and the checksum.
const IndexCatalogTagBytes = 16

// IndexCatalogOf returns a store's catalog of a database. It is never modified in place. The caller must hold the read lock.
func IndexCatalogOf(st *store.Store, database int) IndexCatalog {
	return st.Metadata(store.Indexes, store.IndexCatalogName(database))
}

// SaveTo stores the catalog. The caller must hold the write lock.
func (c IndexCatalog) SaveTo(st *store.Store, database int) {
	st.PutMetadata(store.Indexes, store.IndexCatalogName(database), c)
}

// Tag identifies the catalog. The version alone would not, because a restore can take it back.
func (c IndexCatalog) Tag() []byte { return c[:min(len(c), IndexCatalogTagBytes)] }

// Content returns the encoded indexes. It is empty for a catalog without indexes.
func (c IndexCatalog) Content() []byte { return c[len(c.Tag()):] }

// Next returns the next version of the catalog.
func (c IndexCatalog) Next(content []byte) IndexCatalog {
	version := uint64(1)
	if len(c) >= IndexCatalogTagBytes {
		version += binary.BigEndian.Uint64(c)
	}
	tag := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, version), crc64.Checksum(content, crc64.MakeTable(crc64.ECMA)))
	return append(tag, content...)
}

// IsHomeOf reports whether a store decides the changes of a database's catalog. The caller must hold the read lock.
func IsHomeOf(st *store.Store, database int) bool { return st.Slots.Owns(ring.Anchor(database)) }

// DropIndexes drops the search indexes of each of the databases whose home is this partition. A flush does that, as in Redis.
func (c *Context) DropIndexes(databases DatabaseSet) {
	for database := range ring.Databases {
		if catalog := IndexCatalogOf(c.Store, database); len(catalog.Content()) > 0 && databases.Has(database) && IsHomeOf(c.Store, database) {
			catalog.Next(nil).SaveTo(c.Store, database)
		}
	}
}
