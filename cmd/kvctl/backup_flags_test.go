package main

import (
	"path/filepath"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestParseBackupLocation(t *testing.T) {
	here, err := filepath.Abs("b c")
	require.NoError(t, err)
	for text, want := range map[string]cluster.BackupLocation{
		"s3://acme/shop":         {URL: "s3://acme/shop"},
		"gs://acme/shop":         {URL: "gs://acme/shop"},
		"azblob://backups":       {URL: "azblob://backups"},
		"file:///var/backups":    {URL: "file:///var/backups"},
		"/var/backups/":          {URL: "file:///var/backups"},
		"b c":                    {URL: "file://" + filepath.Dir(here) + "/b%20c"},
		"s3://acme?region=eu-1":  {URL: "s3://acme", Region: "eu-1"},
		"s3://a?endpoint=h:9000": {URL: "s3://a", Endpoint: "h:9000"},
		"s3://a/b?endpoint=https://s3.example&kmsKey=alias/shop": {URL: "s3://a/b", Endpoint: "https://s3.example", KMSKey: "alias/shop"},
	} {
		var p, again locationValue
		require.NoError(t, p.Set(text), text)
		require.Equal(t, want, p.BackupLocation)
		require.NoError(t, again.Set(p.String()))
		require.Equal(t, p, again)
	}
	for text, wantText := range map[string]string{
		"":                       "expected s3://BUCKET",
		"ftp://acme":             "expected s3://BUCKET",
		"s3:///shop":             "expected s3://BUCKET",
		"s3:/acme/shop":          "two slashes",
		"s3://key:secret@acme":   "credentials",
		"file://var/backups":     "file:///var/backups",
		"s3://acme?secret=x":     "secret=: expected",
		"file:///b?endpoint=h:1": "endpoint=: expected",
	} {
		require.ErrorContains(t, new(locationValue).Set(text), wantText, text)
	}
}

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
