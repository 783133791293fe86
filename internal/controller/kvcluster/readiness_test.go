package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/condition"
	"github.com/ringkv/ringkv/internal/kv/coordinator"
	"github.com/ringkv/ringkv/internal/pki"
)

func TestReadiness(t *testing.T) {
	with := func(s conditionInput, change func(*conditionInput)) conditionInput { change(&s); return s }
	oomKilled := with(healthyCluster().withNodeDown(1), func(s *conditionInput) {
		s.pods[1] = newTestPod("demo-1", crashing)
		s.pods[1].Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled"}
	})
	pausedMoves := func(s *conditionInput) { s.paused, s.result.Progress.Running = true, 0 }
	for name, c := range map[string]struct {
		in   conditionInput
		age  time.Duration
		want string // the condition that is True, and its reason and message
	}{
		"healthy":          {healthyCluster(), 0, "Ready Complete"},
		"not observed":     {with(healthyCluster(), func(s *conditionInput) { s.result = nil }), 0, "Reconciling NotObserved"},
		"moving":           {healthyCluster().moving(), 0, "Reconciling Moving"},
		"moves are paused": {with(healthyCluster().moving(), pausedMoves), 0, "Ready Paused"},
		"moves are paused, and a replica lags": {with(healthyCluster().moving(), func(s *conditionInput) {
			pausedMoves(s)
			s.result.Health.Lacking["demo-1"] = 1
		}), 0, "Reconciling CopiesMissing"},
		"reconciliation is paused": {with(healthyCluster(), func(s *conditionInput) { s.reconciliationPaused = true }), stallGrace, ""},
		"a warning": {with(healthyCluster(), func(s *conditionInput) {
			s.warnings = []condition.Finding{{Reason: reasonCertificateExpires}}
		}), stallGrace, "Ready Complete"},
		"a recent crash":     {oomKilled, stallGrace - 1, "Reconciling NodesDown"},
		"a persistent crash": {oomKilled, stallGrace, "Stalled NodesDown .*OOMKilled"},
		"lost data":          {healthyCluster().blocked(coordinator.ReasonDataLost, "partition 3"), 0, "Stalled DataLost partition 3"},
	} {
		var got string
		for _, has := range c.in.readiness(c.age) {
			if has.Status == metav1.ConditionTrue {
				got += has.Type + " " + has.Reason + " " + has.Message
			}
		}
		require.Equal(t, c.want == "", got == "", "%s: %s", name, got)
		require.Regexp(t, "^"+c.want, got, name)
	}
}

func TestBudgetAllowsOnlySafeDisruptions(t *testing.T) {
	moving := func(cause coordinator.Cause) func(*scope) {
		return func(s *scope) {
			s.result.Health.Full, s.result.Progress = 63, coordinator.Progress{Active: true, ByCause: map[coordinator.Cause]int{cause: 1}}
		}
	}
	for name, c := range map[string]struct {
		change func(*scope)
		want   bool
	}{
		"healthy":                          {func(*scope) {}, true},
		"a move for balance":               {moving(coordinator.CauseBalance), true},
		"a repair":                         {moving(coordinator.CauseRepair), false},
		"more replicas":                    {moving(coordinator.CauseReplication), false},
		"a replica lags":                   {func(s *scope) { s.result.Health.Lacking["demo-1"] = 1 }, false},
		"a pod is stopping":                {func(s *scope) { stopping(s.pods[1]) }, false},
		"a claim is being deleted":         {func(s *scope) { s.maintenance.losingVolume = []string{"demo-1"} }, false},
		"a volume is about to be replaced": {func(s *scope) { s.result.Replacements = []coordinator.Removal{{}} }, false},
		"a replacement is refused": {func(s *scope) {
			s.result.Replacements = []coordinator.Removal{{Proof: []coordinator.Check{{Message: "the only replica"}}}}
		}, true},
		"an election": {func(s *scope) { s.result.Health.Available, s.result.Health.Full, s.maintenance.settling = 63, 63, true }, true},
		"no leader":   {func(s *scope) { s.result.Health.Available, s.result.Health.Full = 63, 63 }, false},
	} {
		in, s := healthyCluster(), newScope(&v1alpha1.KVCluster{}, noon)
		s.result, s.pods = in.result, in.pods
		c.change(s)
		require.Equal(t, c.want, s.toleratesDisruption(), name)
	}
}

func TestShortLivedCertificateWarnsOnlyNearItsEnd(t *testing.T) {
	sign := newTestSigner(t, noon)
	bundle, err := sign.issue(pki.RoleNode, 10*day, sign.cert)
	require.NoError(t, err)
	i, err := bundle.identity()
	require.NoError(t, err)
	for age, warnings := range map[time.Duration]int{8 * day: 0, 9*day + time.Hour: 1} {
		s := newScope(&v1alpha1.KVCluster{}, noon.Add(age))
		s.recordCertExpiry(i, "from-cert-manager")
		require.Len(t, s.warnings, warnings, age)
	}
}
