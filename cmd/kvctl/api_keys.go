package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// get reads a string value. For other types, the error satisfies isWrongType, as it does for Redis commands.
func (a *apiClient) get(ctx context.Context, key string) (value []byte, found bool, err error) {
	response, err := a.do(ctx, http.MethodGet, "/v1/keys/"+url.PathEscape(key), nil)
	refusal, refused := errors.AsType[*apiError](err)
	switch {
	case refused && refusal.Reason == "KEY_NOT_FOUND":
		return nil, false, nil
	case refused && refusal.Reason == "WRONG_TYPE":
		return nil, false, respclient.ServerError("WRONGTYPE " + refusal.Message)
	case err != nil:
		return nil, false, err
	}
	defer response.Body.Close()
	value, err = io.ReadAll(response.Body)
	return value, err == nil, err
}

// collection is the HTTP API representation of a non-string value.
type collection struct {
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

func elementsPath(key string) string { return "/v1/elements/" + url.PathEscape(key) }

// readPage reads one page of a key's elements, starting at token.
func (a *apiClient) readPage(ctx context.Context, key, token string) (*collection, error) {
	path := elementsPath(key)
	if token != "" {
		path += "?page=" + url.QueryEscape(token)
	}
	response, err := a.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	c := new(collection)
	if err := json.NewDecoder(response.Body).Decode(c); err != nil {
		return nil, fmt.Errorf("read the elements: %w", err)
	}
	return c, nil
}

// writeCollection writes a whole collection as one JSON object, with one element per line. c is the first page; the
// others are fetched as needed.
func (a *apiClient) writeCollection(ctx context.Context, w io.Writer, key string, c *collection) error {
	kind, err := json.Marshal(c.Type)
	if err != nil {
		return err
	}
	if _, err = fmt.Fprintf(w, `{"type":%s,"elements":[`, kind); err != nil {
		return err
	}
	for before := "\n"; ; {
		for _, e := range c.Elements {
			if _, err := fmt.Fprintf(w, "%s%s", before, e); err != nil {
				return err
			}
			before = ",\n"
		}
		if c.Page == "" {
			_, err := io.WriteString(w, "\n]}\n")
			return err
		}
		if c, err = a.readPage(ctx, key, c.Page); err != nil {
			return err
		}
	}
}

const maxElementsPerRequest = 5000

// putElements stores the JSON collection in text under key. A large collection is not written atomically: the first
// request replaces the old value, and later requests append the remaining elements.
func (a *apiClient) putElements(ctx context.Context, key, text string, ttl time.Duration) (*collection, error) {
	c := new(collection)
	in := json.NewDecoder(strings.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode(c); err != nil {
		return nil, usageError{
			fmt.Errorf(`the value is not a collection in JSON: %w: expected, for example, {"type":"list","elements":[{"value":"a"}]}`, err),
		}
	}
	if c.Page != "" {
		return nil, usageError{errors.New("the value is a truncated collection: use get --raw to print all elements")}
	}
	method, path := http.MethodPut, elementsPath(key)
	if ttl > 0 {
		path += "?ttl=" + url.QueryEscape(ttl.String())
	}
	for rest := c.Elements; method == http.MethodPut || len(rest) > 0; method, path = http.MethodPost, elementsPath(key) {
		part := collection{Type: c.Type, Elements: rest[:min(len(rest), maxElementsPerRequest)]}
		rest = rest[len(part.Elements):]
		body, err := json.Marshal(part)
		if err != nil {
			return nil, err
		}
		if err := a.write(ctx, method, path, body); err != nil {
			return nil, err
		}
	}
	return c, nil
}
