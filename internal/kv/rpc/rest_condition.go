package rpc

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

// condition is what a plain write depends on; see RFC 9110, section 13.1.
type condition struct {
	matches  bool     // there is an If-Match
	present  bool     // If-Match: *
	versions []uint64 // If-Match: "version", ...
	absent   bool     // If-None-Match: *
}

func (when condition) any() bool { return when.matches || when.absent }

// conditions reads If-Match and If-None-Match of a write.
func conditions(r *http.Request) (when condition, err *connect.Error) {
	if match := r.Header.Values("If-Match"); len(match) > 0 {
		when.matches, when.present, when.versions = true, anyTag(match), versions(match, strongly)
		if _, ok := entityTags(match); !ok {
			return when, invalid("If-Match is %q: use versions from the ETag header, or * for any version", strings.Join(match, ", "))
		}
	}
	if none := r.Header.Values("If-None-Match"); len(none) > 0 {
		if !anyTag(none) {
			return when, invalid("If-None-Match is %q: writes support only *", strings.Join(none, ", "))
		}
		if when.matches {
			return when, invalid("If-Match and If-None-Match: * are mutually exclusive")
		}
		when.absent = true
	}
	return when, nil
}

// single returns the version that the key must have, if the condition names one.
func (when condition) single() *uint64 {
	if when.present || len(when.versions) != 1 {
		return nil
	}
	return &when.versions[0]
}

// idempotencyKey reads the header of that name, which a write can only have if its condition
// names one version: otherwise it is sent again under another one if somebody else writes
// in between, and that is another write.
func (when condition) idempotencyKey(h http.Header) (string, *connect.Error) {
	key, err := idempotencyKey(h)
	if err == nil && key != "" && when.matches && when.single() == nil {
		err = invalid("with Idempotency-Key, If-Match must name exactly one version: read the key to get its version")
	}
	return key, err
}

// presentTries is how often a write is tried whose condition several versions meet. Each
// time that it fails somebody else's write to the key has succeeded.
const presentTries = 100

// under makes a write under the condition: with the version that the key must have, or
// nil. Where several would do, that is the one that the key has.
func (h *rest) under(ctx context.Context, key []byte, when condition, write func(version *uint64) *connect.Error) *connect.Error {
	if version := when.single(); version != nil || !when.matches {
		return write(version)
	}
	key, err := h.service.stored(h.database, key)
	if err != nil {
		return err
	}
	for range presentTries {
		item, err := h.service.get(ctx, key, kvv1.Consistency_CONSISTENCY_UNSPECIFIED)
		if err != nil && err.Code() == connect.CodeNotFound {
			return notMet(0)
		}
		if err != nil {
			return err
		}
		if !when.present && !slices.Contains(when.versions, item.Version) {
			return notMet(item.Version)
		}
		if err = write(&item.Version); err == nil || err.Code() != connect.CodeFailedPrecondition {
			return err
		}
	}
	return notExecuted("too many concurrent writes to the key: try again")
}

// notMet is the error for a condition that a key with that version does not meet; 0: there
// is no such key.
func notMet(version uint64) *connect.Error {
	return failure(&operations.OpResult{Status: operations.OpConditionNotMet, Found: version != 0, Version: version}, 0)
}

// entityTag is an ETag that a client sent.
type entityTag struct {
	weak   bool   // W/"..."
	opaque string // without quotes
}

// entityTags reads the values of a header that is a list of ETags. Versions may come without
// quotes. It returns false for what is no such list.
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

// anyTag tells whether the header is *.
func anyTag(values []string) bool { return len(values) == 1 && strings.TrimSpace(values[0]) == "*" }

// How ETags are compared (RFC 9110, section 8.8.3.2): one that is weak has no equal strongly.
const (
	strongly = true
	weakly   = false
)

// versions returns those that the ETags in a header can be equal to.
func versions(values []string, strong bool) (out []uint64) {
	tags, _ := entityTags(values)
	for _, tag := range tags {
		if v, err := strconv.ParseUint(tag.opaque, 10, 64); err == nil && !(strong && tag.weak) {
			out = append(out, v)
		}
	}
	return out
}

// etag is a version as an ETag.
func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }
