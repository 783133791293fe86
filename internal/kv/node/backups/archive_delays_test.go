package backups

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

func TestLastingDelayIsReportedWithItsCause(t *testing.T) {
	now, mux := int64(0), peer.NewMux(nil, 0)
	mux.SetPeers(nil)
	d := &delays{mux: mux, name: "n1", now: func() int64 { return now }, notices: map[cluster.NodeID]delayNotice{}}
	after := func(wait time.Duration) *cluster.BackupProblem {
		now += wait.Nanoseconds()
		d.announce(now, "s3://shop")
		return (&Archiver{delays: d}).Delay()
	}
	require.Nil(t, after(time.Hour), "no round is due")
	d.begin(now)
	require.Nil(t, after(maxRoundDelay/2))
	require.Regexp(t, "node n1 .* s3://shop responds too slowly", after(maxRoundDelay/2).Message)

	d.end(bucket.ErrFull, false)
	d.begin(now)
	d.end(nil, true)
	require.Equal(t, cluster.BackupBucketFull, after(delayNoticeLifetime).Reason)

	d.end(nil, false)
	require.Nil(t, after(delayNoticeLifetime))
}
