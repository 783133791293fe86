package httpapi

import (
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
)

const documentsPath = "/v1/documents"

// restDocuments serves the JSON documents of a database.
type restDocuments struct {
	service  documentService
	database uint32
}

func (h restDocuments) serve(w http.ResponseWriter, r *http.Request, key []byte) {
	var serve func(http.ResponseWriter, *http.Request, []byte) error
	parameters := []string{"path", databaseParameter}
	switch r.Method {
	case http.MethodGet, http.MethodHead:
		serve, parameters = h.get, append(parameters, "consistency")
	case http.MethodPut, http.MethodPatch:
		serve, parameters = h.put, append(parameters, "ttl")
	case http.MethodDelete:
		serve = h.delete
	default:
		methodNotAllowed(w, r, "GET, HEAD, PUT, PATCH, DELETE")
		return
	}
	err := checkParameters(r, parameters...)
	if query := r.URL.Query(); err == nil && query.Has("path") && (query.Get("path") == "" || len(query["path"]) > 1) {
		err = invalid("path is empty or repeated: send one path, or none for the whole document")
	}
	if err == nil {
		err = serve(w, r, key)
	}
	if err != nil {
		writeError(w, err)
	}
}

func (h restDocuments) get(w http.ResponseWriter, r *http.Request, key []byte) error {
	consistency, err := consistencyOf(r)
	if err != nil {
		return err
	}
	item, err := h.service.get(r.Context(),
		&kvv1.GetDocumentRequest{Database: h.database, Key: key, Path: r.URL.Query().Get("path"), Consistency: consistency})
	if err != nil {
		return err
	}
	sendValue(w, r, item)
	return nil
}

func (h restDocuments) put(w http.ResponseWriter, r *http.Request, key []byte) error {
	action := documents.Set
	if r.Method == http.MethodPatch {
		action = documents.Merge
	}
	if strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/json-patch") { // it would replace the document
		return invalid("JSON Patch (RFC 6902) is not supported: send a merge patch (RFC 7396), or PUT a value with ?path=")
	}
	op, once, err := parseDocumentOp(r, action, key)
	if err == nil { // before reading the body
		_, err = h.service.authorizedKey(r.Context(), h.database, key, documentCommands[action])
	}
	if err == nil {
		op.JSON, err = readBody(w, r, "the value", MaxValueBytes)
	}
	if err != nil {
		return err
	}
	result, err := h.service.write(r.Context(), h.database, op, once)
	if err != nil {
		return err
	}
	sendWriteResult(w, putStatus(!result.Found), writeResult{Version: result.Version})
	return nil
}

func (h restDocuments) delete(w http.ResponseWriter, r *http.Request, key []byte) error {
	op, once, malformed := parseDocumentOp(r, documents.Delete, key)
	if malformed != nil {
		return malformed
	}
	response, err := h.service.delete(r.Context(), h.database, op, once)
	if err != nil {
		return err
	}
	if response.Version != 0 {
		setVersion(w, response.Version)
	}
	writeMessage(w, response, nil)
	return nil
}

// parseDocumentOp returns the operation and the idempotency key that the URL and the headers of a write describe.
func parseDocumentOp(r *http.Request, a documents.Action, key []byte) (op documents.Op, once string, _ *connect.Error) {
	op = documents.Op{Action: a, Key: key, Path: pathOrRoot(r.URL.Query().Get("path"))}
	cond, err := parseCondition(r)
	op.IfAbsent, op.IfPresent = cond.absent, cond.present
	switch version := cond.singleVersion(); {
	case err != nil:
		return op, "", err
	case version != nil:
		op.HasVersion, op.IfVersion = true, *version
	case cond.hasIfMatch && !cond.present:
		return op, "", invalid("for a document, If-Match must be * or one version from the ETag header")
	case cond.absent && a == documents.Delete:
		return op, "", invalid("DELETE does not support If-None-Match: *")
	}
	if text := r.URL.Query().Get("ttl"); text != "" && text != "keep" {
		ttl, err := parseTTL(text)
		if err == nil {
			op.TTL, err = ttlMillis(durationpb.New(ttl))
		}
		if err != nil {
			return op, "", err
		}
	}
	once, err = idempotencyKey(r.Header)
	return op, once, err
}
