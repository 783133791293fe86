package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// ownedKinds are the kinds of the objects that the smallest KVCluster has.
const ownedKinds = "persistentvolumeclaims,configmaps,secrets,services,serviceaccounts,poddisruptionbudgets,statefulsets,pods"

// mistakeSpecs deletes the objects of KVClusters. Most of the time is spent waiting for the operator to reread Secrets and the record, so
// several clusters share the work.
func mistakeSpecs() {
	It("loses no data, whichever of its objects are deleted", Label("mistakes"), func(ctx SpecContext) {
		fixture.Empty(ctx)
		var volumes, secrets, others, single *victim
		framework.Concurrently(
			func() { volumes = newVictim(ctx, "volumes", 3) }, func() { secrets = newVictim(ctx, "secrets", 3) },
			func() { others = newVictim(ctx, "others", 3) }, func() { single = newVictim(ctx, "only", 1) },
		)
		fixture.SetCluster(volumes.Cluster)

		framework.Step("the admission policy rejects what would endanger the data")
		for _, kind := range []string{"persistentvolumeclaims", "configmaps", "statefulsets"} {
			out, err := volumes.kubectl(ctx, "delete", kind, volumes.selector())
			Expect(err).To(HaveOccurred())
			Expect(out).To(ContainSubstring("kubectl delete kvcluster/volumes"))
		}

		framework.Step("claims that are exempt from the policy are still rescued")
		exempt := objects.AnnotationAllowDeletion + "=true"
		Expect(volumes.kubectl(ctx, "annotate", "persistentvolumeclaims", volumes.selector(), exempt)).Error().NotTo(HaveOccurred())
		volumes.loses(ctx, "persistentvolumeclaims,pods", volumes.selector())

		framework.Step("remove the admission policy")
		Expect(env.InstallOperator(ctx, env.Image, "admissionPolicy=false")).Error().NotTo(HaveOccurred())
		DeferCleanup(installOperator, env.Image, NodeTimeout(3*time.Minute))
		framework.Within(ctx, framework.ConfigApplied, func(g Gomega) {
			g.Expect(volumes.kubectl(ctx, "delete", ownedKinds, volumes.selector(), "--dry-run=server")).Error().NotTo(HaveOccurred())
		})

		framework.Concurrently(func() {
			volumes.loses(ctx, "persistentvolumeclaim/data-volumes-1")
			volumes.losesClaimsAndIsStopped(ctx)
			volumes.loses(ctx, "persistentvolumeclaims,pods", volumes.selector())
		}, func() {
			secrets.losesEachAndAll(ctx, "secrets")
		}, func() {
			others.losesEachAndAll(ctx, "services", "serviceaccounts", "poddisruptionbudgets", "statefulsets", "configmaps")
			others.loses(ctx, "pod/others-1")
			others.loses(ctx, "pods", others.selector())
		}, func() {
			single.loses(ctx, "persistentvolumeclaims", single.selector())
			single.losesRecordAndIsAppliedAgain(ctx)
			single.loses(ctx, ownedKinds, single.selector())
		})

		framework.Step("without the operator's memory, the record is rebuilt from the nodes")
		env.ScaleOperator(ctx, 0)
		deleted := others.delete(ctx, "configmaps", others.selector())
		env.ScaleOperator(ctx, 2)
		others.recovers(ctx, deleted)

		framework.Step("deleting the namespace deletes the volumes")
		Expect(env.Kubectl(ctx, "delete", "namespace", framework.Namespace, "--timeout=3m")).Error().NotTo(HaveOccurred())
		framework.Within(ctx, framework.Deleted, func(g Gomega) {
			g.Expect(env.Kubectl(ctx, "get", "persistentvolumes")).NotTo(ContainSubstring(framework.Namespace + "/"))
		})
	}, SpecTimeout(25*time.Minute))
}

// victim is a KVCluster whose objects are deleted. It gets one more key before each deletion.
type victim struct {
	*framework.Cluster
	keys []string
}

func newVictim(ctx context.Context, name string, nodes int64) *victim {
	v := &victim{Cluster: framework.NewCluster(env, name)}
	v.apply(ctx, nodes)
	return v
}

func (v *victim) apply(ctx context.Context, nodes int64) {
	v.ApplySmallest(ctx, nodes, nodes)
	framework.Within(ctx, framework.ConfigApplied, func(g Gomega) { // only to save time
		g.Expect(v.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.MinReadySeconds = new(int32(0)) })).To(Succeed())
	})
	v.WaitRebalanced(ctx, framework.Rebalanced)
}

func (v *victim) selector() string { return "--selector=app.kubernetes.io/instance=" + v.Name }

func (v *victim) kubectl(ctx context.Context, args ...string) (string, error) {
	return env.Kubectl(ctx, append([]string{"--namespace", framework.Namespace}, args...)...)
}

func (v *victim) kvctl(ctx context.Context, args ...string) (string, error) {
	return env.Kvctl(ctx, append([]string{"--namespace", framework.Namespace, "--cluster", v.Name}, args...)...)
}

// losesEachAndAll deletes each object of some kinds alone, and then all of a kind together.
func (v *victim) losesEachAndAll(ctx context.Context, kinds ...string) {
	for _, kind := range kinds {
		out, err := v.kubectl(ctx, "get", kind, v.selector(), "--output=name")
		Expect(err).NotTo(HaveOccurred())
		names := strings.Fields(out)
		Expect(names).NotTo(BeEmpty(), kind)
		for _, name := range names {
			v.loses(ctx, name)
		}
		if len(names) > 1 {
			v.loses(ctx, kind, v.selector())
		}
	}
}

// loses runs kubectl delete, and waits until the cluster has recovered.
func (v *victim) loses(ctx context.Context, what ...string) {
	v.recovers(ctx, v.delete(ctx, what...))
}

// delete writes a key, runs kubectl delete, and returns the names of the deleted objects.
func (v *victim) delete(ctx context.Context, what ...string) []string {
	key := fmt.Sprintf("key-%d-of-%s", len(v.keys), v.Name)
	framework.Within(ctx, framework.WriteAccepted, func(g Gomega) { g.Expect(v.kvctl(ctx, "put", key, "kept")).Error().NotTo(HaveOccurred()) })
	v.keys = append(v.keys, key)
	framework.Step("%s: kubectl delete %s", v.Name, strings.Join(what, " "))
	out, err := v.kubectl(ctx, slices.Concat([]string{"delete", "--wait=false", "--output=name", "--ignore-not-found"}, what)...)
	Expect(err).NotTo(HaveOccurred())
	return strings.Fields(out)
}

// advisedCommand matches the commands in doctor's advice that change a cluster.
var advisedCommand = regexp.MustCompile(`(?:kvctl|kubectl kv)(?: -\S+ \S+)* ((?:replacevolume|emptymachine) [\w-]+|start|recover)`)

// colocatedPod matches a pod that the scheduler has put on the machine of another, as it does while a busy machine is not ready.
var colocatedPod = regexp.MustCompile(`because it runs [\w-]+, ([\w-]+)`)

// recovers follows doctor's advice until the objects are back and doctor finds no problem, and then checks the keys.
func (v *victim) recovers(ctx context.Context, deleted []string) {
	began, followed := time.Now(), map[string]bool{}
	framework.Within(ctx, framework.Repaired, func(g Gomega) {
		deleting, missing := v.kubectl(ctx, append([]string{"get", "--output=jsonpath={..metadata.deletionTimestamp}"}, deleted...)...)
		report, unhealthy := v.kvctl(ctx, "doctor")
		report = strings.Join(strings.Fields(report), " ")
		Expect(report).NotTo(MatchRegexp(`start over|an empty volume`))
		if pod := colocatedPod.FindStringSubmatch(report); pod != nil {
			report = strings.ReplaceAll(report, "replacevolume NODE", "replacevolume "+pod[1])
		}
		for _, advice := range advisedCommand.FindAllStringSubmatch(report, -1) {
			if followed[advice[1]] {
				continue
			}
			args := strings.Fields(advice[1])
			if args[0] != "recover" {
				args = append(args, "--no-wait")
			}
			out, refused := v.kvctl(ctx, args...)
			followed[advice[1]] = refused == nil
			framework.Step("%s: followed the advice %s: %s", v.Name, advice[1], out)
		}
		g.Expect(missing).NotTo(HaveOccurred())
		g.Expect(deleting).To(BeEmpty(), report)
		g.Expect(unhealthy).NotTo(HaveOccurred())
	})
	v.WaitRebalanced(ctx, framework.Rebalanced)
	v.expectKeys(ctx)
	framework.Step("%s: recovered from the loss of %v in %s", v.Name, deleted, time.Since(began).Round(time.Second))
}

func (v *victim) expectKeys(ctx context.Context) {
	var dump string
	framework.Within(ctx, framework.AllPodsReady, func(g Gomega) {
		var err error
		dump, err = v.kvctl(ctx, "dump")
		g.Expect(err).NotTo(HaveOccurred())
	})
	for _, key := range v.keys {
		Expect(dump).To(ContainSubstring(key))
	}
}

func (v *victim) losesClaimsAndIsStopped(ctx context.Context) {
	deleted := v.delete(ctx, "persistentvolumeclaims", v.selector())
	v.WaitReason(ctx, framework.SpecRejected, v1alpha1.ConditionDegraded, "ClaimsDeleted")
	_, err := v.kvctl(ctx, "stop")
	Expect(err).To(MatchError(ContainSubstring("volume claims were deleted")))
	_, err = v.kvctl(ctx, "doctor")
	Expect(err).To(MatchError(ContainSubstring("ClaimsDeleted")))
	v.recovers(ctx, deleted)
}

func (v *victim) losesRecordAndIsAppliedAgain(ctx context.Context) {
	password := secret(ctx, v.Name+"-access").Data["password"]
	nodes := v.MustGet(ctx).Spec.Nodes
	deleted := v.delete(ctx, "configmaps", v.selector())
	v.Delete(ctx)
	v.apply(ctx, int64(nodes))
	v.recovers(ctx, deleted)
	Expect(secret(ctx, v.Name+"-access").Data["password"]).To(Equal(password))
}
