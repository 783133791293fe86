// Package console is the web console on a node's HTTP port. It shows cluster health, keys, load, latency,
// users and backups.
//
// Every node serves it and collects data from its peers. The pages in static are plain HTML,
// CSS and JavaScript modules, embedded as they are.
package console

import (
	"context"
	"embed"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Node is the console's view of the local node.
type Node interface {
	ID() cluster.NodeID
	Status(ctx context.Context) (*cluster.NodeStatus, error)
	// Ready reports whether the node can serve requests, and if not, why.
	Ready() (ok bool, reason string)
	// Cluster returns the latest cluster map, or nil if there is none yet. The caller must not modify it.
	Cluster() (m *cluster.Map, manager cluster.NodeID)
	HotKeys(ctx context.Context) ([]cluster.HotKey, error)
	SlotHeat() cluster.SlotHeat
	UsersStatus(ctx context.Context) (*cluster.UsersStatus, error)
}

// Peer is a client for another node's Console.Report.
type Peer interface {
	Report(ctx context.Context, query url.Values, into any) error
	Close()
}

// Options configures a Console.
type Options struct {
	Node Node
	// Dial returns a client for another node. It does not connect yet.
	Dial func(clusterID string, m *cluster.Member) Peer
	// Metrics gathers the node's client request metrics. Kind classifies a command or API call as "read", "write" or
	// anything else.
	Metrics prometheus.Gatherer
	Kind    func(command string) string
	// Slow returns the slow log, newest first.
	Slow func() []SlowCommand
	// Logins returns the node's client connections by user.
	Logins        func() []Login
	TransferStats func() TransferStats
	// Backups returns the cluster's backup status.
	Backups func(ctx context.Context) (*cluster.BackupsStatus, error)
	// Namespace and Object identify the KVCluster for kubectl, as in target.Observation.
	Namespace, Object string
	// RESPPort is the node's port for Redis clients.
	RESPPort int

	// Session handles login, logout and queries for the current user. Authorize wraps next to admit only users who may
	// run the given Redis command, or any authenticated user if no command is given.
	Session   http.Handler
	Authorize func(next http.Handler, command ...string) http.Handler
	// Allowed reports whether the user of a request admitted by Authorize may run another command.
	Allowed func(ctx context.Context, command ...string) bool
	// API is the node's HTTP API.
	API http.Handler
}

// Console serves the console's pages and their API.
type Console struct {
	options   Options
	history   *history
	heatLog   *heatLog
	collector *collector
	routes    *http.ServeMux
	api       http.Handler
	done      chan struct{} // closed when Run returns, so that watches do not delay shutdown
}

//go:embed static
var embedded embed.FS

// Path is the URL prefix of everything except the main page, which is at /.
const Path = "/console/"

// New returns a Console. It records history only while Run is running.
func New(o Options) *Console {
	c := &Console{
		options: o, history: &history{metrics: o.Metrics, kind: o.Kind}, heatLog: &heatLog{count: o.Node.SlotHeat}, routes: http.NewServeMux(),
		done: make(chan struct{}),
	}
	c.collector = newCollector(c)
	static, err := fs.Sub(embedded, "static")
	if err != nil {
		panic(err) // the directory is embedded
	}
	files := http.FileServerFS(static)
	c.routes.Handle(Path, http.StripPrefix(Path, files))
	c.routes.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, static, "page.html") })
	c.routes.Handle(Path+"api/session", o.Session)
	c.api = o.Authorize(http.StripPrefix(Path+"api", o.API))
	for _, part := range []struct {
		name       string
		serve      http.HandlerFunc
		permission []string // the Redis command that exposes the same data
	}{
		{"watch", c.watch, []string{"info"}},
		{"size", c.size, []string{"info"}},
		{"plan", c.plan, []string{"info"}},
		{"commands", c.commands, []string{"info"}},
		{"heat", c.heat, []string{"info"}},
		{"hot-keys", c.hotKeys, []string{"slowlog", "get"}}, // exposes the key names of all users
		{"slow", c.slow, []string{"slowlog", "get"}},
		{"users", c.users, []string{"acl", "list"}},
		{"backups", c.backups, []string{"lastsave"}},
	} {
		c.routes.Handle("GET "+Path+"api/"+part.name, o.Authorize(part.serve, part.permission...))
	}
	return c
}

// Run records history until ctx is canceled. It must be called only once.
func (c *Console) Run(ctx context.Context) {
	defer close(c.done)
	go runAligned(ctx, heatInterval, c.heatLog.sample)
	runAligned(ctx, slotDuration, c.history.sample)
}

// contentSecurityPolicy allows only resources served by the node, and no inline scripts or styles.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// Handler serves the console to browsers and passes all other requests to next.
func (c *Console) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead
		page := r.URL.Path == "/" && reads && strings.Contains(r.Header.Get("Accept"), "text/html")
		if !page && !strings.HasPrefix(r.URL.Path, Path) {
			next.ServeHTTP(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache") // the pages change with the node's version
		if strings.HasPrefix(r.URL.Path, Path+"api/v1/") {
			c.api.ServeHTTP(w, r) // bypass the mux, which would clean "//" out of keys
			return
		}
		c.routes.ServeHTTP(w, r)
	})
}

// writeJSON writes body as a JSON response.
func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // fails only if the client disconnected
}

// hidesKeys reports whether a request's user lacks the permission to see hot keys.
func (c *Console) hidesKeys(r *http.Request) bool {
	return !c.options.Allowed(r.Context(), "slowlog", "get")
}

// watch streams the cluster's state as one server-sent event per second. The first event has the full history; later
// ones have only new history and changed partitions.
func (c *Console) watch(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	control := http.NewResponseController(w)
	since, partitions := int64(0), []Partition(nil)
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	// End the stream periodically, so that the browser reconnects, which keeps its session from becoming idle.
	end := time.After(maxWatchDuration)
	for {
		overview := c.collector.overview(r.Context(), since)
		if !c.options.Allowed(r.Context(), "info") { // the login or its permissions may have changed
			return
		}
		hideKeys := c.hidesKeys(r)
		if n := len(overview.History); n > 0 {
			since = overview.History[n-1].At
		}
		overview.Findings = slices.DeleteFunc(overview.Findings, func(f health.Finding) bool { return f.NamesKeys && hideKeys })
		partitions = overview.omitUnchanged(partitions)
		b, err := json.Marshal(overview)
		if err != nil {
			return // an Overview always encodes
		}
		if _, err := w.Write(append(append([]byte("data: "), b...), "\n\n"...)); err != nil || control.Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-end:
			return
		case <-c.done:
			return
		case <-tick.C:
		}
	}
}

const (
	pollInterval     = time.Second
	maxWatchDuration = time.Minute
)
