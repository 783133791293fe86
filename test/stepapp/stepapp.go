// Package stepapp is an application for tests that writes, deletes and expires keys in numbered steps. Each step is atomic, so a test
// can check a copy of the data from any instant.
package stepapp

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	// lifetime is the number of steps after which a key is deleted or set to expire.
	lifetime = 10
	timeout  = time.Minute
)

// App runs until its first error, or the end of the test.
type App struct {
	acknowledged atomic.Int64
}

func keyOf(step int64) string { return fmt.Sprint("key", step) }

// Start continues after a step, which is 0 for an empty server.
func Start(t *testing.T, client *redis.Client, after int64) *App {
	a := new(App)
	a.acknowledged.Store(after)
	var running sync.WaitGroup
	running.Go(func() {
		for step := after + 1; write(t.Context(), client, step) == nil; step++ {
			a.acknowledged.Store(step)
			time.Sleep(time.Millisecond)
		}
	})
	t.Cleanup(running.Wait)
	return a
}

func write(ctx context.Context, client *redis.Client, step int64) error {
	_, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Set(ctx, "step", step, 0)
		if p.Set(ctx, keyOf(step), step, time.Hour); step%2 == 0 {
			p.Del(ctx, keyOf(step-lifetime))
		} else {
			p.PExpire(ctx, keyOf(step-lifetime), 20*time.Millisecond)
		}
		return nil
	})
	return err
}

// Work waits for some more steps, and returns the last that was acknowledged.
func (a *App) Work(t *testing.T) int64 {
	t.Helper()
	until := a.acknowledged.Load() + 2*lifetime
	require.Eventually(t, func() bool { return a.acknowledged.Load() >= until }, timeout, time.Millisecond)
	return a.acknowledged.Load()
}

// RequireState requires a server to have exactly the data of some step, which must not be before least, and returns that step.
func RequireState(t *testing.T, client *redis.Client, least int64) int64 {
	t.Helper()
	ctx, want := t.Context(), []string{"step"}
	last, err := client.Get(ctx, "step").Int64()
	require.NoError(t, err)
	require.GreaterOrEqual(t, last, least)
	for step := last; step > max(0, last-lifetime); step-- {
		want = append(want, keyOf(step))
		require.Equal(t, strconv.FormatInt(step, 10), client.Get(ctx, keyOf(step)).Val())
		require.Positive(t, client.TTL(ctx, keyOf(step)).Val())
	}
	require.EventuallyWithT(t, func(attempt *assert.CollectT) { // the last keys have yet to expire
		assert.ElementsMatch(attempt, want, client.Keys(ctx, "*").Val())
	}, timeout, 10*time.Millisecond)
	return last
}
