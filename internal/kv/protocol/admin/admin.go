// Package admin implements the admin and backup RPCs that the operator, kvctl and other nodes send to a node, and their
// client. It reaches the node only through interfaces, so importing it does not pull in package node.
//
// The admin endpoints are on the peer port. Each method of cluster.Admin is one GET or POST with a JSON body, so a node
// can be queried with curl:
//
//	curl http://demo-0:7000/admin/status
//
// An error response has the JSON body {"error": text, "kind": name}. The client uses the kind to restore the cluster
// package's sentinel errors.
package admin

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// maxAdminRequestBytes limits an admin request. A map of 300 nodes and 1,024 partitions is much smaller.
const maxAdminRequestBytes = 8 << 20

// errorKinds lists the sentinel errors that are preserved across the wire.
var errorKinds = []struct {
	name   string
	err    error
	status int
}{
	{"conflict", cluster.ErrConflict, http.StatusConflict},
	{"notLeader", cluster.ErrNotLeader, http.StatusMisdirectedRequest},
	{"wrongCluster", cluster.ErrWrongCluster, http.StatusForbidden},
	{"notFound", cluster.ErrNotFound, http.StatusNotFound},
	{"invalid", cluster.ErrInvalid, http.StatusBadRequest},
}

// ErrorText returns the message of err without the text of the sentinel error that it wraps.
func ErrorText(err error) string {
	text := err.Error()
	for _, k := range errorKinds {
		text = strings.TrimSuffix(text, ": "+k.err.Error())
	}
	return text
}

type errorBody struct {
	Error string `json:"error"`
	Kind  string `json:"kind,omitempty"`
	// Problem is set if the error is a *cluster.BackupProblem.
	Problem *cluster.BackupProblem `json:"problem,omitempty"`
}

// NewHandler serves an Admin under /admin/, GET /admin/key?key=KEY if it is a
// cluster.KeyInspector too, GET /admin/hot-keys if it is a cluster.HotKeyInspector, GET /admin/state?partition=N if it is a
// cluster.StateInspector, GET /admin/map if it is a cluster.MapInspector, and /admin/users if it is a cluster.UserAdmin.
func NewHandler(a cluster.Admin) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /admin/status", func(w http.ResponseWriter, r *http.Request) {
		s, err := a.Status(r.Context())
		writeAdminResponse(w, s, err)
	})
	if inspector, ok := a.(cluster.KeyInspector); ok {
		mux.HandleFunc("GET /admin/key", func(w http.ResponseWriter, r *http.Request) {
			s, err := inspector.Key(r.Context(), []byte(r.URL.Query().Get("key")))
			writeAdminResponse(w, s, err)
		})
	}
	if inspector, ok := a.(cluster.HotKeyInspector); ok {
		mux.HandleFunc("GET /admin/hot-keys", func(w http.ResponseWriter, r *http.Request) {
			keys, err := inspector.HotKeys(r.Context())
			writeAdminResponse(w, keys, err)
		})
	}
	if inspector, ok := a.(cluster.StateInspector); ok {
		mux.HandleFunc("GET /admin/state", func(w http.ResponseWriter, r *http.Request) {
			partition, err := strconv.ParseUint(r.URL.Query().Get("partition"), 10, 32)
			if err != nil {
				writeAdminResponse(w, nil, fmt.Errorf("partition %q is not a number: %w", r.URL.Query().Get("partition"), cluster.ErrInvalid))
				return
			}
			s, err := inspector.PartitionState(r.Context(), uint32(partition))
			writeAdminResponse(w, s, err)
		})
	}
	if inspector, ok := a.(cluster.MapInspector); ok {
		mux.HandleFunc("GET /admin/map", func(w http.ResponseWriter, r *http.Request) {
			m, err := inspector.ClusterMap(r.Context())
			writeAdminResponse(w, m, err)
		})
	}
	if users, ok := a.(cluster.UserAdmin); ok {
		mux.HandleFunc("GET "+usersPath, func(w http.ResponseWriter, r *http.Request) {
			s, err := users.UsersStatus(r.Context())
			writeAdminResponse(w, s, err)
		})
		mux.HandleFunc("POST "+usersPath, queryHandler(users.ChangeUsers))
	}
	mux.HandleFunc("POST /admin/map", commandHandler(func(ctx context.Context, m cluster.Map) error { return a.PublishMap(ctx, &m) }))
	mux.HandleFunc("POST /admin/hint-addresses", commandHandler(a.HintAddresses))
	mux.HandleFunc("POST /admin/create-replica", commandHandler(a.CreateReplica))
	mux.HandleFunc("POST /admin/change-config", commandHandler(a.ChangeConfig))
	mux.HandleFunc("POST /admin/transfer-leader", commandHandler(a.TransferLeader))
	mux.HandleFunc("POST /admin/change-layout", commandHandler(a.ChangeLayout))
	mux.HandleFunc("POST /admin/split-partition", commandHandler(a.SplitPartition))
	mux.HandleFunc("POST /admin/remove-replica", commandHandler(a.RemoveReplica))
	mux.HandleFunc("POST /admin/force-sole-voter", commandHandler(a.ForceSoleVoter))
	mux.HandleFunc("POST /admin/drain", commandHandler(func(ctx context.Context, _ struct{}) error { return a.Drain(ctx) }))
	return mux
}

// usersPath is the endpoint for reading (GET) and changing (POST) the cluster's users.
const usersPath = "/admin/users"

// commandHandler adapts a method that returns only an error to an HTTP handler.
func commandHandler[T any](method func(context.Context, T) error) http.HandlerFunc {
	return queryHandler(func(ctx context.Context, req T) (struct{}, error) { return struct{}{}, method(ctx, req) })
}

// queryHandler adapts a method that returns a response to an HTTP handler.
func queryHandler[T, A any](method func(context.Context, T) (A, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := requestBody(w, r)
		if err != nil {
			writeAdminResponse(w, nil, err)
			return
		}
		var req T
		if err := json.NewDecoder(SkipBOM(body)).Decode(&req); err != nil {
			writeAdminResponse(w, nil, fmt.Errorf("the request body is not valid JSON for this call: %w: %w", err, cluster.ErrInvalid))
			return
		}
		a, err := method(r.Context(), req)
		writeAdminResponse(w, a, err)
	}
}

// SkipBOM strips the byte order mark that many Windows programs write before JSON. Parsers may ignore it (RFC 8259,
// section 8.1), but the ones used here do not.
func SkipBOM(r io.Reader) io.Reader {
	b := bufio.NewReader(r)
	if start, _ := b.Peek(3); string(start) == "\xef\xbb\xbf" {
		_, _ = b.Discard(3) // cannot fail after Peek
	}
	return b
}

func writeAdminResponse(w http.ResponseWriter, body any, err error) {
	status := http.StatusOK
	if err != nil {
		status = http.StatusInternalServerError
		e := errorBody{Error: err.Error()}
		if problem, ok := errors.AsType[*cluster.BackupProblem](err); ok {
			e.Problem = problem
		}
		for _, k := range errorKinds {
			if errors.Is(err, k.err) {
				e.Kind, status = k.name, k.status
				break
			}
		}
		body = e
	}
	w.Header().Set("Content-Type", "application/json")
	advertiseGzip(w.Header())
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}
