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
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Node is what the console needs of the node that it runs in.
type Node interface {
	ID() cluster.NodeID
	Status(ctx context.Context) (*cluster.NodeStatus, error)
	// Ready tells whether the node can serve, and if not, why.
	Ready() (ok bool, reason string)
	// Cluster returns the newest map, nil before there is one. It must not be changed.
	Cluster() (m *cluster.Map, keeper cluster.NodeID)
	HotKeys(ctx context.Context) ([]cluster.HotKey, error)
	SlotHeat() cluster.SlotHeat
	UsersStatus(ctx context.Context) (*cluster.UsersStatus, error)
}

// Peer is another node of the cluster, which answers what its Console.Report returns.
type Peer interface {
	Report(ctx context.Context, query url.Values, into any) error
	Close()
}

// Options make a Console.
type Options struct {
	Node Node
	// Dial returns another node. It does not connect yet.
	Dial func(clusterID string, m *cluster.Member) Peer
	// Metrics are those of the node's clients, and Kind says what a command or call of them does: "read", "write" or
	// anything else.
	Metrics prometheus.Gatherer
	Kind    func(command string) string
	// Slow returns the commands that took long, newest first.
	Slow func() []SlowCommand
	// Logins returns who is connected to the node.
	Logins func() []Login
	Copied func() Copied
	// Backups returns those of the cluster.
	Backups func(ctx context.Context) (*cluster.BackupsStatus, error)
	// Namespace and Object are where kubectl finds the KVCluster, as target.Observation has them.
	Namespace, Object string
	// RESPPort is where Redis clients reach the node.
	RESPPort int

	// Session says who somebody is, logs in and out. Guard lets through, as who they are, those who may run a Redis
	// command, or who are anybody if none is named.
	Session http.Handler
	Guard   func(next http.Handler, command ...string) http.Handler
	// May tells of a request that Guard let through whether its sender may run another command.
	May func(ctx context.Context, command ...string) bool
	// API is the node's HTTP API.
	API http.Handler
}

// Console serves the pages and what they ask for.
type Console struct {
	options Options
	history *history
	warmth  *heatLog
	look    *lookout
	routes  *http.ServeMux
	api     http.Handler
	ended   chan struct{} // closed when Run ends, so that nobody who watches holds up the node's end
}

//go:embed static
var embedded embed.FS

// Path is where everything is but the page itself, which is at /.
const Path = "/console/"

// New returns a Console that remembers what happened while Run runs.
func New(o Options) *Console {
	c := &Console{options: o, history: &history{metrics: o.Metrics, kind: o.Kind}, warmth: &heatLog{count: o.Node.SlotHeat}, routes: http.NewServeMux(), ended: make(chan struct{})}
	c.look = newLookout(c)
	static, err := fs.Sub(embedded, "static")
	if err != nil {
		panic(err) // the folder is embedded
	}
	files := http.FileServerFS(static)
	c.routes.Handle(Path, http.StripPrefix(Path, files))
	c.routes.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, static, "page.html") })
	c.routes.Handle(Path+"api/session", o.Session)
	c.api = o.Guard(http.StripPrefix(Path+"api", o.API))
	for _, part := range []struct {
		name  string
		serve http.HandlerFunc
		right []string // to the Redis command that tells the same
	}{
		{"watch", c.watch, []string{"info"}},
		{"size", c.size, []string{"info"}},
		{"plan", c.plan, []string{"info"}},
		{"commands", c.commands, []string{"info"}},
		{"heat", c.heat, []string{"info"}},
		{"hot-keys", c.hotKeys, []string{"slowlog", "get"}}, // names keys, whosever they are
		{"slow", c.slow, []string{"slowlog", "get"}},
		{"users", c.users, []string{"acl", "list"}},
		{"backups", c.backups, []string{"lastsave"}},
	} {
		c.routes.Handle("GET "+Path+"api/"+part.name, o.Guard(part.serve, part.right...))
	}
	return c
}

// Run keeps the history until ctx ends. It is called once.
func (c *Console) Run(ctx context.Context) {
	defer close(c.ended)
	go atEach(ctx, heatTime, c.warmth.sample)
	atEach(ctx, slotTime, c.history.sample)
}

// policy allows what the node itself serves, and no code or style within a page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

// Handler serves the console to browsers, and everything else with next.
func (c *Console) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead
		page := r.URL.Path == "/" && reads && strings.Contains(r.Header.Get("Accept"), "text/html")
		if !page && !strings.HasPrefix(r.URL.Path, Path) {
			next.ServeHTTP(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache") // another version of the node has other pages
		if strings.HasPrefix(r.URL.Path, Path+"api/v1/") {
			c.api.ServeHTTP(w, r) // the mux would clean paths, but a key may hold //
			return
		}
		c.routes.ServeHTTP(w, r)
	})
}

// send answers with JSON.
func send(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // the browser has gone
}

// watch sends the state of the cluster every second, as server-sent events. The first has the whole history, the
// others what is new of it and of the partitions.
func (c *Console) watch(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	control := http.NewResponseController(w)
	since, partitions := int64(0), []Partition(nil)
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	// A watch ends after a while and the browser begins another one, which asks for the rights again.
	end := time.After(watchTime)
	for {
		overview := c.look.overview(r.Context(), since)
		if n := len(overview.History); n > 0 {
			since = overview.History[n-1].At
		}
		partitions = overview.without(partitions)
		b, err := json.Marshal(overview)
		if err != nil {
			return // nothing in it can fail
		}
		if _, err := w.Write(append(append([]byte("data: "), b...), "\n\n"...)); err != nil || control.Flush() != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-end:
			return
		case <-c.ended:
			return
		case <-tick.C:
		}
	}
}

const (
	lookEvery = time.Second
	watchTime = time.Minute
)
