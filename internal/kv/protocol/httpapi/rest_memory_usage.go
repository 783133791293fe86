package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"connectrpc.com/connect"
)

const (
	memoryUsageResource = "/v1/memory-usage"
	maxMemoryUsageKeys  = 1000
)

type memoryUsageRequest struct {
	Keys [][]byte `json:"keysBase64"`
}

type memoryUsageResponse struct {
	// Bytes has one entry per key. It is nil for a key that does not exist or that the user may not read.
	Bytes []*int64 `json:"bytes"`
}

// memoryUsage serves MEMORY USAGE for many keys. It is a POST because the keys may not fit in a URL.
func (h *restHandler) memoryUsage(w http.ResponseWriter, r *http.Request) {
	var body memoryUsageRequest
	in := json.NewDecoder(&countedJSON{Reader: http.MaxBytesReader(nil, r.Body, maxRequestBytes)})
	in.DisallowUnknownFields()
	if err := in.Decode(&body); err != nil {
		writeError(w, bodyError(err, invalid(`invalid body: %v: send JSON such as {"keysBase64":["aw=="]}`, err)))
		return
	}
	if len(body.Keys) > maxMemoryUsageKeys {
		writeError(w, invalid("the request has %d keys: the limit is %d", len(body.Keys), maxMemoryUsageKeys))
		return
	}
	sizes, err := h.service.memoryUsage(r.Context(), h.database, body.Keys)
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, memoryUsageResponse{Bytes: sizes})
}

func (s *service) memoryUsage(ctx context.Context, database uint32, keys [][]byte) ([]*int64, *connect.Error) {
	user, err := s.currentUser(ctx)
	if err != nil {
		return nil, err
	}
	if denied := checkCommandAnyKey(user, database, "memory", "usage"); denied != nil {
		return nil, s.permissionError(ctx, denied)
	}
	stored := make([][]byte, len(keys))
	for i, key := range keys {
		if err := checkKey(key); err != nil {
			return nil, err
		}
		if stored[i], err = s.storageKey(database, key); err != nil {
			return nil, err
		}
	}
	return s.sizesOf(ctx, stored)
}
