package bucket

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// gcs is the service of Google Cloud Storage. It calls the JSON API directly, because even the smaller of Google's clients links gRPC and
// adds 9 MB to each program.
type gcs struct {
	objectsURL, uploadURL string
	kmsKey                string
	credentials           *gcsCredentials
	usual, part           *retry.Policy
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
	_, secure, err := parseEndpoint(endpoint)
	if err != nil {
		return nil, err
	}
	client, objects := &http.Client{Transport: withCustomCA(transport, o.Credentials, "")}, "/storage/v1/b/"+bucket+"/o"
	g := &gcs{
		objectsURL: endpoint + objects, uploadURL: endpoint + "/upload" + objects, kmsKey: o.KMSKey,
		credentials: &gcsCredentials{client: client, dir: o.Credentials, anonymous: !secure},
	}
	g.usual, g.part = newPolicies(client, gcsStatus)
	return newRemote(g, "gs://"+bucket, dirName, o.Endpoint), nil
}

// gcsRequest is a call of the API.
type gcsRequest struct {
	method, url string
	header      http.Header
	body        []byte
	notFound    error // what the status 404 means, if anything
}

// gcsReply is a successful response with its body.
type gcsReply struct {
	header http.Header
	body   []byte
}

// send makes one attempt. The caller closes the body of the response.
func (g *gcs) send(ctx context.Context, r gcsRequest) (*http.Response, error) {
	sender, err := g.credentials.sender()
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, r.method, r.url, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, r.header)
	response, err := sender.Do(request)
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	defer response.Body.Close()
	return nil, readGCSError(response, r.notFound)
}

// exchange makes one attempt, and reads the response.
func (g *gcs) exchange(ctx context.Context, r gcsRequest) (gcsReply, error) {
	response, err := g.send(ctx, r)
	if err != nil {
		return gcsReply{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(retry.Track(ctx, response.Body))
	return gcsReply{response.Header, body}, err
}

// call repeats a small request until it is answered.
func (g *gcs) call(ctx context.Context, r gcsRequest) (gcsReply, error) {
	return retry.Do(ctx, g.usual, func(ctx context.Context) (gcsReply, error) { return g.exchange(ctx, r) })
}

// objectURL escapes all reserved characters of the key, as the API requires.
func (g *gcs) objectURL(key string) string {
	return g.objectsURL + "/" + strings.ReplaceAll(url.QueryEscape(key), "+", "%20")
}

func (g *gcs) get(ctx context.Context, key string) (io.ReadCloser, error) {
	return retry.Open(ctx, g.usual, retry.SourceFunc(func(ctx context.Context, offset int64, generation string,
	) (io.ReadCloser, string, error) {
		r := gcsRequest{method: http.MethodGet, url: g.objectURL(key) + "?alt=media", notFound: ErrNotFound}
		if offset > 0 {
			r.header = http.Header{"Range": {fmt.Sprintf("bytes=%d-", offset)}}
		}
		response, err := g.send(ctx, r)
		if err != nil {
			return nil, "", err
		}
		current := response.Header.Get("X-Goog-Generation")
		if offset > 0 && (current != generation || response.StatusCode != http.StatusPartialContent) {
			return nil, "", errors.Join(errors.New("the object has changed during the download"), response.Body.Close())
		}
		return response.Body, current, nil
	}))
}

func (g *gcs) list(ctx context.Context, q listQuery) (page, error) {
	query := url.Values{
		"prefix": {q.prefix}, "maxResults": {strconv.Itoa(pageSize)},
		"fields": {"items(name,size,timeCreated),prefixes,nextPageToken"}, "prettyPrint": {"false"},
	}
	if q.dirs {
		query.Set("delimiter", "/")
	}
	if q.cursor != "" {
		query.Set("pageToken", q.cursor)
	}
	reply, err := g.call(ctx, gcsRequest{method: http.MethodGet, url: g.objectsURL + "?" + query.Encode(), notFound: ErrNoBucket})
	if err != nil {
		return page{}, err
	}
	var listing struct {
		Items []struct {
			Name        string
			Size        int64 `json:",string"`
			TimeCreated time.Time
		}
		Prefixes      []string
		NextPageToken string
	}
	if err := json.Unmarshal(reply.body, &listing); err != nil {
		return page{}, fmt.Errorf("invalid listing (%w): check the endpoint", err)
	}
	p := page{next: listing.NextPageToken}
	for _, item := range listing.Items {
		p.entries = append(p.entries, Object{Name: item.Name, Size: item.Size, Modified: item.TimeCreated})
	}
	for _, prefix := range listing.Prefixes {
		p.entries = append(p.entries, Object{Name: prefix})
	}
	return p, nil
}

func (g *gcs) delete(ctx context.Context, key string) error {
	_, err := g.call(ctx, gcsRequest{method: http.MethodDelete, url: g.objectURL(key), notFound: ErrNotFound})
	return err
}
