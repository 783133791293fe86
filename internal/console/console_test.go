package console

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/doctor"
	"github.com/ringkv/ringkv/internal/ops/forecast"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// fakeNode is the local node, "a". It leads the only partition of the cluster in m.
type fakeNode struct {
	m        *cluster.Map
	notReady error
}

func (n *fakeNode) ID() cluster.NodeID { return "a" }

func (n *fakeNode) Status(context.Context) (*cluster.NodeStatus, error) {
	return nodeStatus("a", 1, "a", "b"), nil
}

func (n *fakeNode) Ready() (bool, string) {
	if n.notReady != nil {
		return false, n.notReady.Error()
	}
	return true, ""
}

func (n *fakeNode) Cluster() (*cluster.Map, cluster.NodeID) { return n.m, "" }

func (n *fakeNode) SlotHeat() cluster.SlotHeat { return cluster.SlotHeat{} }

func (n *fakeNode) HotKeys(context.Context) ([]cluster.HotKey, error) {
	return []cluster.HotKey{{Key: []byte("cart"), Reads: 5, Writes: 2}, {Key: []byte("stock"), Reads: 6}}, nil
}

func (n *fakeNode) UsersStatus(context.Context) (*cluster.UsersStatus, error) {
	return &cluster.UsersStatus{
		Mode: cluster.AccessRequired, Users: []cluster.UserStatus{{Name: "default", Enabled: true, Passwords: 1, Rules: "~* +@all"}},
	}, nil
}

// nodeStatus returns the status of a node with a replica of the only partition, which node "a" leads.
func nodeStatus(id cluster.NodeID, replica uint64, members ...cluster.NodeID) *cluster.NodeStatus {
	r := cluster.ReplicaStatus{
		Partition: 0, ID: replica, State: cluster.ReplicaRunning, Role: cluster.RoleFollower, Term: 1, Keys: 7, Config: cluster.Config{Index: 1},
	}
	for i, m := range members {
		r.Config.Voters = append(r.Config.Voters, cluster.Replica{ID: uint64(i + 1), Node: m})
		if id == "a" {
			r.Role = cluster.RoleLeader
			r.Progress = append(r.Progress, cluster.Progress{ID: uint64(i + 1), Active: true})
		}
	}
	return &cluster.NodeStatus{
		Node: id, Name: "n-" + string(id), ClusterID: "c", Revision: 1, Version: "v1", UsersRevision: 1, Replicas: []cluster.ReplicaStatus{r},
		HasLocalPeerPort: true,
	}
}

// fakePeer is a remote node. It responds unless down is set.
type fakePeer struct{ down error }

func (p *fakePeer) Close() {}

func (p *fakePeer) Report(_ context.Context, _ url.Values, into any) error {
	if p.down != nil {
		return p.down
	}
	*into.(*Report) = Report{
		Status: nodeStatus("b", 2, "a", "b"), HotKeys: []cluster.HotKey{{Key: []byte("stock"), Writes: 9}},
		Logins: []Login{{User: "default", Clients: 2, OldHosts: []string{"10.0.0.9"}}},
	}
	return nil
}

func newTestHandler(t *testing.T, h *fakeNode, n *fakePeer) http.Handler {
	t.Helper()
	teapot := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	c := New(Options{
		Node: h, Dial: func(string, *cluster.Member) Peer { return n }, Metrics: prometheus.NewRegistry(),
		Kind: func(string) string { return "" },
		Slow: func() []SlowCommand { return nil }, Logins: func() []Login { return nil },
		TransferStats: func() TransferStats { return TransferStats{} }, Session: teapot, API: teapot,
		Authorize: func(next http.Handler, _ ...string) http.Handler { return next },
		Allowed:   func(context.Context, ...string) bool { return true },
	})
	return c.Handler(teapot)
}

func twoNodeMap() *cluster.Map {
	return &cluster.Map{
		ClusterID: "c", Revision: 1, Epoch: 1, Partitions: 1, VirtualNodes: 16, ReplicationFactor: 2,
		Members: []cluster.Member{{ID: "a", Name: "n-a", State: cluster.MemberActive}, {ID: "b", Name: "n-b", State: cluster.MemberActive}},
	}
}

func get(h http.Handler, path, accept string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodGet, "http://localhost:8080"+path, nil), httptest.NewRecorder()
	r.Header.Set("Accept", accept)
	h.ServeHTTP(w, r)
	return w
}

func TestHandlerServesConsoleOnlyToBrowsers(t *testing.T) {
	h := newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{})
	for _, accept := range []string{"", "*/*", "application/json"} {
		require.Equal(t, http.StatusTeapot, get(h, "/", accept).Code, accept)
	}
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	require.Equal(t, http.StatusTeapot, get(h, "/v1/keys/a", browser).Code)
	page := get(h, "/", browser)
	require.Equal(t, http.StatusOK, page.Code)
	require.Contains(t, page.Header().Get("Content-Security-Policy"), "default-src 'none'")
	require.NotRegexp(t, `<style|<script>|style=|\son[a-z]+=`, page.Body.String(), "the CSP forbids inline scripts and styles")
	files := regexp.MustCompile(`(?:href|src)="(/console/[^"]+)"`).FindAllStringSubmatch(page.Body.String(), -1)
	require.NotEmpty(t, files)
	for _, file := range files {
		require.Equal(t, http.StatusOK, get(h, file[1], "*/*").Code, file[1])
	}
}

func TestStaticFilesUseNoExternalResources(t *testing.T) {
	require.NoError(t, fs.WalkDir(embedded, "static", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		b, err := embedded.ReadFile(name)
		text := strings.ReplaceAll(string(b), "http://www.w3.org/", "") // XML namespaces
		require.NotRegexp(t, `(?i)https?://[a-z]|innerHTML|document\.write`, text, name)
		return err
	}))
}

// firstOverview returns the first event of a watch.
func firstOverview(t *testing.T, h http.Handler) (o Overview) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // the first event is sent even if the request is canceled
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/console/api/watch", nil))
	data, ok := strings.CutPrefix(w.Body.String(), "data: ")
	require.True(t, ok, w.Body.String())
	require.NoError(t, json.Unmarshal([]byte(data), &o))
	return o
}

func TestHealthSummary(t *testing.T) {
	o := firstOverview(t, newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{}))
	require.Equal(t, "good", o.Severity)
	require.Equal(t, "All 2 nodes are up, and every partition has 2 replicas.", o.Summary)
	require.Equal(t, "n-a", o.Node)
	require.Equal(t, []int{0, 1}, o.Partitions[0].Replicas)

	o = firstOverview(t, newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{down: errors.New("connection refused")}))
	require.Equal(t, "bad", o.Severity)
	require.Equal(t, "Node n-b is down. All keys are still available.", o.Summary)
	require.Contains(t, o.Findings[0].Message, "n-b is down: connection refused")

	o = firstOverview(t, newTestHandler(t, &fakeNode{notReady: errors.New("waiting")}, nil))
	require.Equal(t, "busy", o.Severity)
	require.Equal(t, "This node is waiting to join a cluster.", o.Summary)
}

func TestHeadlineDoesNotCallAClusterWithoutWritesAvailable(t *testing.T) {
	o := targettest.Observe(3, 1, 3)
	targettest.SetDown(o, "n3")
	targettest.ElectLeaders(o)
	o.Nodes[0].Status.Disk = cluster.DiskStatus{Condition: cluster.DiskStalled, StalledMillis: 9000}
	o.Nodes[1].Status.Disk = o.Nodes[0].Status.Disk
	_, sentence := headline(o, o.Partitions(), doctor.Examine(o, "kvctl "))
	require.Equal(t, "Node n3 is down. Some or all writes fail.", sentence)
}

func TestProblemIsNoTransition(t *testing.T) {
	severity := func(o *target.Observation) string {
		got, _ := headline(o, o.Partitions(), doctor.Examine(o, "kvctl "))
		return got
	}
	o := targettest.Observe(3, 1, 3)
	leader := targettest.Replica(o, o.Partitions()[0].Leader.Name, 0)
	leader.LastIndex += 1000
	require.Equal(t, "busy", severity(o), "the followers are catching up")
	o.Nodes[0].Status.MemoryUsed = o.Nodes[0].Status.MemoryLimit
	require.Equal(t, "bad", severity(o), "and writes fail")
}

func TestOverviewOmitsUnchangedPartitions(t *testing.T) {
	before := []Partition{{ID: 0, To: 99, Replicas: []int{0}}, {ID: 1, From: 100, To: 199, Replicas: []int{1}}}
	o := &Overview{Partitions: before}
	require.Equal(t, before, o.omitUnchanged(nil))
	require.Equal(t, before, o.Partitions, "the first overview lists all partitions")
	moved := []Partition{before[0], {ID: 1, From: 100, To: 199, Replicas: []int{2}}}
	o = &Overview{Partitions: moved}
	require.Equal(t, moved, o.omitUnchanged(before))
	require.Nil(t, o.Partitions)
	require.Equal(t, map[int]Partition{1: moved[1]}, o.Changed)
	split := []Partition{before[0], {ID: 1, From: 100, To: 149, Replicas: []int{1}}, {ID: 2, From: 150, To: 199, Replicas: []int{1}}}
	o = &Overview{Partitions: split}
	o.omitUnchanged(before)
	require.Equal(t, split, o.Partitions, "all partitions are listed after a split")
}

func TestHotKeysAndHeatMap(t *testing.T) {
	h := newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{})
	var hot struct{ Keys []cluster.HotKey }
	require.NoError(t, json.Unmarshal(get(h, "/console/api/hot-keys", "*/*").Body.Bytes(), &hot))
	require.Equal(t, []cluster.HotKey{{Key: []byte("stock"), Reads: 6, Writes: 9}, {Key: []byte("cart"), Reads: 5, Writes: 2}}, hot.Keys)

	counted := cluster.SlotHeat{}
	log := &heatLog{count: func() cluster.SlotHeat { return counted }}
	start := time.Unix(1000, 0)
	counted.Reads[7] = 5
	log.sample(start)
	require.Empty(t, log.after(0), "the first sample is only a baseline")
	counted.Reads[7], counted.Writes[255] = 8, 1
	log.sample(start.Add(heatInterval))
	column := log.after(0)[0]
	require.Equal(t, []any{int64(1000), uint64(3), uint64(1)}, []any{column.At, column.Reads[7], column.Writes[255]})
	require.Empty(t, log.after(1000))
	require.Equal(t, http.StatusBadRequest, get(h, "/console/api/heat", "*/*").Code)
	require.Equal(t, http.StatusOK, get(h, "/console/api/heat?since=0", "*/*").Code)
}

func TestUsersIncludeLogins(t *testing.T) {
	w := get(newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{}), "/console/api/users", "*/*")
	require.Equal(t, http.StatusOK, w.Code, w.Body.String())
	require.JSONEq(t,
		`{"revision": 0, "mode": "Required", "users": [{"name": "default", "enabled": true, "passwords": 1, "rules": "~* +@all"}],
		"logins": [{"user": "default", "clients": 2, "oldHosts": ["10.0.0.9"]}], "silent": [], "mayChange": true, "program": "kvctl "}`,
		w.Body.String())
}

func TestPlanListsCommands(t *testing.T) {
	h := newTestHandler(t, &fakeNode{m: twoNodeMap()}, &fakePeer{})
	w := get(h, "/console/api/plan?nodes=3&copies=3", "*/*")
	require.Equal(t, http.StatusOK, w.Code, w.Body.String())
	var p struct {
		NodesAfter int
		Commands   []string
		Partitions []partitionPlacement
		Seconds    float64
	}
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &p))
	require.Equal(t, 3, p.NodesAfter)
	require.Equal(t, []string{"kvctl addnode", "kvctl setreplica 3"}, p.Commands)
	require.Equal(t, []partitionPlacement{{To: 16383, Before: []int{0, 1}, After: []int{0, 1, 2}}}, p.Partitions)
	require.InDelta(t, moveOverhead.Seconds(), p.Seconds, 1e-9)
	require.Contains(t, get(h, "/console/api/plan?nodes=9&copies=2", "*/*").Body.String(), `["for i in $(seq 7); do kvctl addnode; done"]`)
	require.Equal(t, http.StatusBadRequest, get(h, "/console/api/plan?nodes=0&copies=3", "*/*").Code)
}

func TestEstimateDuration(t *testing.T) {
	const big = 10 << 30
	copied := TransferStats{}
	c := New(Options{
		Node: &fakeNode{m: twoNodeMap()}, Dial: func(string, *cluster.Member) Peer { return &fakePeer{} }, Metrics: prometheus.NewRegistry(),
		Kind:          func(string) string { return "" },
		TransferStats: func() TransferStats { return copied }, Authorize: func(next http.Handler, _ ...string) http.Handler { return next },
		Allowed: func(context.Context, ...string) bool { return true },
		Session: http.NotFoundHandler(), API: http.NotFoundHandler(),
	})
	o, f := c.collector.current(t.Context()).observation, &forecast.Forecast{Moves: 8, Bytes: big}
	seconds, plusData := c.estimateDuration(t.Context(), o, f)
	require.InDelta(t, 2, seconds, 1e-9)
	require.True(t, plusData)
	copied = TransferStats{Bytes: 1 << 30, Seconds: 10} // per move; four run concurrently
	seconds, plusData = c.estimateDuration(t.Context(), o, f)
	require.InDelta(t, 25, seconds, 1e-9)
	require.False(t, plusData)
	o.Record.Map.Settings.SnapshotBytesPerSecond = 64 << 20 // for each of two nodes
	seconds, _ = c.estimateDuration(t.Context(), o, f)
	require.InDelta(t, 80, seconds, 1e-9)
}

func TestHistorySample(t *testing.T) {
	r := prometheus.NewRegistry()
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ringkv_resp_command_seconds", Buckets: []float64{1e-6, 2e-6, 4e-6}},
		[]string{"command"})
	r.MustRegister(seconds)
	h := &history{metrics: r, kind: func(c string) string { return map[string]string{"get": "read", "set": "write"}[c] }}
	call := func(command string, times int, took float64) {
		for range times {
			seconds.WithLabelValues(command).Observe(took)
		}
	}
	call("get", 5, 1e-6)
	start := time.Unix(1000, 0)
	h.sample(start)
	require.Empty(t, h.since(0), "the first sample is only a baseline")
	call("get", 99, 1.5e-6)
	call("set", 1, 1)
	call("ping", 8, 1)
	h.sample(start.Add(slotDuration))
	require.Equal(t, []Slot{{At: 1000, Reads: 99, Writes: 1, Times: Histogram{0, 99, 0, 1}}}, h.since(0))
	require.InDelta(t, 0.002, h.since(0)[0].Times.quantile(0.99), 1e-9)

	calls := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "ringkv_api_call_seconds", Buckets: []float64{.0005, .001}},
		[]string{"protocol", "call"})
	r.MustRegister(calls)
	calls.WithLabelValues("grpc", "Put").Observe(.0004)
	require.Contains(t, h.commands(), CommandTimes{Name: "grpc Put", Calls: 1, Times: Histogram{0, 0, 0, 0, 0, 0, 0, 0, 0, 1}})
	for i := range maxSlots + 5 {
		h.sample(start.Add(time.Duration(i+2) * slotDuration))
	}
	require.Len(t, h.since(0), maxSlots)
	require.Len(t, h.since(h.since(0)[maxSlots-3].At), 2)
}
