package standby_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket/buckettest"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry/retrytest"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/measure"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// injector puts a fault into the first request of each kind in each stage of a test. Clusters poll, so their requests have no fixed order.
type injector struct {
	t          *testing.T
	fault      retrytest.Fault
	inFailover retrytest.Fault // replaces fault in that stage, if set
	always     bool            // every request has the fault

	mu   sync.Mutex
	seen map[string]bool // nil while there are no faults
}

// variable matches the IDs, times and numbers in a request.
var variable = regexp.MustCompile(`[A-Za-z0-9-]*[0-9][A-Za-z0-9-]*|[A-Za-z]{12,}`)

// serve returns the address of a faulty server.
func (in *injector) serve(server http.Handler) string {
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind := r.Host + r.Method + variable.ReplaceAllString(r.URL.Path+"?"+r.URL.Query().Get("prefix"), "*")
		in.mu.Lock()
		fault, isFaulty := in.fault, in.seen != nil && (in.always || !in.seen[kind])
		if isFaulty {
			in.seen[kind] = true
		}
		in.mu.Unlock()
		if isFaulty {
			fault(w, r, server)
		} else {
			server.ServeHTTP(w, r)
		}
	}))
	in.t.Cleanup(func() { front.CloseClientConnections(); front.Close() })
	return front.URL
}

// stage runs a part of the test, in which each fault may cost a few seconds.
func (in *injector) stage(name string, run func()) {
	start := time.Now()
	in.mu.Lock()
	if in.seen = map[string]bool{}; name == "failover" && in.inFailover != nil {
		in.fault = in.inFailover
	}
	in.mu.Unlock()
	run()
	in.mu.Lock()
	faults := len(in.seen)
	in.seen = nil
	in.mu.Unlock()
	in.t.Logf("%s: %d faults in %s", name, faults, time.Since(start).Round(time.Second))
	require.Positive(in.t, faults, name)
	if measure.Enabled() && !in.always {
		require.Less(in.t, time.Since(start), time.Duration(15+3*faults)*time.Second, name)
	}
}

// siteOn returns a cluster with its own way to a store.
func (in *injector) siteOn(store *buckettest.Server) (*site, cluster.BackupLocation) {
	location := cluster.BackupLocation{URL: store.Options.URL, Endpoint: in.serve(store), Region: "us-east-1"}
	open := func(l cluster.BackupLocation) (bucket.Bucket, error) {
		return backup.OpenLocation(l, store.Options.Credentials)
	}
	return newSite(in.t, 1, location, func(n *nodetest.Node) {
		n.Options.OpenBackups, n.Options.OpenRestore, n.Options.OpenFollow = open, open, open
		n.Options.Dir = in.t.TempDir() // a restore has temporary files
	}), location
}

// linkTo returns a faulty way to a cluster's HTTP port.
func (in *injector) linkTo(s *site) cluster.Follow {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.nodes[0].Options.HTTPAddress})
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	return cluster.Follow{Address: in.serve(proxy)}
}

func forEachFault(t *testing.T, test func(*testing.T, *injector)) {
	cases := map[string]*injector{"reset, then hang": {fault: retrytest.Reset, inFailover: retrytest.Hang}}
	if long.Enabled() {
		cases["always slow"] = &injector{fault: retrytest.Slow(1200 * time.Millisecond), always: true}
		for name, fault := range retrytest.Faults(2500 * time.Millisecond) {
			cases[name] = &injector{fault: fault}
		}
	}
	for name, in := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in.t = t
			test(t, in)
		})
	}
}

// promote is like act, but the first request must succeed.
func (s *site) promote(action cluster.StandbyAction, timeline uint64) {
	result, err := s.try(action, timeline)
	require.NoError(s.t, err)
	require.Empty(s.t, result.LogDamage)
}

// fallBehind holds a standby back until a failover has begun, while the primary executes a write and archives a point after it.
func (s *site) fallBehind(primary *site, write ...string) {
	resume := s.pauseAt("record standby")
	var watching sync.WaitGroup
	s.t.Cleanup(watching.Wait)
	watching.Go(func() {
		defer resume()
		for s.t.Context().Err() == nil && s.nodes[0].Node.Role().Status().Reason != cluster.StandbyPromoting {
			time.Sleep(10 * time.Millisecond)
		}
	})
	primary.write(write...)
	var points atomic.Int32
	primary.failWhile("point", func() bool { points.Add(1); return false })
	fixture.WaitFor(s.t, "a point after the write", func() bool { return points.Load() > 2 })
	require.NoError(s.t, primary.nodes[0].Node.ArchiveNow(s.t.Context()))
}

func TestFaultInAnyRequestToTheBucketLosesNothing(t *testing.T) {
	t.Parallel()
	forEachFault(t, func(t *testing.T, in *injector) {
		store := buckettest.New(t)
		east, _ := in.siteOn(store)
		west, location := in.siteOn(store)
		restored, source := in.siteOn(store)
		awaitRestorable := func() {
			now, b := cluster.MillisOf(time.Now()), store.Open(t)
			fixture.WaitFor(t, "a backup and its log", func() bool {
				time.Sleep(100 * time.Millisecond)
				backups, err := backup.List(t.Context(), b, east.id())
				return err == nil && len(backups) > 0 && backups[0].RestorableTo > now
			})
		}
		in.stage("backup", func() { east.createPrimary(2).write("INCR", "n"); awaitRestorable() })
		in.stage("archive", func() { east.write("INCR", "n"); awaitRestorable() })
		in.stage("restore", func() {
			found, err := restored.nodes[0].Server.Backups.FindBackup(t.Context(), cluster.RestoreRequest{Location: source})
			require.NoError(t, err)
			restored.spec.Restore, restored.spec.Settings.Backups = &found.Restore, cluster.Backups{}
			require.Equal(t, nodetest.Bulk("2"), restored.createPrimary(2).do("GET", "n"))
		})
		in.stage("standby", func() { west.createStandby(cluster.Follow{Location: location}).act(cluster.ActionWait, 0) })
		in.stage("switchover", func() {
			east.write("INCR", "n")
			west.promote(cluster.ActionSwitchover, 2)
			east.act(cluster.ActionWait, 0)
		})
		east.fallBehind(west, "INCR", "n")
		west.stop()
		in.stage("failover", func() { east.promote(cluster.ActionFailover, 3) })
		require.Equal(t, nodetest.Bulk("4"), east.do("GET", "n"))
	})
}

func TestFaultInAnyRequestToTheOtherClusterLosesNothing(t *testing.T) {
	t.Parallel()
	forEachFault(t, func(t *testing.T, in *injector) {
		east, west := newSite(t, 1, cluster.BackupLocation{}), newSite(t, 1, cluster.BackupLocation{})
		east.spec.Settings.Follow = in.linkTo(west)
		east.createPrimary(1)
		for i := range 100 { // so that half of the snapshot is more than a download reads at first
			east.write("SET", fmt.Sprint(i), strings.Repeat(rand.Text(), 100))
		}
		in.stage("standby", func() { west.createStandby(in.linkTo(east)).requireIdentical() })
		in.stage("switchover", func() {
			east.write("INCR", "n")
			west.promote(cluster.ActionSwitchover, 2)
			east.act(cluster.ActionWait, 0)
		})
		east.fallBehind(west, "INCR", "n")
		in.stage("failover", func() { east.promote(cluster.ActionFailover, 3) })
		require.Equal(t, nodetest.Bulk("2"), east.do("GET", "n"))
	})
}

func TestArchivingThatKeepsFailingShowsInTheStatus(t *testing.T) {
	t.Parallel()
	store, isFull, clock := buckettest.New(t), atomic.Bool{}, &skippingClock{start: time.Now()}
	store.Intercept = func(w http.ResponseWriter, r *http.Request) bool {
		fails := isFull.Load() && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/log/")
		if fails {
			w.WriteHeader(http.StatusInsufficientStorage)
			clock.offset.Add(int64(10 * time.Second))
		}
		return fails
	}
	east := newSite(t, 1, cluster.BackupLocation{URL: store.Options.URL}, func(n *nodetest.Node) {
		n.Options.Clock, n.Options.OpenBackups = clock, func(cluster.BackupLocation) (bucket.Bucket, error) { return bucket.Open(store.Options) }
	}).createPrimary(1)
	for _, want := range []bool{true, false} {
		isFull.Store(want)
		east.write("INCR", "n")
		fixture.WaitFor(t, fmt.Sprint("the problem to be reported: ", want), func() bool {
			s, err := east.nodes[0].Server.Backups.BackupsStatus(t.Context())
			return err == nil && want == (s.Problem != nil && strings.Contains(s.Problem.Message, "location is full"))
		})
	}
}
