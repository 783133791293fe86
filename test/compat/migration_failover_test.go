package compat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
)

// The tests in this file migrate from a source whose writes have started to go to another server.

func TestCutoverOfAReplacedPrimaryNamesTheNewOne(t *testing.T) {
	t.Parallel()
	for _, situation := range []string{"replaced", "in progress", "Sentinel has a password", "cut off from Sentinel"} {
		t.Run(situation, func(t *testing.T) {
			t.Parallel()
			const user = "ACL SETUSER sentinel on >secret ~* &* +@all"
			c, old := startDedicatedCluster(t), redis88.start(t)
			next := redis88.start(t, "--replicaof", "127.0.0.1", old.port)
			sendLines(t, old.Client, user+" -slaveof -replicaof") // so that it is never demoted
			sendLines(t, next.Client, user)
			awaitInfo(t, next, "master_link_status:up")
			sentinel := redis.NewClient(&redis.Options{Protocol: 2, ReadTimeout: waitTimeout, Addr: redistest.StartWith(t, redistest.Options{
				Program: redis88.path(t), Sentinel: "sentinel monitor shop 127.0.0.1 " + old.port + " 1\n" +
					"sentinel down-after-milliseconds shop 3600000\nsentinel auth-user shop sentinel\nsentinel auth-pass shop secret\n",
			})})
			defer sentinel.Close()
			f := startFollowing(t, c, old.url())
			awaitAnnouncement(t, old, old)
			for _, key := range []string{"first", "second"} { // the round that copies the first key ends with a checkpoint
				sendLines(t, old.Client, "SET "+key+" 1")
				c.awaitKey(t, key)
			}
			f.interrupt(t)

			if situation == "in progress" {
				sendLines(t, next.Client, user+" -slaveof -replicaof")
			}
			require.Eventually(t, func() bool {
				return sentinel.Do(t.Context(), "SENTINEL", "FAILOVER", "shop").Err() == nil
			}, waitTimeout, 10*time.Millisecond)
			args := []string{"import", old.url(), "--cutover", "--hold", "10m"}
			if situation == "in progress" {
				require.Eventually(t, func() bool {
					return strings.Contains(fmt.Sprint(sentinel.Do(t.Context(), "SENTINEL", "REPLICAS", "shop").Val()), "promoted")
				}, waitTimeout, 10*time.Millisecond)
			} else {
				awaitAnnouncement(t, old, next)
			}
			switch situation {
			case "Sentinel has a password":
				require.NoError(t, sentinel.Do(t.Context(), "ACL", "SETUSER", "default", ">secret").Err())
				args = append(args, "--ignore-sentinel")
			case "cut off from Sentinel":
				sendLines(t, old.Client, "ACL SETUSER sentinel -@all", "CLIENT KILL USER sentinel")
			}
			require.Contains(t, c.kvctlFails(t, args...), old.address+" with "+next.address)
			requireWritable(t, old)
		})
	}
}

// awaitAnnouncement waits until a Sentinel tells s that primary is the primary.
func awaitAnnouncement(t *testing.T, s, primary *realServer) {
	t.Helper()
	subscription := s.Subscribe(t.Context(), "__sentinel__:hello")
	defer subscription.Close()
	for {
		message, err := subscription.ReceiveTimeout(t.Context(), waitTimeout)
		require.NoError(t, err)
		if strings.Contains(fmt.Sprint(message), ",shop,127.0.0.1,"+primary.port+",") {
			return
		}
	}
}

func TestFollowStopsWhenSlotsMoveToANewPrimary(t *testing.T) {
	t.Parallel()
	c, bus := startDedicatedCluster(t), unusedPort(t)
	a := redis88.start(t, "--cluster-enabled", "yes", "--cluster-port", bus)
	added := redis88.start(t, "--cluster-enabled", "yes", "--cluster-port", unusedPort(t))
	require.NoError(t, a.ClusterAddSlotsRange(t.Context(), 0, 16383).Err())
	sendLines(t, added.Client, "CLUSTER MEET 127.0.0.1 "+a.port+" "+bus)
	id := fmt.Sprint(added.Do(t.Context(), "CLUSTER", "MYID").Val())
	for _, s := range []*realServer{a, added} {
		require.Eventually(t, func() bool {
			return strings.Contains(s.ClusterInfo(t.Context()).Val(), "cluster_state:ok") && strings.Contains(s.ClusterNodes(t.Context()).Val(), id)
		}, waitTimeout, 10*time.Millisecond)
	}
	sendLines(t, a.Client, "SET a 1")
	f := startFollowing(t, c, a.url())
	sendLines(t, added.Client, fmt.Sprint("CLUSTER SETSLOT 3300 IMPORTING ", a.Do(t.Context(), "CLUSTER", "MYID").Val()))
	sendLines(t, a.Client, "CLUSTER SETSLOT 3300 NODE "+id)
	sendLines(t, added.Client, "CLUSTER SETSLOT 3300 NODE "+id)
	require.Eventually(t, func() bool { return added.Set(t.Context(), "b", 1, 0).Err() == nil }, waitTimeout, 10*time.Millisecond)

	want := added.address + " has become a primary .* --replace"
	require.Regexp(t, want, f.wait(t))
	require.Regexp(t, want, c.kvctlFails(t, "import", a.url(), "--cutover"))
	c.kvctl(t, "import", a.url(), "--cutover", "--replace", "--hold", "10m")
	require.Equal(t, dataOf(t, a.address, added.address), dataOf(t, c.address))
}

func TestImportRefusesAReplicaThatHasLostItsPrimary(t *testing.T) {
	t.Parallel()
	c, s, port := startDedicatedCluster(t), redis88.start(t), unusedPort(t)
	sendLines(t, s.Client, "SET k stale", "REPLICAOF 127.0.0.1 "+port)
	for _, flag := range []string{"--scan", "--scan=false", "--follow"} {
		out := c.kvctlFails(t, "import", s.url(), flag)
		require.Contains(t, out, "import from its primary, 127.0.0.1:"+port)
		require.NotContains(t, out, "--scan")
	}
	sendLines(t, s.Client, "REPLICAOF NO ONE")
	c.kvctl(t, "import", s.url(), "--scan")
}
