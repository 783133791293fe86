package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const elementsPath = "/v1/elements"

// ElementJSON is the JSON form of an element. As with keys, data that is not valid UTF-8 goes in the base64 fields.
type ElementJSON struct {
	Name        *string `json:"name,omitempty"`
	NameBase64  []byte  `json:"nameBase64,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"valueBase64,omitempty"`
	Score       *score  `json:"score,omitempty"`
	Expires     string  `json:"expires,omitempty"` // hash fields only
	// Fields holds the fields of a stream entry, whose Name is its ID.
	Fields []ElementJSON `json:"fields,omitempty"`
}

// score is encoded as a JSON number, or as "inf" or "-inf".
type score float64

// MarshalJSON implements json.Marshaler.
func (s score) MarshalJSON() ([]byte, error) {
	if math.IsInf(float64(s), 0) {
		return strconv.AppendQuote(nil, strings.TrimPrefix(strings.ToLower(strconv.FormatFloat(float64(s), 'g', -1, 64)), "+")), nil
	}
	return json.Marshal(float64(s))
}

// UnmarshalJSON implements json.Unmarshaler.
func (s *score) UnmarshalJSON(b []byte) error {
	n, err := parseScore(strings.Trim(string(b), `"`))
	*s = score(n)
	return err
}

func parseScore(text string) (float64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(n) {
		return 0, fmt.Errorf("score is %q: use a number, inf or -inf", text)
	}
	return n, nil
}

// ElementsAsJSON converts elements of the given type to their JSON form.
func ElementsAsJSON(of kvv1.Type, elements []*kvv1.Element) []ElementJSON {
	t := valuetype.Of(store.Kind(of))
	if t == nil { // a type of a newer node
		return nil
	}
	out := make([]ElementJSON, len(elements))
	for i, e := range elements {
		l := &out[i]
		if t.Has(valuetype.NamePart) {
			l.Name, l.NameBase64 = textOrBase64(e.Name)
		}
		if t.Has(valuetype.ValuePart) {
			l.Value, l.ValueBase64 = textOrBase64(e.Value)
		}
		if t.Has(valuetype.ScorePart) {
			l.Score = new(score(e.Score))
		}
		if t.Has(valuetype.FieldsPart) {
			l.Fields = ElementsAsJSON(kvv1.Type_TYPE_HASH, e.Fields)
		}
		if e.ExpireTime != nil {
			l.Expires = e.ExpireTime.AsTime().Format(time.RFC3339Nano)
		}
	}
	return out
}

// message converts the element to its protobuf form.
func (j *ElementJSON) message() (*kvv1.Element, error) {
	e := &kvv1.Element{Name: j.NameBase64, Value: j.ValueBase64}
	if j.Name != nil && j.NameBase64 != nil || j.Value != nil && j.ValueBase64 != nil {
		return nil, errors.New("set either text or base64, not both")
	}
	if j.Name != nil {
		e.Name = []byte(*j.Name)
	}
	if j.Value != nil {
		e.Value = []byte(*j.Value)
	}
	if j.Score != nil {
		e.Score = float64(*j.Score)
	}
	if j.Expires != "" {
		at, err := time.Parse(time.RFC3339Nano, j.Expires)
		if err != nil {
			return nil, fmt.Errorf("expires is %q: use a timestamp such as 2030-01-31T12:00:00Z", j.Expires)
		}
		e.ExpireTime = timestamppb.New(at)
	}
	return e, nil
}

// elements serves the elements of a collection.
func (h *restHandler) elements(w http.ResponseWriter, r *http.Request, key []byte) {
	var serve func(*http.Request, []byte) (any, *connect.Error)
	var parameters []string
	query := r.URL.Query()
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		serve, parameters = h.getElements, []string{"name", "start", "limit", "page", "consistency"}
	case http.MethodPut:
		serve, parameters = h.putElements, []string{"ttl"}
	case http.MethodPost:
		serve, parameters = h.putElements, []string{"ttl", "before", "at"}
		if query.Has("add") || query.Has("score") {
			serve, parameters = h.addToElement, []string{"name", "add", "score"}
		}
	case http.MethodDelete:
		serve, parameters = h.deleteElements, []string{"name", "start", "count", "return"}
	default:
		methodNotAllowed(w, r, "GET, HEAD, PUT, POST, DELETE")
		return
	}
	if err := checkParameters(r, append(parameters, databaseParameter)...); err != nil {
		writeError(w, err)
		return
	}
	response, err := serve(r, key)
	if err != nil {
		writeError(w, err)
		return
	}
	if v, ok := response.(interface{ version() uint64 }); ok && v.version() != 0 {
		setVersion(w, v.version())
	}
	writeJSON(w, http.StatusOK, response)
}

func (j itemJSON) version() uint64        { return j.Version }
func (c changedElements) version() uint64 { return c.Version }

func (h *restHandler) getElements(r *http.Request, key []byte) (any, *connect.Error) {
	query, req := r.URL.Query(), &kvv1.GetElementsRequest{Database: h.database, Key: key}
	for _, name := range query["name"] {
		req.Names = append(req.Names, []byte(name))
	}
	var err *connect.Error
	if req.Consistency, err = consistencyOf(r); err != nil {
		return nil, err
	}
	limit := int64(0)
	if err := parseIntParameters(query, map[string]*int64{"start": &req.Start, "limit": &limit}); err != nil {
		return nil, err
	}
	if limit < 0 || limit > math.MaxUint32 {
		return nil, invalid("limit is %d: use a positive number, or 0 for the default page size", limit)
	}
	req.Limit = uint32(limit)
	if v := query.Get("page"); v != "" {
		token, derr := base64.RawURLEncoding.DecodeString(v)
		if derr != nil {
			return nil, invalid("page is %q: use the token from the previous response", v)
		}
		req.PageToken = token
	}
	found, err := h.service.getElements(r.Context(), req)
	if err != nil {
		return nil, err
	}
	response := newItemJSON(&kvv1.KeyValue{
		Key: key, Version: found.Version, ExpireTime: found.ExpireTime, Type: found.Type, Elements: found.Elements,
	}, true)
	response.Length, response.Page = found.Length, base64.RawURLEncoding.EncodeToString(found.PageToken)
	return response, nil
}

// parseIntParameters parses the named integer parameters, skipping those that are absent.
func parseIntParameters(query url.Values, numbers map[string]*int64) *connect.Error {
	for name, n := range numbers {
		if !query.Has(name) {
			continue
		}
		var err error
		if *n, err = strconv.ParseInt(query.Get(name), 10, 64); err != nil {
			return invalid("%s is %q: use a number", name, query.Get(name))
		}
	}
	return nil
}

// changedElements is the response to a change of elements.
type changedElements struct {
	Added    *uint64       `json:"added,omitempty"`
	Deleted  *uint64       `json:"deleted,omitempty"`
	Element  *ElementJSON  `json:"element,omitempty"` // the incremented element
	Elements []ElementJSON `json:"elements,omitempty"`
	Length   *uint64       `json:"length,omitempty"` // of the collection after the change
	Version  uint64        `json:"version,omitempty,string"`
	ETag     string        `json:"etag,omitempty"`
}

// putElements replaces the key's elements (PUT) or adds to them (POST).
func (h *restHandler) putElements(r *http.Request, key []byte) (any, *connect.Error) {
	req, err := elementsInBody(r)
	if err != nil {
		return nil, err
	}
	req.Database, req.Key, req.Replace = h.database, key, r.Method == http.MethodPut
	if req.IfVersion, req.IfAbsent, err = parseElementsCondition(r); err != nil {
		return nil, err
	}
	if req.IdempotencyKey, err = idempotencyKey(r.Header); err != nil {
		return nil, err
	}
	query, before, at := r.URL.Query(), int64(0), int64(0)
	if err := parseIntParameters(query, map[string]*int64{"before": &before, "at": &at}); err != nil {
		return nil, err
	}
	switch {
	case query.Has("before") && query.Has("at"):
		return nil, invalid("before and at are mutually exclusive")
	case query.Has("before"):
		req.Place = &kvv1.PutElementsRequest_Before{Before: before}
	case query.Has("at"):
		req.Place = &kvv1.PutElementsRequest_At{At: at}
	}
	if ttl := query.Get("ttl"); ttl != "" {
		d, err := parseTTL(ttl)
		if err != nil {
			return nil, err
		}
		req.Ttl = durationpb.New(d)
	}
	done, perr := h.service.PutElements(r.Context(), req)
	if perr != nil {
		return nil, asConnect(perr)
	}
	return changedElements{Added: &done.Added, Length: &done.Length, Version: done.Version, ETag: etag(done.Version)}, nil
}

// elementsInBody parses a body in the format of a getElements response or a list line.
func elementsInBody(r *http.Request) (*kvv1.PutElementsRequest, *connect.Error) {
	var body itemJSON
	in := json.NewDecoder(&countedJSON{Reader: http.MaxBytesReader(nil, r.Body, maxRequestBytes)})
	in.DisallowUnknownFields()
	err := in.Decode(&body)
	if err == nil && in.More() {
		err = errors.New("unexpected data after the JSON object")
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if errors.Is(err, errTooManyElements) {
		return nil, invalid("%v", err)
	}
	if err != nil {
		return nil, bodyError(err,
			invalid(`invalid request body: %v: expected JSON such as {"type":"hash","elements":[{"name":"colour","value":"red"}]}`, err))
	}
	if r.Method == http.MethodPut && (body.Continued || body.Page != "") {
		return nil, invalid("the body is one page of a larger collection: PUT the first page without its page field, and POST the others")
	}
	return putRequest(body.Type, body.Elements)
}

// putRequest converts the type and elements of a JSON body.
func putRequest(kind string, elements []ElementJSON) (*kvv1.PutElementsRequest, *connect.Error) {
	t := valuetype.ByJSONName(strings.ToLower(kind))
	if t == nil || !t.IsCollection() {
		return nil, invalid("type is %q: use hash, list, set or sorted_set", kind)
	}
	req := &kvv1.PutElementsRequest{Type: kvv1.Type(t.Kind), Elements: make([]*kvv1.Element, len(elements))}
	for i := range elements {
		var err error
		if req.Elements[i], err = elements[i].message(); err != nil {
			return nil, invalid("element %d: %v", i, err)
		}
	}
	return req, nil
}

// parseElementsCondition parses the condition of an element write, which may name at most one version.
func parseElementsCondition(r *http.Request) (version *uint64, absent bool, _ *connect.Error) {
	cond, err := parseCondition(r)
	if err == nil && cond.hasIfMatch && cond.singleVersion() == nil {
		err = invalid("If-Match is %q: element writes require exactly one version", strings.Join(r.Header.Values("If-Match"), ", "))
	}
	return cond.singleVersion(), cond.absent, err
}

func (h *restHandler) addToElement(r *http.Request, key []byte) (any, *connect.Error) {
	query, req := r.URL.Query(), &kvv1.IncrementElementRequest{Database: h.database, Key: key, Name: []byte(r.URL.Query().Get("name"))}
	cond, err := parseCondition(r)
	if err == nil && cond.isSet() {
		err = invalid("increments do not support If-Match or If-None-Match: read the element, then write it with the key's version " +
			"in If-Match")
	}
	if err == nil {
		req.IdempotencyKey, err = idempotencyKey(r.Header)
	}
	if err != nil {
		return nil, err
	}
	if !query.Has("name") || query.Has("add") == query.Has("score") {
		return nil, invalid("set name, and either add (for an integer in a hash) or score (for a sorted set member)")
	}
	if query.Has("add") {
		delta := int64(0)
		if err := parseIntParameters(query, map[string]*int64{"add": &delta}); err != nil {
			return nil, err
		}
		req.By = &kvv1.IncrementElementRequest_Delta{Delta: delta}
	} else {
		n, err := parseScore(query.Get("score"))
		if err != nil {
			return nil, invalid("%v", err)
		}
		req.By = &kvv1.IncrementElementRequest_Score{Score: n}
	}
	done, aerr := h.service.IncrementElement(r.Context(), req)
	if aerr != nil {
		return nil, asConnect(aerr)
	}
	of := kvv1.Type_TYPE_HASH
	if query.Has("score") {
		of = kvv1.Type_TYPE_SORTED_SET
	}
	return changedElements{
		Element: &ElementsAsJSON(of, []*kvv1.Element{done.Element})[0], Version: done.Version, ETag: etag(done.Version),
	}, nil
}

func (h *restHandler) deleteElements(r *http.Request, key []byte) (any, *connect.Error) {
	query, req := r.URL.Query(), &kvv1.DeleteElementsRequest{Database: h.database, Key: key}
	var err *connect.Error
	var absent bool
	if req.IfVersion, absent, err = parseElementsCondition(r); err == nil && absent {
		err = invalid("DELETE does not support If-None-Match: *")
	}
	if err == nil {
		req.IdempotencyKey, err = idempotencyKey(r.Header)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range query["name"] {
		req.Names = append(req.Names, []byte(name))
	}
	start, count := int64(0), int64(0)
	if err := parseIntParameters(query, map[string]*int64{"start": &start, "count": &count}); err != nil {
		return nil, err
	}
	if query.Has("start") {
		req.Start = &start
	}
	if count < 0 || count > math.MaxUint32 {
		return nil, invalid("count is %d: use the number of elements to delete", count)
	}
	req.Count = uint32(count)
	if v := query.Get("return"); v != "" {
		wanted, perr := strconv.ParseBool(v)
		if perr != nil {
			return nil, invalid("return is %q: use true or false", v)
		}
		req.ReturnElements = wanted
	}
	done, derr := h.service.DeleteElements(r.Context(), req)
	if derr != nil {
		return nil, asConnect(derr)
	}
	response := changedElements{
		Deleted: &done.Deleted, Elements: ElementsAsJSON(done.Type, done.Elements), Length: &done.Length, Version: done.Version,
	}
	if done.Version != 0 {
		response.ETag = etag(done.Version)
	}
	return response, nil
}

// asConnect converts err to a *connect.Error, treating other errors as internal.
func asConnect(err error) *connect.Error {
	e := new(connect.Error)
	if errors.As(err, &e) {
		return e
	}
	return connect.NewError(connect.CodeInternal, err)
}
