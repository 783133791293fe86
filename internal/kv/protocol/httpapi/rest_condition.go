package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// condition is the precondition of a REST write; see RFC 9110, section 13.1.
type condition struct {
	hasIfMatch bool     // the request has an If-Match header
	present    bool     // If-Match: *
	versions   []uint64 // If-Match: "version", ...
	absent     bool     // If-None-Match: *
}

func (cond condition) isSet() bool { return cond.hasIfMatch || cond.absent }

// parseCondition parses the If-Match and If-None-Match headers of a write.
func parseCondition(r *http.Request) (cond condition, err *connect.Error) {
	if match := r.Header.Values("If-Match"); len(match) > 0 {
		cond.hasIfMatch, cond.present, cond.versions = true, anyTag(match), versions(match, strongComparison)
		if _, ok := entityTags(match); !ok {
			return cond, invalid("If-Match is %q: use versions from the ETag header, or * for any version", strings.Join(match, ", "))
		}
	}
	if none := r.Header.Values("If-None-Match"); len(none) > 0 {
		if !anyTag(none) {
			return cond, invalid("If-None-Match is %q: writes support only *", strings.Join(none, ", "))
		}
		if cond.hasIfMatch {
			return cond, invalid("If-Match and If-None-Match: * are mutually exclusive")
		}
		cond.absent = true
	}
	return cond, nil
}

// singleVersion returns the required version if the condition names exactly one, and nil otherwise.
func (cond condition) singleVersion() *uint64 {
	if cond.present || len(cond.versions) != 1 {
		return nil
	}
	return &cond.versions[0]
}

// idempotencyKey parses the Idempotency-Key header. With If-Match, it requires exactly one version. Otherwise a
// concurrent write would cause a retry with a different version, which counts as a different request.
func (cond condition) idempotencyKey(h http.Header) (string, *connect.Error) {
	key, err := idempotencyKey(h)
	if err == nil && key != "" && cond.hasIfMatch && cond.singleVersion() == nil {
		err = invalid("with Idempotency-Key, If-Match must name exactly one version: read the key to get its version")
	}
	return key, err
}

// maxConditionalAttempts limits the attempts at a write whose condition matches several versions. Each failed attempt
// means that another write to the key succeeded.
const maxConditionalAttempts = 100

// writeConditionally calls write with the version that the key must have, or nil if there is no such requirement. If
// several versions match, it reads the key's current version and retries on conflict.
func (h *restHandler) writeConditionally(
	ctx context.Context, key []byte, cond condition, write func(version *uint64) *connect.Error,
) *connect.Error {
	if version := cond.singleVersion(); version != nil || !cond.hasIfMatch {
		return write(version)
	}
	key, err := h.service.storageKey(h.database, key)
	if err != nil {
		return err
	}
	for range maxConditionalAttempts {
		item, err := h.service.get(ctx, key, kvv1.Consistency_CONSISTENCY_UNSPECIFIED)
		if err != nil && err.Code() == connect.CodeNotFound {
			return conditionNotMet(0)
		}
		if err != nil {
			return err
		}
		if !cond.present && !slices.Contains(cond.versions, item.Version) {
			return conditionNotMet(item.Version)
		}
		if err = write(&item.Version); err == nil || err.Code() != connect.CodeFailedPrecondition {
			return err
		}
	}
	return notExecuted("too many concurrent writes to the key: try again")
}

// conditionNotMet returns the error for a failed condition. version is the key's current version, or 0 if it does not
// exist.
func conditionNotMet(version uint64) *connect.Error {
	return resultError(&operations.OpResult{Status: operations.OpConditionNotMet, Found: version != 0, Version: version}, 0)
}

// entityTag is an ETag that a client sent.
type entityTag struct {
	weak   bool   // W/"..."
	opaque string // without quotes
}

// entityTags parses a header that is a list of ETags, accepting unquoted versions as well. It returns false if the list
// is malformed.
func entityTags(values []string) (tags []entityTag, ok bool) {
	for rest := strings.Join(values, ","); ; {
		if rest = strings.TrimLeft(rest, " \t,"); rest == "" {
			return tags, true
		}
		var tag entityTag
		if quoted, found := strings.CutPrefix(strings.TrimPrefix(rest, "W/"), `"`); found {
			tag.weak = rest[0] == 'W'
			if tag.opaque, rest, found = strings.Cut(quoted, `"`); !found {
				return tags, false
			}
		} else {
			tag.opaque, rest, _ = strings.Cut(rest, ",")
			tag.opaque = strings.TrimRight(tag.opaque, " \t")
			if _, err := strconv.ParseUint(tag.opaque, 10, 64); err != nil && tag.opaque != "*" {
				return tags, false
			}
		}
		tags = append(tags, tag)
	}
}

// anyTag reports whether the header is *.
func anyTag(values []string) bool { return len(values) == 1 && strings.TrimSpace(values[0]) == "*" }

// ETag comparison modes (RFC 9110, section 8.8.3.2). A weak ETag never matches under strong comparison.
const (
	strongComparison = true
	weakComparison   = false
)

// versions returns the versions that the ETags in a header match.
func versions(values []string, strong bool) (out []uint64) {
	tags, _ := entityTags(values)
	for _, tag := range tags {
		if v, err := strconv.ParseUint(tag.opaque, 10, 64); err == nil && !(strong && tag.weak) {
			out = append(out, v)
		}
	}
	return out
}

// etag formats a version as an ETag.
func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }
