package retry

import (
	"crypto/tls"
	"errors"
	"net/http"
)

// IsTemporaryStatus reports whether an HTTP status means that the server, or a proxy in front of it, is overloaded or has failed.
func IsTemporaryStatus(status int) bool {
	const clientClosedRequest = 499 // from nginx
	switch status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, clientClosedRequest:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	}
	return status >= http.StatusInternalServerError
}

// IsMisconfigured reports whether a request has failed without a response because of the client's TLS settings.
func IsMisconfigured(err error) bool {
	return errors.As(err, new(*tls.CertificateVerificationError)) || errors.Is(err, http.ErrSchemeMismatch)
}
