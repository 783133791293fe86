package compat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-redis/cache/v9"
	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// goApplication is an application that runs in the test process.
type goApplication struct {
	do   func(name string) error
	stop func()
}

func (a goApplication) round(name string) error { return a.do(name) }
func (a goApplication) close()                  { a.stop() }

// goRedisApplication returns an application that uses a go-redis client.
func goRedisApplication(t *testing.T, url string, do func(c *redis.Client, name string) error) runningApplication {
	o, err := redis.ParseURL(url)
	require.NoError(t, err)
	c := redis.NewClient(o)
	return goApplication{func(name string) error { return do(c, name) }, func() { _ = c.Close() }}
}

// retry repeats attempt until it succeeds or times out, as a real application would.
func retry(attempt func() error) error {
	for end := time.Now().Add(waitTimeout / 2); ; time.Sleep(20 * time.Millisecond) {
		if err := attempt(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

func openAsynq(t *testing.T, url string) runningApplication {
	o, err := asynq.ParseRedisURI(url)
	require.NoError(t, err)
	var done sync.Map
	server := asynq.NewServer(o, asynq.Config{
		Concurrency: 5, LogLevel: asynq.FatalLevel, ShutdownTimeout: time.Second,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	require.NoError(t, server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		done.Store(string(task.Payload()), true)
		return nil
	})))
	producer := asynq.NewClient(o)
	return goApplication{func(round string) error {
		var waiting []string
		for i := range 20 {
			name := fmt.Sprint(round, "-", i)
			task := asynq.NewTask("mail", []byte(name))
			if err := retry(func() error { _, err := producer.Enqueue(task); return err }); err != nil {
				return err
			}
			waiting = append(waiting, name)
		}
		return retry(func() error {
			waiting = slices.DeleteFunc(waiting, func(name string) bool { _, did := done.Load(name); return did })
			if len(waiting) > 0 {
				return fmt.Errorf("never ran: %v", waiting)
			}
			return nil
		})
	}, func() {
		server.Shutdown()
		_ = producer.Close()
	}}
}

func openGoCache(t *testing.T, url string) runningApplication {
	return goRedisApplication(t, url, func(c *redis.Client, name string) error {
		pages := cache.New(&cache.Options{Redis: c})
		for range 10 {
			var page string
			item := &cache.Item{Key: name, Value: &page, TTL: time.Minute, Do: func(*cache.Item) (any, error) { return "page " + name, nil }}
			if err := retry(func() error { return pages.Once(item) }); err != nil {
				return err
			}
			if page != "page "+name {
				return fmt.Errorf("%s is cached as %q", name, page)
			}
		}
		return nil
	})
}

func openRedisRate(t *testing.T, url string) runningApplication {
	return goRedisApplication(t, url, func(c *redis.Client, name string) error {
		limiter := redis_rate.NewLimiter(c)
		allowed := 0
		for range 20 {
			err := retry(func() error {
				r, err := limiter.Allow(context.Background(), name, redis_rate.PerHour(5))
				if err == nil {
					allowed += r.Allowed
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		// Fewer may be allowed, because an attempt whose reply was lost may have been counted.
		if allowed > 5 {
			return fmt.Errorf("%d of 5 were allowed", allowed)
		}
		return nil
	})
}

func openRedsync(t *testing.T, url string) runningApplication {
	return goRedisApplication(t, url, func(c *redis.Client, name string) error {
		locks := redsync.New(goredis.NewPool(c))
		var holders atomic.Int32
		var wg sync.WaitGroup
		errs := make([]error, 5)
		for i := range errs {
			wg.Go(func() {
				lock := locks.NewMutex("lock:"+name, redsync.WithRetryDelay(10*time.Millisecond))
				if errs[i] = retry(lock.Lock); errs[i] != nil {
					return
				}
				if n := holders.Add(1); n != 1 {
					errs[i] = fmt.Errorf("%d clients hold the lock", n)
				}
				time.Sleep(time.Millisecond) // the critical section
				holders.Add(-1)
				_, _ = lock.Unlock() // on error the lock was released or will expire
			})
		}
		wg.Wait()
		return errors.Join(errs...)
	})
}
