package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/long"
)

// startIdlePair returns a primary without clients, whose standby follows through the bucket at the default interval.
func startIdlePair(t *testing.T, machines, partitions int, standby Standby) *archivingCluster {
	c := Config{Seed: 1, Machines: machines, Partitions: partitions, Replicas: machines}
	standby.Machines, standby.Replicas, standby.Bucket = machines, machines, true
	c.Standby = &standby
	e := newEngine(&c)
	t.Cleanup(e.seedCryptoRand())
	p := newPair(c, e)
	p.backups = cluster.Backups{Location: p.sites[0].follow().Location, LogSeconds: 10}
	t.Cleanup(func() { p.sites[0].drain(); p.sites[1].drain() })
	p.sites[0].startOperator("operator")
	p.createStandby(p.sites[1])
	east := &archivingCluster{site: p.sites[0], t: t, acknowledged: map[string][]int64{}}
	if east.wait(30 * time.Second); standby.MaxLoss && !standby.Direct {
		east.wait(time.Minute) // it archives more often at first
	}
	return east
}

// watchStandby lets time pass, during which neither cluster may report a problem, and returns the highest replication lag.
func (c *archivingCluster) watchStandby(d time.Duration) (seconds float64) {
	const step = 250 * time.Millisecond
	for range d / step {
		c.wait(step)
		require.Empty(c.t, c.status().Message+c.other().status().Message)
		seconds = max(seconds, c.other().status().LagSeconds)
	}
	return seconds
}

func TestIdleStandbyMakesFewRequestsAndKeepsItsLag(t *testing.T) {
	cases := []struct {
		partitions int
		maxLoss    bool
		perMinute  int
	}{{1, true, 124}, {1, false, 114}, {4, false, 159}}
	for _, c := range long.Pick(cases[:1], cases) {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				east, minutes := startIdlePair(t, 3, c.partitions, Standby{MaxLoss: c.maxLoss}), long.Pick(2, 10)
				east.bucketRequests, east.other().bucketRequests = nil, nil
				lag := east.watchStandby(time.Duration(minutes) * time.Minute)
				requests, kinds := slices.Concat(east.bucketRequests, east.other().bucketRequests), map[string]int{}
				for _, r := range requests {
					kinds[strings.Fields(r)[0]]++
				}
				t.Logf("%v in %d minutes, %d of them by the standby; lag %.1f s", kinds, minutes, len(east.other().bucketRequests), lag)
				require.LessOrEqual(t, len(requests), minutes*c.perMinute)
				require.Less(t, lag, 13.0)
			})
		})
	}
}

// Each write that a former primary accepts is lost, so it must not wait for its next idle poll.
func TestIdlePrimaryLooksForASuccessorAfterAWrite(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{})
		looked := func() bool {
			return slices.ContainsFunc(east.bucketRequests, func(r string) bool { return strings.HasSuffix(r, "/timeline.json") })
		}
		for east.bucketRequests = nil; !looked(); {
			east.wait(100 * time.Millisecond)
		}
		east.bucketRequests = nil
		east.wait(time.Second)
		require.False(t, looked())
		east.increment("key")
		east.wait(time.Second)
		require.True(t, looked())
	})
}
