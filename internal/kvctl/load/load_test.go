package load

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/test/measure"
	"github.com/ringkv/ringkv/test/seeds"
)

func newLoad(t *testing.T, o Options) *Load {
	t.Helper()
	if o.Keys == 0 {
		o.Keys = 40
	}
	if o.Workers == 0 {
		o.Workers = 4
	}
	o.Seed = seeds.Pick(t)
	l, err := New(o)
	require.NoError(t, err)
	return l
}

const budget = time.Minute

// testContext returns a context with a generous timeout.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), budget)
	t.Cleanup(cancel)
	return ctx
}

// runUntil runs the load until the condition on its statistics holds.
func runUntil(t *testing.T, l *Load, condition func(Stats) bool) Stats {
	t.Helper()
	ctx, cancel := context.WithCancel(testContext(t))
	done := make(chan error, 1)
	go func() { done <- l.Run(ctx) }()
	require.Eventually(t, func() bool { return condition(l.Stats()) }, budget, time.Millisecond)
	cancel()
	require.NoError(t, <-done)
	return l.Stats()
}

// writeKey writes one key, as its worker would.
func writeKey(ctx context.Context, l *Load, key int) {
	loadgen.Run(l.generator, func(w *loadgen.Worker) {
		if w.Index == key%l.options.Workers {
			c, batch := l.checkers[w.Index], w.Batch(1)
			c.assign(batch[0], loadgen.Write, key/l.options.Workers)
			c.do(ctx, w, batch)
		}
	})
}

func done(operations uint64) func(Stats) bool {
	return func(s Stats) bool { return s.Total.Reads.Succeeded+s.Total.Writes.Succeeded >= operations }
}

func TestCorrectServerPasses(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}, ReadFraction: 0.5, Pipeline: 3})
	require.NoError(t, l.Fill(testContext(t)))
	require.Equal(t, 40, l.Stats().Written)
	stats := runUntil(t, l, done(5000))
	v := l.Verify(testContext(t))

	require.True(t, NewReport(stats, v).OK, "%+v %+v", stats, v)
	require.Equal(t, Verification{Acknowledged: 40, Read: 40, Keys: 40}, *v)
	require.NotZero(t, stats.Total.Reads.Succeeded)
	require.NotZero(t, stats.Total.Writes.Latency.P99)
	require.Zero(t, stats.Total.Writes.Unknown+stats.Total.Writes.Refused+stats.Late)
	require.Empty(t, stats.LastError)
}

func TestDetectsLostAcknowledgedWrite(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}})
	require.NoError(t, l.Fill(testContext(t)))
	// Drop the next write of one key after acknowledging it, and delete another key entirely.
	forgotten, vanished := keyName(l.options.Prefix, 7), keyName(l.options.Prefix, 8)
	s.do(func() {
		delete(s.data, vanished)
		s.set = func(_ *server, key, _ string) (string, bool) { return "+OK\r\n", key != forgotten }
	})
	writeKey(t.Context(), l, 7)

	v := l.Verify(testContext(t))
	require.Equal(t, 2, v.Lost)
	require.False(t, v.OK())
	require.Len(t, v.Samples, 2)
	byKey := map[string]Violation{v.Samples[0].Key: v.Samples[0], v.Samples[1].Key: v.Samples[1]}
	require.Equal(t, []uint64{2}, byKey[forgotten].Expected)
	require.Contains(t, byKey[forgotten].Found, `"1 `+forgotten)
	require.Equal(t, []uint64{1}, byKey[vanished].Expected)
	require.Equal(t, "(none)", byKey[vanished].Found)
}

func TestDetectsStaleRead(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}, ReadFraction: 0.5})
	require.NoError(t, l.Fill(testContext(t)))
	// Every hundredth read returns what the key held before its last write.
	previous := make(map[string]string)
	reads := 0
	s.do(func() {
		s.set = func(s *server, key, _ string) (string, bool) {
			previous[key] = s.data[key]
			return "+OK\r\n", true
		}
		s.get = func(s *server, key string) (string, bool) {
			if reads++; reads%100 == 0 && previous[key] != "" {
				return previous[key], true
			}
			return s.data[key], true
		}
	})
	stats := runUntil(t, l, func(s Stats) bool { return s.Violations.Older > 0 })
	require.Equal(t, FaultOlder, stats.Violations.Samples[0].Fault)
	s.do(func() { s.get = nil })

	// No data is lost, but the report must still fail.
	v := l.Verify(testContext(t))
	require.True(t, v.OK())
	require.False(t, NewReport(stats, v).OK)
}

func TestReadsGoToAnotherNodeThanWrites(t *testing.T) {
	// Each server is consistent with itself, but never learns of the other's writes.
	first, second := startServer(t), startServer(t)
	l := newLoad(t, Options{Addresses: []string{first.address(), second.address()}, ReadFraction: 0.5, Workers: 1})
	require.NoError(t, l.Fill(testContext(t)))
	second.do(func() { first.do(func() { maps.Copy(second.data, first.data) }) })
	stats := runUntil(t, l, done(1000))
	require.NotZero(t, stats.Violations.Older)
}

func TestDetectsValueOfAnotherKey(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}})
	require.NoError(t, l.Fill(testContext(t)))
	s.do(func() {
		s.data[keyName(l.options.Prefix, 3)] = s.data[keyName(l.options.Prefix, 4)]
		s.data[keyName(l.options.Prefix, 5)] += "!"
		s.data[keyName(l.options.Prefix, 6)] = string(appendValue(nil, []byte(keyName(l.options.Prefix, 6)), 9, l.options.ValueBytes))
	})
	v := l.Verify(testContext(t))
	require.Equal(t, 3, v.Wrong)
	for _, sample := range v.Samples {
		require.Equal(t, FaultForeign, sample.Fault)
	}
}

func TestDetectsExecutionOfRejectedWrite(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}})
	require.NoError(t, l.Fill(testContext(t)))
	// TRYAGAIN promises that nothing happened.
	s.do(func() { s.set = func(*server, string, string) (string, bool) { return "-TRYAGAIN later\r\n", true } })
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // one attempt only
	writeKey(ctx, l, 0)

	v := l.Verify(testContext(t))
	require.Equal(t, 1, v.Wrong)
	require.Equal(t, FaultRefused, v.Samples[0].Fault)
}

func TestUnknownOutcomesMayGoEitherWay(t *testing.T) {
	for _, fault := range []struct{ name, answer string }{
		{"UNKNOWNRESULT reply", "-UNKNOWNRESULT no answer from the leader\r\n"},
		{"unrecognized error", "-ERR internal error\r\n"},
		{"the connection breaks", ""},
	} {
		t.Run(fault.name, func(t *testing.T) {
			s := startServer(t)
			l := newLoad(t, Options{Addresses: []string{s.address()}, ReadFraction: 0.5})
			var n int
			s.do(func() {
				s.set = func(*server, string, string) (string, bool) {
					switch n++; n % 5 {
					case 0:
						return fault.answer, true
					case 1:
						return fault.answer, false
					default:
						return "+OK\r\n", true
					}
				}
			})
			stats := runUntil(t, l, func(s Stats) bool { return s.Total.Writes.Unknown > 200 })
			require.Zero(t, stats.Violations.Total(), "%+v", stats.Violations)
			require.True(t, l.Verify(testContext(t)).OK())
			require.Zero(t, stats.Late)
		})
	}
}

func TestWriteOfUnknownOutcomeThatLandsLateIsLegalOnce(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}})
	var held string
	s.do(func() {
		s.set = func(_ *server, _, value string) (string, bool) {
			if held == "" {
				held = value
				return "-UNKNOWNRESULT\r\n", false
			}
			return "+OK\r\n", true
		}
	})
	key := keyName(l.options.Prefix, 0)
	writeKey(t.Context(), l, 0)
	var acknowledged string
	s.do(func() { acknowledged, s.data[key] = s.data[key], held })
	v := l.Verify(testContext(t))
	require.True(t, v.OK())
	require.Equal(t, 1, v.Late)
	require.Equal(t, FaultLate, v.Samples[0].Fault)
	require.Equal(t, []uint64{2, 1}, v.Samples[0].Expected)
	require.Len(t, v.Samples[0].History, 3, "%q", v.Samples[0].History)
	require.Contains(t, v.Samples[0].History[0], "write 1: outcome unknown")
	require.Contains(t, v.Samples[0].History[1], "write 2: succeeded")
	require.Contains(t, v.Samples[0].History[2], "read 1: succeeded")

	// It has replaced the acknowledged one, which cannot come back.
	s.do(func() { s.data[key] = acknowledged })
	require.Equal(t, 1, l.Verify(testContext(t)).Lost)
}

func TestRefusalsAreRetriedUntilSuccess(t *testing.T) {
	for _, refusal := range []string{"-CLUSTERDOWN no leader\r\n", "-TRYAGAIN\r\n", "-LOADING\r\n", "-OOM limit\r\n", "-DISKFULL\r\n"} {
		s := startServer(t)
		l := newLoad(t, Options{Addresses: []string{s.address()}})
		var n int
		s.do(func() {
			s.set = func(*server, string, string) (string, bool) {
				if n++; n%4 != 0 {
					return refusal, false
				}
				return "+OK\r\n", true
			}
		})
		require.NoError(t, l.Fill(testContext(t)))
		stats := l.Stats()
		require.EqualValues(t, 40, stats.Total.Writes.Succeeded)
		require.EqualValues(t, 120, stats.Total.Writes.Refused)
		require.Zero(t, stats.Total.Writes.Unknown)
		require.Contains(t, stats.LastError, refusal[1:len(refusal)-2])
		require.True(t, l.Verify(testContext(t)).OK())
	}
}

func TestBrokenConnectionGoesToTheNextAddress(t *testing.T) {
	gone, s := startServer(t), startServer(t)
	gone.stop()
	l := newLoad(t, Options{Addresses: []string{gone.address(), s.address()}, ReadFraction: 0.5})
	require.NoError(t, l.Fill(testContext(t)))
	stats := runUntil(t, l, done(1000))
	require.Zero(t, stats.Total.Writes.Unknown, "a refused connection carries no command")
	require.NotZero(t, stats.Total.Writes.Refused)
	require.True(t, l.Verify(testContext(t)).OK())
}

func TestNewAddressesAreUsedByLiveConnections(t *testing.T) {
	first, second := startServer(t), startServer(t)
	var moved atomic.Bool
	second.set = func(*server, string, string) (string, bool) {
		moved.Store(true)
		return "+OK\r\n", true
	}
	l := newLoad(t, Options{Addresses: []string{first.address()}})
	ctx, cancel := context.WithCancel(testContext(t))
	finished := make(chan error, 1)
	go func() { finished <- l.Run(ctx) }()
	require.Eventually(t, func() bool { return done(100)(l.Stats()) }, budget, time.Millisecond)
	l.SetAddresses([]string{second.address()})
	require.Eventually(t, moved.Load, budget, time.Millisecond)
	cancel()
	require.NoError(t, <-finished)
}

func TestPauseIncludesRetries(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}, ReadFraction: 0.5})
	require.NoError(t, l.Fill(testContext(t)))
	ctx, cancel := context.WithCancel(testContext(t))
	finished := make(chan error, 1)
	go func() { finished <- l.Run(ctx) }()
	l.Phase("calm")
	require.Eventually(t, func() bool { return done(500)(l.Stats()) }, budget, time.Millisecond)

	const outage = 2 * time.Second // longer than any scheduling delay on a busy machine
	l.Phase("outage")
	s.stop()
	stopped := time.Now()
	// An operation in flight is reported immediately.
	require.Eventually(t, func() bool {
		return l.Stats().Phase("outage").LongestPause().Millis.Duration() >= outage
	}, budget, time.Millisecond)
	s.restart()
	restarted := time.Now()
	length := restarted.Sub(stopped)
	require.Eventually(t, func() bool { // no operation from the outage is still pending
		l.recorder.mu.Lock()
		defer l.recorder.mu.Unlock()
		return !slices.ContainsFunc(l.recorder.operations, func(o operation) bool {
			return !o.startedAt.IsZero() && o.startedAt.Before(restarted)
		})
	}, budget, time.Millisecond)
	l.Phase("after")
	n := l.Stats().Total.Writes.Succeeded
	require.Eventually(t, func() bool { return l.Stats().Total.Writes.Succeeded > n+100 }, budget, time.Millisecond)
	cancel()
	require.NoError(t, <-finished)

	stats := l.Stats()
	outagePause := stats.Phase("outage").LongestPause()
	require.GreaterOrEqual(t, outagePause.Millis.Duration(), outage)
	require.Less(t, outagePause.Millis.Duration(), length+10*time.Second)
	require.WithinDuration(t, stopped, outagePause.At, 10*time.Second)
	require.Contains(t, outagePause.Key, l.options.Prefix)
	require.Regexp(t, `^after .*connection refused`, outagePause.Failures)
	require.GreaterOrEqual(t, stats.Phase("outage").Writes.Gap.Millis.Duration(), outage/2)
	if measure.Enabled() {
		require.Less(t, stats.Phase("after").LongestPause().Millis.Duration(), outage)
	}
	require.Equal(t, stats.Total.LongestPause(), outagePause)
	require.GreaterOrEqual(t, stats.Total.Writes.Latency.Max+stats.Total.Reads.Latency.Max, float64(MillisOf(outage)))
}

func TestVerifyDuringRun(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}, ReadFraction: 0.3, Pipeline: 4})
	require.NoError(t, l.Fill(testContext(t)))
	ctx, cancel := context.WithCancel(testContext(t))
	finished := make(chan error, 1)
	go func() { finished <- l.Run(ctx) }()
	for range 20 {
		require.True(t, l.Verify(ctx).OK())
	}
	require.ErrorIs(t, l.Run(ctx), ErrRunning)
	cancel()
	require.NoError(t, <-finished)
}

func TestUnreadKeysFailVerification(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}})
	require.NoError(t, l.Fill(testContext(t)))
	s.do(func() { s.getError = "-CLUSTERDOWN no leader\r\n" })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	v := l.Verify(ctx)
	require.False(t, v.OK())
	require.Zero(t, v.Read)
	require.Contains(t, v.LastError, "CLUSTERDOWN")
}

func TestCleanDeletesOnlyTheKeysOfTheLoad(t *testing.T) {
	gone, s := startServer(t), startServer(t)
	gone.stop()
	l := newLoad(t, Options{Addresses: []string{gone.address(), s.address()}, Keys: 2*cleanPipeline + 3, Workers: 2})
	require.NoError(t, l.Fill(testContext(t)))
	s.do(func() { s.data["other"] = "kept" })
	require.NoError(t, l.Clean(testContext(t)))
	s.do(func() { require.Equal(t, map[string]string{"other": "kept"}, s.data) })

	s.stop()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	require.ErrorContains(t, l.Clean(ctx), "delete the keys with the prefix "+l.options.Prefix)
}

// lastValue is a store for one key.
type lastValue []byte

func (v *lastValue) Exchange(_ time.Time, commands []*loadgen.Command, answered func(int, bool)) error {
	for i, c := range commands {
		if c.Kind == loadgen.Write {
			*v = append((*v)[:0], c.Value...)
		}
		c.Found = *v
		answered(i, false)
	}
	return nil
}

func (*lastValue) Close() error { return nil }

func TestOperationsDoNotAllocate(t *testing.T) {
	l := newLoad(t, Options{Addresses: []string{"unused:1"}, Keys: 1, Workers: 1})
	store := new(lastValue)
	l.generator.Dial = func(context.Context, string) (loadgen.Connection, error) { return store, nil }
	ctx, c := t.Context(), l.checkers[0]
	var allocations float64
	loadgen.Run(l.generator, func(w *loadgen.Worker) {
		allocations = testing.AllocsPerRun(1000, func() {
			for _, kind := range []loadgen.Kind{loadgen.Write, loadgen.Read} {
				batch := w.Next(ctx)
				c.assign(batch[0], kind, 0)
				c.do(ctx, w, batch)
			}
		})
	})
	require.Zero(t, allocations)
	require.EqualValues(t, 1001, l.Stats().Total.Reads.Succeeded)
}

func TestRateIsAnUpperBound(t *testing.T) {
	s := startServer(t)
	l := newLoad(t, Options{Addresses: []string{s.address()}, Rate: 500})
	stats := runUntil(t, l, done(300))
	// The limiter allows an initial burst of 100 ms.
	most := 500*(float64(stats.Total.Millis)/1e3) + 50 + 1
	require.LessOrEqual(t, float64(stats.Total.Writes.Succeeded), most)
}

func TestBadOptionsAreRefused(t *testing.T) {
	for name, o := range map[string]Options{
		"no address":       {},
		"address no port":  {Addresses: []string{"localhost"}},
		"fraction above 1": {Addresses: []string{"h:1"}, ReadFraction: 1.5},
		"negative rate":    {Addresses: []string{"h:1"}, Rate: -1},
		"too few keys":     {Addresses: []string{"h:1"}, Keys: 2, Workers: 4},
		"negative keys":    {Addresses: []string{"h:1"}, Keys: -5},
		"huge value":       {Addresses: []string{"h:1"}, ValueBytes: 1 << 30},
	} {
		_, err := New(o)
		require.Error(t, err, name)
	}
}
