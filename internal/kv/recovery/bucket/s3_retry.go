package bucket

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// s3Policies has a policy for each kind of request with a latency of its own.
type s3Policies struct {
	usual, part, complete *retry.Policy
}

func newS3Policies(closeIdleConnections func()) s3Policies {
	return s3Policies{
		usual: &retry.Policy{IsTemporary: isTemporary, OnSilence: closeIdleConnections},
		// With a KMS key, each upload of a part has another ETag, and only the last one is valid.
		part: partPolicy(isTemporary, closeIdleConnections),
		// A store may need minutes to assemble the parts, and may reject another attempt in any way meanwhile.
		complete: &retry.Policy{
			IsTemporary: func(err error) bool { return kindOf(minio.ToErrorResponse(err)) == nil }, OnSilence: closeIdleConnections,
			HedgeDelay: 2 * retry.DefaultHedgeDelay, Timeout: 15 * time.Minute,
		},
	}
}

// temporaryCodes are the errors that are worth another attempt, whatever their status is.
var temporaryCodes = []string{
	"ConditionalRequestConflict", // with a concurrent write, which may yet fail
	"ExpiredToken", "ExpiredTokenException", "InternalError", "OperationAborted", "RequestError", "RequestTimeout",
	"KMS.ThrottlingException", "RequestLimitExceeded", "RequestThrottled", "SlowDown", "Throttling", "ThrottlingException",
}

func isTemporary(err error) bool {
	if r, answered := errors.AsType[minio.ErrorResponse](err); answered {
		return retry.IsTemporaryStatus(r.StatusCode) || slices.Contains(temporaryCodes, r.Code)
	}
	if errors.Is(err, ErrAccessDenied) { // there are no credentials
		return hasTokenService()
	}
	return !retry.IsMisconfigured(err)
}

// s3Call makes one request.
type s3Call[T any] func(context.Context, *minio.Core) (T, error)

// request repeats a call as the policy says.
func request[T any](ctx context.Context, s *s3, p *retry.Policy, call s3Call[T]) (T, error) {
	return retry.Do(ctx, p, func(ctx context.Context) (T, error) { return inRegion(ctx, s, call) })
}
