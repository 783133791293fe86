package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// specGenerator generates random specs, some with the mistakes that users and tools make: values that are of the wrong
// type, out of range, too long or missing.
type specGenerator struct{ *rand.Rand }

// validValues maps the path of each spec field to valid values.
var validValues = map[string][]any{
	"nodes": {1, 3, 5}, "replicationFactor": {1, 2, 3}, "partitions": {1, 16, 64}, "databases": {"Spread", "Whole"}, "virtualNodes": {1, 128}, "reads": {"Lease", "ReadIndex", "Any"},
	"sync": {"Always", "Interval"}, "compaction.operations": {100, 100000}, "compaction.bytes": {"64Ki", 1 << 20}, "storage.size": {"1Gi", "64Mi"},
	"storage.storageClassName": {"fast", ""}, "storage.whenScaled": {"Retain", "Delete"}, "storage.whenDeleted": {"Retain", "Delete"},
	"failover.onQuorumLoss": {"Wait", "PromoteSurvivor"}, "rebalance.maxConcurrentMoves": {1, 256}, "rebalance.bytesPerSecond": {"10Mi", 0},
	"rebalance.paused": {true, false}, "image": {"x/y:z", ""}, "imagePullSecrets": {[]any{map[string]any{"name": "s"}}},
	"resources.limits": {map[string]any{"memory": "1Gi"}}, "resources.requests": {map[string]any{"cpu": "10m", "memory": "2Gi"}},
	"placement.nodeSelector": {map[string]any{"a": "b"}}, "placement.tolerations": {[]any{map[string]any{"operator": "Exists"}}},
	"placement.priorityClassName": {"high"}, "service.type": {"ClusterIP", "NodePort", "LoadBalancer"}, "service.annotations": {map[string]any{"a": "b"}},
	"service.clusterAddress": {"$(POD_NAME).example.com:6380"}, "service.outsideAddress": {"$(POD_NAME).example.com"},
	"tls.secretName": {"s"}, "tls.clientAuth": {"None", "Require"}, "podLabels": {map[string]any{"a": "b"}}, "podAnnotations": {map[string]any{"a": "b"}},
	"backup.url": {"s3://acme"}, "backup.schedule": {"0 3 * * *", ""}, "backup.keep.days": {0, 7}, "backup.secretName": {"bucket"}, "backup.verify": {"Never", "Daily"},
	"otlpEndpoint": {"http://collector:4318"},
	"unknown":      {1},
}

// invalidValue returns a value that is invalid for most fields.
func (o specGenerator) invalidValue() any {
	return []any{
		nil, -1, 0, 1 << 31, int64(1) << 62, 1.5, "", "x", "-1", "1e400", "999999999999999999999Ei", "0.0000001n", true, []any{}, []any{nil},
		map[string]any{}, map[string]any{"": ""}, map[string]any{"not a label!": "\x00"}, "\u202e", fmt.Sprintf("%0600d", 1), "$(POD_NAME)", []any{map[string]any{"name": 1}},
	}[o.IntN(22)]
}

func (o specGenerator) generate() map[string]any {
	spec := map[string]any{}
	for _, path := range slices.Sorted(maps.Keys(validValues)) {
		good := validValues[path]
		switch o.IntN(10) {
		case 0, 1, 2:
			setPath(spec, path, good[o.IntN(len(good))])
		case 3:
			if o.IntN(4) == 0 {
				setPath(spec, path, o.invalidValue())
			}
		}
	}
	return spec
}

// setPath sets the value at a dot-separated field path.
func setPath(object map[string]any, path string, value any) {
	name, rest, nested := strings.Cut(path, ".")
	if !nested {
		object[name] = value
		return
	}
	below, ok := object[name].(map[string]any)
	if !ok {
		below = map[string]any{}
		object[name] = below
	}
	setPath(below, rest, value)
}

var _ = Describe("A random spec", func() {
	// Every KVCluster must either be rejected by the API server or be reconciled and given conditions. Set RINGKV_SEED
	// to generate different specs.
	It("is either rejected clearly or reconciled, and affects no other cluster", func(ctx context.Context) {
		b := &testEnv{ns: newNamespace(ctx), image: "ringkv:one"}
		b.kube = newFakeKube(b.ns) // never started, so no pods are created
		b.startOperator()
		DeferCleanup(b.stopOperator)
		seed, _ := strconv.ParseUint(os.Getenv("RINGKV_SEED"), 10, 64) // 0 if unset
		odd := specGenerator{rand.New(rand.NewPCG(seed, 7))}
		admitted := map[string]string{}
		for i := range 60 {
			spec, err := json.Marshal(odd.generate())
			Expect(err).NotTo(HaveOccurred())
			name := fmt.Sprintf("odd-%d", i)
			if err = api.Create(ctx, parseCluster(b.ns, name, string(spec))); err == nil {
				admitted[name] = string(spec)
				continue
			}
			Expect(apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)).To(BeTrue(), "%s: %v", spec, err)
			Expect(err.Error()).To(ContainSubstring("spec"), "%s: the error names the field", spec)
		}
		Expect(admitted).NotTo(BeEmpty())
		Expect(len(admitted)).To(BeNumerically("<", 60), "some specs are rejected")
		Expect(api.Create(ctx, parseCluster(b.ns, "plain", ""))).To(Succeed())
		admitted["plain"] = ""
		for name, spec := range admitted {
			Eventually(func(g Gomega) {
				c := &v1alpha1.KVCluster{}
				g.Expect(api.Get(ctx, client.ObjectKey{Namespace: b.ns, Name: name}, c)).To(Succeed())
				g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation))
				for _, condition := range []string{v1alpha1.ConditionAvailable, v1alpha1.ConditionProgressing, v1alpha1.ConditionRebalanced, v1alpha1.ConditionDegraded} {
					found := meta.FindStatusCondition(c.Status.Conditions, condition)
					g.Expect(found).NotTo(BeNil(), condition)
					g.Expect(found.Message).NotTo(BeEmpty(), condition)
				}
			}).Should(Succeed(), "%s: %s", name, spec)
		}
	})
})
