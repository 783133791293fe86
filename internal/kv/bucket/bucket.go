// Package bucket keeps objects in a place that outlives the cluster: an S3-compatible store or
// a folder. Names are paths with slashes, without one at the beginning.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// Errors of all kinds of buckets; compare with errors.Is. Others are of the way there, and the
// call can be tried again.
var (
	ErrNotFound = errors.New("no such object")
	ErrExists   = errors.New("the object already exists")
	ErrNoBucket = errors.New("no such bucket")
	ErrRefused  = errors.New("access denied")
	ErrFull     = errors.New("the backup location is full")
	// ErrWrongRegion means that the bucket is in another region than the options say.
	ErrWrongRegion = errors.New("wrong region")
	// ErrKMS is an ErrRefused that is about the encryption key, not about the bucket.
	ErrKMS = fmt.Errorf("%w for the KMS key", ErrRefused)
)

// Object is what is known about one.
type Object struct {
	Name     string
	Size     int64
	Modified time.Time
}

// Bucket is safe for concurrent use. An object is there wholly or not at all.
type Bucket interface {
	// Put writes an object of unknown length, up to 160 GB. It takes 24 MiB into memory at most.
	// When body fails there is no object, and Put returns its error.
	Put(ctx context.Context, name string, body io.Reader) error
	// Create is Put for a small object that must not exist yet; ErrExists otherwise. One with the
	// same content is no error: it may be of an earlier try whose answer was lost.
	Create(ctx context.Context, name string, body []byte) error
	// Get reads an object; ErrNotFound if there is none.
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// List calls each for all objects whose names begin with prefix, in the order of their names,
	// until it returns an error, which List returns.
	List(ctx context.Context, prefix string, each func(Object) error) error
	// Folders returns what stands between prefix, which is empty or ends with a slash, and the next
	// slash in the names of objects, in the order of these.
	Folders(ctx context.Context, prefix string) ([]string, error)
	// Delete removes an object. One that is not there is no error.
	Delete(ctx context.Context, name string) error
	// String is the place for people, without credentials.
	String() string
}
