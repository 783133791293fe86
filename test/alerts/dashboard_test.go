package alerts

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/stretchr/testify/require"
)

type panel struct {
	Type, Title, Description string
	Targets                  []struct{ Expr string }
}

type dashboard struct {
	Panels     []panel
	Templating struct {
		List []struct{ Name, Definition string }
	}
}

func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(read(t, "charts/ringkv/dashboards/ringkv.json")), &d))
	return d
}

func TestDashboardQueriesExistingMetrics(t *testing.T) {
	d := readDashboard(t)
	var variables []string
	for _, v := range d.Templating.List {
		variables = append(variables, "$"+v.Name, "x")
		if selector, found := strings.CutPrefix(v.Definition, "label_values("); found {
			requireMetrics(t, strings.ReplaceAll(selector[:strings.LastIndex(selector, ",")], "$", ""))
		}
	}
	fill := strings.NewReplacer(append(variables, "$__rate_interval", "5m")...)
	require.Greater(t, len(d.Panels), 30)
	for _, p := range d.Panels {
		if p.Type == "row" {
			continue
		}
		require.NotEmpty(t, p.Description, p.Title)
		require.NotEmpty(t, p.Targets, p.Title)
		for _, target := range p.Targets {
			query := fill.Replace(target.Expr)
			require.NotContains(t, query, "$", "the query uses an undefined dashboard variable")
			requireMetrics(t, query)
		}
	}
}

// TestTheDashboardNamesWhatIsWrong checks that the first row lists the firing alerts and the nodes that are down.
func TestTheDashboardNamesWhatIsWrong(t *testing.T) {
	const two = `load 1m
  ringkv_nodes{namespace="web", pod="shop-0"} 3x30
  ringkv_nodes{namespace="web", pod="shop-1"} 3x30
  ringkv_nodes{namespace="web", pod="other-0"} 1x30
`
	for _, c := range []struct{ name, title, series, want string }{
		{"a node is down", "Nodes down", two + `ringkv_nodes{namespace="web", pod="shop-2"} 3x10`, "shop-2"},
		{"all are up", "Nodes down", two + `ringkv_nodes{namespace="web", pod="shop-2"} 3x30`, "none"},
		{
			"one was removed", "Nodes down",
			strings.ReplaceAll(two, " 3x30", " 3x10 2x20") + `ringkv_nodes{namespace="web", pod="shop-2"} 3x10`, "none",
		},
		{"all are down", "Nodes down", "load 1m\n" + `ringkv_nodes{namespace="web", pod="shop-0"} 1x10`, "shop-0"},
		{
			"nothing fires", "Alerts", two +
				`ALERTS{alertname="RingkvDegraded", alertstate="pending", kvcluster_namespace="web", kvcluster="shop"} 1x30`, "none",
		},
		{"the cluster's", "Alerts", two +
			`ALERTS{alertname="RingkvDegraded", alertstate="firing", kvcluster_namespace="web", kvcluster="shop"} 1x30
  ALERTS{alertname="RingkvDiskSlow", alertstate="firing", namespace="web", kvcluster="shop"} 1x30
  ALERTS{alertname="RingkvOperatorAway", alertstate="firing"} 1x30
  ALERTS{alertname="RingkvMemoryFilling", alertstate="firing", namespace="web", kvcluster="other"} 1x30`,
			"RingkvDegraded RingkvDiskSlow RingkvOperatorAway"},
	} {
		t.Run(c.title+"/"+c.name, func(t *testing.T) {
			panels := readDashboard(t).Panels
			i := slices.IndexFunc(panels, func(p panel) bool { return p.Title == c.title })
			require.GreaterOrEqual(t, i, 0)
			found := evaluate(t, panels[i].Targets[0].Expr, c.series)
			var names []string
			for _, s := range found {
				s.Metric.Range(func(l labels.Label) { names = append(names, l.Value) })
			}
			slices.Sort(names)
			require.Equal(t, c.want, strings.Join(names, " "))
		})
	}
}

// evaluate runs a dashboard query for the cluster web/shop at the 20-minute mark.
func evaluate(t *testing.T, expr, series string) promql.Vector {
	t.Helper()
	expr = strings.NewReplacer("$namespace", "web", "$cluster", "shop", "$__rate_interval", "5m").Replace(expr)
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, Parser: parser.NewParser(parser.Options{})})
	query, err := engine.NewInstantQuery(t.Context(), loaded(t, series), nil, expr, time.Unix(0, 0).Add(20*time.Minute))
	require.NoError(t, err)
	defer query.Close()
	found, err := query.Exec(t.Context()).Vector()
	require.NoError(t, err)
	return slices.Clone(found)
}

// Idle series must not produce NaN, because Grafana draws no lines at all if any value is NaN.
func TestIdleSeriesProduceNoNaN(t *testing.T) {
	series := "load 1m"
	for _, name := range []string{
		`ringkv_resp_command_seconds_bucket{le="0.1", command="get"`, `ringkv_resp_command_seconds_bucket{le="+Inf", command="get"`,
		`ringkv_api_call_seconds_bucket{le="0.1", call="Get"`, `ringkv_api_call_seconds_bucket{le="+Inf", call="Get"`,
		`ringkv_resp_key_hits_total{kind="any"`, `ringkv_resp_key_misses_total{kind="any"`, `ringkv_log_syncs_total{kind="any"`,
		`ringkv_log_sync_seconds_total{kind="any"`,
		`ringkv_memory_used_bytes{kind="any"`,
	} {
		series += "\n" + name + `, namespace="web", pod="shop-0"} 7x30`
	}
	series += "\n" + `ringkv_memory_limit_bytes{kind="any", namespace="web", pod="shop-0"} 0x30`
	for _, p := range readDashboard(t).Panels {
		for _, target := range p.Targets {
			for _, sample := range evaluate(t, target.Expr, series) {
				require.False(t, math.IsNaN(sample.F) || math.IsInf(sample.F, 0), "%s: %s", p.Title, target.Expr)
			}
		}
	}
}
