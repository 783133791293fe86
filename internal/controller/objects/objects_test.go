package objects

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1ac "k8s.io/client-go/applyconfigurations/core/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// golden compares obj, as YAML, with testdata/NAME.golden.yaml.
func golden(t *testing.T, name string, obj any) {
	t.Helper()
	got, err := yaml.Marshal(obj)
	require.NoError(t, err)
	file := filepath.Join("testdata", name+".golden.yaml")
	if *update {
		require.NoError(t, os.WriteFile(file, got, 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), string(got), "run with -update if the change is intended")
}

// defaultCluster returns a KVCluster with an empty spec, as defaulted by the API server.
func defaultCluster() *v1alpha1.KVCluster {
	return &v1alpha1.KVCluster{
		ObjectMeta: metav1.ObjectMeta{Name: "demo", Namespace: "shop", UID: "11111111-2222-3333-4444-555555555555"},
		Spec: v1alpha1.KVClusterSpec{
			Nodes: 3, ReplicationFactor: 3, Partitions: 64, VirtualNodes: 128,
			Storage: v1alpha1.StorageSpec{Size: resource.MustParse("1Gi"), WhenScaled: v1alpha1.Delete, WhenDeleted: v1alpha1.Retain},
			Service: v1alpha1.ServiceSpec{Type: corev1.ServiceTypeClusterIP},
		},
	}
}

// fullCluster returns a KVCluster that sets every field that affects the generated objects.
func fullCluster() *v1alpha1.KVCluster {
	c := defaultCluster()
	c.Spec.Nodes = 5
	c.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "pull"}}
	c.Spec.Storage.StorageClassName = ptr.To("fast")
	c.Spec.Storage.WhenDeleted = v1alpha1.Delete
	c.Spec.Resources = corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m")},
		Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("2Gi")},
	}
	c.Spec.PodLabels = map[string]string{"team": "shop"}
	c.Spec.PodAnnotations = map[string]string{"prometheus.io/scrape": "true"}
	c.Spec.Service = v1alpha1.ServiceSpec{
		Type:                     corev1.ServiceTypeLoadBalancer,
		Annotations:              map[string]string{"example.com/internal": "true"},
		Labels:                   map[string]string{"exposed": "yes"},
		LoadBalancerClass:        ptr.To("example.com/lb"),
		LoadBalancerSourceRanges: []string{"10.0.0.0/8"},
		ClusterAddress:           "$(POD_NAME).kv.example.com:6380",
		OutsideAddress:           "$(POD_NAME).outside.example.com:443",
	}
	c.Spec.TLS = &v1alpha1.TLSSpec{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthRequire}
	c.Spec.NetworkPolicy = &v1alpha1.NetworkPolicySpec{
		Clients: []networkingv1.NetworkPolicyPeer{{NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"team": "shop"}}}},
		Metrics: []networkingv1.NetworkPolicyPeer{{IPBlock: &networkingv1.IPBlock{CIDR: "10.0.0.0/8"}}},
	}
	c.Spec.Placement = v1alpha1.PlacementSpec{
		NodeSelector: map[string]string{"disk": "nvme"},
		Tolerations: []corev1.Toleration{{Key: "dedicated", Operator: corev1.TolerationOpEqual, Value: "kv",
			Effect: corev1.TaintEffectNoSchedule}},
		PriorityClassName: "high",
		Affinity: &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
				TopologyKey:   corev1.LabelHostname,
				LabelSelector: &metav1.LabelSelector{MatchLabels: SelectorLabels("demo")},
			}},
		}},
		TopologySpreadConstraints: []corev1.TopologySpreadConstraint{{
			MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.DoNotSchedule,
			LabelSelector: &metav1.LabelSelector{MatchLabels: SelectorLabels("demo")},
		}},
	}
	return c
}

func TestObjectsMatchGoldenFiles(t *testing.T) {
	for name, c := range map[string]*v1alpha1.KVCluster{"plain": defaultCluster(), "rich": fullCluster()} {
		t.Run(name, func(t *testing.T) {
			in := StatefulSetInput{Replicas: c.Spec.Nodes, Image: "ghcr.io/ringkv/ringkv:v1", TLS: c.Spec.TLS,
				VolumeSize: resource.MustParse("1Gi"), VolumeClass: c.Spec.Storage.StorageClassName}
			golden(t, name+"-statefulset", StatefulSet(c, in))
			golden(t, name+"-headless-service", HeadlessService(c))
			golden(t, name+"-client-service", ClientService(c, nil))
			golden(t, name+"-disruption-budget", DisruptionBudget(c))
			golden(t, name+"-service-account", ServiceAccount(c))
			if policy := NetworkPolicy(c, "ringkv-system"); name == "rich" {
				golden(t, name+"-network-policy", policy)
			} else {
				require.Nil(t, policy)
			}
		})
	}
}

func TestOTLPEndpointIsPassedToNodes(t *testing.T) {
	c := defaultCluster()
	c.Spec.OTLPEndpoint = "http://collector:4318"
	set := StatefulSet(c, StatefulSetInput{Replicas: 3, Image: "x", VolumeSize: resource.MustParse("1Gi")})
	want := corev1ac.EnvVar().WithName("RINGKV_OTLP_ENDPOINT").WithValue("http://collector:4318")
	require.Contains(t, set.Spec.Template.Spec.Containers[0].Env, *want)
}

func TestLoadBalancerClassChangesViaClusterIP(t *testing.T) {
	c := fullCluster()
	live := convert[corev1.Service](ClientService(c, nil))
	require.Equal(t, live, convert[corev1.Service](ClientService(c, live)))
	c.Spec.Service.LoadBalancerClass = ptr.To("example.com/other")
	between := convert[corev1.Service](ClientService(c, live))
	require.Equal(t, corev1.ServiceTypeClusterIP, between.Spec.Type)
	require.Nil(t, between.Spec.LoadBalancerClass)
	require.Equal(t, "example.com/other", *ClientService(c, between).Spec.LoadBalancerClass)
}

func TestRuntimeSettingsDoNotRestartPods(t *testing.T) {
	in := StatefulSetInput{Replicas: 3, Image: "image", VolumeSize: resource.MustParse("1Gi")}
	before := StatefulSet(defaultCluster(), in).Spec.Template
	c := defaultCluster()
	c.Generation = 7
	c.Spec.Nodes, c.Spec.ReplicationFactor, c.Spec.VirtualNodes = 9, 5, 64
	c.Spec.Reads, c.Spec.Sync = v1alpha1.ReadAny, v1alpha1.SyncInterval
	c.Spec.Compaction = v1alpha1.CompactionSpec{Operations: 1000, Bytes: resource.MustParse("1Mi")}
	c.Spec.Storage.Size = resource.MustParse("9Gi")
	c.Spec.Storage.WhenScaled, c.Spec.Storage.WhenDeleted = v1alpha1.Retain, v1alpha1.Delete
	c.Spec.Failover.OnQuorumLoss = v1alpha1.QuorumLossPromoteSurvivor
	c.Spec.Rebalance = v1alpha1.RebalanceSpec{MaxConcurrentMoves: 9, Paused: true}
	c.Spec.Service.Type = corev1.ServiceTypeNodePort
	c.Spec.Paused, c.Spec.NodesMultipleOf = true, 3
	c.Spec.SecretMetadata.Labels, c.Spec.Storage.ClaimMetadata.Labels = map[string]string{"a": "b"}, map[string]string{"a": "b"}
	in.Replicas = 9
	require.Equal(t, before, StatefulSet(c, in).Spec.Template)
}

func TestTLSRoundTrip(t *testing.T) {
	for _, tls := range []*v1alpha1.TLSSpec{
		nil,
		{SecretName: "demo-tls", ClientAuth: v1alpha1.ClientAuthNone, Plain: v1alpha1.PlainAllowed},
		{SecretName: "demo.tls", ClientAuth: v1alpha1.ClientAuthRequire, Plain: v1alpha1.PlainRefused},
	} {
		live := convert[appsv1.StatefulSet](StatefulSet(fullCluster(), StatefulSetInput{TLS: tls}))
		require.Equal(t, tls, TLSOf(live))
	}
}

func TestStatefulSetNeverDeletesVolumes(t *testing.T) {
	c := fullCluster()
	c.Spec.Storage.WhenScaled, c.Spec.Storage.WhenDeleted = v1alpha1.Delete, v1alpha1.Delete
	p := StatefulSet(c, StatefulSetInput{}).Spec.PersistentVolumeClaimRetentionPolicy
	require.EqualValues(t, "Retain", *p.WhenScaled)
	require.EqualValues(t, "Retain", *p.WhenDeleted)
}

func TestSingleNodeHasNoDisruptionBudget(t *testing.T) {
	c := defaultCluster()
	c.Spec.Nodes, c.Spec.ReplicationFactor = 1, 1
	require.Nil(t, DisruptionBudget(c))
	c.Spec.Nodes = 2
	require.NotNil(t, DisruptionBudget(c), "nodes must be drained one at a time even without replication")
}

func TestOperatorLabelsOverridePodLabels(t *testing.T) {
	c := defaultCluster()
	c.Spec.PodLabels = map[string]string{LabelInstance: "other", "mine": "yes"} // the schema rejects this, but an old object may have it
	template := StatefulSet(c, StatefulSetInput{}).Spec.Template
	require.Equal(t, "demo", template.Labels[LabelInstance])
	require.Equal(t, "yes", template.Labels["mine"])
	require.Equal(t, map[string]string{LabelInstance: "other", "mine": "yes"}, c.Spec.PodLabels, "the input is not changed")
}

func TestOrdinalRequiresExactName(t *testing.T) {
	for _, bad := range []string{"demo", "demo-", "demo-x", "demo--1", "demo-01", "demo-1-2", "other-1", "demo-1 ", "demo-+1", "demos-1"} {
		_, ok := Ordinal("demo", bad)
		require.False(t, ok, bad)
	}
	n, ok := Ordinal("demo", PodName("demo", 12))
	require.True(t, ok)
	require.Equal(t, 12, n)
	n, ok = ClaimOrdinal("demo-1", ClaimName("demo-1", 3))
	require.True(t, ok)
	require.Equal(t, 3, n)
	_, ok = ClaimOrdinal("demo", ClaimName("demo-1", 3))
	require.False(t, ok, "a cluster called demo-1 is not the cluster demo")
	_, ok = ClaimOrdinal("demo", "logs-demo-1")
	require.False(t, ok)
}
