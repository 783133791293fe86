package compat

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

// rueidisClient is github.com/redis/rueidis. It uses cluster mode if it is given several addresses, or if its only
// server reports cluster mode.
type rueidisClient struct{ rueidis.Client }

func (c rueidisClient) set(key, value string) error {
	return c.Do(context.Background(), c.B().Set().Key(key).Value(value).Build()).Error()
}

func (c rueidisClient) get(key string) (string, error) {
	value, err := c.Do(context.Background(), c.B().Get().Key(key).Build()).ToString()
	if rueidis.IsRedisNil(err) {
		return "", nil
	}
	return value, err
}

func (c rueidisClient) close() { c.Close() }

func TestRueidisCachesUntilAnotherClientWrites(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	for _, p := range []port{plain, clustered} {
		addresses := p.addresses()
		caching, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addresses[:1]})
		require.NoError(t, err, p)
		defer caching.Close()
		writer, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addresses[1:2], DisableCache: true})
		require.NoError(t, err, p)
		defer writer.Close()
		get := func(key string) rueidis.RedisResult {
			return caching.DoCache(t.Context(), caching.B().Get().Key(key).Cache(), time.Minute)
		}
		for i := range 20 {
			key := fmt.Sprintf("cached:%v:%d", p, i)
			for _, value := range []string{"first", "second"} {
				require.NoError(t, writer.Do(t.Context(), writer.B().Set().Key(key).Value(value).Build()).Error())
				require.Eventually(t, func() bool {
					got, err := get(key).ToString()
					return err == nil && got == value
				}, tracking.Bound, time.Millisecond, "%v: %s was not invalidated", p, key)
			}
			require.Eventually(t, func() bool { return get(key).IsCacheHit() }, tracking.Bound, time.Millisecond, "%v: %s is not cached", p, key)
		}
	}
}

func openRueidisPlain(t *testing.T, addresses []string, prefix string) client {
	return openRueidis(t, addresses[:1], prefix)
}

func openRueidis(t *testing.T, addresses []string, prefix string) client {
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addresses, DisableCache: true})
	require.NoError(t, err)
	ctx := t.Context()
	require.NoError(t, c.Do(ctx, c.B().Set().Key(prefix+"k").Value("v").ExSeconds(60).Build()).Error())
	ttl, err := c.Do(ctx, c.B().Ttl().Key(prefix+"k").Build()).AsInt64()
	require.NoError(t, err)
	require.InDelta(t, 60, ttl, 2)
	require.True(t, rueidis.IsRedisNil(c.Do(ctx, c.B().Get().Key(prefix+"none").Build()).Error()))

	var commands rueidis.Commands
	for i := range 100 {
		commands = append(commands, c.B().Set().Key(fmt.Sprintf("%sscan:%d", prefix, i)).Value("v").Build())
	}
	for _, r := range c.DoMulti(ctx, commands...) {
		require.NoError(t, r.Error())
	}
	scanned := map[string]bool{}
	for _, node := range c.Nodes() {
		for cursor := uint64(0); ; {
			entry, err := node.Do(ctx, c.B().Scan().Cursor(cursor).Match(prefix+"scan:*").Count(100).Build()).AsScanEntry()
			require.NoError(t, err)
			for _, key := range entry.Elements {
				scanned[key] = true
			}
			if cursor = entry.Cursor; cursor == 0 {
				break
			}
		}
	}
	require.Len(t, scanned, 100)

	require.NoError(t, c.Dedicated(func(d rueidis.DedicatedClient) error {
		replies := d.DoMulti(ctx, d.B().Multi().Build(), d.B().Incr().Key(prefix+"{t}").Build(), d.B().Incr().Key(prefix+"{t}").Build(),
			d.B().Exec().Build())
		n, err := replies[3].AsIntSlice()
		require.Equal(t, []int64{1, 2}, n)
		return err
	}))
	return rueidisClient{c}
}
