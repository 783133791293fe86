package origin

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const clusterID, primaryID = "0123456789abcdef", "fedcba9876543210"

// world runs the services of a cluster and its copies on one goroutine, in simulated time.
type world struct {
	t        *testing.T
	now      time.Duration
	location cluster.BackupLocation
	sites    []*site
	// isCutOff makes the backup location and the primary fail.
	isCutOff      bool
	isPrimaryDown bool
	// refuses, if not nil, selects the changes that the location refuses. exists is set if there is such an object.
	refuses func(name string, exists bool) bool
	writes  map[string]int // by name
}

// site is the original or a copy. Its first running node leads partition 0.
type site struct {
	w          *world
	settings   cluster.Settings
	isStandby  bool
	hasStandby bool
	nodes      []*testNode
}

type testNode struct {
	*Service // nil while it is stopped
	site     *site
	id       cluster.NodeID
	place    Place
	listed   string // its address in the map on its volume
	isDrill  bool
	file     []byte
	log      strings.Builder
	receive  func(cluster.NodeID, []byte)
}

// newWorld returns a cluster that has been running for a minute, with each node on a machine of its own.
func newWorld(t *testing.T, nodes int, configure ...func(*site)) (*world, *site) {
	t.Parallel()
	w := &world{t: t, location: cluster.BackupLocation{URL: "file://" + t.TempDir()}, writes: map[string]int{}}
	s := &site{w: w, settings: cluster.Settings{Backups: cluster.Backups{Location: w.location}}}
	for i := range nodes {
		host := fmt.Sprint("n", i+1)
		s.nodes = append(s.nodes, &testNode{site: s, id: cluster.NodeID(host), place: Place{
			Host: host, Interfaces: []string{fmt.Sprint("00:00:5e:00:53:0", i)}, Machine: host, Boot: host, Mounts: "host",
			Dir: "/data", Inode: "8:1", Address: host + ":7000",
		}})
	}
	for _, f := range configure {
		f(s)
	}
	w.sites = append(w.sites, s)
	s.start()
	w.run(time.Minute)
	s.requireActs()
	return w, s
}

func (w *world) Monotonic() int64                { return int64(w.now) }
func (w *world) WallMillis() int64               { return w.now.Milliseconds() }
func (w *world) Background(fn func())            { fn() }
func (w *world) AfterFunc(time.Duration, func()) { panic("unused") }
func (w *world) Sleep(time.Duration)             { panic("unused") }
func (w *world) Start(fn func())                 { fn() }
func (w *world) Block(time.Duration)             { panic("unused") }

func (w *world) run(d time.Duration) {
	for end := w.now + d; w.now < end; w.now += 250 * time.Millisecond {
		for _, s := range w.sites {
			for _, n := range s.running() {
				n.Tick(int64(w.now))
			}
		}
	}
}

func (w *world) open(l cluster.BackupLocation) (bucket.Bucket, error) {
	if w.isCutOff {
		return nil, os.ErrDeadlineExceeded
	}
	b, err := backup.OpenLocation(l, "")
	return store{b, w}, err
}

// immutable is a value for world.refuses.
func immutable(_ string, exists bool) bool { return exists }

// store is a bucket that obeys world.refuses.
type store struct {
	bucket.Bucket
	w *world
}

func (s store) admit(ctx context.Context, name string) error {
	r, err := s.Get(ctx, name)
	if err == nil {
		defer r.Close()
	}
	if s.w.refuses != nil && s.w.refuses(name, err == nil) {
		return fmt.Errorf("%s: %w", name, bucket.ErrAccessDenied)
	}
	return nil
}

func (s store) Put(ctx context.Context, name string, body io.Reader) error {
	if err := s.admit(ctx, name); err != nil {
		return err
	}
	s.w.writes[name]++
	return s.Bucket.Put(ctx, name, body)
}

func (s store) Create(ctx context.Context, name string, body []byte) error {
	if s.w.refuses != nil && s.w.refuses(name, false) {
		return fmt.Errorf("%s: %w", name, bucket.ErrAccessDenied)
	}
	s.w.writes[name]++
	return s.Bucket.Create(ctx, name, body)
}

func (s store) Delete(ctx context.Context, name string) error {
	if err := s.admit(ctx, name); err != nil {
		return err
	}
	return s.Bucket.Delete(ctx, name)
}

// objects returns the names of the cluster's objects in the location, without its ID.
func (w *world) objects() (names []string) {
	b, err := w.open(w.location)
	require.NoError(w.t, err)
	require.NoError(w.t, b.List(w.t.Context(), clusterID+"/", func(o bucket.Object) error {
		names = append(names, strings.TrimPrefix(o.Name, clusterID+"/"))
		return nil
	}))
	return names
}

// downgrade leaves the location as a release would that has only the given objects there.
func (w *world) downgrade(objects map[string]string) {
	require.NoError(w.t, os.RemoveAll(strings.TrimPrefix(w.location.URL, "file://")+"/"+clusterID))
	for name, content := range objects {
		w.put(clusterID+"/"+name, content)
	}
}

func (w *world) put(name, content string) {
	b, err := w.open(w.location)
	require.NoError(w.t, err)
	require.NoError(w.t, b.Put(w.t.Context(), name, strings.NewReader(content)))
}

// RoundTrip is a primary that hears from every running standby that does not hold back.
func (w *world) RoundTrip(*http.Request) (*http.Response, error) {
	reply := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"cluster":"` + primaryID + `"}`))}
	if w.isCutOff || w.isPrimaryDown {
		reply.StatusCode = http.StatusForbidden
	}
	for _, s := range w.sites {
		if s.isStandby && slices.ContainsFunc(s.running(), func(n *testNode) bool { return n.Hold() == nil }) {
			reply.Body = io.NopCloser(strings.NewReader(`{"standby":"` + clusterID + `"}`))
		}
	}
	return reply, nil
}

func (s *site) HasChecked() bool { return true }
func (s *site) IsStandby() bool  { return s.isStandby }
func (s *site) IsInvolved() bool { return s.settings.Follow.IsSet() || s.hasStandby }
func (s *site) Map() *cluster.Map {
	return &cluster.Map{ClusterID: clusterID, Settings: s.settings}
}

func (s *site) Status() *cluster.StandbyStatus {
	if s.isStandby {
		return &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, Peer: primaryID}
	}
	return &cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Peer: primaryID}
}

func (s *site) Leader(uint32) cluster.NodeID {
	if up := s.running(); len(up) > len(s.nodes)/2 {
		return up[0].id
	}
	return ""
}

func (s *site) running() []*testNode {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *testNode) bool { return n.Service == nil })
}

func (s *site) start() *site {
	for _, n := range s.nodes {
		n.start()
	}
	return s
}

func (s *site) stop() {
	for _, n := range s.nodes {
		n.Service = nil
	}
}

// copyTo returns a stopped copy of the volumes.
func (s *site) copyTo(move func(*Place)) *site {
	c := &site{w: s.w, settings: s.settings, isStandby: s.isStandby, hasStandby: s.hasStandby}
	for _, n := range s.nodes {
		c.nodes = append(c.nodes, &testNode{site: c, id: n.id, place: n.place, listed: n.listed, file: n.file})
	}
	s.w.sites = append(s.w.sites, c.moveTo(move))
	return c
}

func (s *site) moveTo(move func(*Place)) *site {
	for _, n := range s.nodes {
		move(&n.place)
	}
	return s
}

func otherMachines(p *Place) {
	p.Host += "+"
	p.Interfaces, p.Machine, p.Boot, p.Address = []string{p.Host}, p.Host, p.Host, p.Host+":7000"
}

func otherDirectory(p *Place) { p.Dir, p.Inode, p.Address = p.Dir+"+", p.Inode+"+", p.Address+"1" }

func (s *site) declare(d cluster.Declaration) {
	d.ClusterID = clusterID
	for _, n := range s.running() {
		_, err := n.Declare(s.w.t.Context(), d)
		require.NoError(s.w.t, err)
	}
}

// takeOver asks for a takeover, and lets enough time pass for it.
func (s *site) takeOver() *site {
	s.declare(cluster.Declaration{TakeOver: true})
	s.w.run(takeOverWait + 2*pollInterval)
	return s
}

func (s *site) requireActs() {
	s.w.t.Helper()
	for _, n := range s.running() {
		require.NoError(s.w.t, n.write(), n.id)
	}
}

// requireHolds checks that no node can change the location, and that the cluster says why.
func (s *site) requireHolds(reason cluster.BackupReason, text string) {
	s.w.t.Helper()
	var all []*cluster.OriginStatus
	for _, n := range s.running() {
		require.ErrorAs(s.w.t, n.write(), new(*cluster.BackupProblem), n.id)
		all = append(all, n.Status())
	}
	require.Equal(s.w.t, reason, cluster.Hold(all).Reason, cluster.Hold(all).Message)
	require.Contains(s.w.t, cluster.Hold(all).Message, text)
}

func (n *testNode) start() {
	w := n.site.w
	rt := service.NewRuntime(w)
	rt.ID, rt.Clock, rt.Time, rt.Logger = n.id, w, w, slog.New(slog.NewTextHandler(&n.log, nil))
	location := ""
	if n.listed != "" {
		location = n.site.settings.Backups.Location.URL
	}
	n.Service = New(Config{
		Runtime: rt, Router: n.site, Peers: n, Role: func() Role { return n.site }, Storage: n,
		Access: standby.Access{OpenBackups: w.open, OpenFollow: w.open, Transport: w},
		Place:  n.place, Drill: n.isDrill, ListedAddress: n.listed, ListedLocation: location,
	})
	n.listed = n.place.Address
}

func (n *testNode) write() error {
	w := n.site.w
	b, err := n.Guard(func(l cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(l, "") })(n.site.writesTo())
	require.NoError(w.t, err)
	return b.Delete(w.t.Context(), clusterID+"/backups/old/manifest.json")
}

func (s *site) writesTo() cluster.BackupLocation {
	if l := s.settings.Backups.Location; l.URL != "" {
		return l
	}
	return s.w.location
}

func (n *testNode) Load() ([]byte, error) {
	if n.file == nil {
		return nil, os.ErrNotExist
	}
	return n.file, nil
}

func (n *testNode) Save(content []byte) error { n.file = content; return nil }

func (n *testNode) HandleNotice(_ peer.Notice, h func(cluster.NodeID, []byte)) { n.receive = h }

func (n *testNode) Peers() (ids []cluster.NodeID) {
	for _, other := range n.site.nodes {
		if other != n {
			ids = append(ids, other.id)
		}
	}
	return ids
}

func (n *testNode) Notify(to cluster.NodeID, _ peer.Notice, body []byte) {
	for _, other := range n.site.running() {
		if other.id == to {
			other.receive(n.id, body)
		}
	}
}
