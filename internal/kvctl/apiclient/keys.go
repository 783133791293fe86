package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Get reads a string value. For other types, the error is the WRONGTYPE reply that a Redis command would get.
func (c *Client) Get(ctx context.Context, key string) (value []byte, found bool, err error) {
	err = c.Read(ctx, KeyPath(key, url.Values{}), func(response io.Reader) (err error) {
		value, err = io.ReadAll(response)
		return err
	})
	switch {
	case errors.Is(err, client.ErrNotFound):
		return nil, false, nil
	case errors.Is(err, client.ErrWrongType):
		return nil, false, respclient.ServerError("WRONGTYPE " + err.Error())
	}
	return value, err == nil, err
}

// Collection is the HTTP API representation of a non-string value.
type Collection struct {
	Key       string            `json:"key,omitempty"`
	KeyBase64 string            `json:"keyBase64,omitempty"`
	Type      string            `json:"type"`
	Length    uint64            `json:"length,omitempty"`
	Expires   string            `json:"expires,omitempty"`
	Version   uint64            `json:"version,omitempty"`
	ETag      string            `json:"etag,omitempty"`
	Page      string            `json:"page,omitempty"`
	Elements  []json.RawMessage `json:"elements"`
}

// KeyPath returns the path of a key, with a query.
func KeyPath(key string, query url.Values) string { return pathOf("/v1/keys/", key, query) }

func elementsPath(key string, query url.Values) string { return pathOf("/v1/elements/", key, query) }

// pathOf may change query, because the empty key is a parameter.
func pathOf(resource, key string, query url.Values) string {
	if key == "" {
		query.Set("key", "")
	}
	return resource + url.PathEscape(key) + strings.TrimSuffix("?"+query.Encode(), "?")
}

// ReadPage reads one page of a key's elements, starting at token.
func (c *Client) ReadPage(ctx context.Context, key, token string) (*Collection, error) {
	query := url.Values{}
	if token != "" {
		query.Set("page", token)
	}
	page := new(Collection)
	if err := c.readJSON(ctx, elementsPath(key, query), page); err != nil {
		return nil, err
	}
	return page, nil
}

const maxElementsPerRequest = 5000

// PutCollection stores value under key. A large collection is not written atomically: the first request replaces the old value, and
// later requests append the remaining elements.
func (c *Client) PutCollection(ctx context.Context, key string, value *Collection, ttl time.Duration) error {
	method, query := http.MethodPut, url.Values{}
	if ttl > 0 {
		query.Set("ttl", ttl.String())
	}
	for rest := value.Elements; method == http.MethodPut || len(rest) > 0; method, query = http.MethodPost, (url.Values{}) {
		part := Collection{Type: value.Type, Elements: rest[:min(len(rest), maxElementsPerRequest)]}
		rest = rest[len(part.Elements):]
		body, err := json.Marshal(part)
		if err != nil {
			return err
		}
		if err := c.Write(ctx, method, elementsPath(key, query), body); err != nil {
			return err
		}
	}
	return nil
}
