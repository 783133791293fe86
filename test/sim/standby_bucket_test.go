package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/test/long"
)

var bucketWrites = []string{"put", "create"}

// try performs an action once.
func (s *site) try(action cluster.StandbyAction) (err error) {
	pending := "no response"
	operate(s, string(action), s.action(action, 2), func(_ *cluster.StandbyResult, e error) { pending, err = "", e })
	s.pair.await(string(action), func() string { return pending })
	return err
}

func (s *site) isWritable() bool {
	writable, _ := s.machines[0].running().Role().IsWritable()
	return writable
}

// outage lets time pass, and returns for how much of it neither cluster accepted writes.
func (c *archivingCluster) outage(d time.Duration) (total time.Duration) {
	const step = 100 * time.Millisecond
	for range d / step {
		if c.wait(step); !c.isWritable() && !c.other().isWritable() {
			total += step
		}
	}
	c.t.Logf("no writes for %v of %v", total, d)
	return total
}

func TestFailoverStopsIfItCannotFenceARunningPrimary(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{})
		west := east.other()
		west.bucket.denied = bucketWrites
		require.ErrorContains(t, west.try(cluster.ActionFailover), "--accept-loss")
		require.False(t, west.isWritable())

		east.bucket.denied = bucketWrites // it now looks lost
		east.wait(30 * time.Second)
		require.NoError(t, west.try(cluster.ActionFailover))
		east.wait(10 * time.Second)
		require.Contains(t, west.status().Message, "may still accept writes")

		west.bucket.denied = nil
		east.wait(10 * time.Second)
		require.Equal(t, cluster.Superseded, east.status().Role)
		require.Empty(t, west.status().Message)
	})
}

func TestBothClustersReportAStandbyThatCannotWriteToTheBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{MaxLoss: true})
		west := east.other()
		west.bucket.denied = bucketWrites
		east.wait(25 * time.Second)
		require.Equal(t, cluster.StandbyBucketUnusable, west.status().Reason)
		require.Contains(t, east.status().Message, "writes are refused")
		require.ErrorContains(t, west.try(cluster.ActionSwitchover), "cannot write to")
		west.bucket.denied = nil
		east.wait(5 * time.Second)
		east.watchStandby(90 * time.Second)
	})
}

func TestStreamingStandbyReportsThatItCouldNotUseTheBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{Direct: true})
		west := east.other()
		for _, verb := range []string{"list", "create", "get"} {
			west.bucket.denied = []string{verb}
			east.wait(40 * time.Second)
			require.Equal(t, cluster.StandbyBucketUnusable, west.status().Reason, verb)
			require.Contains(t, east.status().Message, "which a failover needs")
			west.bucket.denied = nil
			east.wait(7 * time.Second)
			east.watchStandby(time.Second)
		}
	})
}

func TestSwitchoverWithMaxLossDoesNotWaitForTheArchivingInterval(t *testing.T) {
	for delay := range long.Pick(1, 5) {
		inBubble(t, func(t *testing.T) {
			east := startIdlePair(t, 3, 1, Standby{MaxLoss: true})
			east.wait(time.Duration(2*delay) * time.Second)
			operate(east.other(), "switchover", east.other().action(cluster.ActionSwitchover, 2), func(*cluster.StandbyResult, error) {})
			require.Less(t, east.outage(30*time.Second), 5*time.Second)
			require.True(t, east.other().isWritable())
		})
	}
}

func TestSlowBucketKeepsTheLease(t *testing.T) {
	for _, partitions := range long.Pick([]int{1}, []int{1, 4}) {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				east := startIdlePair(t, 3, partitions, Standby{MaxLoss: true})
				east.bucket.latency, east.other().bucket.latency = 1500*time.Millisecond, 1500*time.Millisecond
				require.Less(t, east.outage(30*time.Second), 5*time.Second, "until the primary has adapted")
				require.Zero(t, east.outage(long.Pick(2*time.Minute, 10*time.Minute)))
			})
		})
	}
}

func TestBucketThatHangsDoesNotStopTheStream(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{Direct: true, MaxLoss: true})
		west := east.other()
		west.bucket.latency = time.Hour
		for _, cut := range []time.Duration{3 * time.Second, 12 * time.Second} {
			west.cutUntil = west.now + int64(cut)
			require.Zero(t, east.outage(cut+8*time.Second))
			require.Less(t, west.status().LagSeconds, 2.0)
		}
	})
}

func TestStandbyReportsThatItHasFallenBackOnTheBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		east := startIdlePair(t, 1, 1, Standby{Direct: true})
		west := east.other()
		west.cutUntil = west.now + int64(45*time.Second)
		east.wait(44 * time.Second)
		require.Equal(t, cluster.StandbyNotStreaming, west.status().Reason)
		require.Contains(t, east.status().Message, "http://east.invalid does not respond")
		east.wait(6 * time.Second)
		east.watchStandby(time.Second)
	})
}
