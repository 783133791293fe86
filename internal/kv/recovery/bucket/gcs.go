package bucket

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	"cloud.google.com/go/storage"
	"google.golang.org/api/iterator"
	"google.golang.org/api/option"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// gcs is the service of Google Cloud Storage.
type gcs struct {
	bucket  *storage.BucketHandle // sends each request once
	uploads *storage.BucketHandle // for large objects; its transport repeats the requests
	kmsKey  string
	usual   *retry.Policy
}

var gcsBucketName = regexp.MustCompile(`^[a-z0-9][-a-z0-9._]{1,220}[a-z0-9]$`)

func openGCS(bucket, dirName string, o Options, transport *http.Transport) (Bucket, error) {
	if !gcsBucketName.MatchString(bucket) {
		return nil, fmt.Errorf("%q has no valid bucket name: use gs://BUCKET/PREFIX", o.URL)
	}
	if emulator := os.Getenv("STORAGE_EMULATOR_HOST"); o.Endpoint == "" && emulator != "" {
		if o.Endpoint = emulator; !strings.Contains(emulator, "://") {
			o.Endpoint = "http://" + emulator
		}
	}
	endpoint := strings.TrimRight(cmp.Or(o.Endpoint, "https://storage.googleapis.com"), "/")
	host, secure, err := parseEndpoint(endpoint)
	if err != nil {
		return nil, err
	}
	client := &http.Client{Transport: withCustomCA(transport, o.Credentials, "")}
	once := gcsTransport{credentials: &gcsCredentials{client: client, dir: o.Credentials, anonymous: !secure}, host: host}
	usual, part := newPolicies(client, gcsStatus)
	g := &gcs{kmsKey: o.KMSKey, usual: usual}
	if g.bucket, err = newGCSHandle(endpoint, bucket, once); err != nil {
		return nil, err
	}
	if g.uploads, err = newGCSHandle(endpoint, bucket, gcsUploadTransport{once: once, policy: part}); err != nil {
		return nil, err
	}
	return newRemote(g, "gs://"+bucket, dirName, o.Endpoint), nil
}

// newGCSHandle returns a handle that leaves credentials and retries to others, and makes no request of its own accord.
func newGCSHandle(endpoint, bucket string, transport http.RoundTripper) (*storage.BucketHandle, error) {
	client, err := storage.NewClient(context.Background(),
		option.WithEndpoint(endpoint+"/storage/v1/"),
		option.WithHTTPClient(&http.Client{Transport: transport}),
		option.WithoutAuthentication(), // even with an HTTP client, the library would look for a metadata server
		storage.WithDisabledClientMetrics(),
		storage.WithJSONReads(), // the default API for downloads has errors of another form
	)
	if err != nil {
		return nil, err
	}
	client.SetRetry(storage.WithPolicy(storage.RetryNever))
	return client.Bucket(bucket), nil
}

func (g *gcs) get(ctx context.Context, key string) (io.ReadCloser, error) {
	return retry.Open(ctx, g.usual, retry.SourceFunc(func(ctx context.Context, offset int64, generation string,
	) (io.ReadCloser, string, error) {
		r, err := g.bucket.Object(key).NewRangeReader(withOneRequest(ctx), offset, -1)
		if err != nil {
			return nil, "", err
		}
		// Google ignores the offset for an object that it decompresses, such as a copy that was uploaded with gzip.
		current := strconv.FormatInt(r.Attrs.Generation, 10)
		if offset > 0 && (current != generation || r.Attrs.StartOffset != offset) {
			return nil, "", errors.Join(errors.New("the object has changed during the download"), r.Close())
		}
		return r, current, nil
	}))
}

func (g *gcs) list(ctx context.Context, q listQuery) (page, error) {
	query := &storage.Query{Prefix: q.prefix, Projection: storage.ProjectionNoACL}
	if q.dirs {
		query.Delimiter = "/"
	}
	if err := query.SetAttrSelection([]string{"Name", "Size", "Created"}); err != nil {
		return page{}, err
	}
	p, err := retry.Do(ctx, g.usual, func(ctx context.Context) (page, error) {
		var items []*storage.ObjectAttrs
		next, err := iterator.NewPager(g.bucket.Objects(ctx, query), pageSize, q.cursor).NextPage(&items)
		p := page{next: next}
		for _, item := range items {
			p.entries = append(p.entries, Object{Name: cmp.Or(item.Name, item.Prefix), Size: item.Size, Modified: item.Created})
		}
		return p, err
	})
	if errors.As(err, new(*json.SyntaxError)) {
		return page{}, fmt.Errorf("invalid listing (%w): check the endpoint", err)
	}
	return p, err
}

func (g *gcs) delete(ctx context.Context, key string) error {
	_, err := retry.Do(ctx, g.usual, func(ctx context.Context) (struct{}, error) { return struct{}{}, g.bucket.Object(key).Delete(ctx) })
	return err
}
