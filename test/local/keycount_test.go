package local

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/kvctl/nodemetrics"
	"github.com/ringkv/ringkv/internal/respclient"
)

// numberAfter returns the number that follows prefix in text, or -1.
func numberAfter(text, prefix string) int {
	found := regexp.MustCompile(regexp.QuoteMeta(prefix) + `\s*"?(\d+)`).FindStringSubmatch(text)
	if found == nil {
		return -1
	}
	n, _ := strconv.Atoi(found[1])
	return n
}

// keyCounts returns the total key count reported by each tool, keyed by tool.
func (c *cluster) keyCounts() map[string]int {
	c.t.Helper()
	all := map[string]int{}
	ask := func(address string, args ...any) string {
		reply, err := c.redis(address).Do(c.t.Context(), args...).Result()
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(reply)
	}
	for _, n := range c.status().Nodes {
		if !n.Up {
			continue
		}
		all["DBSIZE at "+n.Name] = numberAfter(ask(n.RESP, "DBSIZE"), "")
		info := ask(n.RESP, "INFO", "keyspace")
		all["INFO at "+n.Name] = numberAfter(info, "db0:keys=")
		all["expires at "+n.Name] = 2 * numberAfter(info, ",expires=") // every second key has a TTL
		all["DBSIZE on the cluster ports"] += numberAfter(ask(n.Cluster, "DBSIZE"), "")
		all["INFO on the cluster ports"] += max(numberAfter(ask(n.Cluster, "INFO"), "db0:keys="), 0)
		if response, err := http.Get("http://" + n.HTTP + "/v1/size"); err == nil {
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			all["HTTP at "+n.Name] = numberAfter(string(body), `"keys":`)
		}
		if sample, err := nodemetrics.Read(c.t.Context(), n.Metrics, respclient.Login{}); err == nil {
			all["metrics"] += int(sample.Sum("ringkv_leader_keys"))
		}
	}
	all["kvctl redis"] = numberAfter(c.mustKvctl("redis", "DBSIZE"), "")
	all["kvctl show"] = numberAfter(c.mustKvctl("show", "-o", "json"), "\n  \"keys\":")
	all["kvctl stats"] = numberAfter(c.mustKvctl("stats"), "\nkeys")
	status := c.mustKvctl("status")
	line := status[strings.LastIndex(strings.TrimSpace(status), "\n")+1:]
	all["kvctl status"] = numberAfter(strings.ReplaceAll(line, ",", ""), "")
	return all
}

func TestAllToolsReportSameKeyCount(t *testing.T) {
	t.Parallel()
	c := start(t, "--no-restart")
	const keys = 1200
	pipe := c.redis(c.nodes[0].RESP).Pipeline()
	for i := range keys {
		pipe.Set(t.Context(), fmt.Sprintf("key-%d", i), "v", time.Duration(i%2)*time.Hour)
	}
	_, err := pipe.Exec(t.Context())
	require.NoError(t, err)
	agree := func(when string) {
		t.Helper()
		// Followers and polled statistics lag slightly.
		for startTime := time.Now(); ; {
			wrong := c.keyCounts()
			maps.DeleteFunc(wrong, func(_ string, n int) bool { return n == keys })
			if len(wrong) == 0 {
				return
			}
			require.Less(t, time.Since(startTime), waitTimeout/2, "%s: want %d keys, got %v", when, keys, wrong)
		}
	}
	agree("with all nodes")

	var rows []struct{ Keys int }
	require.NoError(t, json.Unmarshal([]byte(c.mustKvctl("top", "-o", "json")), &rows))
	require.Equal(t, []struct{ Keys int }{{keys}, {keys}, {keys}}, rows, "every node has a replica of every key")

	require.NoError(t, syscall.Kill(c.status().Nodes[1].PID, syscall.SIGKILL))
	c.await("the node is down", func(s localcluster.Status) bool { return !s.Nodes[1].Up })
	agree("after a node was killed")
	c.stop()
}
