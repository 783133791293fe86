package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

const (
	// Objects smaller than this are uploaded in a single request.
	maxSinglePutSize = 4 << 20
	// partSize is the size of the parts of a large object, one of which is in memory at a time.
	partSize = 16 << 20
	maxParts = 10_000
	// pageSize is the number of objects that one request lists.
	pageSize = 1000
)

// service is one vendor's API for a bucket. A key is the full name of an object, including the location's prefix. The methods make their
// requests through package retry, and return the vendor's errors.
type service interface {
	put(ctx context.Context, key string, body []byte) error
	// create is like put, but fails with ErrExists instead of replacing an object.
	create(ctx context.Context, key string, body []byte) error
	putParts(ctx context.Context, key string, body io.Reader) error
	get(ctx context.Context, key string) (io.ReadCloser, error)
	list(ctx context.Context, q listQuery) (page, error)
	delete(ctx context.Context, key string) error
	// translate wraps the package's error that corresponds to a vendor's error, if there is one.
	translate(err error) error
}

// listQuery selects one page of a listing.
type listQuery struct {
	prefix string
	dirs   bool   // list the directories directly under prefix, with a trailing slash, instead of their contents
	cursor string // page.next of the previous page
}

// page is part of a listing. Its names are keys. Even an empty page may not be the last.
type page struct {
	entries []Object
	next    string // empty at the end
}

// remote is a Bucket in an object store, or a prefix within one.
type remote struct {
	service     service
	prefix      string // empty, or ends with a slash
	displayName string // returned by String
}

// newRemote returns the Bucket for a directory, which may be "", under a URL such as s3://BUCKET.
func newRemote(s service, bucketURL, dirName, endpoint string) *remote {
	r := &remote{service: s, displayName: bucketURL}
	if dirName != "" {
		r.prefix, r.displayName = dirName+"/", bucketURL+"/"+dirName
	}
	if endpoint != "" {
		r.displayName += " at " + strings.TrimSuffix(endpoint, "/")
	}
	return r
}

func (r *remote) String() string { return r.displayName }

func (r *remote) Put(ctx context.Context, name string, body io.Reader) error {
	if err := checkName(name); err != nil {
		return err
	}
	source := &errorTrackingReader{r: body}
	var first bytes.Buffer
	_, err := io.CopyN(&first, source, maxSinglePutSize)
	isSmall := err == io.EOF //nolint:errorlint // a wrapped io.EOF is a read error, not the end of the input
	switch {
	case isSmall:
		err = r.service.put(ctx, r.prefix+name, first.Bytes())
	case err == nil:
		err = r.service.putParts(ctx, r.prefix+name, io.MultiReader(&first, source))
	}
	if source.err != nil {
		return source.err
	}
	return r.wrapError(name, err)
}

// errorTrackingReader records and wraps a reader's error, so that io.ErrUnexpectedEOF cannot pass for the end of the input and store a
// truncated object.
type errorTrackingReader struct {
	r   io.Reader
	err error
}

func (r *errorTrackingReader) Read(p []byte) (int, error) {
	if r.err != nil { // io.ReadFull drops an error that comes with the last bytes of its buffer
		return 0, fmt.Errorf("read the data to upload: %w", r.err)
	}
	n, err := r.r.Read(p)
	if err != nil && err != io.EOF { // the end is never wrapped
		r.err, err = err, nil
	}
	return n, err
}

// forEachPart passes body to upload in parts of partSize bytes. The last may be shorter, but is not empty.
func forEachPart(body io.Reader, upload func(part []byte) error) error {
	buffer := make([]byte, partSize)
	for count := 0; ; count++ {
		n, err := io.ReadFull(body, buffer)
		switch {
		case err == io.EOF: // a wrapped EOF is the source's failure
			return nil
		case err != nil && err != io.ErrUnexpectedEOF:
			return err
		case count == maxParts:
			return fmt.Errorf("the object is larger than %d GiB", maxParts*partSize>>30)
		}
		if err := upload(buffer[:n]); err != nil {
			return err
		}
	}
}

// partPolicy returns a policy that sends a part only once at a time.
func partPolicy(isTemporary func(error) bool, closeIdleConnections func()) *retry.Policy {
	return &retry.Policy{
		IsTemporary: isTemporary, OnSilence: closeIdleConnections, Exclusive: true,
		HedgeDelay: 2 * retry.DefaultHedgeDelay, Timeout: 3 * time.Minute,
	}
}

func (r *remote) Create(ctx context.Context, name string, body []byte) error {
	// Some S3-compatible stores ignore the condition of a write, and would replace the object.
	if err := r.compare(ctx, name, body); !errors.Is(err, ErrNotFound) {
		return err
	}
	err := r.service.create(ctx, r.prefix+name, body)
	if errors.Is(err, ErrExists) {
		return r.compare(ctx, name, body)
	}
	return r.wrapError(name, err)
}

// compare returns ErrExists if an object does not have the wanted content.
func (r *remote) compare(ctx context.Context, name string, wanted []byte) error {
	body, err := r.Get(ctx, name)
	if err != nil {
		return err
	}
	defer body.Close()
	existing, err := io.ReadAll(body)
	if err != nil || bytes.Equal(existing, wanted) {
		return err
	}
	return fmt.Errorf("%s: %w: %s", r, ErrExists, name)
}

func (r *remote) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	body, err := r.service.get(ctx, r.prefix+name)
	if err != nil {
		return nil, r.wrapError(name, err)
	}
	return download{body, r, name}, nil
}

// download maps the errors of an object's body to the package's errors.
type download struct {
	io.ReadCloser
	from *remote
	name string
}

func (d download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	if err != io.EOF { //nolint:errorlint // the end is never wrapped
		err = d.from.wrapError(d.name, err)
	}
	return n, err
}

func (r *remote) List(ctx context.Context, prefix string, each func(Object) error) error {
	return r.list(ctx, listQuery{prefix: r.prefix + prefix}, func(o Object) error {
		if strings.HasSuffix(o.Name, "/") {
			return nil // the placeholder of a directory that was created in the vendor's console
		}
		o.Name = strings.TrimPrefix(o.Name, r.prefix)
		return each(o)
	})
}

func (r *remote) ListDirs(ctx context.Context, prefix string) ([]string, error) {
	var dirNames []string
	err := r.list(ctx, listQuery{prefix: r.prefix + prefix, dirs: true}, func(o Object) error {
		if dirName, is := strings.CutSuffix(strings.TrimPrefix(o.Name, r.prefix+prefix), "/"); is {
			dirNames = append(dirNames, dirName)
		}
		return nil
	})
	return dirNames, err
}

func (r *remote) list(ctx context.Context, q listQuery, each func(Object) error) error {
	for {
		p, err := r.service.list(ctx, q)
		if err != nil {
			return r.wrapError("", err)
		}
		for _, entry := range p.entries {
			if err := each(entry); err != nil {
				return err
			}
		}
		if q.cursor = p.next; q.cursor == "" {
			return nil
		}
	}
}

func (r *remote) Delete(ctx context.Context, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	if err := r.wrapError(name, r.service.delete(ctx, r.prefix+name)); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// wrapError maps a vendor's error to one of the package's errors, and adds the location.
func (r *remote) wrapError(name string, err error) error {
	if err == nil {
		return nil
	}
	if err = r.service.translate(err); errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%s: %w: %s", r, ErrNotFound, name)
	}
	return fmt.Errorf("%s: %w", r, err)
}
