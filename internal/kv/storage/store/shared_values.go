package store

import (
	"bytes"
	"runtime"
	"sync"
	"weak"
)

// Every partition stores all loaded scripts and function libraries. The stores of a process share one copy of each long one. Their
// reported sizes still include it, because each snapshot does.

// minSharedBytes is the length from which a value is shared.
const minSharedBytes = 4 << 10

// metadataKey identifies a metadata entry.
type metadataKey struct {
	ns   Namespace
	name string
}

// sharedValues maps a metadataKey to a weak.Pointer[[]byte] to its latest value.
var sharedValues sync.Map

// putCopy is put with a copy of value, or with an equal value that another store has.
func (md *metadata) putCopy(ns Namespace, name string, value []byte) {
	if ns != Scripts && ns != Libraries || len(value) < minSharedBytes {
		md.put(ns, name, bytes.Clone(value))
		return
	}
	key := metadataKey{ns, name}
	shared := share(key, value)
	if md.put(ns, name, *shared); md.shared == nil {
		md.shared = map[metadataKey]*[]byte{}
	}
	md.shared[key] = shared
}

// share returns an immutable copy of value. Later calls return the same copy for as long as the pointer is reachable.
func share(key metadataKey, value []byte) *[]byte {
	if known, ok := sharedValues.Load(key); ok {
		if shared := known.(weak.Pointer[[]byte]).Value(); shared != nil && bytes.Equal(*shared, value) {
			return shared
		}
	}
	shared := new(bytes.Clone(value))
	ref := weak.Make(shared)
	sharedValues.Store(key, ref)
	runtime.AddCleanup(shared, func(key metadataKey) { sharedValues.CompareAndDelete(key, ref) }, key)
	return shared
}
