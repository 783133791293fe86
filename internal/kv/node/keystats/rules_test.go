package keystats

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestRuleKeepsTheKeysOfACallTogether(t *testing.T) {
	for keys, want := range map[string]string{
		"bull:mail:id bull:mail:wait bull:mail:7:logs": "bull:*:",
		"bull:mail:completed":                          "bull:*:",
		"queues:default queues:default:notify":         "queues:*",
		"rq:job:1 rq:queue:default":                    "rq:",
		"a:b:c:d:e:f:1 a:b:c:d:e:f:2":                  "a:*:*:*:*:",
		"user:1 cart:1":                                "",
		"celery celery:x":                              "",
		"celery":                                       "",
		"user:1:a user:1:{b}":                          "",
		"user:1:{b} user:1:a user:1:c":                 "",
		"it's:1 it's:2":                                "",
	} {
		rule := ruleFor(catalogtest.Call(t, "MGET "+keys))
		require.Equal(t, want, rule, keys)
		if names := strings.Fields(keys); rule != "" {
			group := fixture.Grouped(rule).Group
			require.Equal(t, group([]byte(names[0])), group([]byte(names[len(names)-1])), keys)
		}
	}
}

func TestPipelinesLeadToRules(t *testing.T) {
	s := New()
	s.Tick(0)
	first, second := catalogtest.Call(t, "HSET user:1:profile a b"), catalogtest.Call(t, "SADD user:1:friends 2")
	for _, previous := range []*command.Call{nil, first} {
		s.RecordAfter(previous, second, 0)
	}
	require.Equal(t, []cluster.RuleTraffic{{Rule: "user:*:", Commands: 1}}, s.MultiSlotTraffic().Rules)
}

func TestGroupSizesComeFromASampleOfOnePartition(t *testing.T) {
	st, own := store.New(1), ring.Range{End: ring.Slots / 2}
	st.Slots.Set(own, 0)
	rules := []cluster.RuleTraffic{{Rule: "bull:*:"}, {Rule: "user:*:"}}
	var sizes GroupSizes
	sizes.Estimate(rules, st, 0) // which must not outlast the filling
	for i := range 40_000 {
		for _, key := range []string{fmt.Sprintf("bull:%d:%d", min(i%10, 3), i), fmt.Sprintf("user:%d:cart", i)} {
			if own.Has(ring.Slot([]byte(key))) {
				st.Set([]byte(key), make([]byte, 1000), 0)
			}
		}
	}
	sizes.Estimate(rules, st, 0)
	require.InEpsilon(t, 28_000, rules[0].Largest.Keys, 0.1)
	require.InEpsilon(t, 29_000_000, rules[0].Largest.Bytes, 0.1)
	require.InEpsilon(t, 0.35, rules[0].Largest.Share, 0.1)
	require.Zero(t, *rules[1].Largest)

	before := *rules[0].Largest
	st.Clear()
	sizes.Estimate(rules, st, sizeMaxAge)
	require.Equal(t, before, *rules[0].Largest, "the traffic is from before the keys were deleted")
	sizes.Estimate(rules, st, peakMaxAge)
	require.Zero(t, *rules[0].Largest)
}
