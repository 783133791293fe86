package httpapi

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// watchLine is one line of a watch response.
type watchLine struct {
	Kind string `json:"kind,omitempty"`
	itemJSON
	ValueOmitted bool   `json:"valueOmitted,omitempty"`
	Partition    uint32 `json:"partition,omitempty"`
	Revision     uint64 `json:"revision,omitempty"`
	// Resume is the token for resuming the watch. It is set on the last line of each batch and on heartbeats.
	Resume string `json:"resume,omitempty"`
}

// watch streams changes, each as a line of JSON.
func (h *restHandler) watch(w http.ResponseWriter, r *http.Request) {
	req, err := watchRequest(r)
	if err != nil {
		writeError(w, err)
		return
	}
	req.Database = h.database
	disableProxyBuffering(w.Header())
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Type", ndjsonType)
		return // do not start an endless stream
	}
	out := newLineWriter(r.Context(), w)
	started := false
	watchErr := h.service.watch(r.Context(), req, func(m *kvv1.WatchResponse) error {
		if !started {
			started = true
			w.Header().Set("Content-Type", ndjsonType)
		}
		if err := writeChanges(out, m); err != nil {
			return err
		}
		return http.NewResponseController(w).Flush()
	})
	if !started {
		writeError(w, watchErr)
		return
	}
	_ = out.encode(errorOf(watchErr)) // the client may have disconnected
}

func watchRequest(r *http.Request) (*kvv1.WatchRequest, *connect.Error) {
	query, req := r.URL.Query(), &kvv1.WatchRequest{}
	switch {
	case query.Has("key") && query.Has("prefix"), query.Has("after") && query.Has("resume"):
		return nil, invalid("key and prefix are mutually exclusive, as are after and resume")
	case query.Has("key"):
		req.Target = &kvv1.WatchRequest_Key{Key: []byte(query.Get("key"))}
	case query.Has("prefix"):
		req.Target = &kvv1.WatchRequest_Prefix{Prefix: []byte(query.Get("prefix"))}
	}
	switch {
	case query.Has("after"):
		version, err := strconv.ParseUint(query.Get("after"), 10, 64)
		if err != nil {
			return nil, invalid("after is %q: use a version number", query.Get("after"))
		}
		req.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: version}
	case query.Has("resume"):
		token, err := base64.RawURLEncoding.DecodeString(query.Get("resume"))
		if err != nil {
			return nil, invalid("resume is %q: use the token from a line of the watch response", query.Get("resume"))
		}
		req.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token}
	}
	return req, nil
}

// writeChanges writes a line for each change, or one line for a heartbeat.
func writeChanges(out lineWriter, m *kvv1.WatchResponse) error {
	resume := base64.RawURLEncoding.EncodeToString(m.ResumeToken)
	if len(m.Events) == 0 {
		return out.encode(watchLine{Resume: resume})
	}
	for i, e := range m.Events {
		line := watchLine{
			Kind:         strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_")),
			ValueOmitted: e.ValueOmitted, Partition: e.Partition, Revision: e.Revision,
		}
		if e.Item != nil {
			line.itemJSON = newItemJSON(e.Item, false)
		}
		if i == len(m.Events)-1 {
			line.Resume = resume
		}
		var err error
		if e.Item != nil && HasValue(e.Item.Type) && e.Kind == kvv1.Event_KIND_PUT && !e.ValueOmitted {
			err = out.encodeWithValue(&line, &line.itemJSON, e.Item.Value)
		} else {
			err = out.encode(&line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
