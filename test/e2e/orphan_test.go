package e2e

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// orphanSpecs uses its own KVCluster, and leaves the shared one running.
func orphanSpecs() {
	It("keeps running when it is deleted with --cascade=orphan, and is adopted when it is recreated", Label("delete", "orphan"),
		func(ctx SpecContext) {
			fixture.Prepare(ctx)
			cluster := framework.NewCluster(env, "orphan")
			kubectl := func(ctx context.Context, args ...string) string {
				GinkgoHelper()
				out, err := env.Kubectl(ctx, append([]string{"--namespace", framework.Namespace}, args...)...)
				Expect(err).NotTo(HaveOccurred())
				return out
			}
			const kinds = "statefulsets,pods,services,serviceaccounts,secrets,configmaps,persistentvolumeclaims"
			const selector = "--selector=app.kubernetes.io/instance=orphan"
			// inventory returns one line per object, with the given JSONPath.
			inventory := func(fields string) []string {
				return strings.Fields(kubectl(ctx, "get", kinds, selector,
					`--output=jsonpath={range .items[*]}{.kind}/{.metadata.name}:`+fields+`{"\n"}{end}`))
			}
			const identity, owner = "{.metadata.uid}{.metadata.deletionTimestamp}", "{.metadata.ownerReferences[*].kind}"
			create := func() {
				cluster.Apply(ctx, partitions, func(s *v1alpha1.KVClusterSpec) {
					s.Nodes, s.ReplicationFactor, s.Access, s.Storage.WhenDeleted = 1, 1, nil, v1alpha1.Delete
				})
				cluster.WaitRebalanced(ctx, framework.Rebalanced)
			}
			DeferCleanup(func(ctx SpecContext) {
				if !CurrentSpecReport().Failed() {
					return // the last step has removed everything
				}
				fixture.Prepare(ctx) // restarts the operator
				kubectl(ctx, "delete", "kvcluster", cluster.Name, "--ignore-not-found")
				// The admission policy protects a StatefulSet that has this label.
				kubectl(ctx, "label", "statefulsets", selector, "app.kubernetes.io/managed-by-")
				kubectl(ctx, "delete", kinds, selector, "--ignore-not-found")
			}, NodeTimeout(4*time.Minute))

			create()
			password := string(secret(ctx, "orphan-access").Data["password"])
			do := func(args ...any) (any, error) {
				address, stop, err := env.PortForward(ctx, "service/orphan", 6379)
				if err != nil {
					return nil, err
				}
				defer stop()
				c := redis.NewClient(&redis.Options{Addr: address, Password: password, MaxRetries: -1})
				defer c.Close()
				return c.Do(ctx, args...).Result()
			}
			Expect(do("SET", "cart", "full")).To(Equal("OK"))
			objects, owners, instances := inventory(identity), inventory(owner), containerInstances(ctx, cluster)
			unchanged := func() {
				GinkgoHelper()
				Expect(inventory(identity)).To(Equal(objects))
				Expect(containerInstances(ctx, cluster)).To(Equal(instances))
				Expect(do("GET", "cart")).To(Equal("full"))
			}
			adopt := func() {
				GinkgoHelper()
				unchanged()
				Expect(inventory(owner)).NotTo(ContainElement(ContainSubstring("KVCluster")))
				framework.Step("recreate the KVCluster")
				create()
				framework.Within(ctx, framework.ConfigApplied, func(g Gomega) { g.Expect(inventory(owner)).To(Equal(owners)) })
				unchanged()
			}

			framework.Step("kubectl delete --cascade=orphan")
			kubectl(ctx, "delete", "kvcluster", cluster.Name, "--cascade=orphan")
			adopt()

			framework.Step("the same, but the garbage collector finishes before the operator sees the deletion")
			env.ScaleOperator(ctx, 0)
			kubectl(ctx, "delete", "kvcluster", cluster.Name, "--cascade=orphan", "--wait=false")
			framework.Within(ctx, framework.Deleted, func(g Gomega) {
				g.Expect(cluster.MustGet(ctx).Finalizers).NotTo(ContainElement(metav1.FinalizerOrphanDependents))
			})
			fixture.Prepare(ctx)
			framework.Within(ctx, framework.Deleted, func(g Gomega) {
				_, err := cluster.Get(ctx)
				g.Expect(err).To(MatchError(apierrors.IsNotFound, "IsNotFound"))
			})
			adopt()

			framework.Step("a foreground deletion removes the adopted objects")
			cluster.Delete(ctx, client.PropagationPolicy(metav1.DeletePropagationForeground))
			framework.Within(ctx, framework.Deleted, func(g Gomega) { g.Expect(inventory(identity)).To(BeEmpty()) })
		}, SpecTimeout(8*time.Minute))
}
