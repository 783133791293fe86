package runcmd

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestBackupFlagValidation(t *testing.T) {
	for _, test := range []struct {
		args  []string
		wrong string
		want  *cluster.Backups
	}{
		{args: nil},
		{args: []string{"--backup-verify", "Weekly"}, wrong: "--backup-verify requires --backup"},
		{args: []string{"--backup", "none"}, want: &cluster.Backups{}},
		{args: []string{"--backup", "ftp://x"}, wrong: `--backup "ftp://x": expected`},
		{args: []string{"--backup", "/b", "--backup-log", "0.5"}, wrong: "whole seconds"},
		{args: []string{"--backup", "/b", "--backup-schedule", "0 0 3 * * *"}, wrong: "6 fields instead of five"},
		{args: []string{"--backup", "/b"}, want: &cluster.Backups{
			Location: cluster.BackupLocation{URL: "file:///b"}, Schedule: "0 3 * * *", KeepAtLeast: 3, LogSeconds: 10, Verify: cluster.VerifyWeekly,
		}},
		{
			args: []string{"--backup", "/b", "--backup-schedule", "", "--backup-log", "0", "--backup-verify", "Never", "--backup-keep-days", "7"},
			want: &cluster.Backups{Location: cluster.BackupLocation{URL: "file:///b"}, KeepDays: 7, KeepAtLeast: 3},
		},
	} {
		var f backupFlags
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.register(flags, true)
		require.NoError(t, flags.Parse(test.args))
		got, err := f.backups(flags)
		if test.wrong != "" {
			require.ErrorContains(t, err, test.wrong)
			continue
		}
		require.NoError(t, err)
		if test.want == nil {
			require.Nil(t, got)
			continue
		}
		require.Equal(t, *test.want, got.Backups)
		require.Equal(t, got.Location.URL != "", got.Complete, "what is turned off stays off")
	}
}
