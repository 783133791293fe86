// Package keyspace provides typed accessors for the collections in a partition's store: Hash, List, Set, SortedSet,
// Stream, Document and Bloom.
//
// An accessor is opened for one key, used, and saved:
//
//	h := keyspace.OpenHash(st, key, item, now)
//	h.Put(keyspace.Field{Name: name, Value: value})
//	h.Save()
//
// A missing key is an empty collection, and Save deletes a key that has become empty, unless it is a stream. Small
// collections are packed into the key's record and large ones are stored in trees. The representation is hidden, except
// that the iteration order of a hash or set changes when it becomes large. All replicas see the same order.
//
// The caller must hold the store's lock, exclusively if it modifies elements. Returned elements alias the store's
// memory. They must not be modified and are valid only until the next change.
package keyspace
