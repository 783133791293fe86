package controller

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
)

// read fills in the named object of the test's namespace and returns it.
func read[T client.Object](ctx context.Context, b *testEnv, name string, into T) T {
	b.t.Helper()
	b.Expect(api.Get(ctx, b.key(name), into)).To(Succeed())
	return into
}

func TestClusterWithoutReadyPodIsNotAvailable(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.kube.set(func(k *fakeKube) { k.badImages["agent:1"] = true })
	b.create(ctx, `{pod: {sidecars: [{name: agent, image: "agent:1"}]}}`)
	b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "True Balanced")
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False Starting")).To(ContainSubstring("no pod is ready"))

	b.kube.set(func(k *fakeKube) { clear(k.badImages) })
	b.waitConverged(ctx)

	b.kube.set(func(k *fakeKube) { k.badImages["agent:1"] = true })
	b.waitCondition(ctx, v1alpha1.ConditionAvailable, "False NoEndpoints")
}

func TestFailingSidecarStopsRolloutUntilItIsCorrected(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.kube.set(func(k *fakeKube) { k.badImages["agent:typo"] = true })
	b.create(ctx, `{pod: {sidecars: [{name: agent, image: "agent:1"}]}}`)
	b.waitConverged(ctx)
	before := b.pods(ctx)

	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Pod.Sidecars[0].Image = "agent:typo" })
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True SidecarFailing")).
		To(ContainSubstring("demo-2 is not ready; container agent: ImagePullBackOff"))
	b.Expect(b.pods(ctx)).To(And(HaveKeyWithValue("demo-0", before["demo-0"]), HaveKeyWithValue("demo-1", before["demo-1"])))

	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Pod.Sidecars[0].Image = "agent:1" })
	b.waitConverged(ctx)
	b.Expect(b.pod(ctx, 2).Spec.Containers[1].Image).To(Equal("agent:1"))
}

func TestOpenShiftAssignsUser(t *testing.T) {
	t.Parallel()
	annotate := func(ctx context.Context, b *testEnv) {
		namespace := read(ctx, b, b.ns, &corev1.Namespace{})
		metav1.SetMetaDataAnnotation(&namespace.ObjectMeta, "openshift.io/sa.scc.uid-range", "1000680000/10000")
		b.Expect(api.Update(ctx, namespace)).To(Succeed())
	}
	t.Run("to a new cluster", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		annotate(ctx, b)
		b.create(ctx, "{nodes: 1, replicationFactor: 1}")
		b.waitConverged(ctx)
		b.Expect(b.pod(ctx, 0).Spec.SecurityContext).To(And(HaveField("RunAsUser", BeNil()), HaveField("FSGroup", BeNil())))
	})
	t.Run("but not to one that an earlier operator started", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "{nodes: 1, replicationFactor: 1}")
		b.waitConverged(ctx)
		before := read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec.Template
		annotate(ctx, b)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Reads = v1alpha1.ReadIndex })
		b.waitConverged(ctx)
		b.Expect(read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec.Template).To(Equal(before))
	})
}

// announced returns the outside address of each member in the cluster map.
func (e *testEnv) announced(ctx context.Context) map[string]string {
	e.t.Helper()
	record, err := objects.ReadRecord(read(ctx, e, objects.RecordName("demo"), &corev1.ConfigMap{}))
	e.Expect(err).NotTo(HaveOccurred())
	addresses := map[string]string{}
	for _, member := range record.Map.Members {
		addresses[member.Name] = member.OutsideAddress
	}
	return addresses
}

func TestExternalAccess(t *testing.T) {
	ctx, b := newTestEnv(t)
	services := func() (names []string) {
		var list corev1.ServiceList
		b.Expect(api.List(ctx, &list, client.InNamespace(b.ns))).To(Succeed())
		for _, s := range list.Items {
			names = append(names, s.Name)
		}
		return names
	}
	// Kubernetes allocates ports this low only if all others are taken, so other tests do not use them.
	b.create(ctx, `{nodes: 1, nodesMultipleOf: 2, replicationFactor: 1, access: {mode: Open},
		externalAccess: {type: NodePort, firstNodePort: 30010}}`)
	b.Expect(b.waitConverged(ctx).Status.Members).To(HaveExactElements(
		HaveField("ExternalAddress", hostIP+":30010"), HaveField("ExternalAddress", hostIP+":30011")))
	b.Expect(b.announced(ctx)).To(Equal(map[string]string{"demo-0": hostIP + ":30010", "demo-1": hostIP + ":30011"}))
	first := b.pods(ctx)["demo-0"]

	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
		s.NodesMultipleOf, s.ExternalAccess = 0, &v1alpha1.ExternalAccessSpec{Type: corev1.ServiceTypeLoadBalancer}
	})
	b.Eventually(services).Should(ConsistOf("demo", "demo-nodes", "demo-0-ext"))
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionProgressing, "True ExposingNodes")).To(ContainSubstring("demo-0-ext"))
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionUnprotected, "True OpenLoadBalancer")).To(ContainSubstring("spec.externalAccess"))
	b.Eventually(b.events.allWarnings).Should(ContainElement(HavePrefix("OpenLoadBalancer")))
	balancer := read(ctx, b, "demo-0-ext", &corev1.Service{})
	balancer.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: "lb.example.com"}}
	b.Expect(api.Status().Update(ctx, balancer)).To(Succeed())
	b.waitConverged(ctx)
	b.Expect(b.announced(ctx)).To(Equal(map[string]string{"demo-0": "lb.example.com:6381"}))
	b.Expect(b.pods(ctx)["demo-0"]).To(Equal(first), "a new address restarts no pod")

	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ExternalAccess = nil })
	b.Eventually(services).Should(ConsistOf("demo", "demo-nodes"))
	b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionUnprotected)).To(Equal("True NoPassword"))
}

func TestHTTPPortHasTheRequestedAppProtocol(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, `{nodes: 1, replicationFactor: 1, service: {httpAppProtocol: kubernetes.io/h2c}}`)
	b.waitConverged(ctx)
	for _, name := range []string{"demo", "demo-nodes"} {
		b.Expect(read(ctx, b, name, &corev1.Service{}).Spec.Ports).To(ContainElement(
			And(HaveField("Name", "http"), HaveField("AppProtocol", HaveValue(Equal("kubernetes.io/h2c"))))))
	}
}

func TestQuorumThatDependsOnAZoneIsReported(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, `{nodes: 4, replicationFactor: 4}`)
	b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDependsOnZone, "True QuorumInOneZone")).To(ContainSubstring("zone zone-a failed"))
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.ReplicationFactor = 3 })
	b.Expect(conditionSummary(b.waitConverged(ctx), v1alpha1.ConditionDependsOnZone)).To(Equal("missing"))
}

func TestStorageClassChange(t *testing.T) {
	t.Parallel()
	newClass := func(ctx context.Context, b *testEnv) *string {
		class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{GenerateName: "fast-"}, Provisioner: "example.com/fast"}
		b.Expect(api.Create(ctx, class)).To(Succeed())
		b.deleteOnCleanup(class)
		return &class.Name
	}
	t.Run("replaces one volume at a time, across operator restarts", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.allowDataLoss = true // volumes are deleted with their replicas; no partition may lose its quorum
		b.create(ctx, "")
		b.waitConverged(ctx)
		unrestarted := b.pods(ctx)
		restart := fmt.Appendf(nil, `{"spec":{"template":{"metadata":{"annotations":{%q:"now"}}}}}`, objects.AnnotationRestartedAt)
		b.Expect(api.Patch(ctx, read(ctx, b, "demo", &appsv1.StatefulSet{}), client.RawPatch(types.MergePatchType, restart))).To(Succeed())
		b.waitPodsReplaced(ctx, unrestarted)
		b.waitConverged(ctx)
		pods, template := b.pods(ctx), read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec.Template
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = new("typo") })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True StorageRefused")).To(ContainSubstring("typo does not exist"))
		b.Expect(b.pods(ctx)).To(Equal(pods))

		class := newClass(ctx, b)
		b.kube.set(func(k *fakeKube) { k.restarts = nil })
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = class })
		b.Eventually(b.events.allReasons).Should(ContainElement("StorageClassChanged"))
		b.stopOperator()
		b.startOperator()
		b.waitPodsReplaced(ctx, pods)
		b.waitConverged(ctx)
		for _, name := range b.claims(ctx) {
			b.Expect(read(ctx, b, name, &corev1.PersistentVolumeClaim{}).Spec.StorageClassName).To(Equal(class))
		}
		b.Expect(b.events.allReasons()).NotTo(ContainElement(BeElementOf("DataLost", "QuorumLost", "PartitionsUnavailable")))
		b.kube.set(func(k *fakeKube) { b.Expect(k.restarts).To(Equal([]string{"demo-0", "demo-1", "demo-2"})) })
		b.Expect(read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec.Template).To(Equal(template))
	})
	t.Run("leaves no pod behind if the KVCluster is deleted while its StatefulSet is recreated", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "{nodes: 1, replicationFactor: 1}")
		kvc := b.waitConverged(ctx)
		b.stopOperator()
		b.Expect(api.Delete(ctx, read(ctx, b, "demo", &appsv1.StatefulSet{}), client.PropagationPolicy("Orphan"))).To(Succeed())
		b.Eventually(func() []metav1.OwnerReference { return b.pod(ctx, 0).OwnerReferences }).Should(BeEmpty())
		b.Expect(api.Delete(ctx, kvc)).To(Succeed())
		b.startOperator()
		b.waitDeleted(ctx)
		b.Eventually(b.pods).WithArguments(ctx).Should(BeEmpty())
	})
	t.Run("is refused without replication", func(t *testing.T) {
		ctx, b := newTestEnv(t)
		b.create(ctx, "{nodes: 1, replicationFactor: 1}")
		b.waitConverged(ctx)
		class := newClass(ctx, b)
		b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Storage.StorageClassName = class })
		b.Expect(b.waitCondition(ctx, v1alpha1.ConditionDegraded, "True StorageRefused")).To(ContainSubstring("raise replicationFactor"))
	})
}

func TestPausedClusterIsObservedButNotChanged(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, "")
	epoch := b.waitConverged(ctx).Status.Epoch
	set := read(ctx, b, "demo", &appsv1.StatefulSet{})
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
		s.Paused, s.Nodes, s.ReplicationFactor, s.Image = true, 2, 2, "ringkv:two"
	})
	b.waitCondition(ctx, v1alpha1.ConditionProgressing, "False ReconciliationPaused")
	b.Expect(api.Delete(ctx, read(ctx, b, "demo", &corev1.Service{}))).To(Succeed())

	// The status follows a pod restart, which takes several passes.
	b.kube.set(func(k *fakeKube) { k.unschedulable["demo-1"] = true })
	b.Expect(api.Delete(ctx, b.pod(ctx, 1))).To(Succeed())
	b.waitCondition(ctx, v1alpha1.ConditionRebalanced, "False CopiesMissing")
	b.kube.set(func(k *fakeKube) { clear(k.unschedulable) })
	b.Eventually(func() int32 { return b.get(ctx).Status.ReadyNodes }).Should(BeEquivalentTo(3))
	b.Expect(b.get(ctx).Status).To(And(HaveField("Epoch", epoch), HaveField("ReplicationFactor", int32(3))))
	b.Expect(read(ctx, b, "demo", &appsv1.StatefulSet{}).Spec).To(Equal(set.Spec))
	b.Expect(api.Get(ctx, b.key("demo"), &corev1.Service{})).NotTo(Succeed())

	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Paused, s.Image = false, "" })
	b.waitConverged(ctx)
	read(ctx, b, "demo", &corev1.Service{})
}

// verify checks a PEM-encoded certificate and its key against a CA.
func verify(cert, key, ca []byte, options x509.VerifyOptions) error {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return err
	}
	options.Roots = x509.NewCertPool()
	options.Roots.AppendCertsFromPEM(ca)
	_, err = pair.Leaf.Verify(options)
	return err
}

func TestSecretsForApplications(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.create(ctx, `{nodes: 1, replicationFactor: 1, tls: {secretName: demo-tls, clientAuth: Require, generate: {hosts: [192.0.2.9]}},
		access: {secretMetadata: {annotations: {reflect: "yes"}}}, secretMetadata: {labels: {team: shop}},
		storage: {claimMetadata: {labels: {team: shop}}}}`)
	user := &v1alpha1.KVUser{
		ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "cart"},
		Spec:       v1alpha1.KVUserSpec{Cluster: "demo", SecretMetadata: v1alpha1.Metadata{Labels: map[string]string{"app": "cart"}}},
	}
	b.Expect(api.Create(ctx, user)).To(Succeed())
	secret := func(name string) *corev1.Secret { return read(ctx, b, name, &corev1.Secret{}) }

	t.Log("they follow the Service Binding specification")
	b.Expect(b.waitConverged(ctx).Status.Binding).To(Equal(&v1alpha1.Binding{Name: "demo-access"}))
	b.advanceClock(ctx, 0)
	b.Eventually(func() *v1alpha1.Binding { return read(ctx, b, "cart", user).Status.Binding }).Should(HaveValue(HaveField("Name", "cart-kv")))
	b.Expect(secret("cart-kv").Data).To(HaveKeyWithValue("type", []byte("redis")))

	t.Log("they have the user's labels and annotations")
	claim := func() *corev1.PersistentVolumeClaim {
		return read(ctx, b, "data-demo-0", &corev1.PersistentVolumeClaim{})
	}
	b.Eventually(claim).Should(HaveField("Labels", HaveKeyWithValue("team", "shop")))
	b.Expect(secret("demo-ca")).To(And(HaveField("Labels", HaveKeyWithValue("team", "shop")),
		HaveField("Annotations", Not(HaveKey("reflect")))))
	b.Eventually(secret).WithArguments("demo-access").Should(HaveField("Annotations", HaveKeyWithValue("reflect", "yes")))
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.SecretMetadata.Labels, s.Storage.ClaimMetadata.Labels = nil, nil })
	b.Eventually(claim).Should(HaveField("Labels", Not(HaveKey("team"))))
	for _, name := range []string{"demo-ca", "demo-peer", "demo-viewer", "demo-client-ca", "demo-tls", "demo-access"} {
		b.Eventually(secret).WithArguments(name).Should(HaveField("Labels", Not(HaveKey("team"))), name)
	}
	b.Eventually(func() error {
		read(ctx, b, "cart", user).Spec.SecretMetadata.Labels = map[string]string{"app": "checkout"}
		return api.Update(ctx, user)
	}).Should(Succeed())
	b.Eventually(secret).WithArguments("cart-kv").Should(HaveField("Labels", HaveKeyWithValue("app", "checkout")))

	t.Log("the server and its clients accept each other's certificates, also after a renewal")
	ca := secret("demo-access").Data["ca.crt"]
	accepted := func(g Gomega, at time.Time, clientSecret string) {
		server, app := secret("demo-tls").Data, secret(clientSecret).Data
		for _, host := range []string{"demo." + b.ns + ".svc", "demo-0.demo-nodes." + b.ns + ".svc", "192.0.2.9"} {
			g.Expect(verify(server["tls.crt"], server["tls.key"], ca, x509.VerifyOptions{DNSName: host, CurrentTime: at})).To(Succeed())
		}
		asClient := x509.VerifyOptions{KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}, CurrentTime: at}
		g.Expect(verify(app["certificates"], app["private-key"], server["ca.crt"], asClient)).To(Succeed())
		g.Expect(verify(app["certificates"], app["private-key"], secret("demo-peer").Data["ca.crt"], asClient)).NotTo(Succeed())
	}
	b.Eventually(accepted).WithArguments(time.Now(), "cart-kv").Should(Succeed())
	const day = 24 * time.Hour
	b.advanceClock(ctx, 300*day)
	b.Eventually(accepted).WithArguments(time.Now().Add(400*day), "demo-access").Should(Succeed())
}

func TestPlatformSchema(t *testing.T) {
	ctx, b := newAPITest(t)
	for spec, message := range map[string]string{
		`{pod: {env: [{name: RINGKV_REQUIRE_PEER_TLS, value: "false"}]}}`:            "set those fields instead",
		`{pod: {volumes: [{name: data, emptyDir: {}}]}}`:                             "the operator uses these names",
		`{pod: {volumeMounts: [{name: a, mountPath: /data/wal}]}}`:                   "the operator uses these paths",
		`{pod: {sidecars: [{name: kvnode, image: a}]}}`:                              "a name other than kvnode",
		`{pod: {initContainers: [{name: a}]}}`:                                       "needs an image",
		`{pod: {sidecars: [{name: a, image: b, args: run}]}}`:                        "must be of type array",
		`{secretMetadata: {labels: {app.kubernetes.io/managed-by: me}}}`:             "the operator sets them",
		`{storage: {claimMetadata: {annotations: {ringkv.dev/left: x}}}}`:            "the operator uses these annotations",
		`{externalAccess: {type: LoadBalancer, firstNodePort: 30000}}`:               "requires externalAccess.type NodePort",
		`{externalAccess: {type: LoadBalancer, host: kv.example.com}}`:               "must contain $(POD_NAME)",
		`{externalAccess: {type: NodePort, host: "kv.example.com:1"}}`:               "without a port",
		`{externalAccess: {type: NodePort, loadBalancerClass: a/b}}`:                 "require externalAccess.type LoadBalancer",
		`{externalAccess: {type: NodePort}, service: {outsideAddress: $(POD_NAME)}}`: "mutually exclusive",
		`{service: {nodePorts: {resp: 30379}}}`:                                      "requires service.type NodePort or LoadBalancer",
		`{service: {type: NodePort, nodePorts: {redis: 30379}}}`:                     "maps the names resp,",
		`{tls: {secretName: a, generate: {hosts: ["kv.example.com:443"]}}}`:          "should match",
		`{sentinel: {discoveryPort: TLS}}`:                                           "TLS requires spec.tls",
		`{tls: {secretName: a}, sentinel: {discoveryPort: Plaintext}}`:               "requires that tls.plain is Allowed",
	} {
		b.Expect(api.Create(ctx, b.parseCluster("demo", spec))).To(MatchError(ContainSubstring(message)), spec)
	}
}

func TestMissingStorageClassIsReportedBeforeItsPods(t *testing.T) {
	ctx, b := newTestEnv(t)
	b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = true })
	b.create(ctx, `{nodes: 1, replicationFactor: 1, storage: {storageClassName: nope}}`)
	b.Eventually(b.pods).WithArguments(ctx).Should(HaveLen(1))
	b.advanceClock(ctx, podGrace)
	b.Eventually(func() string { return b.waitCondition(ctx, v1alpha1.ConditionReady, "False StorageRefused") }).
		Should(MatchRegexp("StorageClass nope does not exist.*Besides: NodesDown"))
	b.Expect(b.get(ctx).Status.Problems).To(HaveExactElements(HaveField("Reason", "StorageRefused"), HaveField("Reason", "NodesDown")))
}
