package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEveryMetricIsInTheManual compares the metrics that the nodes and the operator register with the documented ones.
func TestEveryMetricIsInTheManual(t *testing.T) {
	var served []string
	for _, of := range []struct{ file, name, prefix string }{
		{"internal/kv/node/metrics.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/node/metrics_budget.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/node/metrics_txn.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/node/metrics_work.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/node/metrics_copies.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/node/tiering/metrics.go", `(?:NewDesc\(|Name: )"(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/node/indexes/metrics.go", `(?:NewDesc\(|Name: )"(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/node/walltime/status.go", `NewDesc\("(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/node/eviction.go", `desc\("([a-z_]+)"`, "ringkv_"},
		{"internal/kv/protocol/resp/metrics.go", `NewDesc\("(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/protocol/resp/metrics_login.go", `NewDesc\("(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/protocol/httpapi/metrics.go", `Name: "(ringkv_[a-z_]+)"`, ""},
		{"internal/kv/recovery/backup/manager/metrics.go", `NewDesc\("(ringkv_[a-z_]+)"`, ""},
		{"cmd/manager/conditions.go", `NewDesc\("(ringkv_[a-z_]+)"`, ""},
		{"internal/kvnode/metrics.go", `Name: "(ringkv_[a-z_]+)"`, ""},
	} {
		for _, m := range regexp.MustCompile(of.name).FindAllStringSubmatch(read(t, of.file), -1) {
			served = append(served, of.prefix+m[1])
		}
	}
	require.Greater(t, len(served), 20)
	documented := regexp.MustCompile(`ringkv_[a-z_]+`).FindAllString(read(t, "docs/operate/monitor.md"), -1)
	slices.Sort(served)
	slices.Sort(documented)
	require.Equal(t, served, slices.Compact(documented))
}

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(b)
}
