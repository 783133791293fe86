package httpapi

import (
	"cmp"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"connectrpc.com/connect"
)

const (
	usageResource = "/v1/usage"

	defaultUsageTime      = 10 * time.Second
	usageProgressInterval = 250 * time.Millisecond
	defaultUsagePrefixes  = 20
	// MaxUsagePrefixes and MaxUsageDepth are the limits of the parameters limit and depth.
	MaxUsagePrefixes = 1000
	// MaxUsageDepth is the largest number of separators in a measured prefix.
	MaxUsageDepth = 16
	// maxUsageScans bounds the memory and CPU that a node spends on these requests.
	maxUsageScans = 4
)

var usageParameters = []string{"prefix", "separator", "depth", "limit", "within", databaseParameter}

// UsageJSON is a line of GET /v1/usage. Unless Scanned is 1, its numbers are estimates for the entire database.
type UsageJSON struct {
	// Scanned is the fraction of the database that has been measured.
	Scanned float64 `json:"scanned"`
	Keys    uint64  `json:"keys"`
	Bytes   uint64  `json:"bytes"`
	// Done marks the last line, which alone has the following fields.
	Done     bool              `json:"done,omitempty"`
	Prefixes []PrefixUsageJSON `json:"prefixes,omitempty"`
	// Omitted is set if there are more prefixes than those listed.
	Omitted bool `json:"omitted,omitempty"`
	// Truncated is set if there were too many prefixes to count them all. The numbers of a prefix may then be too low.
	Truncated bool `json:"truncated,omitempty"`
}

// PrefixUsageJSON describes the keys with one prefix. Keys without a further separator have the prefix of the request.
type PrefixUsageJSON struct {
	Prefix       *string `json:"prefix,omitempty"`
	PrefixBase64 []byte  `json:"prefixBase64,omitempty"`
	Keys         uint64  `json:"keys"`
	Bytes        uint64  `json:"bytes"`
}

// usageQuery holds the parameters of GET /v1/usage.
type usageQuery struct {
	database          uint32
	prefix, separator []byte
	depth, limit      int
	deadline          time.Time
}

func parseUsageQuery(database uint32, query url.Values) (*usageQuery, error) {
	q := &usageQuery{database: database, prefix: []byte(query.Get("prefix")), separator: []byte(cmp.Or(query.Get("separator"), ":"))}
	options, err := scanOptionsOf(query)
	if err != nil {
		return nil, err
	}
	if q.deadline = options.deadline; q.deadline.IsZero() {
		q.deadline = time.Now().Add(defaultUsageTime)
	}
	bad := checkKey(q.prefix)
	if bad == nil {
		q.depth, bad = countParameter(query, "depth", 1, MaxUsageDepth)
	}
	if bad == nil {
		q.limit, bad = countParameter(query, "limit", defaultUsagePrefixes, MaxUsagePrefixes)
	}
	if bad != nil {
		return nil, bad
	}
	return q, nil
}

// countParameter parses an optional parameter whose value is from 1 to limit.
func countParameter(query url.Values, name string, byDefault, limit int) (int, *connect.Error) {
	if !query.Has(name) {
		return byDefault, nil
	}
	n, err := strconv.Atoi(query.Get(name))
	if err != nil || n < 1 || n > limit {
		return 0, invalid("%s is %q: use a number from 1 to %d", name, query.Get(name), limit)
	}
	return n, nil
}

// usage streams the progress of a usageScan as lines of JSON, and then its result.
func (h *restHandler) usage(w http.ResponseWriter, r *http.Request) {
	q, qerr := parseUsageQuery(h.database, r.URL.Query())
	if qerr != nil {
		writeError(w, qerr)
		return
	}
	scan, err := h.service.newUsageScan(r.Context(), q)
	defer h.service.usageScans.Add(-1)
	if h.service.usageScans.Add(1) > maxUsageScans && err == nil {
		err = notExecuted("this node is already measuring memory usage for other clients: try again later, or use another node")
	}
	if err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("Content-Type", ndjsonType)
	if r.Method == http.MethodHead {
		return
	}
	disableProxyBuffering(w.Header())
	out, started, reported := newLineWriter(r.Context(), w), false, time.Now()
	// An estimate needs at least one page of every partition.
	for p := scan.slowest(); p != nil && (p.position == 0 || time.Now().Before(q.deadline)); p = scan.slowest() {
		err := scan.advance(p)
		select {
		case <-h.service.stopping:
			err = notExecuted("the node is shutting down: use another node")
		default:
		}
		switch {
		case err != nil && !started:
			writeError(w, err)
			return
		case err != nil:
			panic(http.ErrAbortHandler)
		case time.Since(reported) >= usageProgressInterval:
			started, reported = true, time.Now()
			// These fail only if the client has disconnected, which also ends the scan.
			_ = out.encode(scan.progress())
			_ = http.NewResponseController(w).Flush()
		}
	}
	_ = out.encode(scan.result()) // fails only if the client has disconnected
}
