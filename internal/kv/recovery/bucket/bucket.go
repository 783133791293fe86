// Package bucket provides object storage outside the cluster, backed by an S3-compatible service, Google Cloud Storage, Azure Blob
// Storage or a directory. Object names are slash-separated paths with no leading slash.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// Errors returned by all Bucket implementations; test for them with errors.Is. Any other error is a transport error,
// and the call may be retried.
var (
	ErrNotFound     = errors.New("no such object")
	ErrExists       = errors.New("the object already exists")
	ErrNoBucket     = errors.New("no such bucket")
	ErrAccessDenied = errors.New("access denied")
	ErrFull         = errors.New("the backup location is full")
	// ErrWrongRegion means that the bucket is not in the configured region.
	ErrWrongRegion = errors.New("wrong region")
	// ErrTokenService means that the service that issues credentials is overloaded or has failed. The call may be retried.
	ErrTokenService = errors.New("the token service is unavailable")
	// ErrKMS is an ErrAccessDenied for the encryption key rather than the bucket.
	ErrKMS = fmt.Errorf("%w for the KMS key", ErrAccessDenied)
)

// Object is the metadata of a stored object.
type Object struct {
	Name     string
	Size     int64
	Modified time.Time
}

// Bucket is an object store. Writes are atomic, and all methods are safe for concurrent use. An implementation for a service makes its
// requests through package retry, so callers that must not wait long use retry.WithIdleTimeout rather than a deadline.
type Bucket interface {
	// Put writes an object of unknown length, up to 160 GB, buffering at most 24 MiB. If reading body fails, Put
	// creates no object and returns that error.
	Put(ctx context.Context, name string, body io.Reader) error
	// Create writes a small object, or returns ErrExists if it already exists. An existing object with identical
	// content is not an error, since it may come from an earlier attempt whose response was lost.
	Create(ctx context.Context, name string, body []byte) error
	// Get opens an object for reading. It returns ErrNotFound if the object does not exist.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List calls each for every object whose name starts with prefix, in name order. If each returns an error, List
	// stops and returns it.
	List(ctx context.Context, prefix string, each func(Object) error) error
	// ListDirs returns the names of the directories directly under prefix, in the order of their objects' names. prefix
	// must be empty or end with a slash.
	ListDirs(ctx context.Context, prefix string) ([]string, error)
	// Delete removes an object. A missing object is not an error.
	Delete(ctx context.Context, name string) error
	// String returns the location for display, without credentials.
	String() string
}
