package httpapi

import (
	"bufio"
	"encoding/base64"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// ndjsonType is the content type of responses with one JSON object per line.
const ndjsonType = "application/x-ndjson"

// listBufferBytes is how much of a listing is sent at a time. The server's own buffer would take a system call for every 4 KiB.
const listBufferBytes = 32 << 10

// itemJSON is the JSON form of a key and its value. Each is text if it is valid UTF-8, and base64 otherwise.
type itemJSON struct {
	Key         *string       `json:"key,omitempty"`
	KeyBase64   []byte        `json:"keyBase64,omitempty"`
	Type        string        `json:"type,omitempty"` // omitted for strings
	Value       *string       `json:"value,omitempty"`
	ValueBase64 []byte        `json:"valueBase64,omitempty"`
	Length      uint64        `json:"length,omitempty"` // total number of elements
	Elements    []ElementJSON `json:"elements,omitempty"`
	Continued   bool          `json:"continued,omitempty"` // more elements of the previous line's key
	Version     uint64        `json:"version,omitempty"`
	ETag        string        `json:"etag,omitempty"` // the version, formatted for If-Match
	Expires     string        `json:"expires,omitempty"`
	// Page, on the last line, is the token for the next page.
	Page string `json:"page,omitempty"`
}

// listLine is one line of a key listing.
type listLine struct {
	// Database is set in a listing with values, so that restoring it does not overwrite database 0.
	Database uint32 `json:"db,omitempty"`
	itemJSON
	Stream *StreamJSON `json:"stream,omitempty"`
}

var listParameters = []string{"prefix", "values", "limit", "page", "consistency", "match", "type", "within", databaseParameter}

// list streams keys, each as a line of JSON.
func (h *restHandler) list(w http.ResponseWriter, r *http.Request) {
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
		w.Header().Set("Content-Type", ndjsonType)
		return // there is no body, so skip the scan
	}
	req.Database = h.database
	mode, database := keysOnly, uint32(0)
	if values {
		mode, database = allValues, h.database
	}
	buffered := bufio.NewWriterSize(w, listBufferBytes)
	out := newLineWriter(r.Context(), buffered)
	started := false
	var page []byte
	scanErr := h.service.scan(r.Context(), req, mode, options, func(items []*kvv1.KeyValue, token []byte) error {
		if !started {
			started = true
			w.Header().Set("Content-Type", ndjsonType)
		}
		page = token
		for _, item := range items {
			var err error
			switch line := (listLine{Database: database, itemJSON: newItemJSON(item, false)}); {
			case values && HasValue(item.Type):
				err = out.encodeWithValue(&line, &line.itemJSON, item.Value)
			case values && item.Type == kvv1.Type_TYPE_STREAM && !item.Continued:
				err = h.listStream(r.Context(), out, line, item.Key, req.Consistency)
			default:
				err = out.encode(line)
			}
			if err != nil {
				return err
			}
		}
		return buffered.Flush()
	})
	switch {
	case scanErr != nil && !started:
		writeError(w, scanErr)
	case scanErr != nil:
		panic(http.ErrAbortHandler) // a list that ends early must not look complete
	case len(page) > 0:
		_ = encodeJSON(w, itemJSON{Page: base64.RawURLEncoding.EncodeToString(page)}) // fails only if the client has disconnected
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

func newItemJSON(item *kvv1.KeyValue, value bool) itemJSON {
	l := itemJSON{Version: item.Version}
	if item.Version != 0 { // a deleted key has no version
		l.ETag = etag(item.Version)
	}
	l.Key, l.KeyBase64 = textOrBase64(item.Key)
	switch {
	case item.Type != kvv1.Type_TYPE_STRING:
		l.Type, l.Elements, l.Continued = typeJSONName(item.Type), ElementsAsJSON(item.Type, item.Elements), item.Continued
	case value:
		l.Value, l.ValueBase64 = textOrBase64(item.Value)
	}
	if item.ExpireTime != nil {
		l.Expires = item.ExpireTime.AsTime().Format(time.RFC3339Nano)
	}
	return l
}

// HasValue reports whether the contents of a type are in KeyValue.Value, and not in its elements.
func HasValue(t kvv1.Type) bool {
	return t == kvv1.Type_TYPE_STRING || t == kvv1.Type_TYPE_JSON || t == kvv1.Type_TYPE_BLOOM
}

// textOrBase64 returns b as a string if it is valid UTF-8, and otherwise as bytes, which JSON encodes as base64.
func textOrBase64(b []byte) (*string, []byte) {
	if utf8.Valid(b) {
		s := string(b)
		return &s, nil
	}
	return nil, b
}
