package tasks_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/tasks"
)

func TestWaitIncludesGoroutinesThatStartMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g tasks.Group
		g.Wait()
		start := time.Now()
		g.Go(func() {
			time.Sleep(time.Second)
			g.Go(func() { time.Sleep(time.Second) })
		})
		g.Wait()
		require.Equal(t, 2*time.Second, time.Since(start))
	})
}

// With a sync.WaitGroup, the race detector fails this test.
func TestGoMayRaceWithWait(t *testing.T) {
	const count = 50_000
	var g tasks.Group
	var ran atomic.Int32
	var waiter sync.WaitGroup
	waiter.Go(func() {
		for ran.Load() < count {
			g.Wait()
		}
	})
	for range count {
		g.Go(func() { ran.Add(1) })
	}
	g.Wait()
	require.EqualValues(t, count, ran.Load())
	waiter.Wait()
}
