package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// specGenerator generates random specs, some with the mistakes that users and tools make: values that are of the wrong
// type, out of range, too long or missing.
type specGenerator struct{ *rand.Rand }

// validValues maps the path of each spec field to valid values.
var validValues = map[string][]any{
	"nodes": {1, 3, 5}, "replicationFactor": {1, 2, 3}, "partitions": {1, 16, 64}, "databases": {"Spread", "Whole"}, "virtualNodes": {1,
		128}, "reads": {"Lease", "ReadIndex", "Any"},
	"sync": {"Always", "Interval"}, "compaction.operations": {100, 100000}, "compaction.bytes": {"64Ki", 1 << 20}, "storage.size": {"1Gi",
		"64Mi"},
	"storage.storageClassName": {"fast", ""}, "storage.whenScaled": {"Retain", "Delete"}, "storage.whenDeleted": {"Retain", "Delete"},
	"failover.onQuorumLoss": {"Wait", "PromoteSurvivor"}, "rebalance.maxConcurrentMoves": {1, 256}, "rebalance.bytesPerSecond": {"10Mi", 0},
	"rebalance.paused": {true, false}, "image": {"x/y:z", ""}, "imagePullSecrets": {[]any{map[string]any{"name": "s"}}},
	"resources.limits": {map[string]any{"memory": "1Gi"}}, "resources.requests": {map[string]any{"cpu": "10m", "memory": "2Gi"}},
	"placement.nodeSelector": {map[string]any{"a": "b"}}, "placement.tolerations": {[]any{map[string]any{"operator": "Exists"}}},
	"placement.priorityClassName": {"high"}, "service.type": {"ClusterIP", "NodePort",
		"LoadBalancer"}, "service.annotations": {map[string]any{"a": "b"}},
	"service.clusterAddress": {"$(POD_NAME).example.com:6380"}, "service.outsideAddress": {"$(POD_NAME).example.com"},
	"tls.secretName": {"s"}, "tls.clientAuth": {"None",
		"Require"}, "podLabels": {map[string]any{"a": "b"}}, "podAnnotations": {map[string]any{"a": "b"}},
	"backup.url": {"s3://acme"}, "backup.schedule": {"0 3 * * *", ""}, "backup.keep.days": {0,
		7}, "backup.secretName": {"bucket"}, "backup.verify": {"Never", "Daily"},
	"otlpEndpoint": {"http://collector:4318"},
	"unknown":      {1},
}

// invalidValue returns a value that is invalid for most fields.
func (g specGenerator) invalidValue() any {
	return []any{
		nil, -1, 0, 1 << 31, int64(1) << 62, 1.5, "", "x", "-1", "1e400", "999999999999999999999Ei", "0.0000001n", true, []any{}, []any{nil},
		map[string]any{}, map[string]any{"": ""}, map[string]any{"not a label!": "\x00"}, "\u202e", fmt.Sprintf("%0600d",
			1), "$(POD_NAME)", []any{map[string]any{"name": 1}},
	}[g.IntN(22)]
}

func (g specGenerator) generate() map[string]any {
	spec := map[string]any{}
	for _, path := range slices.Sorted(maps.Keys(validValues)) {
		good := validValues[path]
		switch g.IntN(10) {
		case 0, 1, 2:
			setPath(spec, path, good[g.IntN(len(good))])
		case 3:
			if g.IntN(4) == 0 {
				setPath(spec, path, g.invalidValue())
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

func TestRandomSpecs(t *testing.T) {
	t.Parallel()
	// Every KVCluster must either be rejected by the API server or be reconciled and given conditions.
	t.Run("is either rejected clearly or reconciled, and affects no other cluster", func(t *testing.T) {
		ctx, b := newEnvWithoutPods(t)
		odd := specGenerator{rand.New(rand.NewPCG(0, 7))}
		if long.Enabled() {
			odd = specGenerator{seeds.Rand(t)}
		}
		admitted := map[string]string{}
		for i := range 60 {
			spec, err := json.Marshal(odd.generate())
			b.Expect(err).NotTo(HaveOccurred())
			name := fmt.Sprintf("odd-%d", i)
			if err = api.Create(ctx, b.parseCluster(name, string(spec))); err == nil {
				admitted[name] = string(spec)
				continue
			}
			b.Expect(apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)).To(BeTrue(), "%s: %v", spec, err)
			b.Expect(err.Error()).To(ContainSubstring("spec"), "%s: the error names the field", spec)
		}
		b.Expect(admitted).NotTo(BeEmpty())
		b.Expect(len(admitted)).To(BeNumerically("<", 60), "some specs are rejected")
		b.Expect(api.Create(ctx, b.parseCluster("plain", ""))).To(Succeed())
		admitted["plain"] = ""
		for name, spec := range admitted {
			b.Eventually(func(g Gomega) {
				c := &v1alpha1.KVCluster{}
				g.Expect(api.Get(ctx, b.key(name), c)).To(Succeed())
				g.Expect(c.Status.ObservedGeneration).To(Equal(c.Generation))
				for _, condition := range []string{v1alpha1.ConditionAvailable, v1alpha1.ConditionProgressing, v1alpha1.ConditionRebalanced,
					v1alpha1.ConditionDegraded} {
					found := meta.FindStatusCondition(c.Status.Conditions, condition)
					g.Expect(found).NotTo(BeNil(), condition)
					g.Expect(found.Message).NotTo(BeEmpty(), condition)
				}
			}).Should(Succeed(), "%s: %s", name, spec)
		}
	})
}
