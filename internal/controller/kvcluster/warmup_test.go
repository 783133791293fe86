package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestWarmUpOfAPod(t *testing.T) {
	const period = 35 * time.Second
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	type pass struct {
		at, remaining time.Duration
		ready         corev1.ConditionStatus
	}
	for name, c := range map[string]struct {
		newOperator, starting bool
		readyAt               time.Duration // according to the kubelet
		passes                []pass
	}{
		"begins when it is ready": {passes: []pass{
			{0, period, "False"}, {time.Hour, period, "True"}, {time.Hour + 34*time.Second, time.Second, "True"}, {time.Hour + period, 0, "True"},
		}},
		"is not repeated after a failed probe": {passes: []pass{{0, period, "True"}, {time.Minute, 0, "False"}, {time.Minute, 0, "True"}}},
		"is skipped while the cluster starts":  {starting: true, passes: []pass{{0, 0, "False"}, {time.Second, 0, "True"}}},
		"ignores a kubelet's slow clock":       {readyAt: -time.Hour, passes: []pass{{0, period, "True"}}},
		"continues under a new operator":       {newOperator: true, readyAt: -30 * time.Second, passes: []pass{{0, 5 * time.Second, "True"}}},
		"ends despite a kubelet's fast clock":  {newOperator: true, readyAt: time.Hour, passes: []pass{{0, period, "True"}, {period, 0, "True"}}},
	} {
		t.Run(name, func(t *testing.T) {
			var arrivals podArrivals
			if !c.newOperator {
				arrivals.update(nil, nil, false, start)
			}
			pods := map[int]*corev1.Pod{0: {ObjectMeta: metav1.ObjectMeta{Name: "demo-0", UID: "1"}}}
			for i, p := range c.passes {
				pods[0].Status.Conditions = []corev1.PodCondition{
					{Type: corev1.PodReady, Status: p.ready, LastTransitionTime: metav1.NewTime(start.Add(c.readyAt))},
				}
				arrivals.update(pods, nil, c.starting && i == 0, start.Add(p.at))
				w := arrivals.warmUp(pods, period, start.Add(p.at))
				require.Equal(t, p.remaining, w.remaining, "pass %d", i)
				require.Equal(t, p.remaining > 0, w.includes("demo-0"), "pass %d", i)
			}
		})
	}
}
