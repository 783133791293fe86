package controller

import (
	"testing"

	. "github.com/onsi/gomega"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// parseCluster builds a KVCluster from a YAML spec. It is unstructured, so that omitted fields are not sent.
func (a *apiTest) parseCluster(name, spec string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{Object: map[string]any{}}
	if spec != "" {
		m := map[string]any{}
		a.Expect(yaml.Unmarshal([]byte(spec), &m)).To(Succeed())
		u.Object["spec"] = m
	}
	u.SetAPIVersion(v1alpha1.GroupVersion.String())
	u.SetKind("KVCluster")
	u.SetNamespace(a.ns)
	u.SetName(name)
	return u
}

func TestSchema(t *testing.T) {
	t.Parallel()
	t.Run("sets defaults in an empty spec", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", ""))).To(Succeed())
		var c v1alpha1.KVCluster
		b.Expect(api.Get(ctx, b.key("demo"), &c)).To(Succeed())
		b.Expect(c.Spec.Nodes).To(BeEquivalentTo(3))
		b.Expect(c.Spec.ReplicationFactor).To(BeEquivalentTo(3))
		b.Expect(c.Spec.Partitions).To(BeZero(), "the partition count is derived from the node count")
		b.Expect(c.Spec.VirtualNodes).To(BeEquivalentTo(128))
		b.Expect(c.Spec.MinReadySeconds).To(HaveValue(BeEquivalentTo(v1alpha1.DefaultMinReady.Seconds())))
		b.Expect(c.Spec.Reads).To(Equal(v1alpha1.ReadLease))
		b.Expect(c.Spec.Sync).To(Equal(v1alpha1.SyncAlways))
		b.Expect(c.Spec.Compaction.Operations).To(BeEquivalentTo(100_000))
		b.Expect(c.Spec.Compaction.Bytes.Value()).To(BeEquivalentTo(16 << 20))
		b.Expect(c.Spec.Storage.Size.Value()).To(BeEquivalentTo(1 << 30))
		b.Expect(c.Spec.Storage.WhenScaled).To(Equal(v1alpha1.Delete))
		b.Expect(c.Spec.Storage.WhenDeleted).To(Equal(v1alpha1.Retain))
		b.Expect(c.Spec.Failover.OnQuorumLoss).To(Equal(v1alpha1.QuorumLossWait))
		b.Expect(c.Spec.Rebalance.MaxConcurrentMoves).To(BeEquivalentTo(4))
		b.Expect(c.Spec.Rebalance.Paused).To(BeFalse())
		b.Expect(c.Spec.Service.Type).To(Equal(corev1.ServiceTypeClusterIP))
	})

	for what, c := range map[string]struct{ spec string }{
		"one node":                         {`{nodes: 1, replicationFactor: 1}`},
		"as many replicas as nodes":        {`{nodes: 7, replicationFactor: 7}`},
		"the maximum number of partitions": {`{partitions: 1024}`},
		"one partition":                    {`{partitions: 1}`},
		"single-partition databases":       {`{databases: Whole}`},
		"a size as a number":               {`{storage: {size: 1073741824}}`},
		"everything": {`{nodes: 5, replicationFactor: 3, partitions: 128, virtualNodes: 64, reads: ReadIndex, sync: Interval,
			compaction: {operations: 5000, bytes: 1Mi}, storage: {size: 10Gi, storageClassName: fast, whenScaled: Retain, whenDeleted: Delete},
			failover: {onQuorumLoss: PromoteSurvivor}, rebalance: {maxConcurrentMoves: 2, bytesPerSecond: 50Mi, paused: true},
			image: "example.com/ringkv:v1", imagePullSecrets: [{name: pull}], resources: {limits: {memory: 1Gi}},
			placement: {nodeSelector: {a: b}, tolerations: [{operator: Exists}], priorityClassName: high,
				topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]},
			service: {type: LoadBalancer, annotations: {a: b}, loadBalancerClass: example.com/x, loadBalancerSourceRanges: [10.0.0.0/8],
				clusterAddress: "$(POD_NAME).kv.example.com:6380", outsideAddress: "$(POD_NAME).example.com:443"},
			tls: {secretName: demo-tls, clientAuth: Require}, podLabels: {team: a}, podAnnotations: {b: c}}`},
		"backups": {`{backup: {url: "s3://acme-backups/shop", endpoint: "https://s3.example", secretName: bucket,
			schedule: "*/15 0,12 1-7 JAN-mar 1-5/2", keep: {days: 0, atLeast: 1}, log: {every: 1m},
			verify: Never, encryption: {kmsKey: alias/shop}, final: true}, serviceAccountAnnotations: {eks.amazonaws.com/role-arn: x}}`},
		"Google Cloud Storage": {`{backup: {url: "gs://acme_backups/shop"}, follow: {url: "gs://acme_backups/shop"}}`},
		"Azure Blob Storage": {`{backup: {url: "azblob://backups", secretName: bucket},
			follow: {url: "azblob://backups/shop", endpoint: "https://acme.blob.core.windows.net"}}`},
		"on-demand backups on a volume":      {`{backup: {url: "file:///shop", volumeClaimName: shared, schedule: ""}}`},
		"a beginning":                        {`{restore: {url: "s3://acme", backup: 0123/night, time: "2026-12-21T14:03:00Z", expiry: Shift}}`},
		"a trace collector":                  {`{otlpEndpoint: "http://collector.monitoring:4318"}`},
		"an external address without a port": {`{service: {outsideAddress: "kv-$(POD_NAME).example.com"}}`},
	} {
		t.Run("accepts "+what, func(t *testing.T) {
			ctx, b := newAPITest(t)
			b.Expect(api.Create(ctx, b.parseCluster("demo", c.spec))).To(Succeed())
		})
	}

	for what, c := range map[string]struct{ spec, message string }{
		"no nodes":                 {`{nodes: 0, replicationFactor: 1}`, "should be greater than or equal to 1"},
		"more replicas than nodes": {`{nodes: 2}`, "each replica needs its own node"},
		"no replicas":              {`{replicationFactor: 0}`, "should be greater than or equal to 1"},
		"too many replicas":        {`{nodes: 9, replicationFactor: 8}`, "should be less than or equal to 7"},
		"a partition count that is not a power of two": {`{partitions: 100}`, "Unsupported value: 100"},
		"too many partitions":                          {`{partitions: 2048}`, "Unsupported value: 2048"},
		"a named backup that may be missing": {`{restore: {url: "s3://acme", backup: night, ifNoBackup: StartEmpty}}`,
			"remove backup and time"},
		"an invalid databases value":  {`{databases: [0]}`, "databases"},
		"a negative warm-up":          {`{minReadySeconds: -1}`, "should be greater than or equal to 0"},
		"no virtual nodes":            {`{virtualNodes: 0}`, "should be greater than or equal to 1"},
		"an unknown read mode":        {`{reads: Dirty}`, "Unsupported value"},
		"an unknown sync mode":        {`{sync: Never}`, "Unsupported value"},
		"a tiny compaction threshold": {`{compaction: {bytes: 1Ki}}`, "compaction.bytes must be at least 64Ki"},
		"a tiny volume": {`{storage: {size: 10}}`,
			"storage.size must be at least 64Mi: a number without a unit means bytes"},
		"a memory limit without its unit": {`{resources: {limits: {memory: 128}}}`,
			"resources.limits.memory must be at least 16Mi: a number without a unit means bytes"},
		"a memory limit in millibytes": {`{resources: {limits: {memory: 512m}}}`,
			"resources.limits.memory must be at least 16Mi"},
		"a memory request without its unit": {`{resources: {requests: {memory: 128}}}`,
			"resources.requests.memory must be at least 1Mi"},
		"a rate without its unit": {`{rebalance: {bytesPerSecond: 50}}`,
			"rebalance.bytesPerSecond must be 0 (no limit) or at least 1Ki"},
		"tiering without a memory limit":                {`{storage: {tiering: true}}`, "storage.tiering needs resources.limits.memory"},
		"an invalid size":                               {`{storage: {size: big}}`, "spec.storage.size"},
		"an unknown retention policy":                   {`{storage: {whenScaled: Recycle}}`, "Unsupported value"},
		"a negative rate":                               {`{rebalance: {bytesPerSecond: "-1"}}`, "must be 0 (no limit) or at least 1Ki"},
		"no concurrent moves":                           {`{rebalance: {maxConcurrentMoves: 0}}`, "should be greater than or equal to 1"},
		"a load balancer class without a load balancer": {`{service: {loadBalancerClass: a/b}}`, "requires service.type LoadBalancer"},
		"an unknown service type":                       {`{service: {type: ExternalName}}`, "Unsupported value"},
		"one address for all pods":                      {`{service: {clusterAddress: "kv.example.com:6380"}}`, "should match"},
		"one external address for all pods":             {`{service: {outsideAddress: "kv.example.com"}}`, "should match"},
		"a collector without a scheme":                  {`{otlpEndpoint: "collector:4317"}`, "should match"},
		"TLS without a Secret":                          {`{tls: {clientAuth: None}}`, "spec.tls.secretName: Required value"},
		"an invalid Secret name":                        {`{tls: {secretName: "Demo TLS"}}`, "should match"},
		"a Secret without a name":                       {`{tls: {secretName: ""}}`, "should be at least 1 chars"},
		"an unknown client authentication mode":         {`{tls: {secretName: a, clientAuth: Maybe}}`, "Unsupported value"},
		"backups without a URL":                         {`{backup: {}}`, "spec.backup.url: Required value"},
		"an HTTPS backup URL": {`{backup: {url: "https://s3.example/acme"}}`,
			"url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER, with an optional /PREFIX, or file:///PATH"},
		"a file URL without a claim": {`{backup: {url: "file:///shop"}}`,
			"a file:// url and volumeClaimName must be set together"},
		"an endpoint that includes the bucket": {`{backup: {url: "s3://acme", endpoint: "https://s3.example/acme"}}`,
			"endpoint must be a URL such as https://s3.example.com, without the bucket"},
		"a schedule with seconds": {`{backup: {url: "s3://acme", schedule: "0 0 3 * * *"}}`,
			"schedule must have five fields"},
		"a schedule macro":     {`{backup: {url: "s3://acme", schedule: "@daily"}}`, "schedule must have five fields"},
		"an hour out of range": {`{backup: {url: "s3://acme", schedule: "0 24 * * *"}}`, "hour 0-23"},
		"a log archiving interval that is too short": {`{backup: {url: "s3://acme", log: {every: 10ms}}}`,
			"log.every must be between 2s and 1h"},
		"a file restore URL without a volume claim": {`{restore: {url: "file:///shop"}}`,
			"a file:// url and volumeClaimName must be set together"},
		"the operator's pod labels": {`{podLabels: {app.kubernetes.io/instance: other}}`,
			"the operator uses them to select its pods"},
		"the operator's annotations": {`{podAnnotations: {ringkv.dev/x: other}}`, "the operator uses these annotations"},
	} {
		t.Run("refuses "+what, func(t *testing.T) {
			ctx, b := newAPITest(t)
			err := api.Create(ctx, b.parseCluster("demo", c.spec))
			b.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
			b.Expect(err.Error()).To(ContainSubstring(c.message))
		})
	}

	for what, c := range map[string]struct{ name string }{
		"that starts with a digit": {"1st"},
		"with a dot":               {"a.b"},
		"that is too long":         {"a123456789-123456789-123456789-123456789-123456789-12"},
	} {
		t.Run("rejects a name "+what, func(t *testing.T) {
			ctx, b := newAPITest(t)
			err := api.Create(ctx, b.parseCluster(c.name, ""))
			b.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
			b.Expect(err.Error()).To(ContainSubstring("becomes part of DNS names"))
		})
	}

	for what, c := range map[string]struct{ before, after, message string }{
		"the load balancer class": {`{service: {type: LoadBalancer, loadBalancerClass: a/b}}`,
			`{service: {type: LoadBalancer, loadBalancerClass: a/c}}`, "set type to ClusterIP and remove loadBalancerClass"},
		"the load balancer class from unset": {`{service: {type: LoadBalancer}}`, `{service: {type: LoadBalancer, loadBalancerClass: a/c}}`,
			"loadBalancerClass cannot be changed while service.type is LoadBalancer"},
		"peer TLS to Disabled while access is set": {`{access: {}}`, `{access: {}, peerTLS: {mode: Disabled}}`,
			"peerTLS.mode can be Disabled only if access.mode is Open"},
		"the nodes to fewer than the replicas": {`{nodes: 5}`, `{nodes: 2}`, "each replica needs its own node"},
	} {
		t.Run("refuses to change "+what, func(t *testing.T) {
			ctx, b := newAPITest(t)
			b.Expect(api.Create(ctx, b.parseCluster("demo", c.before))).To(Succeed())
			live := b.parseCluster("demo", "")
			b.Expect(api.Get(ctx, client.ObjectKeyFromObject(live), live)).To(Succeed())
			next := b.parseCluster("demo", c.after)
			next.SetResourceVersion(live.GetResourceVersion())
			err := api.Update(ctx, next)
			b.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
			b.Expect(err.Error()).To(ContainSubstring(c.message))
		})
	}

	t.Run("allows storage changes until volumes are provisioned", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", `{storage: {size: 2Gi, storageClassName: a}}`))).To(Succeed())
		c := &v1alpha1.KVCluster{}
		change := func(size string, class *string) error {
			b.Expect(api.Get(ctx, b.key("demo"), c)).To(Succeed())
			c.Spec.Storage.Size, c.Spec.Storage.StorageClassName = resource.MustParse(size), class
			return api.Update(ctx, c)
		}
		b.Expect(change("1Gi", nil)).To(Succeed())
		b.Expect(change("2Gi", ptr.To("b"))).To(Succeed())

		c.Status.ClusterID, c.Status.StorageSize = "started", resource.MustParse("2Gi")
		b.Expect(api.Status().Update(ctx, c)).To(Succeed())
		for _, class := range []*string{nil, ptr.To("a")} {
			b.Expect(change("2Gi", class)).To(Succeed(), "the operator moves the volumes")
		}
		b.Expect(change("1Gi", ptr.To("b"))).To(MatchError(ContainSubstring("storage.size may only grow: all volumes have 2Gi, and")))
		b.Expect(change("10Ti", ptr.To("b"))).To(Succeed())
		b.Expect(change("2Gi", ptr.To("b"))).To(Succeed(), "a size that was not granted can be reverted")
	})

	t.Run("allows all other changes", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", `{storage: {size: 1Gi}}`))).To(Succeed())
		live := b.parseCluster("demo", "")
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(live), live)).To(Succeed())
		next := b.parseCluster("demo", `{nodes: 6, replicationFactor: 5, virtualNodes: 64, reads: Any, sync: Interval,
			compaction: {operations: 500},
			storage: {size: 2Gi, whenScaled: Retain, whenDeleted: Delete}, failover: {onQuorumLoss: PromoteSurvivor}, rebalance: {paused: true},
			image: x, service: {type: NodePort}}`)
		next.SetResourceVersion(live.GetResourceVersion())
		b.Expect(api.Update(ctx, next)).To(Succeed())
	})

	t.Run("applies to kubectl scale, with an actionable message", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", `{nodes: 5}`))).To(Succeed())
		c := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		scale := func(n int32) error {
			s := &autoscalingv1.Scale{Spec: autoscalingv1.ScaleSpec{Replicas: n}}
			return api.SubResource("scale").Update(ctx, c, client.WithSubResourceBody(s))
		}
		b.Expect(scale(4)).To(Succeed())
		err := scale(2)
		b.Expect(apierrors.IsInvalid(err)).To(BeTrue(), "got %v", err)
		b.Expect(err.Error()).To(ContainSubstring("lower replicationFactor first"))
		b.Expect(scale(0)).To(MatchError(ContainSubstring("set spec.stopped")))
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(c), c)).To(Succeed())
		b.Expect(c.Spec.Nodes).To(BeEquivalentTo(4))
	})

	t.Run("preserves every status value", func(t *testing.T) {
		ctx, b := newAPITest(t)
		b.Expect(api.Create(ctx, b.parseCluster("demo", ""))).To(Succeed())
		c := &v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: "demo"}}
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(c), c)).To(Succeed())
		c.Status.Rebalance = v1alpha1.RebalanceStatus{Progress: "50%", Percent: 50, MovesTotal: 4,
			BytesTotal: resource.NewQuantity(1<<40, resource.BinarySI).Value()}
		c.Status.Members = []v1alpha1.MemberStatus{{Name: "demo-0"}}
		want := c.Status
		b.Expect(api.Status().Update(ctx, c)).To(Succeed())
		b.Expect(api.Get(ctx, client.ObjectKeyFromObject(c), c)).To(Succeed())
		b.Expect(c.Status).To(Equal(want))
	})
}
