package redisimport

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPromotionDuringThePauseFailsTheCutover(t *testing.T) {
	m := startMigration(t, "SET k old")
	host, port, _ := net.SplitHostPort(m.origin.address)
	replica := startMigration(t, "REPLICAOF "+host+" "+port)
	awaitReplicas := func(n int) {
		require.Eventually(t, func() bool {
			info, _ := m.origin.info(t.Context())
			return len(info.replicas()) == n
		}, time.Minute, 10*time.Millisecond)
	}
	awaitReplicas(1)
	f := m.follow(t, FollowOptions{Cutover: true})
	defer f.Close(t.Context())
	runCommands(t, m.source, "SET k last")
	f.onCopy = func([]byte) {
		runCommands(t, replica.source, "REPLICAOF NO ONE")
		awaitReplicas(0)
	}
	_, err := f.CutOver(t.Context(), time.Hour)
	require.ErrorContains(t, err, replica.origin.address)
}
