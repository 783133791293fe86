package tracking_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// fakeCluster is a single-partition cluster in which some clients write while others cache what they read. Requests
// have random delays.
type fakeCluster struct {
	mu          sync.Mutex
	context     *command.Context // this and the following fields are guarded by mu
	random      *rand.Rand
	changed     chan struct{} // closed by the next write
	unreachable bool          // polls for changes time out
	values      map[string]int
	acked       map[string][]ack

	split atomic.Bool // report two partitions
}

type ack struct {
	value int
	at    time.Time
}

func newFakeCluster(seed uint64) *fakeCluster {
	w := &fakeCluster{
		context: catalogtest.NewContext(), random: rand.New(rand.NewPCG(seed, 0)), changed: make(chan struct{}),
		values: map[string]int{}, acked: map[string][]ack{},
	}
	w.context.Store.Feed.KeepHistory(64 << 10)
	return w
}

// sleep sleeps for a random duration below limit.
func (f *fakeCluster) sleep(limit time.Duration) {
	f.mu.Lock()
	d := time.Duration(f.random.Int64N(int64(limit)))
	f.mu.Unlock()
	time.Sleep(d)
}

// chance returns false once in n calls on average.
func (f *fakeCluster) chance(n int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.random.IntN(n) > 0
}

func (f *fakeCluster) SlotMap() *ring.SlotMap {
	if f.split.Load() {
		return twoPartitionSlotMap
	}
	return onePartitionSlotMap
}

var onePartitionSlotMap, twoPartitionSlotMap = ring.NewSlotMap(1, ring.History{}), ring.NewSlotMap(2, ring.History{})

// unchanged returns the revisions of a read.
func unchanged(revision uint64) command.Revisions {
	return command.Revisions{Before: revision, Seen: revision, After: revision}
}

// Reached implements tracking.Source like a node whose replica lags or is missing.
func (f *fakeCluster) Reached(uint32) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.random.IntN(2) == 0 {
		return 0
	}
	return f.context.Store.Revision() - uint64(f.random.Int64N(int64(min(f.context.Store.Revision(), 5))+1))
}

// Submit implements tracking.Source for the tracker's own requests.
func (f *fakeCluster) Submit(calls []*command.Call) {
	for _, c := range calls {
		go func() {
			f.sleep(3 * time.Millisecond)
			f.answer(c)
			f.sleep(20 * time.Millisecond)
			c.Finish()
		}()
	}
}

func (f *fakeCluster) answer(c *command.Call) {
	if c.Spec.Wait == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		c.Run(f.context)
		c.Observer.Executed(0, unchanged(f.context.Store.Revision()))
		return
	}
	for end := time.Now().Add(c.Spec.Wait(c.Args)); ; {
		f.mu.Lock()
		changed := f.changed
		if f.unreachable {
			f.mu.Unlock()
			time.Sleep(time.Until(c.Deadline))
			c.Out.Error(command.ClusterDown + " no leader")
			return
		}
		c.Run(f.context)
		f.mu.Unlock()
		if !time.Now().Before(end) {
			return
		}
		if _, waits := c.Spec.LongPoll.Continue(c); !waits {
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Until(end)):
		}
	}
}

func (f *fakeCluster) write(t *testing.T, key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.values[key]++
	f.context.Store.Feed.BeginChanges()
	catalogtest.Run(t, f.context, "SET", key, fmt.Sprint(f.values[key]))
	f.acked[key] = append(f.acked[key], ack{f.values[key], time.Now()})
	close(f.changed)
	f.changed = make(chan struct{})
}

// cache is a client-side cache that obeys invalidations.
type cache struct {
	world  *fakeCluster
	client *tracking.Client

	mu            sync.Mutex
	values        map[string]int // guarded by mu
	invalidations int            // guarded by mu
}

func (c *cache) invalidate(keys []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.invalidations++
	if keys == nil {
		clear(c.values)
	}
	for _, key := range keys {
		delete(c.values, key)
	}
}

// invalidated returns the number of invalidations so far.
func (c *cache) invalidated() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.invalidations
}

func (c *cache) cached() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.values)
}

func (c *cache) store(key string, value int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values[key] = value
}

// read reads a key, unless it is cached.
func (c *cache) read(key string) {
	c.mu.Lock()
	_, cached := c.values[key]
	c.mu.Unlock()
	if cached {
		return
	}
	call := c.client.Begin([][]byte{[]byte(key)}, false)
	w := c.world
	w.sleep(30 * time.Millisecond)
	w.mu.Lock()
	value, revision := w.values[key], w.context.Store.Revision()
	knows := w.random.IntN(4) > 0 // older versions do not report the revision
	w.mu.Unlock()
	if knows {
		call.Executed(0, unchanged(revision))
	}
	w.sleep(30 * time.Millisecond)
	c.store(key, value)
	call.End(false)
}

// staleValue describes a cached value that has been stale for longer than the bound, or returns "".
func (c *cache) staleValue() string {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, value := range c.values {
		for _, a := range c.world.acked[key] {
			if a.value > value && time.Since(a.at) > tracking.Bound {
				return fmt.Sprintf("%s is %d, %d was written %v ago", key, value, a.value, time.Since(a.at))
			}
		}
	}
	return ""
}

func TestStalenessIsBounded(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runRandomizedCaching(t, seed) })
		})
	}
}

func runRandomizedCaching(t *testing.T, seed uint64) {
	w := newFakeCluster(seed)
	tracker := tracking.New(w)
	if seed%3 == 0 {
		tracker.SetMaxKeys(4)
	}
	key := func() string {
		w.mu.Lock()
		defer w.mu.Unlock()
		return fmt.Sprint("key", w.random.IntN(8))
	}
	end := time.Now().Add(time.Minute)
	var all sync.WaitGroup
	repeat := func(pause time.Duration, do func()) {
		all.Go(func() {
			for time.Now().Before(end) {
				do()
				w.sleep(pause)
			}
		})
	}
	var caches []*cache
	for i := range 4 {
		c := &cache{world: w, values: map[string]int{}}
		o := tracking.Options{Invalidate: c.invalidate}
		c.client = tracker.Add(o)
		if i == 0 {
			c.client.Listen([]string{"key"})
		}
		caches = append(caches, c)
		repeat(40*time.Millisecond, func() { c.read(key()) })
		repeat(40*time.Millisecond, func() { c.read(key()) }) // two concurrent readers
		repeat(10*time.Millisecond, func() { require.Empty(t, c.staleValue()) })
	}
	repeat(time.Second, func() {
		for k := key(); w.chance(4); w.sleep(100 * time.Millisecond) { // while readers cache it again
			w.write(t, k)
		}
	})
	repeat(10*time.Second, func() {
		w.mu.Lock()
		w.unreachable = !w.unreachable
		w.mu.Unlock()
	})
	if seed%2 == 0 {
		repeat(20*time.Second, func() { // overflow the change history
			for i := range 2000 {
				w.write(t, fmt.Sprintf("%60d", i))
			}
		})
	}
	all.Wait()
	for _, c := range caches {
		require.Positive(t, c.invalidated())
		c.client.Remove()
	}
	require.Zero(t, tracker.Counts().Keys)
	time.Sleep(time.Minute) // let the polling goroutines exit
}

// withCache runs test with one cache on a healthy cluster.
func withCache(t *testing.T, o tracking.Options, test func(*fakeCluster, *tracking.Tracker, *cache)) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(1)
		w.write(t, "a")
		tracker := tracking.New(w)
		c := &cache{world: w, values: map[string]int{}}
		o.Invalidate = c.invalidate
		c.client = tracker.Add(o)
		test(w, tracker, c)
		c.client.Remove()
		time.Sleep(time.Minute)
	})
}

func TestOneInvalidationPerCachedRead(t *testing.T) {
	withCache(t, tracking.Options{}, func(w *fakeCluster, _ *tracking.Tracker, c *cache) {
		for n := range 20 {
			for c.read("a"); c.invalidated() > n; { // its state is uncertain until the first poll returns
				t.Fatal("got an invalidation although the key has not changed")
			}
			time.Sleep(3 * time.Second)
			require.Equal(t, n, c.invalidated())
			w.write(t, "a")
			w.write(t, "b")
			time.Sleep(100 * time.Millisecond)
			require.Equal(t, n+1, c.invalidated())
			w.write(t, "a")
			time.Sleep(100 * time.Millisecond)
			require.Equal(t, n+1, c.invalidated(), "no further invalidation until the key is read again")
		}
	})
}

func TestBroadcastReportsWritesSeparately(t *testing.T) {
	withCache(t, tracking.Options{}, func(w *fakeCluster, _ *tracking.Tracker, c *cache) {
		c.client.Listen([]string{""})
		time.Sleep(100 * time.Millisecond)
		for _, key := range []string{"a", "b", "c"} { // all arrive in one poll reply
			w.write(t, key)
		}
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 3, c.invalidated())
	})
}

func TestRemovedClientGetsNoInvalidations(t *testing.T) {
	withCache(t, tracking.Options{}, func(w *fakeCluster, tracker *tracking.Tracker, c *cache) {
		other := tracker.Add(tracking.Options{Invalidate: c.invalidate}) // keeps the partition followed
		c.read("a")
		call := c.client.Begin([][]byte{[]byte("a")}, false)
		c.client.Remove()
		w.write(t, "a")
		time.Sleep(100 * time.Millisecond)
		call.End(false)
		require.Zero(t, c.invalidated())
		time.Sleep(10 * time.Second)
		require.Zero(t, tracker.Counts().Keys)
		other.Remove()
	})
}

// A key that moves in a split must be invalidated, because its old partition no longer reports its changes.
func TestKeyReadDuringSplitIsInvalidated(t *testing.T) {
	owners := ring.Owners(twoPartitionSlotMap.Ranges)
	withCache(t, tracking.Options{}, func(w *fakeCluster, _ *tracking.Tracker, c *cache) {
		for i := range 20 {
			key := fmt.Sprint(i)
			call := c.client.Begin([][]byte{[]byte(key)}, false)
			w.split.Store(!w.split.Load())
			time.Sleep(time.Second) // wait for the flush that the split triggers
			c.store(key, 1)
			call.Executed(0, unchanged(w.context.Store.Revision()))
			call.End(false)
			require.Equal(t, owners[ring.Slot([]byte(key))] == 0, c.cached()[key] == 1, "key %s", key)
		}
	})
}

func TestEvictedKeysAreInvalidated(t *testing.T) {
	withCache(t, tracking.Options{}, func(_ *fakeCluster, tracker *tracking.Tracker, c *cache) {
		for i := range 100 {
			c.read(fmt.Sprint(i))
		}
		notified := c.invalidated()
		tracker.SetMaxKeys(10)
		require.Equal(t, 90, c.invalidated()-notified)
		require.Len(t, c.cached(), 10)
		require.Equal(t, 10, tracker.Counts().Keys)
	})
}

func TestOwnWritesAreInvalidatedImmediately(t *testing.T) {
	withCache(t, tracking.Options{}, func(w *fakeCluster, _ *tracking.Tracker, c *cache) {
		for n := range 20 {
			c.read("own")
			call := c.client.Begin(nil, true)
			call.Change([][]byte{[]byte("own"), []byte("never read")})
			before := w.context.Store.Revision()
			w.write(t, "own")
			call.Executed(0, command.Revisions{Before: before, Seen: before + 1, After: before + 1})
			call.End(false)
			require.Equal(t, n+1, c.invalidated())
			require.Empty(t, c.cached())
			w.sleep(30 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 20, c.invalidated(), "one invalidation per write")

		c.read("own")
		call := c.client.Begin(nil, true)
		call.Change([][]byte{[]byte("own")})
		call.Executed(0, unchanged(w.context.Store.Revision()))
		call.End(false)
		require.Equal(t, 20, c.invalidated(), "a no-op write invalidates nothing")

		for n := range 3 { // consecutive flushes are not rate-limited
			c.read("own")
			call = c.client.Begin(nil, true)
			call.Clear()
			call.End(false)
			require.Equal(t, 21+n, c.invalidated())
			require.Empty(t, c.cached())
		}
	})
}

func TestNoLoopSuppressesOwnWrites(t *testing.T) {
	withCache(t, tracking.Options{NoLoop: true}, func(w *fakeCluster, _ *tracking.Tracker, c *cache) {
		c.client.Listen([]string{""})
		for range 50 {
			call := c.client.Begin(nil, true)
			before := w.context.Store.Revision()
			w.sleep(30 * time.Millisecond)
			w.write(t, "own")
			call.Executed(0, command.Revisions{Before: before, Seen: before + 1, After: before + 1})
			w.sleep(30 * time.Millisecond)
			call.End(false)
			w.sleep(30 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond)
		require.Zero(t, c.invalidated())
		call := c.client.Begin(nil, true)
		w.write(t, "of another")
		time.Sleep(2 * time.Second) // longer than an invalidation may be postponed for this write
		require.Equal(t, 1, c.invalidated())
		call.End(true)
	})
}
