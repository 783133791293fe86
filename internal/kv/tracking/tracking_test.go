package tracking_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/tracking"
)

// fakeCluster is a single-partition cluster in which some clients write while others cache what they read. Requests
// have random delays.
type world struct {
	mu      sync.Mutex
	context *command.Context // this and the following fields are guarded by mu
	random  *rand.Rand
	changed chan struct{} // closed by the next write
	cut     bool          // polls for changes time out
	values  map[string]int
	acked   map[string][]ack

	split atomic.Bool // report two partitions
}

type ack struct {
	value int
	at    time.Time
}

func newWorld(seed uint64) *world {
	w := &world{
		context: catalogtest.NewContext(), random: rand.New(rand.NewPCG(seed, 0)), changed: make(chan struct{}),
		values: map[string]int{}, acked: map[string][]ack{},
	}
	w.context.Store.KeepHistory(64 << 10)
	return w
}

// sleep sleeps for a random duration below limit.
func (w *world) pass(most time.Duration) {
	w.mu.Lock()
	d := time.Duration(w.random.Int64N(int64(most)))
	w.mu.Unlock()
	time.Sleep(d)
}

// chance returns false once in n calls on average.
func (w *world) chance(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n) > 0
}

func (w *world) Division() *ring.Division {
	if w.split.Load() {
		return twoParts
	}
	return oneDivision
}

var oneDivision, twoParts = ring.Divide(1, nil), ring.Divide(2, nil)

// unchanged returns the revisions of a read.
func unchanged(revision uint64) command.Revisions {
	return command.Revisions{Before: revision, Seen: revision, After: revision}
}

// Reached implements tracking.Source like a node whose replica lags or is missing.
func (w *world) Reached(uint32) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.random.IntN(2) == 0 {
		return 0
	}
	return w.context.Store.Revision() - uint64(w.random.Int64N(int64(min(w.context.Store.Revision(), 5))+1))
}

// Submit implements tracking.Source for the tracker's own requests.
func (w *world) Submit(calls []*command.Call) {
	for _, c := range calls {
		go func() {
			w.pass(3 * time.Millisecond)
			w.answer(c)
			w.pass(20 * time.Millisecond)
			c.Finish()
		}()
	}
}

func (w *world) answer(c *command.Call) {
	if c.Spec.Wait == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		c.Run(w.context)
		c.Witness.Executed(0, unchanged(w.context.Store.Revision()))
		return
	}
	for end := time.Now().Add(c.Spec.Wait(c.Args)); ; {
		w.mu.Lock()
		changed := w.changed
		if w.cut {
			w.mu.Unlock()
			time.Sleep(time.Until(c.Deadline))
			c.Out.Error(command.ClusterDown + " nobody leads")
			return
		}
		c.Run(w.context)
		w.mu.Unlock()
		if !time.Now().Before(end) {
			return
		}
		if _, waits := c.Spec.Held.GoOn(c); !waits {
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Until(end)):
		}
	}
}

func (w *world) write(t *testing.T, key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.values[key]++
	w.context.Store.BeginChanges()
	catalogtest.Run(t, w.context, "SET", key, fmt.Sprint(w.values[key]))
	w.acked[key] = append(w.acked[key], ack{w.values[key], time.Now()})
	close(w.changed)
	w.changed = make(chan struct{})
}

// cache is a client-side cache that obeys invalidations.
type cache struct {
	world  *world
	client *tracking.Client

	mu     sync.Mutex
	values map[string]int // guarded by mu
	told   int            // guarded by mu
}

func (c *cache) forget(keys []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.told++
	if keys == nil {
		clear(c.values)
	}
	for _, key := range keys {
		delete(c.values, key)
	}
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
	w.pass(30 * time.Millisecond)
	w.mu.Lock()
	value, revision := w.values[key], w.context.Store.Revision()
	knows := w.random.IntN(4) > 0 // older versions do not report the revision
	w.mu.Unlock()
	if knows {
		call.Executed(0, unchanged(revision))
	}
	w.pass(30 * time.Millisecond)
	c.mu.Lock()
	c.values[key] = value
	c.mu.Unlock()
	call.End(false)
}

// staleValue describes a cached value that has been stale for longer than the bound, or returns "".
func (c *cache) tooOld() string {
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

func TestNobodyKeepsAnOldValueLongerThanTheBound(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { cacheInATurbulentWorld(t, seed) })
		})
	}
}

func cacheInATurbulentWorld(t *testing.T, seed uint64) {
	w := newWorld(seed)
	tracker := tracking.New(w)
	if seed%3 == 0 {
		tracker.SetMost(4)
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
				w.pass(pause)
			}
		})
	}
	var caches []*cache
	for i := range 4 {
		c := &cache{world: w, values: map[string]int{}}
		o := tracking.Options{Tell: c.forget}
		c.client = tracker.Add(o)
		if i == 0 {
			c.client.Listen([]string{"key"})
		}
		caches = append(caches, c)
		repeat(40*time.Millisecond, func() { c.read(key()) })
		repeat(40*time.Millisecond, func() { c.read(key()) }) // two concurrent readers
		repeat(10*time.Millisecond, func() { require.Empty(t, c.tooOld()) })
	}
	repeat(time.Second, func() {
		for k := key(); w.chance(4); w.pass(100 * time.Millisecond) { // while readers cache it again
			w.write(t, k)
		}
	})
	repeat(10*time.Second, func() {
		w.mu.Lock()
		w.cut = !w.cut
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
		require.Positive(t, c.told)
		c.client.Remove()
	}
	require.Zero(t, tracker.Counts().Keys)
	time.Sleep(time.Minute) // let the polling goroutines exit
}

// withCache runs test with one cache on a healthy cluster.
func still(t *testing.T, o tracking.Options, test func(*world, *tracking.Tracker, *cache)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		w.write(t, "a")
		tracker := tracking.New(w)
		c := &cache{world: w, values: map[string]int{}}
		o.Tell = c.forget
		c.client = tracker.Add(o)
		test(w, tracker, c)
		c.client.Remove()
		time.Sleep(time.Minute)
	})
}

func TestWhoReadsIsToldOncePerChangeAndNotWithoutOne(t *testing.T) {
	still(t, tracking.Options{}, func(w *world, _ *tracking.Tracker, c *cache) {
		for n := range 20 {
			for c.read("a"); c.told > n; { // its state is uncertain until the first poll returns
				t.Fatal("nothing has changed since the read")
			}
			time.Sleep(3 * time.Second)
			require.Equal(t, n, c.told)
			w.write(t, "a")
			w.write(t, "b")
			time.Sleep(100 * time.Millisecond)
			require.Equal(t, n+1, c.told)
			w.write(t, "a")
			time.Sleep(100 * time.Millisecond)
			require.Equal(t, n+1, c.told, "it has not read the key again")
		}
	})
}

func TestWritesAreToldOneByOne(t *testing.T) {
	still(t, tracking.Options{}, func(w *world, _ *tracking.Tracker, c *cache) {
		c.client.Listen([]string{""})
		time.Sleep(100 * time.Millisecond)
		for _, key := range []string{"a", "b", "c"} { // all arrive in one poll reply
			w.write(t, key)
		}
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 3, c.told)
	})
}

func TestWhoHasLeftIsToldNothing(t *testing.T) {
	still(t, tracking.Options{}, func(w *world, tracker *tracking.Tracker, c *cache) {
		other := tracker.Add(tracking.Options{Tell: c.forget}) // keeps the partition followed
		c.read("a")
		call := c.client.Begin([][]byte{[]byte("a")}, false)
		c.client.Remove()
		w.write(t, "a")
		time.Sleep(100 * time.Millisecond)
		call.End(false)
		require.Zero(t, c.told)
		time.Sleep(10 * time.Second)
		require.Zero(t, tracker.Counts().Keys)
		other.Remove()
	})
}

// A key that moves in a split must be invalidated, because its old partition no longer reports its changes.
func TestWhatIsReadWhileItsPartitionIsSplitIsNotKept(t *testing.T) {
	owners := ring.Owners(twoParts.Ranges)
	still(t, tracking.Options{}, func(w *world, _ *tracking.Tracker, c *cache) {
		for i := range 20 {
			key := fmt.Sprint(i)
			call := c.client.Begin([][]byte{[]byte(key)}, false)
			w.split.Store(!w.split.Load())
			time.Sleep(time.Second) // wait for the flush that the split triggers
			c.values[key] = 1
			call.Executed(0, unchanged(w.context.Store.Revision()))
			call.End(false)
			require.Equal(t, owners[ring.Slot([]byte(key))] == 0, c.values[key] == 1, "key %s", key)
		}
	})
}

func TestKeysBeyondTheLimitAreToldEarly(t *testing.T) {
	still(t, tracking.Options{}, func(_ *world, tracker *tracking.Tracker, c *cache) {
		for i := range 100 {
			c.read(fmt.Sprint(i))
		}
		told := c.told
		tracker.SetMost(10)
		require.Equal(t, 90, c.told-told)
		require.Len(t, c.values, 10)
		require.Equal(t, 10, tracker.Counts().Keys)
	})
}

func TestOwnChangesAreToldBeforeAnythingElse(t *testing.T) {
	still(t, tracking.Options{}, func(w *world, _ *tracking.Tracker, c *cache) {
		for n := range 20 {
			c.read("own")
			call := c.client.Begin(nil, true)
			call.Change([][]byte{[]byte("own"), []byte("never read")})
			before := w.context.Store.Revision()
			w.write(t, "own")
			call.Executed(0, command.Revisions{Before: before, Seen: before + 1, After: before + 1})
			call.End(false)
			require.Equal(t, n+1, c.told)
			require.Empty(t, c.values)
			w.pass(30 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond)
		require.Equal(t, 20, c.told, "once each")

		c.read("own")
		call := c.client.Begin(nil, true)
		call.Change([][]byte{[]byte("own")})
		call.Executed(0, unchanged(w.context.Store.Revision()))
		call.End(false)
		require.Equal(t, 20, c.told, "it has changed nothing")

		for n := range 3 { // consecutive flushes are not rate-limited
			c.read("own")
			call = c.client.Begin(nil, true)
			call.Clear()
			call.End(false)
			require.Equal(t, 21+n, c.told)
			require.Empty(t, c.values)
		}
	})
}

func TestOwnChangesAreNotToldWithNoLoop(t *testing.T) {
	still(t, tracking.Options{NoLoop: true}, func(w *world, _ *tracking.Tracker, c *cache) {
		c.client.Listen([]string{""})
		for range 50 {
			call := c.client.Begin(nil, true)
			before := w.context.Store.Revision()
			w.pass(30 * time.Millisecond)
			w.write(t, "own")
			call.Executed(0, command.Revisions{Before: before, Seen: before + 1, After: before + 1})
			w.pass(30 * time.Millisecond)
			call.End(false)
			w.pass(30 * time.Millisecond)
		}
		time.Sleep(100 * time.Millisecond)
		require.Zero(t, c.told)
		call := c.client.Begin(nil, true)
		w.write(t, "of another")
		time.Sleep(2 * time.Second) // longer than an invalidation may be postponed for this write
		require.Equal(t, 1, c.told)
		call.End(true)
	})
}
