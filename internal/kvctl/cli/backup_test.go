package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/backupcmd"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestUnreadLocationIsNotCalledEmpty(t *testing.T) {
	status := cluster.BackupsStatus{
		Settings: cluster.Backups{Location: cluster.BackupLocation{URL: "s3://acme"}},
		Problem:  &cluster.BackupProblem{Reason: cluster.BackupBucketUnreachable, Message: "no answer"},
	}
	fake := &targettest.Target{Observation: targettest.Observe(1, 1, 1), BackupAdmin: &targettest.Backups{Status: status}}
	fake.Observation.Backups = &status
	for _, args := range []string{"doctor", "status", "backup ls"} {
		out, _ := runOn(t, fake, args)
		require.Contains(t, out, "has not been read yet", args)
		require.NotContains(t, out, "no backups", args)
	}
	_, err := runOn(t, fake, "backup rm night --yes")
	require.ErrorContains(t, err, "has not been read yet: no answer")
	_, err = backupcmd.ResolveRestorePoint(t.Context(), fake, backupcmd.Latest)
	require.ErrorContains(t, err, "has not been read yet: no answer")
}
