package bucket

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// gcsError is a response with an error status.
type gcsError struct {
	status  int
	message string
	kind    error // one of the package's errors, or nil
	// isThrottled is set for a status 403 that means the same as 429.
	isThrottled bool
}

func (e gcsError) Error() string { return fmt.Sprintf("status %d %.500q", e.status, e.message) }

// readGCSError returns the error in a response. notFound is gcsRequest.notFound.
func readGCSError(response *http.Response, notFound error) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, 64<<10))
	if err != nil {
		return err
	}
	var parsed struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	_ = json.Unmarshal(body, &parsed) // the errors of a download are plain text
	e := gcsError{status: response.StatusCode, message: cmp.Or(parsed.Error.Message, strings.TrimSpace(string(body)))}
	switch e.status {
	case http.StatusUnauthorized, http.StatusForbidden:
		e.kind = ErrAccessDenied
		for _, detail := range parsed.Error.Errors {
			switch detail.Reason { // other credentials would not help with these
			case "quotaExceeded":
				e.kind = ErrFull
			case "rateLimitExceeded", "userRateLimitExceeded":
				e.kind, e.isThrottled = nil, true
			case "dailyLimitExceeded", "retentionPolicyNotMet", "objectUnderActiveHold":
				e.kind = nil
			}
		}
	case http.StatusInsufficientStorage:
		e.kind = ErrFull
	case http.StatusNotFound:
		if e.kind = notFound; strings.HasPrefix(e.message, "The specified bucket does not exist") { // there is no code for this
			e.kind = ErrNoBucket
		}
	}
	return e
}

func gcsStatus(err error) int {
	e, _ := errors.AsType[gcsError](err)
	if e.isThrottled {
		return http.StatusTooManyRequests
	}
	return e.status
}

func (*gcs) translate(err error) error {
	if e, _ := errors.AsType[gcsError](err); e.kind != nil {
		return fmt.Errorf("%w: %w", e.kind, err)
	}
	return err
}
