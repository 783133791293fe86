package localcluster

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// controlFile advertises the control port, through which other processes of the same user inspect and change a running
// Cluster:
//
//	GET  /status
//	POST /nodes               {"name": "n4", "zone": "", "port": 0, "address": ""}
//	POST /nodes/NAME/leave
//	POST /replication-factor  {"value": 2}
//	POST /goal                {"value": "FewestPartitions"}
//	POST /databases           {"value": "Whole"}
//	POST /key-groups          {"value": ["bull:*:"]}
//	POST /hold-format         {"value": true}
//	POST /follow              {"address": "http://127.0.0.1:7103"}
//	POST /recover             {"id": "5d41402abc4b2a76"}
//	POST /rebalance
//
// The port listens on loopback, and every request must carry a token that only the directory's owner can read. A Unix
// socket would need no token, but many directory paths exceed the length limit of a socket path.

const controlFile = "control.json"

// controlInfo is the content of control.json.
type controlInfo struct {
	PID     int    `json:"pid"`
	Address string `json:"address"`
	Token   string `json:"token"`
	Dir     string `json:"dir,omitempty"`   // the cluster's, as an absolute path
	Peers   *Peers `json:"peers,omitempty"` // the coordinator's credentials for the nodes
}

// setting is the body of a request that sets one value.
type setting[T any] struct {
	Value T `json:"value"`
}

type followAddress struct {
	Address string `json:"address"`
}

type confirmedRecovery struct {
	ID string `json:"id"`
}

type controlError struct {
	Error string `json:"error"`
}

// maxControlBody limits the size of a request body.
const maxControlBody = 64 << 10

// serveControl starts the control server and returns a function that stops it.
func (c *Cluster) serveControl() (stop func(), err error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("open the control port: %w", err)
	}
	info := controlInfo{PID: os.Getpid(), Address: listener.Addr().String(), Token: rand.Text(), Peers: c.options.Peers}
	info.Dir, _ = filepath.Abs(c.options.Dir)
	b, err := json.Marshal(info)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	path := filepath.Join(c.options.Dir, controlFile)
	if err := replaceFile(path, append(b, '\n'), 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	server := &http.Server{Handler: authenticated(info.Token, c.controlHandler()), ReadHeaderTimeout: 5 * time.Second}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			c.log.Error("the control port failed", "error", err)
		}
	}()
	return func() {
		server.Close()
		<-done
		if err := os.Remove(path); err != nil {
			c.log.Warn("cannot remove the control file", "error", err)
		}
	}, nil
}

func authenticated(token string, next http.Handler) http.Handler {
	want := []byte("Bearer " + token)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), want) != 1 {
			writeJSON(w, http.StatusUnauthorized, controlError{"the token does not match the one in " + controlFile})
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (c *Cluster) controlHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(w http.ResponseWriter, r *http.Request) {
		writeJSON(w, http.StatusOK, c.Status(r.Context()))
	})
	mux.HandleFunc("POST /nodes", changeHandler(func(_ *http.Request, n NewNode) error { return c.AddNode(n) }))
	mux.HandleFunc("POST /nodes/{name}/leave", changeHandler(func(r *http.Request, _ struct{}) error {
		return c.RemoveNode(r.PathValue("name"))
	}))
	mux.HandleFunc("POST /replication-factor", settingHandler(c.SetReplicationFactor))
	mux.HandleFunc("POST /goal", settingHandler(c.SetGoal))
	mux.HandleFunc("POST /databases", settingHandler(c.SetDatabases))
	mux.HandleFunc("POST /key-groups", settingHandler(c.SetKeyGroups))
	mux.HandleFunc("POST /hold-format", settingHandler(c.SetHoldFormat))
	mux.HandleFunc("POST /follow", changeHandler(func(_ *http.Request, f followAddress) error { return c.SetFollowAddress(f.Address) }))
	mux.HandleFunc("POST /recover", changeHandler(func(_ *http.Request, r confirmedRecovery) error { return c.ConfirmRecovery(r.ID) }))
	mux.HandleFunc("POST /rebalance", changeHandler(func(*http.Request, struct{}) error {
		c.Rebalance()
		return nil
	}))
	return mux
}

// changeHandler returns a handler that decodes a request body and applies or rejects the change.
func changeHandler[T any](apply func(*http.Request, T) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body T
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxControlBody)).Decode(&body); err != nil {
			writeJSON(w, http.StatusBadRequest, controlError{"invalid request body: " + err.Error()})
			return
		}
		if err := apply(r, body); err != nil {
			writeJSON(w, http.StatusConflict, controlError{err.Error()})
			return
		}
		writeJSON(w, http.StatusOK, struct{}{})
	}
}

func settingHandler[T any](set func(T) error) http.HandlerFunc {
	return changeHandler(func(_ *http.Request, s setting[T]) error { return set(s.Value) })
}

func writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value) // fails only if the client disconnected
}
