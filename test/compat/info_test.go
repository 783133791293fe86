package compat

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// omittedInfoFields returns the patterns in the manual's table of the fields that ringkv omits.
func omittedInfoFields(t *testing.T) (patterns []string) {
	page, err := os.ReadFile("../../docs/operate/monitor.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "| Omitted fields |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, row := range strings.Split(table, "\n")[2:] {
		patterns = append(patterns, regexp.MustCompile(`[\w*]+`).FindAllString(strings.Split(row, "|")[1], -1)...)
	}
	return patterns
}

// infoFields returns the fields of INFO and CLUSTER INFO, each prefixed with its section.
func infoFields(t *testing.T, address string) map[string]bool {
	c := dialRaw(address, waitTimeout)
	defer c.abort()
	c.pipeline(lines("CONFIG RESETSTAT", "SET {b}info v EX 100", "NOSUCH")...)
	found, section := map[string]bool{}, ""
	for line := range strings.SplitSeq(c.do("CLUSTER", "INFO").Text()+c.do("INFO", "everything").Text(), "\r\n") {
		if name, _, isField := strings.Cut(line, ":"); isField {
			found[section+" "+name] = true
		} else {
			section = strings.TrimPrefix(line, "# ")
		}
	}
	require.NoError(t, c.err)
	return found
}

// Dashboards and exporters read INFO fields by name, and some fail if one is missing.
func TestInfoHasRedisFields(t *testing.T) {
	ours, omitted := infoFields(t, startDedicatedCluster(t).local.Status(t.Context()).Nodes[0].Cluster), omittedInfoFields(t)
	for _, kind := range []serverKind{redis70, redis88} {
		server, _ := startRedisCluster(t, kind)
		sendLines(t, server.Client, "CONFIG SET appendonly yes")
		for name := range infoFields(t, server.address) {
			_, field, _ := strings.Cut(name, " ")
			isOmitted := slices.ContainsFunc(omitted, func(pattern string) bool {
				matches, _ := path.Match(pattern, field)
				return matches
			})
			assert.Equal(t, !isOmitted, ours[name], "%s of %s", name, kind.name)
		}
	}
}

// scrapeExporter returns the series that redis_exporter reports for a server, with their values.
func scrapeExporter(t *testing.T, address string) map[string]string {
	listen := "127.0.0.1:" + unusedPort(t)
	exporter := startProgram(t, exec.Command("prometheus-redis-exporter", "-redis.addr", address, "-web.listen-address", listen,
		"-redis.user", "exporter", "-redis.password", "secret", "-redis-only-metrics", "-include-system-metrics",
		"-count-keys", "db0=user:*", "-check-keys", "db0=jobs", "-check-streams", "db0=events"))
	defer exporter.close()
	defer exporter.kill()
	series := map[string]string{}
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		response, err := http.Get("http://" + listen + "/metrics")
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(`(?m)^(redis_.*) (\S+)$`).FindAllStringSubmatch(string(body), -1) {
			series[match[1]] = match[2]
		}
	}, waitTimeout, 20*time.Millisecond)
	return series
}

func TestExporterReportsWhatItDoesForRedis(t *testing.T) {
	needDebianPackage(t, "prometheus-redis-exporter")
	cluster, server := startDedicatedCluster(t), redis88.start(t, "--appendonly", "yes")
	setup := []string{
		"MSET user:1 a user:2 b other c", "EXPIRE other 1000", "RPUSH jobs a b c", "HSETEX h EX 1000 FIELDS 1 f v", "XADD events 1-1 f v",
		"XGROUP CREATE events g 0", "XREADGROUP GROUP g c STREAMS events >", "SELECT 3", "SET k v",
		"ACL SETUSER exporter on >secret %R~* +@read +@connection +info +config|get +slowlog +latency",
	}
	sendLines(t, cluster.Client, setup...)
	sendLines(t, server.Client, setup...)
	ours, theirs := scrapeExporter(t, cluster.address), scrapeExporter(t, server.address)
	require.Equal(t, "2", theirs[`redis_keys_count{db="db0",key="user:*"}`])
	describesData := regexp.MustCompile(`^redis_(up$|db_keys|keys?_|stream_(length|groups|group_messages)|exporter_last_scrape_error)`)
	hasMetric := map[string]bool{}
	for series := range ours {
		name, _, _ := strings.Cut(series, "{")
		hasMetric[name] = true
	}
	for series, value := range theirs {
		switch name, _, _ := strings.Cut(series, "{"); {
		case describesData.MatchString(series):
			assert.Equal(t, value, ours[series], series)
		case !strings.Contains(name, "_distrib_"): // INFO keysizes
			assert.True(t, hasMetric[name], series)
		}
	}
}
