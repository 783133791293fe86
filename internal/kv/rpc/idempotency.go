package rpc

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

const (
	// idempotencyHeader is the field of the IETF's draft-ietf-httpapi-idempotency-key-header.
	idempotencyHeader = "Idempotency-Key"
	// MaxIdempotencyKeyBytes is the longest idempotency key.
	MaxIdempotencyKeyBytes = 255
)

// once names the write of ops, if the request has an idempotency key as a field or in its
// header; otherwise it is nil.
func once(ctx context.Context, field string, ops []operations.Op, atomic bool) (*operations.Once, *connect.Error) {
	key, err := requestName(ctx, field)
	if key == "" {
		return nil, err
	}
	return operations.NewOnce(key, ops, atomic), nil
}

// requestName returns the idempotency key that a request has as a field or in its header, or "".
func requestName(ctx context.Context, field string) (string, *connect.Error) {
	key := field
	if info, ok := connect.CallInfoForHandlerContext(ctx); ok {
		header, err := idempotencyKey(info.RequestHeader())
		if err != nil {
			return "", err
		}
		if key != "" && header != "" && key != header {
			return "", invalid("idempotency_key is %q, but the %s header is %q: set only one", key, idempotencyHeader, header)
		}
		key = cmp.Or(key, header)
	}
	if len(key) > MaxIdempotencyKeyBytes {
		return "", invalid("the idempotency key has %d bytes: the limit is %d", len(key), MaxIdempotencyKeyBytes)
	}
	return key, nil
}

// idempotencyKey reads the header of a request: a string as structured fields have it
// (RFC 8941, 3.3.3), or the bare text that many clients send. It returns "" if there is
// no such header.
func idempotencyKey(h http.Header) (string, *connect.Error) {
	values := h.Values(idempotencyHeader)
	if len(values) == 0 {
		return "", nil
	}
	value := strings.TrimSpace(values[0])
	key, ok := value, true
	if strings.HasPrefix(value, `"`) {
		key, ok = unquote(value)
	}
	for i := range len(key) {
		ok = ok && key[i] >= ' ' && key[i] <= '~'
	}
	if len(values) > 1 || !ok || key == "" {
		return "", invalid("%s is %q: send one key of 1 to %d printable ASCII characters, optionally quoted",
			idempotencyHeader, strings.Join(values, ", "), MaxIdempotencyKeyBytes)
	}
	return key, nil
}

// unquote reads a string in quotes, in which \ stands before quotes and itself.
func unquote(s string) (string, bool) {
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '"':
			return b.String(), i == len(s)-1
		case s[i] != '\\':
			b.WriteByte(s[i])
		case i+1 < len(s) && (s[i+1] == '"' || s[i+1] == '\\'):
			i++
			b.WriteByte(s[i])
		default:
			return "", false
		}
	}
	return "", false
}
