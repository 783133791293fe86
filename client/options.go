package client

import (
	"crypto/rand"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// PutOption is an option for [Client.Put], [Client.PutElements], [Client.PutDocument] and [Client.MergeDocument].
type PutOption interface {
	put(*kvv1.PutRequest)
	PutElementsOption
}

// DeleteOption is an option for [Client.Delete], [Client.DeleteElements], [Client.TakeElements] and [Client.DeleteDocument].
type DeleteOption interface{ delete(*kvv1.DeleteRequest) }

// IncrementOption is an option for [Client.Increment], [Client.IncrementField] and [Client.IncrementScore].
type IncrementOption interface{ increment(*kvv1.IncrementRequest) }

type putOption func(*kvv1.PutRequest)

func (f putOption) put(r *kvv1.PutRequest) { f(r) }

func (f putOption) putElements(r *kvv1.PutElementsRequest) {
	var p kvv1.PutRequest
	f(&p)
	if p.Ttl != nil {
		r.Ttl = p.Ttl
	}
	r.IfAbsent = r.IfAbsent || p.IfAbsent
}

// TTL sets the key's time to live, which must be at least 1 ms.
func TTL(d time.Duration) PutOption {
	return putOption(func(r *kvv1.PutRequest) { r.Ttl = durationpb.New(d) })
}

// KeepTTL keeps the key's current TTL. Writes of elements and documents do this by default.
func KeepTTL() PutOption { return putOption(func(r *kvv1.PutRequest) { r.KeepTtl = true }) }

// IfAbsent makes a write conditional on the key not existing.
func IfAbsent() PutOption { return putOption(func(r *kvv1.PutRequest) { r.IfAbsent = true }) }

// IfVersion makes a write or delete conditional on the key having this version.
type IfVersion uint64

func (v IfVersion) put(r *kvv1.PutRequest)                 { r.IfVersion = new(uint64(v)) }
func (v IfVersion) putElements(r *kvv1.PutElementsRequest) { r.IfVersion = new(uint64(v)) }
func (v IfVersion) delete(r *kvv1.DeleteRequest)           { r.IfVersion = new(uint64(v)) }

// IdempotencyKey ensures that a write is executed at most once, even if the application repeats it, for example after a
// crash. A repeated write with the same idempotency key returns the original result. If that is no longer stored,
// it fails with [ErrOutcomeUnknown]. A key is remembered for about 24 hours, but only for five minutes in a partition that
// gets more than 250,000 writes with keys in a day. By default, every call uses a random key. An operation in a batch
// cannot have its own key.
type IdempotencyKey string

func (k IdempotencyKey) put(r *kvv1.PutRequest)                 { r.IdempotencyKey = string(k) }
func (k IdempotencyKey) putElements(r *kvv1.PutElementsRequest) { r.IdempotencyKey = string(k) }
func (k IdempotencyKey) delete(r *kvv1.DeleteRequest)           { r.IdempotencyKey = string(k) }
func (k IdempotencyKey) increment(r *kvv1.IncrementRequest)     { r.IdempotencyKey = string(k) }

// randomKey returns the default idempotency key for a call.
func randomKey() IdempotencyKey { return IdempotencyKey(rand.Text()) }

func putRequest(key string, value []byte, options []PutOption) *kvv1.PutRequest {
	r := &kvv1.PutRequest{Key: []byte(key), Value: value}
	for _, o := range options {
		o.put(r)
	}
	return r
}

func deleteRequest(key string, options []DeleteOption) *kvv1.DeleteRequest {
	r := &kvv1.DeleteRequest{Key: []byte(key)}
	for _, o := range options {
		o.delete(r)
	}
	return r
}

func incrementRequest(key string, delta int64, options []IncrementOption) *kvv1.IncrementRequest {
	r := &kvv1.IncrementRequest{Key: []byte(key), Delta: &delta}
	for _, o := range options {
		o.increment(r)
	}
	return r
}
