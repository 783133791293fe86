package e2e

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

const (
	cachePodBytes   = 128 << 20
	cacheBytes      = cachePodBytes / 4 * 3
	cacheValueBytes = 15_000
	cachePipeline   = 128
	// jobDatabase is never evicted.
	jobDatabase = 1
)

// evictionSpecs creates its own KVCluster.
func evictionSpecs() {
	It("evicts from a full cache under kills, within its memory limit, and keeps the other database", Label("eviction"),
		func(ctx SpecContext) {
			cluster := fixture.Replace(ctx, "evicting", 0, func(s *v1alpha1.KVClusterSpec) {
				s.Service.Type = corev1.ServiceTypeNodePort
				s.Resources.Limits[corev1.ResourceMemory] = *resource.NewQuantity(cachePodBytes, resource.BinarySI)
				s.Eviction = &v1alpha1.EvictionSpec{
					Policy: "allkeys-lfu", Databases: []v1alpha1.DatabaseEviction{{Number: jobDatabase, Policy: "noeviction"}},
				}
			})
			w := newCacheWriter(cluster.ExposeNodePorts(ctx, 0).Addresses(0)[0].RESP)
			defer w.close()

			// Two different pods are killed, because the kubelet delays the second restart of a container.
			leader := busiestPod(ctx, cluster).Name
			other := cluster.PodName(0)
			if other == leader {
				other = cluster.PodName(1)
			}
			kills := map[string]int32{}
			for _, name := range []string{leader, other} {
				w.fill(ctx, 2)
				victim, err := cluster.Pod(ctx, name)
				Expect(err).NotTo(HaveOccurred())
				framework.Step("kill kvnode in %s", name)
				Expect(env.Signal(ctx, victim, "SIGKILL")).To(Succeed())
				kills[name]++
				w.fill(ctx, 3)
				cluster.WaitRestarted(ctx, framework.ContainerRestarted, victim)
			}
			cluster.ExpectEqualReplicas(ctx)

			expectOnlyKills(ctx, cluster, kills)
			Expect(w.jobs.DBSize(ctx).Result()).To(BeEquivalentTo(w.batches), "keys in the noeviction database")
			Expect(w.cache.DBSize(ctx).Result()).To(BeNumerically("~", cacheBytes/cacheValueBytes*3/4, cacheBytes/cacheValueBytes/4), "cached keys")
		}, SpecTimeout(15*time.Minute))
}

// expectOnlyKills checks that no pod has run out of memory, and that each has restarted only as often as it was killed.
func expectOnlyKills(ctx context.Context, cluster *framework.Cluster, kills map[string]int32) {
	GinkgoHelper()
	pods, err := cluster.Pods(ctx)
	Expect(err).NotTo(HaveOccurred())
	Expect(pods).To(HaveLen(int(cluster.MustGet(ctx).Spec.DesiredNodes())))
	for _, p := range pods {
		status := p.Status.ContainerStatuses[0]
		Expect(status.LastTerminationState.Terminated).To(Or(BeNil(), Not(HaveField("Reason", "OOMKilled"))), p.Name)
		Expect(status.RestartCount).To(Equal(kills[p.Name]), "restarts of %s", p.Name)
	}
}

// cacheWriter writes new keys to the cache, and one job for each pipeline of them. It never reads or rewrites a job, so an
// eviction policy would take the jobs early.
type cacheWriter struct {
	cache, jobs *redis.Client
	batches     int
}

func newCacheWriter(address string) *cacheWriter {
	return &cacheWriter{
		cache: redis.NewClient(&redis.Options{Addr: address}),
		jobs:  redis.NewClient(&redis.Options{Addr: address, DB: jobDatabase}),
	}
}

func (w *cacheWriter) close() {
	Expect(w.cache.Close()).To(Succeed())
	Expect(w.jobs.Close()).To(Succeed())
}

// fill writes the size of the cache a number of times. It retries after errors, which the kills cause.
func (w *cacheWriter) fill(ctx context.Context, times int) {
	framework.Step("write the cache %d times over", times)
	value := strings.Repeat("v", cacheValueBytes)
	for range times*cacheBytes/(cachePipeline*cacheValueBytes) + 1 {
		framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
			pipeline := w.cache.Pipeline()
			for i := range cachePipeline {
				pipeline.Set(ctx, fmt.Sprintf("cache:%d:%d", w.batches, i), value, 0)
			}
			_, err := pipeline.Exec(ctx)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(w.jobs.Set(ctx, "job:"+strconv.Itoa(w.batches), "queued", 0).Err()).To(Succeed())
		})
		w.batches++
	}
}
