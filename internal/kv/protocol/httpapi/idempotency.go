package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

const (
	// idempotencyHeader is defined by the IETF's draft-ietf-httpapi-idempotency-key-header.
	idempotencyHeader = "Idempotency-Key"
	// MaxIdempotencyKeyBytes is the maximum length of an idempotency key.
	MaxIdempotencyKeyBytes = 255
)

// idempotencyFor returns the deduplication identity for a write of ops, or nil if the request has no idempotency key.
func (s *service) idempotencyFor(
	ctx context.Context, field string, ops []operations.Op, atomic bool,
) (*operations.Idempotency, *connect.Error) {
	key, err := requestIdempotencyKey(ctx, field)
	if key == "" {
		return nil, err
	}
	if t, ok := s.backend.Placement(); ok { // the fingerprint must not change with the layout
		ops = slices.Clone(ops)
		for i := range ops {
			ops[i].Key = t.Map.Databases.Convert(ops[i].Key)
		}
	}
	return operations.NewIdempotency(key, ops, atomic), nil
}

// requestIdempotencyKey returns the idempotency key from the request's field or header, or "".
func requestIdempotencyKey(ctx context.Context, field string) (string, *connect.Error) {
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

// idempotencyKey parses the Idempotency-Key header, which is either a structured field string (RFC 8941, section 3.3.3)
// or the unquoted text that many clients send. It returns "" if the header is absent.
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

// unquote parses a quoted string in which a backslash escapes a quote or a backslash.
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
