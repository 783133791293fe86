package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/protocol/searchapi"
	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// The paths of one index.
const (
	indexResource     = indexesResource + nameInPath
	searchResource    = indexResource + "/search"
	aggregateResource = indexResource + "/aggregate"
)

var queryParameters = []string{"consistency", "timeout", databaseParameter}

// restIndex serves a request for one index. Its methods send a response unless they return an error.
type restIndex struct {
	service     indexService
	name        string
	database    uint32
	consistency kvv1.Consistency
}

// onIndex returns the handler of a resource for a method of restIndex.
func onIndex(serve func(restIndex, http.ResponseWriter, *http.Request) error) func(*restHandler, http.ResponseWriter, *http.Request) {
	return func(h *restHandler, w http.ResponseWriter, r *http.Request) {
		consistency, err := consistencyOf(r)
		if err != nil {
			writeError(w, err)
			return
		}
		if text := r.URL.Query().Get("timeout"); text != "" {
			timeout, err := time.ParseDuration(text)
			if err != nil || timeout <= 0 || timeout > query.MaxTimeout {
				writeError(w, invalid("timeout is %q: use a duration such as 500ms or 2m, up to %v", text, query.MaxTimeout))
				return
			}
			ctx, cancel := context.WithTimeout(r.Context(), timeout)
			defer cancel()
			r = r.WithContext(ctx)
		}
		if err := serve(restIndex{indexService{h.service}, r.PathValue("name"), h.database, consistency}, w, r); err != nil {
			writeError(w, err)
		}
	}
}

func (x restIndex) create(w http.ResponseWriter, r *http.Request) error {
	request := &kvv1.CreateIndexRequest{Database: x.database, Index: x.name, Definition: &kvv1.IndexDefinition{}}
	if err := readMessage(w, r, request.Definition, `{"prefixes":["bike:"],"fields":[{"name":"price","type":"numeric"}]}`); err != nil {
		return err
	}
	response, err := x.service.CreateIndex(r.Context(), request)
	if err == nil {
		writeJSON(w, putStatus(response.Created), map[string]bool{"created": response.Created})
	}
	return err
}

// indexInfoJSON is a kvv1.GetIndexResponse whose counts are JSON numbers.
type indexInfoJSON struct {
	Index      string          `json:"index"`
	Definition json.RawMessage `json:"definition"`
	Keys       uint64          `json:"keys"`
	Bytes      uint64          `json:"bytes"`
	Failures   uint64          `json:"failures"`
	Failure    string          `json:"failure,omitempty"`
}

func (x restIndex) get(w http.ResponseWriter, r *http.Request) error {
	info, err := x.service.GetIndex(r.Context(), &kvv1.GetIndexRequest{Database: x.database, Index: x.name, Consistency: x.consistency})
	if err != nil {
		return err
	}
	definition, err := protojson.Marshal(info.Definition)
	if err == nil {
		writeVerbatimJSON(w, indexInfoJSON{info.Index, definition, info.Keys, info.Bytes, info.Failures, info.Failure})
	}
	return err
}

func (x restIndex) drop(w http.ResponseWriter, r *http.Request) error {
	keys := r.URL.Query().Get("keys")
	if keys != "" && keys != "keep" && keys != "delete" {
		return invalid("keys is %q: use keep or delete", keys)
	}
	response, err := x.service.DropIndex(r.Context(),
		&kvv1.DropIndexRequest{Database: x.database, Index: x.name, DeleteKeys: keys == "delete"})
	if err == nil {
		writeMessage(w, response, nil)
	}
	return err
}

// hitsJSON is a kvv1.SearchResponse whose keys are text, and whose values are JSON.
type hitsJSON struct {
	Total uint64    `json:"total"`
	Hits  []hitJSON `json:"hits"`
}

type hitJSON struct {
	Key       *string                     `json:"key,omitempty"`
	KeyBase64 []byte                      `json:"keyBase64,omitempty"`
	Score     *searchapi.Number           `json:"score,omitempty"`
	Distances map[string]searchapi.Number `json:"distances,omitempty"`
	Value     jsonText                    `json:"value,omitempty"`
}

// jsonText is like json.RawMessage for a string.
type jsonText string

// MarshalJSON implements json.Marshaler.
func (t jsonText) MarshalJSON() ([]byte, error) { return []byte(t), nil }

func (x restIndex) search(w http.ResponseWriter, r *http.Request) error {
	request := &kvv1.SearchRequest{Database: x.database, Index: x.name, Consistency: x.consistency, Search: &kvv1.Search{}}
	if err := readMessage(w, r, request.Search, `{"query":"@price:[0 1000]","limit":20}`); err != nil {
		return err
	}
	response, err := x.service.Search(r.Context(), request)
	if err != nil {
		return err
	}
	hits := make([]hitJSON, len(response.Hits))
	for i, hit := range response.Hits {
		hits[i] = hitJSON{Score: (*searchapi.Number)(hit.Score), Distances: map[string]searchapi.Number{}, Value: jsonText(hit.Json)}
		hits[i].Key, hits[i].KeyBase64 = textOrBase64(hit.Key)
		for name, distance := range hit.Distances {
			hits[i].Distances[name] = searchapi.Number(distance)
		}
	}
	writeVerbatimJSON(w, hitsJSON{response.Total, hits})
	return nil
}

func (x restIndex) aggregate(w http.ResponseWriter, r *http.Request) error {
	request := &kvv1.AggregateRequest{Database: x.database, Index: x.name, Consistency: x.consistency, Aggregation: &kvv1.Aggregation{}}
	if err := readMessage(w, r, request.Aggregation, `{"steps":[{"group":{"by":["kind"],"reduce":[{"function":"count"}]}}]}`); err != nil {
		return err
	}
	response, err := x.service.Aggregate(r.Context(), request)
	if err != nil {
		return err
	}
	rows := make([]jsonText, len(response.Rows))
	for i, row := range response.Rows {
		rows[i] = jsonText(row)
	}
	writeVerbatimJSON(w, map[string]any{"rows": rows})
	return nil
}

// readMessage parses a body into m. It rejects unknown fields, so that a typo cannot silently change a result.
func readMessage(w http.ResponseWriter, r *http.Request, m proto.Message, example string) error {
	body, unread := readBody(w, r, "the request", maxIndexRequestBytes)
	if unread != nil {
		return unread
	}
	if len(body) == 0 {
		return invalid("the request has no body: send JSON such as %s", example)
	}
	if err := new(jsonCounter).count(body); err != nil {
		return invalid("%v", err)
	}
	if err := protojson.Unmarshal(bytes.TrimPrefix(body, []byte("\uFEFF")), m); err != nil {
		return invalid("invalid request body: %.200v: expected JSON such as %s", err, example)
	}
	return nil
}

// writeVerbatimJSON sends a body without escaping HTML, which could make the documents in it six times as large.
func writeVerbatimJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	_ = out.Encode(body) // fails only if the client has disconnected
}
