package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/health"
)

func TestAvailableWaitsForTheClientService(t *testing.T) {
	readyFor := func(d time.Duration) func(*corev1.Pod) {
		return func(p *corev1.Pod) { p.Status.Conditions[0].LastTransitionTime = metav1.NewTime(noon.Add(-d)) }
	}
	const up = "True AllPartitionsAvailable"
	wasStarting, wasUp := condition.False(health.Starting, ""), condition.True(health.AllPartitionsAvailable, "")
	for name, c := range map[string]struct {
		was        condition.Value
		pod        func(*corev1.Pod)
		now, later string // later is after routingDelay
	}{
		"new, not ready":              {wasStarting, starting, "False Starting", "False Starting"},
		"new, just ready":             {wasStarting, readyFor(0), "False Starting", up},
		"timestamp rounded down":      {wasStarting, readyFor(routingDelay), "False Starting", up},
		"kubelet's clock ahead":       {wasStarting, readyFor(-time.Hour), "False Starting", up},
		"restored":                    {condition.False(health.Restoring, ""), readyFor(0), "False Starting", up},
		"after an outage":             {condition.False(health.PartitionsUnavailable, ""), readyFor(0), "False NoEndpoints", up},
		"ready throughout an outage":  {condition.False(health.PartitionsUnavailable, ""), readyFor(time.Hour), up, up},
		"already available":           {wasUp, readyFor(0), up, up},
		"last pod is no longer ready": {wasUp, crashing, "False NoEndpoints", "False NoEndpoints"},
	} {
		t.Run(name, func(t *testing.T) {
			in, timers := healthyCluster(), conditionTimers{}
			c.pod(in.pods[0])
			starting(in.pods[1])
			starting(in.pods[2])
			availableAt := func(now time.Time) string {
				in.routing = observeRouting(in.pods, []metav1.Condition{c.was.WithType(v1alpha1.ConditionAvailable)}, timers, now)
				return string(in.available().Status) + " " + in.available().Reason
			}
			require.Equal(t, c.now, availableAt(noon))
			require.Equal(t, c.later, availableAt(noon.Add(routingDelay)))
		})
	}
}
