package httpapi

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// restHandler serves the REST API:
//
//	GET    /v1/keys/{key}         returns the value; its version is the ETag
//	PUT    /v1/keys/{key}         sets the value; ?ttl=60s or ?ttl=keep
//	DELETE /v1/keys/{key}
//	POST   /v1/keys/{key}?add=1   increments an integer
//	POST   /v1/keys/{key}?ttl=60s sets the TTL of a key of any type; ?ttl=never removes it
//	GET    /v1/elements/{key}     returns a collection's elements as JSON; ?name= or ?start= ?limit=, ?page=
//	PUT    /v1/elements/{key}     replaces the elements; ?ttl=
//	POST   /v1/elements/{key}     adds elements; ?before= or ?at= in a list; ?name= with ?add= or ?score= increments
//	DELETE /v1/elements/{key}     ?name= or ?start= ?count=; ?return=true returns the deleted elements
//	GET    /v1/documents/{key}    returns a JSON document, or its values at ?path=
//	PUT    /v1/documents/{key}    sets them; ?ttl=
//	PATCH  /v1/documents/{key}    applies a merge patch to them; ?ttl=
//	DELETE /v1/documents/{key}    deletes them
//	GET    /v1/keys               lists keys as NDJSON; ?prefix= ?match= ?type= ?values=true ?limit= ?within= ?page=
//	GET    /v1/watch              streams changes as NDJSON; ?key= or ?prefix=, ?after= or ?resume=
//	POST   /v1/restore            writes many keys, each with its database and expiry time
//	GET    /v1/functions          lists the function libraries
//	GET    /v1/indexes            lists the definitions of search indexes
//	GET    /v1/indexes/{name}     describes an index
//	PUT    /v1/indexes/{name}     creates an index
//	DELETE /v1/indexes/{name}     ?keys=delete also deletes its keys
//	POST   /v1/indexes/{name}/... search or aggregate; ?timeout=
//	GET    /v1/past/{time}/...    point-in-time reads of keys, elements, functions and indexes, from backups
//	POST   /v1/memory-usage       returns the memory usage of many keys
//	GET    /v1/usage              measures memory by key prefix, as NDJSON; ?prefix= ?separator= ?depth= ?limit= ?within=
//	GET    /v1/size
//	GET    /v1/cluster
//	GET    /v1/users              lists the users
//	POST   /v1/users              creates or replaces several users at once
//	POST   /v1/users/{name}       creates or updates a user
//	DELETE /v1/users/{name}
//	GET    /v1/backups            lists the backups
//	POST   /v1/backups            starts a backup
//
// Requests for keys accept ?db= to select a database.
//
// If-Match and If-None-Match make a write conditional (see condition), and Idempotency-Key makes it safe to retry. The
// key is the rest of the path after /v1/keys/, percent-encoded as needed; slashes need no escaping. Because browsers
// and curl remove "." and ".." from paths, a key can also be given as /v1/keys/?key=.., and likewise under
// /v1/elements/ and /v1/documents/.
type restHandler struct {
	service  *service
	database uint32 // selected by the request
}

const (
	keysPath       = "/v1/keys"
	expireHeader   = "Ringkv-Expires"
	anyConsistency = "any"
)

// ServeHTTP routes requests itself, because http.ServeMux cleans paths and a key may contain "//".
func (h *restHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Values are user data, so browsers must not render them as pages, and caches must revalidate them.
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	path := r.URL.EscapedPath()
	if strings.HasPrefix(path, historyPath) {
		h.serveHistory(w, r)
		return
	}
	database, err := parseDatabase(r)
	if err != nil {
		writeError(w, err)
		return
	}
	h = &restHandler{service: h.service, database: database}
	for prefix, serve := range map[string]func(http.ResponseWriter, *http.Request, []byte){
		keysPath: h.key, elementsPath: h.elements, documentsPath: restDocuments{documentService{h.service}, database}.serve,
	} {
		escaped, ok := strings.CutPrefix(path, prefix+"/")
		if !ok || escaped == "" && !r.URL.Query().Has("key") {
			continue
		}
		key, err := url.PathUnescape(escaped)
		if err != nil {
			writeError(w, invalid("invalid key in the path: %v", err))
			return
		}
		if escaped == "" {
			key, r = keyInQuery(r)
		}
		serve(w, r, []byte(key))
		return
	}
	h.resource(w, r, path)
}

// keyInQuery returns the key of /v1/keys/?key=.. and the request without it.
func keyInQuery(r *http.Request) (key string, rest *http.Request) {
	var others []string
	for parameter := range strings.SplitSeq(r.URL.RawQuery, "&") {
		if name, _, _ := strings.Cut(parameter, "="); name != "key" {
			others = append(others, parameter)
		}
	}
	rest = r.Clone(r.Context())
	rest.URL.RawQuery = strings.Join(others, "&")
	return r.URL.Query().Get("key"), rest
}

// checkParameters rejects unknown query parameters, so that a typo cannot silently change a request's meaning.
func checkParameters(r *http.Request, known ...string) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return invalid("invalid query parameters: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		switch {
		case slices.Contains(known, name):
		case len(known) == 0:
			return invalid("%s takes no parameters on this path, but got %q", r.Method, name)
		default:
			return invalid("%s has no parameter %q on this path: use %s", r.Method, name, strings.Join(known, ", "))
		}
	}
	return nil
}

// key serves one key.
func (h *restHandler) key(w http.ResponseWriter, r *http.Request, key []byte) {
	var serve func(http.ResponseWriter, *http.Request, []byte)
	var parameters []string
	op := operations.Op{Key: key}
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		serve, parameters, op.Kind = h.get, []string{"consistency"}, operations.OpGet
	case http.MethodPut:
		serve, parameters, op.Kind = h.put, []string{"ttl"}, operations.OpPut
	case http.MethodDelete:
		serve, op.Kind = h.delete, operations.OpDelete
	case http.MethodPost:
		serve, parameters, op.Kind = h.add, []string{"add", "ttl"}, operations.OpIncrement
	default:
		methodNotAllowed(w, r, "GET, HEAD, PUT, DELETE, POST")
		return
	}
	if err := checkParameters(r, append(parameters, databaseParameter)...); err != nil {
		writeError(w, err)
		return
	}
	if r.Method == http.MethodPost && r.URL.Query().Has("ttl") {
		h.setExpiry(w, r, key)
		return
	}
	// Authorize before reading the body or evaluating conditions against the key.
	if err := h.service.authorizeIn(r.Context(), h.database, op); err != nil {
		writeError(w, err)
		return
	}
	serve(w, r, key)
}

func (h *restHandler) get(w http.ResponseWriter, r *http.Request, key []byte) {
	consistency, err := consistencyOf(r)
	if err != nil {
		writeError(w, err)
		return
	}
	response, rerr := h.service.Get(r.Context(), &kvv1.GetRequest{Database: h.database, Key: key, Consistency: consistency})
	if rerr != nil {
		writeError(w, rerr)
		return
	}
	sendValue(w, r, response.Item)
}

// sendValue responds with the value of a string or a document, subject to the request's conditions.
func sendValue(w http.ResponseWriter, r *http.Request, item *kvv1.KeyValue) {
	setVersion(w, item.Version)
	if item.ExpireTime != nil {
		w.Header().Set(expireHeader, item.ExpireTime.AsTime().Format(time.RFC3339Nano))
	}
	switch match, none := r.Header.Values("If-Match"), r.Header.Values("If-None-Match"); {
	case len(match) > 0 && !anyTag(match) && !slices.Contains(versions(match, strongComparison), item.Version):
		writeError(w, conditionNotMet(item.Version))
		return
	case anyTag(none) || slices.Contains(versions(none, weakComparison), item.Version):
		w.WriteHeader(http.StatusNotModified)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if item.Type == kvv1.Type_TYPE_BLOOM {
		w.Header().Set("Content-Type", "application/vnd.ringkv.bloom")
	}
	if item.Type == kvv1.Type_TYPE_JSON {
		w.Header().Set("Content-Type", "application/json")
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(item.Value)))
	_, _ = w.Write(item.Value) // fails only if the client has disconnected
}

// parseTTL parses a number of seconds or a duration with a unit.
func parseTTL(s string) (time.Duration, *connect.Error) {
	if seconds, err := strconv.ParseInt(s, 10, 33); err == nil {
		return time.Duration(seconds) * time.Second, nil
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0, invalid("ttl is %q: use seconds, a duration such as 1h30m or 250ms, or keep", s)
	}
	return d, nil
}

func consistencyOf(r *http.Request) (kvv1.Consistency, *connect.Error) {
	switch c := r.URL.Query().Get("consistency"); c {
	case "":
		return kvv1.Consistency_CONSISTENCY_UNSPECIFIED, nil
	case anyConsistency:
		return kvv1.Consistency_CONSISTENCY_ANY_REPLICA, nil
	default:
		return 0, invalid("consistency is %q: use %s, or omit it", c, anyConsistency)
	}
}

func setVersion(w http.ResponseWriter, version uint64) { w.Header().Set("ETag", etag(version)) }

// writeMessage writes m as JSON, or err if it is not nil.
func writeMessage(w http.ResponseWriter, m proto.Message, err error) {
	if err != nil {
		writeError(w, err)
		return
	}
	b, err := protojson.MarshalOptions{EmitDefaultValues: true}.Marshal(m)
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, json.RawMessage(b)) // compact it, since protojson randomizes whitespace
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// errorJSON is the body of an error.
type errorJSON struct {
	Code    string `json:"code"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message"`
	// CurrentVersion and ETag are set when a condition was not met. ETag is omitted if the key does not exist.
	CurrentVersion *uint64 `json:"currentVersion,omitempty"`
	ETag           string  `json:"etag,omitempty"`
	// Executed is as in kvv1.ErrorDetail.
	Executed bool `json:"executed,omitempty"`
}

// statuses maps error codes to the REST API's HTTP statuses, some of which differ from the Connect protocol's.
var statuses = map[connect.Code]int{
	connect.CodeInvalidArgument:    http.StatusBadRequest,
	connect.CodeUnauthenticated:    http.StatusUnauthorized,
	connect.CodePermissionDenied:   http.StatusForbidden,
	connect.CodeNotFound:           http.StatusNotFound,
	connect.CodeFailedPrecondition: http.StatusPreconditionFailed,
	connect.CodeOutOfRange:         http.StatusUnprocessableEntity,
	connect.CodeUnavailable:        http.StatusServiceUnavailable,
	connect.CodeAborted:            http.StatusConflict,
	connect.CodeResourceExhausted:  http.StatusInsufficientStorage,
	connect.CodeUnimplemented:      http.StatusNotFound,
	connect.CodeCanceled:           499, // nginx's "client closed request"
	connect.CodeDeadlineExceeded:   http.StatusGatewayTimeout,
}

func writeError(w http.ResponseWriter, err error) {
	status := http.StatusInternalServerError
	if e := new(connect.Error); errors.As(err, &e) {
		if s, ok := statuses[e.Code()]; ok {
			status = s
		}
		if detailOf(e).GetReason() == kvv1.Reason_REASON_KEY_REUSED {
			status = http.StatusUnprocessableEntity // as the Idempotency-Key draft specifies
		}
		if e.Code() == connect.CodeUnauthenticated {
			w.Header().Set("WWW-Authenticate", challenge)
		}
	}
	writeJSON(w, status, errorOf(err))
}

// errorOf converts err to its JSON form.
func errorOf(err error) errorJSON {
	e := new(connect.Error)
	if !errors.As(err, &e) {
		return errorJSON{Code: connect.CodeInternal.String(), Message: err.Error()}
	}
	body := errorJSON{Code: e.Code().String(), Message: e.Message()}
	if d := detailOf(e); d != nil {
		body.Reason = strings.TrimPrefix(d.Reason.String(), "REASON_")
		body.Executed = d.Executed
		if d.Reason == kvv1.Reason_REASON_CONDITION_NOT_MET {
			body.CurrentVersion = &d.CurrentVersion
			if d.CurrentVersion != 0 {
				body.ETag = etag(d.CurrentVersion)
			}
		}
	}
	return body
}

func methodNotAllowed(w http.ResponseWriter, r *http.Request, allowed string) {
	w.Header().Set("Allow", allowed)
	writeJSON(w, http.StatusMethodNotAllowed, errorJSON{
		Code: "unimplemented", Reason: "INVALID", Message: r.Method + " is not allowed on this path: use " + allowed,
	})
}
