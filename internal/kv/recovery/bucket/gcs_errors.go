package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"cloud.google.com/go/storage"
	"google.golang.org/api/googleapi"
)

func gcsStatus(err error) int {
	e, answered := errors.AsType[*googleapi.Error](err)
	switch {
	case !answered:
		return 0
	case hasReason(e, "rateLimitExceeded", "userRateLimitExceeded"): // these can come with the status 403
		return http.StatusTooManyRequests
	}
	return e.Code
}

func hasReason(e *googleapi.Error, reasons ...string) bool {
	return slices.ContainsFunc(e.Errors, func(item googleapi.ErrorItem) bool { return slices.Contains(reasons, item.Reason) })
}

// translate also replaces the library's message, which can have many lines.
func (*gcs) translate(err error) error {
	e, answered := errors.AsType[*googleapi.Error](err)
	if !answered {
		if failure, ok := errors.AsType[*url.Error](err); ok {
			return failure.Err // the library's client adds the whole URL, and the ID of an upload grants access
		}
		return err
	}
	message := cmp.Or(e.Message, strings.TrimSpace(e.Body)) // the errors of a download are plain text
	answer := fmt.Errorf("status %d %.500q", e.Code, message)
	status := gcsStatus(err)
	switch {
	case errors.Is(err, storage.ErrObjectNotExist) && !strings.HasPrefix(message, "The specified bucket does not exist"): // it has no code
		return ErrNotFound
	case status == http.StatusNotFound:
		return fmt.Errorf("%w: %w", ErrNoBucket, answer)
	case status == http.StatusInsufficientStorage, status == http.StatusForbidden && hasReason(e, "quotaExceeded"):
		return fmt.Errorf("%w: %w", ErrFull, answer)
	case hasReason(e, "dailyLimitExceeded", "retentionPolicyNotMet", "objectUnderActiveHold"): // other credentials would not help
		return answer
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("%w: %w", ErrAccessDenied, answer)
	}
	return answer
}
