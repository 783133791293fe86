package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

func crashing() {
	It("goes on when a leader's pod is deleted", Label("crash"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "5 leader's pod deleted", framework.Pause, func() {
			victim := busiest(ctx, demo)
			framework.Say("delete the pod %s", victim.Name)
			Expect(env.Client.Delete(ctx, victim)).To(Succeed())
			demo.WaitReplaced(ctx, framework.PodBack, victim)
			demo.WaitRebalanced(ctx, framework.PodBack)
			demo.ExpectShape(ctx)
		})
	}, SpecTimeout(6*time.Minute))

	It("goes on when a leader's process is killed", Label("crash"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "5 leader's kvnode killed (-9)", framework.Pause, func() {
			victim := busiest(ctx, demo)
			framework.Say("kill -9 the kvnode of %s", victim.Name)
			Expect(env.Signal(ctx, victim, "SIGKILL")).To(Succeed())
			demo.WaitRestarted(ctx, framework.NodeKilled, victim)
			demo.WaitRebalanced(ctx, framework.PodBack)
			demo.ExpectShape(ctx)
		})
	}, SpecTimeout(6*time.Minute))

	It("has everything that was acknowledged when all its processes are killed at once", Label("crash", "all"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "5 all kvnodes killed (-9)", framework.NoLimit, func() {
			pods, err := demo.Pods(ctx)
			Expect(err).NotTo(HaveOccurred())
			framework.Say("kill -9 all %d kvnodes", len(pods))
			var all sync.WaitGroup
			errs := make([]error, len(pods))
			for i := range pods {
				all.Go(func() { errs[i] = env.Signal(ctx, &pods[i], "SIGKILL") })
			}
			all.Wait()
			Expect(errs).To(HaveEach(BeNil()))
			for i := range pods {
				demo.WaitRestarted(ctx, framework.AllPodsBack, &pods[i])
			}
			demo.WaitRebalanced(ctx, framework.AllPodsBack)
			demo.ExpectShape(ctx)
		})
	}, SpecTimeout(6*time.Minute))

	It("has everything that was acknowledged when it is stopped and started", Label("crash", "all"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "5 stopped and started", framework.NoLimit, func() {
			keep(ctx, demo, "stop")
			Expect(demo.Pods(ctx)).To(BeEmpty(), "pods of a stopped cluster")
			keep(ctx, demo, "start")
			demo.WaitRebalanced(ctx, framework.AllPodsBack)
			demo.ExpectShape(ctx)
		})
	}, SpecTimeout(8*time.Minute))
}

// runMaintenance runs a kubectl kv maintenance command, which blocks until the operation completes.
func keep(ctx context.Context, demo *framework.Demo, args ...string) {
	framework.Say("kubectl kv %s", strings.Join(args, " "))
	out, err := env.Kvctl(ctx, append([]string{"--namespace", framework.Namespace, "--cluster", demo.Name}, args...)...)
	Expect(err).NotTo(HaveOccurred())
	AddReportEntry("kubectl kv "+args[0], out)
}

func losingVolumes() {
	It("fills a node again whose volume is replaced", Label("volume"), func(ctx SpecContext) {
		demo := stage.Ready(ctx)
		ledger.UnderLoad(ctx, demo, "6 volume replaced", framework.Pause, func() {
			victim := busiest(ctx, demo)
			before := demo.MustLook(ctx)
			lost := before.Statuses[victim.Name].Node
			claims, err := demo.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			claim := claims[victim.Name]

			keep(ctx, demo, "replacevolume", victim.Name)
			demo.WaitRebalanced(ctx, framework.VolumeReplaced)
			demo.ExpectShape(ctx)

			claims, err = demo.Claims(ctx)
			Expect(err).NotTo(HaveOccurred())
			Expect(claims).To(HaveKey(victim.Name))
			Expect(claims[victim.Name].UID).NotTo(Equal(claim.UID), "the claim is a new one")
			after := demo.MustLook(ctx)
			Expect(after.Statuses[victim.Name].Node).NotTo(Equal(lost), "the node is a new member")
			Expect(after.PodOf(lost)).To(BeEmpty())
			Expect(after.Copies(victim.Name)).To(Equal(after.Partitions()), "with as many nodes as replicas every node holds all")
		})
	}, SpecTimeout(8*time.Minute))
}

// loseVolume deletes a pod with its volume claim.
func loseVolume(ctx context.Context, demo *framework.Demo, pod *corev1.Pod) error {
	claims, err := demo.Claims(ctx)
	if err != nil {
		return err
	}
	claim := claims[pod.Name]
	if claim == nil {
		return fmt.Errorf("%s has no volume claim", pod.Name)
	}
	if err := env.Client.Delete(ctx, claim); err != nil {
		return err
	}
	return client.IgnoreNotFound(env.Client.Delete(ctx, pod, client.GracePeriodSeconds(1)))
}

// busiestPod returns the pod whose node leads the most partitions.
func busiest(ctx context.Context, demo *framework.Demo) *corev1.Pod {
	name := demo.MustLook(ctx).BusiestPod()
	Expect(name).NotTo(BeEmpty(), "a node that leads")
	pod, err := demo.Pod(ctx, name)
	Expect(err).NotTo(HaveOccurred())
	return pod
}
