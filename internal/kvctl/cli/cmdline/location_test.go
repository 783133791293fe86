package cmdline

import (
	"path/filepath"
	"testing"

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
		var p, again Location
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
		require.ErrorContains(t, new(Location).Set(text), wantText, text)
	}
}
