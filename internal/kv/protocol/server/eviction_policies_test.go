package server_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/measure"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
	"github.com/ringkv/ringkv/test/redistest"
)

// cohort is a group of keys that a workload treats alike. A ttl of 0 means none.
type cohort struct {
	name           string
	keys, database int
	ttl            time.Duration
}

// comparedCache is a ringkv node or a Redis server with room for about 3,500 keys.
type comparedCache struct {
	client
	policy  string // under test
	isRedis bool
	idle    func(time.Duration)
	cohorts []cohort
}

func (c *comparedCache) configure(setting, value string) {
	require.Equal(c.t, "OK", c.do("CONFIG", "SET", setting, value))
}

func (c *comparedCache) send(k cohort, command string, args ...string) (ones int) {
	require.NoError(c.t, c.SetDeadline(time.Now().Add(nodetest.Timeout)))
	c.do("SELECT", strconv.Itoa(k.database))
	return c.forKeys(command, k.name, k.keys, args...)
}

// add creates keys in database 0 that expire in a day.
func (c *comparedCache) add(name string, keys int) cohort {
	return c.addCohort(cohort{name: name, keys: keys, ttl: 24 * time.Hour})
}

func (c *comparedCache) addCohort(k cohort) cohort {
	c.cohorts = append(c.cohorts, k)
	c.write(k)
	return k
}

func (c *comparedCache) write(k cohort) {
	args := []string{strings.Repeat("v", 2000)}
	if k.ttl > 0 {
		args = append(args, "PX", fmt.Sprint(k.ttl.Milliseconds()))
	}
	c.send(k, "SET", args...)
}

func (c *comparedCache) read(k cohort, times int) {
	for range times {
		c.send(k, "STRLEN")
	}
}

// kept returns the percentage of each cohort that exists.
func (c *comparedCache) kept() map[string]int {
	kept := map[string]int{}
	for _, k := range c.cohorts {
		kept[k.name] = 100 * c.send(k, "EXISTS") / k.keys
	}
	return kept
}

// ageInRedis gives all keys the idle time, counter and TTL that they would have ARGV[1] seconds later.
const ageInRedis = `#!lua flags=allow-oom
for database = 0, 15 do
	redis.call('SELECT', database)
	for _, key in ipairs(redis.call('KEYS', '*')) do
		local option, value = 'FREQ', redis.pcall('OBJECT', 'FREQ', key)
		if type(value) == 'number' then
			value = math.max(value - math.floor(ARGV[1] / 60), 0)
		else
			option, value = 'IDLETIME', redis.call('OBJECT', 'IDLETIME', key) + ARGV[1]
		end
		local ttl = math.max(redis.call('PTTL', key) - 1000 * ARGV[1], 0)
		redis.call('RESTORE', key, ttl, redis.call('DUMP', key), 'REPLACE', option, value)
	end
end
return redis.status_reply('OK')`

func startRedisCache(t *testing.T) *comparedCache {
	program := redistest.Release(t, "redis-server", "8.8.0")
	conn, err := respclient.Dial(t.Context(), redistest.StartWith(t, redistest.Options{Program: program}))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	c := client{t, conn}
	require.Equal(t, "OK", c.do("CONFIG", "SET", "lfu-decay-time", "0")) // otherwise, counters drop whenever a minute begins
	return &comparedCache{client: c, isRedis: true, idle: func(d time.Duration) {
		require.Equal(t, "OK", c.do("EVAL", ageInRedis, "0", fmt.Sprint(d.Seconds())))
	}}
}

func startOurCache(t *testing.T, partitions int) *comparedCache {
	clock := &skippingClock{start: time.Now()}
	n := nodetest.Start(t, nodetest.Options{Partitions: partitions, Configure: func(n *nodetest.Node) {
		n.Options.Clock, n.Options.HistoryBytes = clock, 16<<10 // Redis keeps no history
	}})[0]
	return &comparedCache{client: dial(t, n), idle: func(d time.Duration) {
		for step := time.Second; d > 0; d, step = d-step, min(d-step, 40*time.Second) {
			clock.skipped.Add(int64(step))
			time.Sleep(3 * fixture.Timing.Tick) // the node must see the time pass
		}
	}}
}

func afterPolicy(before string) func(c *comparedCache) {
	return func(c *comparedCache) {
		c.configure("maxmemory-policy", before)
		early, late := c.add("read before", 400), c.add("read after", 400)
		c.add("idle", 2200)
		c.idle(3 * time.Minute)
		if before != "noeviction" { // under which only Redis records reads
			c.read(early, 5)
		}
		c.configure("maxmemory-policy", c.policy)
		if c.isRedis && strings.HasSuffix(before, "lfu") != strings.HasSuffix(c.policy, "lfu") {
			c.idle(256 * time.Minute) // Redis reads times as counters or the reverse, so its choice would depend on the time of day
		}
		c.read(late, 5)
		c.add("new", 1600)
	}
}

// cacheHistories begin with an empty cache. Of four partitions, databases 1 and 4 are in different ones.
var cacheHistories = map[string]func(c *comparedCache){
	"steady filling": func(c *comparedCache) {
		for _, name := range []string{"first", "second", "third"} {
			c.add(name, 1600)
			c.idle(5 * time.Second)
		}
	},
	"short idle": func(c *comparedCache) {
		c.read(c.add("idle", 2500), 1)
		c.idle(30 * time.Second)
		c.add("new", 2000)
	},
	"idle": func(c *comparedCache) {
		c.read(c.add("idle", 2500), 1)
		c.idle(3 * time.Minute)
		c.add("new", 2000)
	},
	"idle while full": func(c *comparedCache) {
		c.read(c.add("idle", 5000), 1)
		c.idle(3 * time.Minute)
		c.add("new", 2000)
	},
	"idle database": func(c *comparedCache) {
		c.read(c.addCohort(cohort{"idle", 2500, 1, time.Hour}), 1)
		c.idle(3 * time.Minute)
		c.add("new", 2000)
	},
	"popular database": func(c *comparedCache) {
		c.read(c.addCohort(cohort{"popular", 1000, 1, time.Hour}), 20)
		c.idle(30 * time.Second)
		c.addCohort(cohort{"scanned", 6000, 4, 24 * time.Hour})
	},
	"new database": func(c *comparedCache) {
		c.addCohort(cohort{"idle", 2800, 0, time.Hour})
		c.idle(3 * time.Minute)
		c.addCohort(cohort{"new", 2000, 1, 24 * time.Hour})
	},
	"kinds of use": func(c *comparedCache) {
		read, written, inspected := c.add("read", 400), c.add("written", 400), c.add("inspected", 400)
		c.idle(5 * time.Second)
		c.add("idle", 1800)
		c.idle(3 * time.Minute)
		c.read(read, 5)
		c.write(written)
		c.send(inspected, "TTL")
		c.add("new", 1600)
	},
	"scan": func(c *comparedCache) {
		c.read(c.add("popular", 500), 20)
		c.idle(5 * time.Second)
		c.add("scanned", 8000)
	},
	"popular before a pause": func(c *comparedCache) {
		c.read(c.add("popular", 300), 100)
		c.read(c.add("rare", 2700), 1)
		c.idle(3 * time.Minute)
		c.add("new", 2000)
	},
	"popular long ago": func(c *comparedCache) {
		c.read(c.add("once popular", 2500), 10)
		c.idle(10 * time.Minute)
		c.add("new", 2000)
	},
	"TTLs": func(c *comparedCache) {
		c.addCohort(cohort{"permanent", 600, 0, 0})
		c.addCohort(cohort{"week", 600, 0, 7 * 24 * time.Hour})
		c.idle(5 * time.Second)
		c.addCohort(cohort{"hour", 1500, 0, time.Hour})
		c.idle(5 * time.Second)
		c.add("new", 2000)
	},
	"lower limit": func(c *comparedCache) {
		read := c.add("read", 800)
		c.add("idle", 2200)
		c.idle(5 * time.Second)
		c.read(read, 5)
		c.idle(5 * time.Second)
		c.configure("maxmemory", "4mb")
		c.add("new", 100)
	},
	"after noeviction": afterPolicy("noeviction"),
	"after LRU":        afterPolicy("allkeys-lru"),
	"after LFU":        afterPolicy("allkeys-lfu"),
}

// requireSameChoice compares the percentages of keys that remain. They differ where a policy has no preference, and because ringkv has
// room for more keys.
func requireSameChoice(t *testing.T, policy string, redis, ours map[string]int) {
	isRandom := strings.HasSuffix(policy, "random")
	for name, kept := range redis {
		isByChance := isRandom && name != "permanent" // such a policy protects only keys without a TTL
		if kept >= 99 && !isByChance {
			require.GreaterOrEqual(t, ours[name], 99, "Redis protects the keys %q", name)
		}
		if isRandom {
			require.Greater(t, ours[name], kept-10, "the keys %q are not evicted by chance", name)
			continue
		}
		for other := range redis {
			if kept > redis[other]+40 {
				require.GreaterOrEqual(t, ours[name], ours[other], "Redis evicts the keys %q before %q", other, name)
			}
		}
	}
}

func TestPoliciesKeepTheKeysThatRedisKeeps(t *testing.T) {
	if !measure.Enabled() {
		t.Skip("depends on timing, and on the random samples of Redis")
	}
	for name, history := range cacheHistories {
		for _, policy := range eviction.Names() {
			// While all keys have a TTL, these policies are the same as their allkeys variants.
			isVariant := strings.HasPrefix(policy, "volatile") && policy != "volatile-ttl" && name != "TTLs"
			if policy == "noeviction" || isVariant && !long.Enabled() {
				continue
			}
			t.Run(name+"/"+policy, func(t *testing.T) {
				t.Parallel()
				run := func(c *comparedCache) map[string]int {
					c.policy = policy
					c.configure("maxmemory", "8mb")
					c.configure("maxmemory-policy", policy)
					history(c)
					return c.kept()
				}
				redis := run(startRedisCache(t))
				for _, partitions := range long.Pick([]int{4}, []int{1, 4}) {
					ours := run(startOurCache(t, partitions))
					t.Logf("Redis keeps %v percent, and ringkv with %d partitions %v", redis, partitions, ours)
					requireSameChoice(t, policy, redis, ours)
				}
			})
		}
	}
}
