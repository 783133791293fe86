package httpapi

import (
	"encoding/base64"
	"encoding/json"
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
	out := json.NewEncoder(w)
	out.SetEscapeHTML(false)
	started := false
	watchErr := h.service.watch(r.Context(), req, func(m *kvv1.WatchResponse) error {
		if !started {
			started = true
			w.Header().Set("Content-Type", ndjsonType)
		}
		changes := make([]watchLine, 0, len(m.Events)+1)
		for _, e := range m.Events {
			changes = append(changes, newWatchLine(e))
		}
		if len(changes) == 0 {
			changes = append(changes, watchLine{})
		}
		changes[len(changes)-1].Resume = base64.RawURLEncoding.EncodeToString(m.ResumeToken)
		for i := range changes {
			if err := out.Encode(&changes[i]); err != nil {
				return err
			}
		}
		return http.NewResponseController(w).Flush()
	})
	if !started {
		writeError(w, watchErr)
		return
	}
	_ = out.Encode(errorOf(watchErr)) // the client may have disconnected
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

func newWatchLine(e *kvv1.Event) watchLine {
	c := watchLine{
		Kind:         strings.ToLower(strings.TrimPrefix(e.Kind.String(), "KIND_")),
		ValueOmitted: e.ValueOmitted, Partition: e.Partition, Revision: e.Revision,
	}
	if e.Item != nil {
		c.itemJSON = newItemJSON(e.Item, e.Kind == kvv1.Event_KIND_PUT && !e.ValueOmitted)
	}
	return c
}
