package local

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestChangesFollowsTheArchiveAndOutlivesTheCluster(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "4", "--backup", backups, "--backup-log", "1s")
	client := c.redis(fmt.Sprintf("127.0.0.1:%d", c.port))
	require.Eventually(t, func() bool { _, err := c.kvctl("backup", "now"); return err == nil }, waitTimeout, 50*time.Millisecond)
	require.NoError(t, client.Set(t.Context(), "cart:1", "apple", 0).Err())

	feed := c.startWatcher("changes", "--from", backups, "--prefix", "cart:", "--follow", "-o", "json")
	first := feed.next()
	require.Equal(t, keyChange{"put", "cart:1", "apple", first.ResumeToken}, first)
	require.NoError(t, client.MSet(t.Context(), "other", "1", "cart:1", "pear").Err())
	require.Equal(t, "pear", feed.next().Value)
	feed.stop()
	c.stop()

	out := c.mustKvctl("changes", "--from", backups, "--prefix", "cart:", "--resume", first.ResumeToken)
	lines := regexp.MustCompile(`^\S+ \S+ PUT cart:1 = pear, version \d+, was apple\nto continue from here: --resume (\S+)\n$`)
	require.Regexp(t, lines, out)
	require.NotContains(t, c.mustKvctl("changes", "--from", backups, "--prefix", "cart:", "--resume", lines.FindStringSubmatch(out)[1]), "PUT")
}

func TestChangesNeedsAnArchivedLog(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--backup", backups, "--backup-log", "0")
	require.Eventually(t, func() bool { _, err := c.kvctl("backup", "now"); return err == nil }, waitTimeout, 50*time.Millisecond)
	out, err := c.kvctl("changes", "--from", backups)
	require.Error(t, err)
	require.Contains(t, out, "enable log archiving")
}
