// Package alerts tests the chart's alerts and dashboard with the Prometheus query engine. It is a separate module so
// that ringkv does not depend on that engine.
package alerts

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

// read returns the contents of a file in the repository.
func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", name))
	require.NoError(t, err)
	return string(b)
}

// rule is a Prometheus alerting rule.
type rule struct {
	Alert, Expr, For    string
	Labels, Annotations map[string]string
}

func rules(t *testing.T) []rule {
	t.Helper()
	var file struct {
		Groups []struct {
			Name  string
			Rules []rule
		}
	}
	require.NoError(t, yaml.UnmarshalStrict([]byte(read(t, "charts/ringkv/alerts/ringkv.yaml")), &file))
	require.Len(t, file.Groups, 1)
	return file.Groups[0].Rules
}

// requireMetrics fails if a query does not parse or uses a metric that is not in the manual. test/docs verifies that
// the manual lists exactly the exported metrics.
func requireMetrics(t *testing.T, query string) {
	t.Helper()
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(query)
	require.NoError(t, err, query)
	manual, asked := read(t, "docs/operate/monitor.md"), 0
	parser.Inspect(expr, func(n parser.Node, _ []parser.Node) error {
		selector, ok := n.(*parser.VectorSelector)
		if !ok {
			return nil
		}
		asked++
		if !strings.HasPrefix(selector.Name, "process_") && selector.Name != "ALERTS" && selector.Name != "up" {
			// provided by the Go client and by Prometheus
			name := regexp.MustCompile(`_seconds_(bucket|count|sum)$`).ReplaceAllString(selector.Name, "_seconds")
			require.Contains(t, manual, "`"+name+"`", query)
		}
		return nil
	})
	require.NotZero(t, asked, query)
}

func TestEveryAlertSaysWhatToDo(t *testing.T) {
	runbook := read(t, "docs/operate/runbook.md")
	for _, r := range rules(t) {
		requireMetrics(t, r.Expr)
		require.Contains(t, []string{"critical", "warning"}, r.Labels["severity"], r.Alert)
		require.True(t, strings.HasPrefix(r.Annotations["description"], "Run: kubectl "), r.Alert)
		require.Equal(t, "docs/operate/runbook.md#"+strings.ToLower(r.Alert), r.Annotations["runbook"])
		require.Contains(t, runbook, "\n## "+r.Alert+"\n")
	}
}
