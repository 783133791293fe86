package alerts

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/template"
	"github.com/stretchr/testify/require"
)

// nodes holds the series of a healthy baseline: two nodes of the KVCluster shop, one node of another cluster, and an
// operator.
const nodes = `load 1m
  ringkv_map_epoch{namespace="web", pod="shop-0", container="kvnode"} 1x90
  ringkv_leaderless_partitions{namespace="web", pod="shop-0"} 0x90
  ringkv_leaderless_partitions{namespace="web", pod="shop-1"} 0x90
  ringkv_underreplicated_partitions{namespace="web", pod="shop-0"} 0x90
  ringkv_disk_full{namespace="web", pod="shop-0"} 0x90
  ringkv_kvcluster_nodes{kvcluster_namespace="web", kvcluster="shop"} 2x90
  ringkv_kvcluster_condition{kvcluster_namespace="web", kvcluster="shop", condition="Available"} 1x90
  ringkv_kvcluster_condition{kvcluster_namespace="web", kvcluster="shop", condition="Degraded"} 0x90
  ringkv_kvcluster_condition{kvcluster_namespace="web", kvcluster="shop", condition="BackedUp"} 1x90
`

// TestAlertsFireWhenSomethingMustBeDone checks that each alert fires with the expected summary, and that it stays
// silent if the condition is too minor, too brief or intentional.
func TestAlertsFireWhenSomethingMustBeDone(t *testing.T) {
	const condition = `ringkv_kvcluster_condition{kvcluster_namespace="web", kvcluster="shop", condition=`
	for _, c := range []struct {
		name, alert string
		series      string
		after       time.Duration
		want        string // expected summary; empty if the alert must not fire
	}{
		{"reported by the operator", "RingkvUnavailable", "load 1m\n" + condition + `"Available"} 0x90`, 2 * time.Minute,
			"KVCluster web/shop has unavailable partitions: bring its nodes back up"},
		{"an election", "RingkvUnavailable", "load 1m\n" + condition + `"Available"} 1 0 1x90`, 2 * time.Minute, ""},
		{"stopped", "RingkvUnavailable", "load 1m\n" + condition + `"Available"} 0x90
  ringkv_kvcluster_nodes{kvcluster_namespace="web", kvcluster="shop"} 0x90`, 2 * time.Minute, ""},
		{"reported by all nodes, without an operator", "RingkvUnavailable", `load 1m
  ringkv_leaderless_partitions{namespace="web", pod="shop-0"} 3x90
  ringkv_leaderless_partitions{namespace="web", pod="shop-1"} 3x90`, 2 * time.Minute,
			"KVCluster web/shop has unavailable partitions: bring its nodes back up"},
		{"one node is isolated", "RingkvUnavailable", `load 1m
  ringkv_leaderless_partitions{namespace="web", pod="shop-0"} 3x90
  ringkv_leaderless_partitions{namespace="web", pod="shop-1"} 0x90`, 2 * time.Minute, ""},
		{"all nodes are down, outside Kubernetes", "RingkvUnavailable", `load 1m
  ringkv_nodes{job="ringkv", instance="a", namespace="web", pod="shop-0"} 2x10
  up{job="ringkv", instance="a", namespace="web", pod="shop-0"} 1x10 0x80
  up{job="ringkv", instance="b", namespace="web", pod="shop-1"} 0x90
  up{job="other", instance="a"} 0x90`, 30 * time.Minute, "KVCluster web/shop has unavailable partitions: bring its nodes back up"},
		{"one of two is down", "RingkvUnavailable", `load 1m
  ringkv_nodes{job="ringkv", instance="a", namespace="web", pod="shop-0"} 2x10
  ringkv_nodes{job="ringkv", instance="b", namespace="web", pod="shop-1"} 2x90
  up{job="ringkv", instance="a", namespace="web", pod="shop-0"} 1x10 0x80
  up{job="ringkv", instance="b", namespace="web", pod="shop-1"} 1x90`, 30 * time.Minute, ""},
		{"a full volume", "RingkvWritesRefused", `load 1m
  ringkv_disk_full{namespace="web", pod="shop-0"} 1x90`, 3 * time.Minute,
			"KVCluster web/shop is rejecting writes: add memory or expand its volumes"},
		{"full memory", "RingkvWritesRefused", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 100x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 3 * time.Minute,
			"KVCluster web/shop is rejecting writes: add memory or expand its volumes"},
		{"almost full memory", "RingkvWritesRefused", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 99x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 3 * time.Minute, ""},
		{"values that do not fit", "RingkvWritesRefused", `load 1m
  ringkv_resp_errors_total{namespace="web", pod="shop-0", error="OOM"} 0+5x90`, 10 * time.Minute,
			"KVCluster web/shop is rejecting writes: add memory or expand its volumes"},
		{"client errors", "RingkvWritesRefused", `load 1m
  ringkv_resp_errors_total{namespace="web", pod="shop-0", error="WRONGTYPE"} 0+5x90`, 10 * time.Minute, ""},
		{"reported by the operator", "RingkvDegraded", "load 1m\n" + condition + `"Degraded"} 1x90`, 6 * time.Minute,
			"KVCluster web/shop is degraded and needs attention"},
		{"missing replica, without an operator", "RingkvDegraded", `load 1m
  ringkv_underreplicated_partitions{namespace="web", pod="shop-0"} 0x20 4x90`, 30 * time.Minute,
			"KVCluster web/shop is degraded and needs attention"},
		{"a node restarts", "RingkvDegraded", `load 1m
  ringkv_underreplicated_partitions{namespace="web", pod="shop-0"} 4 4 4 0x90`, 6 * time.Minute, ""},
		{"nine tenths", "RingkvMemoryFilling", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 90x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute,
			"A node of KVCluster web/shop has 90% of its data memory in use: add nodes or memory"},
		{"tiering at work", "RingkvMemoryFilling", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 86x90
  ringkv_tier_key_bytes{namespace="web", pod="shop-0"} 50x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute, ""},
		{"keys that tiering cannot move", "RingkvMemoryFilling", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 92x90
  ringkv_tier_key_bytes{namespace="web", pod="shop-0"} 90x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute,
			"A node of KVCluster web/shop has 92% of its data memory in use: add nodes or memory"},
		{"value files near their limit", "RingkvVolumeFilling", `load 1m
  ringkv_tier_bytes{namespace="web", pod="shop-0", state="live"} 45x90
  ringkv_tier_limit_bytes{namespace="web", pod="shop-0"} 50x90
  ringkv_disk_free_bytes{namespace="web", pod="shop-0"} 50x90
  ringkv_disk_total_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute,
			"A volume of KVCluster web/shop has only 10% of its capacity left: increase storage.size"},
		{"a full cache", "RingkvMemoryFilling", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 98x90
  ringkv_memory_evictable_bytes{namespace="web", pod="shop-0"} 50x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute, ""},
		{"no limit", "RingkvMemoryFilling", `load 1m
  ringkv_memory_used_bytes{namespace="web", pod="shop-0"} 90x90
  ringkv_memory_limit_bytes{namespace="web", pod="shop-0"} 0x90`, 20 * time.Minute, ""},
		{"a tenth is left", "RingkvVolumeFilling", `load 1m
  ringkv_disk_free_bytes{namespace="web", pod="shop-0"} 10x90
  ringkv_disk_total_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute,
			"A volume of KVCluster web/shop has only 10% of its capacity left: increase storage.size"},
		{"the next snapshot barely fits", "RingkvVolumeFilling", `load 1m
  ringkv_disk_data_bytes{namespace="web", pod="shop-0"} 36x90
  ringkv_disk_data_limit_bytes{namespace="web", pod="shop-0"} 40x90
  ringkv_disk_free_bytes{namespace="web", pod="shop-0"} 50x90
  ringkv_disk_total_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute,
			"A volume of KVCluster web/shop has only 10% of its capacity left: increase storage.size"},
		{"a fifth is left", "RingkvVolumeFilling", `load 1m
  ringkv_disk_free_bytes{namespace="web", pod="shop-0"} 20x90
  ringkv_disk_total_bytes{namespace="web", pod="shop-0"} 100x90`, 20 * time.Minute, ""},
		{"100 ms", "RingkvDiskSlow", `load 1m
  ringkv_log_syncs_total{namespace="web", pod="shop-0"} 0+10x90
  ringkv_log_sync_seconds_total{namespace="web", pod="shop-0"} 0+1x90`, 30 * time.Minute,
			"A disk of KVCluster web/shop takes 100ms per fsync on average: check the storage"},
		{"no writes", "RingkvDiskSlow", `load 1m
  ringkv_log_syncs_total{namespace="web", pod="shop-0"} 10x90
  ringkv_log_sync_seconds_total{namespace="web", pod="shop-0"} 9x90`, 30 * time.Minute, ""},
		{"a hung disk", "RingkvDiskHung", `load 1m
  ringkv_disk_stalled_seconds{namespace="web", pod="shop-0"} 0x90
  ringkv_disk_stalled_seconds{namespace="web", pod="shop-1"} 0+60x90`, 5 * time.Minute,
			"The disk of shop-1 in KVCluster web/shop does not respond: check the storage"},
		{"hiccups", "RingkvDiskHung", `load 1m
  ringkv_disk_stalled_seconds{namespace="web", pod="shop-0"} 2x90`, 30 * time.Minute, ""},
		{"a day is left", "RingkvCertificateEnds", `load 1m
  ringkv_certificate_expiry_seconds{namespace="web", pod="shop-0", use="clients"} 86400x90`, 70 * time.Minute,
			"The certificate for clients of KVCluster web/shop expires in 1d 0h 0m 0s: renew its Secret"},
		{"a short-lived certificate is renewed in time", "RingkvCertificateEnds", `load 1m
  ringkv_certificate_expiry_seconds{namespace="web", pod="shop-0", use="clients"} 43200x90
  ringkv_certificate_renewal_seconds{namespace="web", pod="shop-0", use="clients"} 34560x90`, 70 * time.Minute, ""},
		{"a month is left", "RingkvCertificateEnds", `load 1m
  ringkv_certificate_expiry_seconds{namespace="web", pod="shop-0", use="clients"} 2592000x90`, 70 * time.Minute, ""},
		{"reported by the operator", "RingkvNotBackedUp", "load 1m\n" + condition + `"BackedUp"} 0x90`, 20 * time.Minute,
			"KVCluster web/shop has missing, outdated or damaged backups"},
		{"first backup in progress", "RingkvNotBackedUp", "load 1m\n" + condition + `"BackedUp"} 0x10 1x90`, 20 * time.Minute, ""},
		{"27 hours", "RingkvBackupTooOld", `load 5m
  ringkv_backup_restorable_timestamp_seconds{namespace="web", pod="shop-0"} 3600x400`, 28 * time.Hour,
			"Writes to KVCluster web/shop in the last 1d 3h 0m 0s are not backed up: take a backup"},
		{"another node is the backup manager", "RingkvBackupTooOld", `load 5m
  ringkv_backup_restorable_timestamp_seconds{namespace="web", pod="shop-0"} 3600x400
  ringkv_backup_restorable_timestamp_seconds{namespace="web", pod="shop-1"} 90000x400`, 28 * time.Hour, ""},
		{"no node has read the bucket", "RingkvBackupsUnreadable", `load 1m
  ringkv_backups_enabled{namespace="web", pod="shop-0"} 1x90`, 20 * time.Minute,
			"KVCluster web/shop cannot read its backup location and is not taking backups: check the bucket"},
		{"another node has read the bucket", "RingkvBackupsUnreadable", `load 1m
  ringkv_backups_enabled{namespace="web", pod="shop-0"} 1x90
  ringkv_backup_restorable_timestamp_seconds{namespace="web", pod="shop-1"} 0x90`, 20 * time.Minute, ""},
		{"backups are off", "RingkvBackupsUnreadable", `load 1m
  ringkv_backups_enabled{namespace="web", pod="shop-0"} 0x90`, 20 * time.Minute, ""},
		{"the bucket stays full", "RingkvLogNotArchived", `load 30s
  ringkv_backup_log_delayed{namespace="web", pod="shop-0", reason="BucketFull"} 1x90`, 10 * time.Minute,
			"KVCluster web/shop is late in archiving its log (BucketFull): check the bucket"},
		{"a brief delay", "RingkvLogNotArchived", `load 30s
  ringkv_backup_log_delayed{namespace="web", pod="shop-0", reason="BucketFull"} 1x2`, 4 * time.Minute, ""},
		{"an hour behind", "RingkvClockWrong", `load 1m
  ringkv_clock_skew_seconds{namespace="web", pod="shop-0"} -3600x90
  ringkv_clock_skew_seconds{namespace="web", pod="shop-1"} 0x90`, 10 * time.Minute,
			"The clock of web/shop-0 is off by 1h 0m 0s: check NTP on its machine"},
		{"a single node is a day ahead", "RingkvClockWrong", `load 1m
  ringkv_clock_skew_seconds{namespace="web", pod="shop-0"} 0x90
  ringkv_time_seconds{namespace="web", pod="shop-0"} 86400+60x90`, 10 * time.Minute,
			"The clock of web/shop-0 is off by 1d 0h 0m 0s: check NTP on its machine"},
		{"a slow scrape", "RingkvClockWrong", `load 1m
  ringkv_time_seconds{namespace="web", pod="shop-0"} 10+60x90`, 10 * time.Minute, ""},
		{"a step that is accepted", "RingkvClockWrong", `load 1m
  ringkv_clock_skew_seconds{namespace="web", pod="shop-0"} 30 30 0x90`, 6 * time.Minute, ""},
		{"the log is an hour ahead", "RingkvExpiryStopped", `load 1m
  ringkv_log_time_ahead_seconds{namespace="web", pod="shop-0"} 3600x90`, 10 * time.Minute,
			"Keys of KVCluster web/shop do not expire, because its log is 1h 0m 0s in the future: check the clocks"},
		{"real time catches up", "RingkvExpiryStopped", `load 1m
  ringkv_log_time_ahead_seconds{namespace="web", pod="shop-0"} 90 30 0x90`, 3 * time.Minute, ""},
		{"a copy", "RingkvHoldsBack", `load 1m
  ringkv_holds_back{namespace="web", pod="shop-0", reason="CopyOfVolumes"} 1x90`, 10 * time.Minute,
			"KVCluster web/shop may run on moved or copied volumes, and has no backups or standby: run kubectl kv takeover, or declare a drill"},
		{"a drill", "RingkvHoldsBack", `load 1m
  ringkv_holds_back{namespace="web", pod="shop-0", reason="Drill"} 1x90`, 10 * time.Minute, ""},
		{"a copy keeps dialing", "RingkvDuplicateNode", `load 1m
  ringkv_duplicate_peers{namespace="web", pod="shop-0"} 2x90`, 10 * time.Minute,
			"A second process claims to be a node of KVCluster web/shop: stop it"},
		{"a node has moved", "RingkvDuplicateNode", `load 1m
  ringkv_duplicate_peers{namespace="web", pod="shop-0"} 1 0x90`, 4 * time.Minute, ""},
		{"a build was given up", "RingkvIndexLacksMemory", `load 1m
  ringkv_search_indexes{namespace="web", pod="shop-0", state="lacks_memory"} 1x90`, 5 * time.Minute,
			"A search index of KVCluster web/shop does not fit in a node's memory: add nodes or memory"},
		{"a build is running", "RingkvIndexLacksMemory", `load 1m
  ringkv_search_indexes{namespace="web", pod="shop-0", state="building"} 1x90
  ringkv_search_indexes{namespace="web", pod="shop-0", state="lacks_memory"} 0x90`, 5 * time.Minute, ""},
		{"ten minutes behind", "RingkvStandbyBehind", `load 1m
  ringkv_standby_lag_seconds{namespace="web", pod="shop-0"} 600x90`, 20 * time.Minute,
			"KVCluster web/shop reports a standby that is 10m 0s behind: check both clusters"},
		{"one node is cut off", "RingkvStandbyBehind", `load 1m
  ringkv_standby_lag_seconds{namespace="web", pod="shop-0"} 600x90
  ringkv_standby_lag_seconds{namespace="web", pod="shop-1"} 1x90`, 20 * time.Minute, ""},
		{"the bucket refuses a standby", "RingkvStandbyProblem", `load 1m
  ringkv_standby_problem{namespace="web", pod="shop-0", reason="BucketUnusable"} 1x90`, 5 * time.Minute,
			"KVCluster web/shop reports BucketUnusable for standby replication: check both clusters"},
		{"one node is cut off", "RingkvStandbyProblem", `load 1m
  ringkv_standby_problem{namespace="web", pod="shop-0", reason="PartitionUnavailable"} 1x90`, 5 * time.Minute, ""},
		{"ten days", "RingkvBackupNotVerified", `load 5m
  ringkv_backup_last_verified_timestamp_seconds{namespace="web", pod="shop-0"} 3600x3000`, 241 * time.Hour,
			"No backup of KVCluster web/shop has been verified for 10d 0h 0m 0s: verify the latest backup"},
		{"verification is disabled", "RingkvBackupNotVerified", `load 5m
  ringkv_backup_last_verified_timestamp_seconds{namespace="web", pod="shop-0"} 0x3000`, 241 * time.Hour, ""},
		{"no condition metrics", "RingkvOperatorAway", `load 1m
  ringkv_map_epoch{namespace="web", pod="shop-0", container="kvnode"} 1x90`, 20 * time.Minute,
			"The ringkv operator reports no metrics: check that it is running and that Prometheus scrapes it"},
		{"local cluster", "RingkvOperatorAway", `load 1m
  ringkv_map_epoch{namespace="web", pod="shop-0"} 1x90`, 20 * time.Minute, ""},
	} {
		t.Run(c.alert+"/"+c.name, func(t *testing.T) {
			want := []string{}
			if c.want != "" {
				want = append(want, c.want)
			}
			require.Equal(t, want, firing(t, c.alert, c.series, c.after))
		})
	}
	for _, r := range rules(t) {
		t.Run(r.Alert+"/all is well", func(t *testing.T) { require.Empty(t, firing(t, r.Alert, nodes, 80*time.Minute)) })
	}
}

// firing returns the summaries of the alert instances that fire at the given time. An instance fires if the expression
// has returned its labels for the rule's entire duration.
func firing(t *testing.T, alert, series string, at time.Duration) []string {
	all := rules(t)
	i := slices.IndexFunc(all, func(r rule) bool { return r.Alert == alert })
	require.GreaterOrEqual(t, i, 0, "there is no alert %s", alert)
	duration, err := model.ParseDuration(all[i].For)
	require.NoError(t, err)
	const step = time.Minute
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, Parser: parser.NewParser(parser.Options{})})
	now := time.Unix(0, 0).UTC().Add(at)
	query, err := engine.NewRangeQuery(t.Context(), loaded(t, series), nil, all[i].Expr, now.Add(-time.Duration(duration)), now, step)
	require.NoError(t, err)
	defer query.Close()
	found, err := query.Exec(t.Context()).Matrix()
	require.NoError(t, err)
	summaries := []string{}
	for _, s := range found {
		if len(s.Floats) <= int(time.Duration(duration)/step) {
			continue // the condition did not hold throughout
		}
		last := promql.Sample{T: s.Floats[len(s.Floats)-1].T, F: s.Floats[len(s.Floats)-1].F, Metric: s.Metric}
		data := template.AlertTemplateData(s.Metric.Map(), nil, "", last)
		text := "{{$labels := .Labels}}{{$value := .Value}}" + all[i].Annotations["summary"]
		summary, err := template.NewTemplateExpander(t.Context(), text, alert, data, model.Time(last.T), nil, nil, nil).Expand()
		require.NoError(t, err)
		summaries = append(summaries, summary)
	}
	return summaries
}
