package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"google.golang.org/api/googleapi"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// gcsTransport sends a request of Google's library once, with the current credentials. An error status becomes a *googleapi.Error.
type gcsTransport struct {
	credentials *gcsCredentials
	host        string // of the endpoint
}

type sentKey struct{}

// withOneRequest returns a context in which a gcsTransport sends only the first request. Even with its retries turned off, the library
// resumes a broken download, with no delay and no limit.
func withOneRequest(ctx context.Context) context.Context {
	return context.WithValue(ctx, sentKey{}, new(atomic.Bool))
}

// RoundTrip implements http.RoundTripper.
func (t gcsTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	sent, isLimited := r.Context().Value(sentKey{}).(*atomic.Bool)
	if isLimited && sent.Swap(true) {
		return nil, errors.New("the download was interrupted")
	}
	sender, err := t.credentials.sender()
	if err != nil {
		return nil, err
	}
	// The store names the address of a resumable upload, but the token goes only to the configured endpoint.
	r = r.Clone(r.Context())
	r.Host = t.host
	r.URL.Host = t.host
	r.URL.Scheme = "https"
	if t.credentials.anonymous {
		r.URL.Scheme = "http"
	}
	response, err := sender.Do(r)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	body, err := readReply(response)
	if err != nil {
		return nil, err
	}
	return nil, googleapi.CheckResponseWithBody(response, body)
}

// readReply reads and closes the body of a response that is not a download or a listing.
func readReply(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, 64<<10))
}

// gcsUploadTransport repeats the requests of a large upload, which the library makes within one call. The service ignores bytes that it
// has stored already, so a part can be sent again.
type gcsUploadTransport struct {
	once   gcsTransport
	policy *retry.Policy
}

// RoundTrip implements http.RoundTripper.
func (t gcsUploadTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.RawQuery == "" {
		return nil, errors.New("the store has not started the upload: check the endpoint")
	}
	defer r.Body.Close()
	var mu sync.Mutex // attempts overlap, and the library's GetBody is not safe for concurrent use
	return retry.Do(r.Context(), t.policy, func(ctx context.Context) (_ *http.Response, err error) {
		attempt := r.WithContext(ctx)
		mu.Lock()
		attempt.Body, err = r.GetBody()
		mu.Unlock()
		if err != nil {
			return nil, err
		}
		return t.exchange(attempt)
	})
}

// exchange makes one attempt, and reads the response before the attempt's context ends.
func (t gcsUploadTransport) exchange(r *http.Request) (*http.Response, error) {
	part := r.Header.Get("Content-Range")
	response, err := t.once.RoundTrip(r)
	if part != "" && gcsStatus(err) == http.StatusNotFound {
		return nil, errors.New("the store has lost the upload") // not the bucket
	}
	if err != nil {
		return nil, err
	}
	body, err := readReply(response)
	if err != nil {
		return nil, err
	}
	if err := checkStored(part, response.Header); err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// checkStored returns an error unless the service has all of a part, and expects more only if there is more. It may store less than it
// was sent, and the library would not notice. part is "bytes FIRST-LAST/*", with the object's size instead of * in the last part.
func checkStored(part string, reply http.Header) error {
	span, hasMore := strings.CutSuffix(part, "/*")
	_, last, _ := strings.Cut(span, "-")
	expectsMore := reply.Get("X-Http-Status-Code-Override") == "308"
	stored := reply.Get("Range")
	if expectsMore != hasMore || (hasMore && stored != "bytes=0-"+last) {
		return fmt.Errorf("the store has only %.50q after the upload of %s", stored, part)
	}
	return nil
}
