package rpc

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// lines is the type of answers that have one JSON object a line.
const lines = "application/x-ndjson"

// listed is a line of a list. A key or a value is text where it is valid UTF-8, and
// base64 otherwise.
type listed struct {
	Key         *string       `json:"key,omitempty"`
	KeyBase64   []byte        `json:"keyBase64,omitempty"`
	Type        string        `json:"type,omitempty"` // missing: a string
	Value       *string       `json:"value,omitempty"`
	ValueBase64 []byte        `json:"valueBase64,omitempty"`
	Length      uint64        `json:"length,omitempty"` // how many elements the key has
	Elements    []ElementJSON `json:"elements,omitempty"`
	Continued   bool          `json:"continued,omitempty"` // these are more elements of the key of the line before
	Version     uint64        `json:"version,omitempty"`
	ETag        string        `json:"etag,omitempty"` // the version as all answers have it, and as If-Match takes it
	Expires     string        `json:"expires,omitempty"`
	// Page, in the last line, says where another request can go on.
	Page string `json:"page,omitempty"`
}

// listedKey is a line of a list of keys.
type listedKey struct {
	listed
	Stream *StreamJSON `json:"stream,omitempty"`
}

var listParameters = []string{"prefix", "values", "limit", "page", "consistency", "match", "type", "within", databaseParameter}

// list streams keys, each as a line of JSON.
func (h *rest) list(w http.ResponseWriter, r *http.Request) {
	req, values, err := listRequest(r)
	if err != nil {
		writeError(w, err)
		return
	}
	options, err := scanOptionsOf(r.URL.Query())
	if err != nil {
		writeError(w, err)
		return
	}
	if len(req.Prefix) == 0 {
		req.Prefix = literalPrefix(options.pattern)
	}
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Type", lines)
		return // to look at all keys for an answer without them would be a waste
	}
	req.Database = h.database
	show := keysOnly
	if values {
		show = everything
	}
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	begun := false
	var page []byte
	scanErr := h.service.scan(r.Context(), req, show, options, func(items []*kvv1.KeyValue, token []byte) error {
		if !begun {
			begun = true
			w.Header().Set("Content-Type", lines)
		}
		page = token
		for _, item := range items {
			line := listedKey{listed: listedOf(item, values)}
			if values && item.Type == kvv1.Type_TYPE_STREAM && !item.Continued {
				if err := h.listStream(r.Context(), out, line, item.Key, req.Consistency); err != nil {
					return err
				}
			} else if err := out.Encode(line); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case scanErr != nil && !begun:
		writeError(w, scanErr)
	case scanErr != nil:
		panic(http.ErrAbortHandler) // a list that ends early must not look complete
	case len(page) > 0:
		_ = out.Encode(listed{Page: base64.RawURLEncoding.EncodeToString(page)}) // the client has gone
	}
}

func listRequest(r *http.Request) (req *kvv1.ScanRequest, values bool, err error) {
	query := r.URL.Query()
	req = &kvv1.ScanRequest{Prefix: []byte(query.Get("prefix"))}
	consistency, cerr := consistencyOf(r)
	if cerr != nil {
		return nil, false, cerr
	}
	req.Consistency = consistency
	if v := query.Get("values"); v != "" {
		if values, err = strconv.ParseBool(v); err != nil {
			return nil, false, invalid("values is %q: use true or false", v)
		}
	}
	if v := query.Get("limit"); v != "" {
		if req.Limit, err = strconv.ParseUint(v, 10, 64); err != nil {
			return nil, false, invalid("limit is %q: use a positive number, or 0 for no limit", v)
		}
	}
	if v := query.Get("page"); v != "" {
		if req.PageToken, err = base64.RawURLEncoding.DecodeString(v); err != nil {
			return nil, false, invalid("page is %q: use the token from the last line of the previous response", v)
		}
	}
	return req, values, nil
}

func listedOf(item *kvv1.KeyValue, value bool) listed {
	l := listed{Version: item.Version}
	if item.Version != 0 { // it is with the key of a deletion
		l.ETag = etag(item.Version)
	}
	l.Key, l.KeyBase64 = text(item.Key)
	switch {
	case item.Type != kvv1.Type_TYPE_STRING:
		l.Type, l.Elements, l.Continued = typeWord(item.Type), ElementsAsJSON(item.Type, item.Elements), item.Continued
	case value:
		l.Value, l.ValueBase64 = text(item.Value)
	}
	if item.ExpireTime != nil {
		l.Expires = item.ExpireTime.AsTime().Format(time.RFC3339Nano)
	}
	return l
}

// text returns b as text if it is.
func text(b []byte) (*string, []byte) {
	if utf8.Valid(b) {
		s := string(b)
		return &s, nil
	}
	return nil, b
}
