package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/pki"
)

func TestReadiness(t *testing.T) {
	with := func(s conditionInput, change func(*conditionInput)) conditionInput { change(&s); return s }
	oomKilled := with(healthyCluster().withNodeDown(1), func(s *conditionInput) {
		s.pods[1] = newTestPod("demo-1", crashing)
		s.pods[1].Status.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "OOMKilled"}
	})
	unexposed := with(healthyCluster(), func(s *conditionInput) { s.unexposed = []string{"demo-0-ext"} })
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
		"moves are paused, and pods are outdated": {with(healthyCluster().moving(), func(s *conditionInput) {
			pausedMoves(s)
			s.maintenance.pending = []string{"demo-1"}
		}), 0, "Reconciling Restarting"},
		"a new load balancer":  {unexposed, stallGrace - 1, "Reconciling ExposingNodes"},
		"no load balancer":     {unexposed, stallGrace, "Stalled ExposingNodes .*demo-0-ext"},
		"an image check hangs": {with(healthyCluster(), func(s *conditionInput) { s.checkingImage = "v2" }), stallGrace, "Stalled CheckingImage"},
		"an outage while a volume is filled": {with(healthyCluster().withNodeDown(2), func(s *conditionInput) {
			starting(s.pods[2])
			s.result.Health.Available = 0
			s.result.Members = append(s.result.Members, coordinator.MemberStatus{Name: "demo-1", State: cluster.MemberLost})
		}), 0, "Reconciling PartitionsUnavailable"},
		"reconciliation is paused": {with(healthyCluster(), func(s *conditionInput) { s.reconciliationPaused = true }), stallGrace, ""},
		"a warning": {with(healthyCluster(), func(s *conditionInput) {
			s.warnings = []health.Finding{{Reason: health.CertificateExpires}}
		}), stallGrace, "Ready Complete"},
		"a misspelled StorageClass": {with(healthyCluster().withNodeDown(1), func(s *conditionInput) {
			s.pods[1], s.classMissing = newTestPod("demo-1", crashing), true
			s.refusals = []health.Finding{{Reason: health.StorageRefused, Message: "StorageClass nope does not exist"}}
		}), 0, "Reconciling StorageRefused StorageClass nope does not exist. Besides: NodesDown"},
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
	s := newScope(&v1alpha1.KVCluster{}, noon.Add(10*day))
	s.kvc.Spec.PeerTLS = &v1alpha1.PeerTLSSpec{IssuerSecretName: "our-ca"}
	s.recordCertExpiry(i, "demo-peer")
	require.Contains(t, s.warnings[0].Message, "Secret our-ca", "the Secret that the user can renew")
}
