package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const restoreResource = "/v1/restore"

// MaxRestoredKeys is the maximum number of keys in a RestoreJSON.
const MaxRestoredKeys = 1000

// RestoreJSON is the body of POST /v1/restore.
type RestoreJSON struct {
	Keys []RestoredKey `json:"keys"`
}

// RestoredKey is a string, JSON document, Bloom filter or collection to write.
type RestoredKey struct {
	DB       uint32        `json:"db,omitempty"`
	Key      []byte        `json:"keyBase64"`
	Type     string        `json:"type,omitempty"` // omitted for strings
	Value    []byte        `json:"valueBase64,omitempty"`
	Elements []ElementJSON `json:"elements,omitempty"`
	// Continued adds the elements instead of replacing the key.
	Continued bool      `json:"continued,omitempty"`
	Expires   time.Time `json:"expires,omitzero"`
}

// restore writes many keys. Each needs the permissions of a PUT of that key.
func (h *restHandler) restore(w http.ResponseWriter, r *http.Request) {
	request, err := idempotencyKey(r.Header)
	if err != nil {
		writeError(w, err)
		return
	}
	var body RestoreJSON
	in := json.NewDecoder(&countedJSON{Reader: http.MaxBytesReader(nil, r.Body, maxRequestBytes)})
	in.DisallowUnknownFields()
	if err := in.Decode(&body); err != nil {
		writeError(w, bodyError(err,
			invalid(`invalid request body: %v: expected JSON such as {"keys":[{"keyBase64":"aw==","valueBase64":"dg=="}]}`, err)))
		return
	}
	if len(body.Keys) > MaxRestoredKeys {
		writeError(w, invalid("too many keys (%d): the limit is %d per request", len(body.Keys), MaxRestoredKeys))
		return
	}
	for i, err := range h.service.restoreKeys(r.Context(), body.Keys, request) {
		if k := &body.Keys[i]; err != nil {
			writeError(w, apiError(err.Code(), detailOf(err), "key %.100q of database %d: %s", k.Key, k.DB, err.Message()))
			return
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

// restoreKeys returns the error of each key, or nil. The keys are written concurrently, so that they share log entries.
func (s *service) restoreKeys(ctx context.Context, keys []RestoredKey, request string) []*connect.Error {
	failures, pending := make([]*connect.Error, len(keys)), make([]pendingCall, len(keys))
	sets := make([]*command.Call, 0, len(keys))
	var others sync.WaitGroup // each takes several steps
	for i := range keys {
		k := &keys[i]
		if k.Type != "" {
			others.Go(func() { failures[i] = s.restoreTyped(ctx, k, idempotencyKeyOfPart(request, i)) })
			continue
		}
		set, err := s.setCall(ctx, k)
		if err != nil {
			failures[i] = err
			continue
		}
		pending[i] = s.newPendingCall(ctx, set)
		sets = append(sets, set)
	}
	s.start(ctx, sets...)
	for i, p := range pending {
		if p.call != nil {
			_, failures[i] = p.wait()
		}
	}
	others.Wait()
	return failures
}

// idempotencyKeyOfPart returns "" if the request has no idempotency key.
func idempotencyKeyOfPart(request string, part int) string {
	if request == "" {
		return ""
	}
	return fmt.Sprintf("%.16x/%d", sha256.Sum256([]byte(request)), part)
}

// restoredStorageKey checks the name of a key, and returns its storage key.
func (s *service) restoredStorageKey(k *RestoredKey) ([]byte, *connect.Error) {
	if len(k.Key) > MaxValueBytes { // a dump has the keys of Redis clients, to which MaxKeyBytes does not apply
		return nil, invalid("the key has %d bytes: the limit is %d", len(k.Key), MaxValueBytes)
	}
	if err := checkNotReserved(k.Key); err != nil {
		return nil, err
	}
	return s.storageKey(k.DB, k.Key)
}

// expiryArg returns the key's expiry time for a Redis command. Operations have only a relative one.
func (k *RestoredKey) expiryArg() string { return strconv.FormatInt(max(k.Expires.UnixMilli(), 1), 10) }

// setCall returns the call that writes a string.
func (s *service) setCall(ctx context.Context, k *RestoredKey) (*command.Call, *connect.Error) {
	key, err := s.restoredStorageKey(k)
	if err != nil {
		return nil, err
	}
	if len(k.Elements) > 0 || k.Continued || len(k.Value) > MaxValueBytes {
		return nil, invalid("a string must have a value of at most %d bytes and no elements", MaxValueBytes)
	}
	if err := s.authorizeCommand(ctx, k.DB, "set", string(k.Key), ""); err != nil {
		return nil, err
	}
	spec, args := redisCommand("set")
	args = append(args, key, k.Value)
	if !k.Expires.IsZero() {
		args = append(args, []byte("PXAT"), []byte(k.expiryArg()))
	}
	return newCall(ctx, spec, args, 0), nil
}

// restoreTyped writes a key that is not a string.
func (s *service) restoreTyped(ctx context.Context, k *RestoredKey, once string) *connect.Error {
	key, err := s.restoredStorageKey(k)
	if err != nil {
		return err
	}
	expires := !k.Expires.IsZero()
	if k.Type == valuetype.Of(store.Document).JSONName {
		return s.restoreDocument(ctx, k, key)
	}
	if k.Type == valuetype.Of(store.Bloom).JSONName {
		return s.restoreBloom(ctx, k, key)
	}
	put, err := putRequest(k.Type, k.Elements)
	if err == nil && expires {
		err = s.authorizeCommand(ctx, k.DB, "expire", string(k.Key), "1")
	}
	if err != nil {
		return err
	}
	elements, err := elementsToPut(put)
	if err != nil {
		return err
	}
	op := operations.ElementsOp{Kind: operations.OpPut, Type: store.Kind(put.GetType()), Replace: !k.Continued}
	if _, _, err := s.changeElementsOf(ctx, key, once, op, elements); err != nil {
		return err
	}
	if expires {
		spec, args := redisCommand("pexpireat", string(key), k.expiryArg())
		_, err = s.submit(ctx, spec, args, 0).wait()
	}
	return err
}

func (s *service) restoreDocument(ctx context.Context, k *RestoredKey, key []byte) *connect.Error {
	value, parseErr := document.Parse(k.Value, nil)
	if parseErr != nil {
		return invalid("%v", parseErr)
	}
	return s.restorePayload(ctx, k, key, rdb.AppendDocument(nil, [][]byte{value.Text}), "json.set", string(k.Key), "$", "0")
}

func (s *service) restoreBloom(ctx context.Context, k *RestoredKey, key []byte) *connect.Error {
	if _, _, err := bloom.Decode(k.Value); err != nil {
		return invalid("%v", err)
	}
	return s.restorePayload(ctx, k, key, rdb.AppendBloom(nil, [][]byte{k.Value}), "bf.add", string(k.Key), "item")
}

// restorePayload replaces a storage key of any type with an RDB value, in one step. The user must be allowed to run the write command.
func (s *service) restorePayload(ctx context.Context, k *RestoredKey, key, value []byte, write ...string) *connect.Error {
	if len(k.Elements) > 0 || k.Continued {
		return invalid("a %s must have a value and no elements", typeName(valuetype.ByJSONName(k.Type).Kind))
	}
	name, expireAt := string(k.Key), int64(0)
	needed := [][]string{write, {"del", name}}
	if !k.Expires.IsZero() {
		needed, expireAt = append(needed, []string{"expire", name, "1"}), max(k.Expires.UnixMilli(), 1)
	}
	for _, words := range needed {
		if err := s.authorizeCommand(ctx, k.DB, words...); err != nil {
			return err
		}
	}
	spec, args := redisCommand("restore", string(key), strconv.FormatInt(expireAt, 10))
	args = append(args, rdb.End(value, 0), []byte("REPLACE"), []byte("ABSTTL"))
	_, err := s.submit(ctx, spec, args, 0).wait()
	return err
}
