package httpapi

import (
	"errors"
	"io"
	"net/http"
	"strconv"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

func (h *restHandler) put(w http.ResponseWriter, r *http.Request, key []byte) {
	cond, err := parseCondition(r)
	if err != nil {
		writeError(w, err)
		return
	}
	req := &kvv1.PutRequest{Database: h.database, Key: key, IfAbsent: cond.absent}
	if req.IdempotencyKey, err = cond.idempotencyKey(r.Header); err != nil {
		writeError(w, err)
		return
	}
	switch ttl := r.URL.Query().Get("ttl"); ttl {
	case "":
	case "keep":
		req.KeepTtl = true
	default:
		d, err := parseTTL(ttl)
		if err != nil {
			writeError(w, err)
			return
		}
		req.Ttl = durationpb.New(d)
	}
	if req.Value, err = readBody(w, r, "the value", MaxValueBytes); err != nil {
		writeError(w, err)
		return
	}
	var result *operations.OpResult
	err = h.writeConditionally(r.Context(), key, cond, func(version *uint64) (err *connect.Error) {
		req.IfVersion = version
		_, result, err = h.service.put(r.Context(), req)
		return err
	})
	if err != nil {
		writeError(w, err)
		return
	}
	sendWriteResult(w, putStatus(!result.Found), writeResult{Version: result.Version})
}

// readBody returns a body of up to limit bytes. what names it in errors.
func readBody(w http.ResponseWriter, r *http.Request, what string, limit int64) ([]byte, *connect.Error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
		return nil, invalid("%s has more than %d bytes", what, limit)
	}
	if err != nil {
		return nil, bodyError(err, invalid("read %s: %v", what, err))
	}
	return body, nil
}

func putStatus(isCreated bool) int {
	if isCreated {
		return http.StatusCreated
	}
	return http.StatusOK
}

// writeResult is the response to a write that gave the key a new version.
type writeResult struct {
	Value   *int64 `json:"value,omitempty,string"`
	Version uint64 `json:"version,string"`
	ETag    string `json:"etag"`
}

func sendWriteResult(w http.ResponseWriter, status int, result writeResult) {
	result.ETag = etag(result.Version)
	w.Header().Set("ETag", result.ETag)
	writeJSON(w, status, result)
}

func (h *restHandler) delete(w http.ResponseWriter, r *http.Request, key []byte) {
	cond, err := parseCondition(r)
	if err == nil && cond.absent {
		err = invalid("DELETE does not support If-None-Match: *")
	}
	if err != nil {
		writeError(w, err)
		return
	}
	req := &kvv1.DeleteRequest{Database: h.database, Key: key}
	if req.IdempotencyKey, err = cond.idempotencyKey(r.Header); err != nil {
		writeError(w, err)
		return
	}
	var response *kvv1.DeleteResponse
	rerr := h.writeConditionally(r.Context(), key, cond, func(version *uint64) (err *connect.Error) {
		req.IfVersion = version
		response, err = h.service.delete(r.Context(), req)
		return err
	})
	if rerr != nil {
		writeError(w, rerr)
		return
	}
	writeMessage(w, response, nil)
}

func (h *restHandler) add(w http.ResponseWriter, r *http.Request, key []byte) {
	delta, err := strconv.ParseInt(r.URL.Query().Get("add"), 10, 64)
	if err != nil {
		writeError(w, invalid("POST requires ?ttl=, or ?add= with a 64-bit integer (got %q)", r.URL.Query().Get("add")))
		return
	}
	cond, rerr := parseCondition(r)
	if rerr == nil && cond.isSet() {
		rerr = invalid("POST does not support If-Match or If-None-Match: read the key, then PUT the sum with its version in If-Match")
	}
	if rerr != nil {
		writeError(w, rerr)
		return
	}
	once, rerr := idempotencyKey(r.Header)
	if rerr != nil {
		writeError(w, rerr)
		return
	}
	response, err := h.service.Increment(r.Context(),
		&kvv1.IncrementRequest{Database: h.database, Key: key, Delta: &delta, IdempotencyKey: once})
	if err != nil {
		writeError(w, err)
		return
	}
	sendWriteResult(w, http.StatusOK, writeResult{Value: &response.Value, Version: response.Version})
}
