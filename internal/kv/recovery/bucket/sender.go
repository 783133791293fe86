package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"cloud.google.com/go/compute/metadata"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"golang.org/x/oauth2"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// tokenMargin is how long before its expiry a token is replaced. Metadata servers hand out the same one until about four minutes are left.
const tokenMargin = 2 * time.Minute

// token is an OAuth 2 access token.
type token struct {
	value  string
	expiry time.Time
}

// sender makes single HTTP requests to Google or Azure, with a bearer token if it has an issuer.
//
// The vendors' token caches make all callers wait for one request, so a lost one would stop every upload. Here, each attempt that finds no
// token requests its own, and package retry hedges that with the rest of the attempt.
type sender struct {
	client *http.Client
	issue  func(context.Context) (token, error) // may be nil
	cached atomic.Pointer[token]
}

// Do is like the method of http.Client.
func (s *sender) Do(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if s.issue != nil {
		t, err := s.token(r.Context())
		if err != nil {
			return nil, err
		}
		r.Header.Set("Authorization", "Bearer "+t.value)
	}
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = io.NopCloser(retry.Track(r.Context(), r.Body))
	}
	response, err := s.client.Do(r)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		failure.URL, _, _ = strings.Cut(failure.URL, "?") // a signature or the ID of an upload grants access
	}
	if err == nil && response.StatusCode == http.StatusUnauthorized {
		s.cached.Store(nil)
	}
	return response, err
}

func (s *sender) token(ctx context.Context) (token, error) {
	if t := s.cached.Load(); t != nil && time.Until(t.expiry) > tokenMargin {
		return *t, nil
	}
	t, err := s.issue(ctx)
	if err == nil {
		s.cached.Store(&t)
		return t, nil
	}
	old := s.cached.Load()
	if old != nil && time.Now().Before(old.expiry) {
		return *old, nil
	}
	return t, tokenError{cause: err, hasIdentity: old != nil}
}

// tokenError is the ErrTokenService or the ErrAccessDenied of a request for a token.
type tokenError struct {
	cause       error
	hasIdentity bool // the service has issued a token before
}

func (e tokenError) Error() string {
	return fmt.Sprintf("%s: cannot get a token: %.1000q", e.Unwrap(), strings.Join(strings.Fields(e.cause.Error()), " "))
}

// Unwrap takes the lack of a first response for ErrAccessDenied, because that is also what a machine without an identity gets.
func (e tokenError) Unwrap() error {
	status := tokenStatus(e.cause)
	isSilent := status == 0 && !errors.Is(e.cause, ErrAccessDenied)
	if retry.IsTemporaryStatus(status) || (isSilent && e.hasIdentity) {
		return ErrTokenService
	}
	return ErrAccessDenied
}

// tokenStatus returns the HTTP status with which a token service has failed, or 0.
func tokenStatus(err error) int {
	if failure, ok := errors.AsType[*metadata.Error](err); ok {
		return failure.Code
	}
	if failure, ok := errors.AsType[*oauth2.RetrieveError](err); ok && failure.Response != nil {
		return failure.Response.StatusCode
	}
	if failure, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && failure.RawResponse != nil {
		return failure.RawResponse.StatusCode
	}
	return 0
}

// newPolicies returns the policies for a sender's small requests, and for the parts of a large object. statusOf returns the HTTP status in
// a vendor's error, or 0.
func newPolicies(client *http.Client, statusOf func(error) int) (usual, part *retry.Policy) {
	isTemporary := func(err error) bool {
		if status := statusOf(err); status != 0 {
			return retry.IsTemporaryStatus(status) || status == http.StatusUnauthorized // the next attempt has a new token
		}
		if failure, ok := errors.AsType[tokenError](err); ok {
			return !errors.Is(failure.cause, context.DeadlineExceeded) // that attempt has been hedged already
		}
		return !errors.Is(err, ErrAccessDenied) && !retry.IsMisconfigured(err)
	}
	usual = &retry.Policy{IsTemporary: isTemporary, OnSilence: client.CloseIdleConnections}
	return usual, partPolicy(isTemporary, client.CloseIdleConnections)
}
