package framework

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// InvariantMonitor checks invariants that must hold throughout a rebalance:
//
//   - No partition has fewer voters, or spans fewer zones, than required.
//   - When the StatefulSet is scaled down, the removed nodes hold no replicas
//     and no partition depends on them.
//
// It polls the nodes directly and does not trust the operator. It has no false positives, but can miss a violation
// between two polls.
type InvariantMonitor struct {
	cluster       *Cluster
	minVoters     int
	ctx           context.Context
	stop          context.CancelFunc
	done          sync.WaitGroup
	mu            sync.Mutex
	polls         int
	replicas      int32    // StatefulSet size as of the last checked event
	removedPods   []string // each removed pod and its observed state
	violations    []error
	maxViolations int
}

// StartMonitor checks invariants until Stop is called. Every partition must keep at least the given number of voters.
func (d *Cluster) StartMonitor(ctx context.Context, voters int) *InvariantMonitor {
	ctx, stop := context.WithCancel(ctx)
	w := &InvariantMonitor{cluster: d, minVoters: voters, ctx: ctx, stop: stop, maxViolations: 20}
	sets, err := d.env.Client.Watch(ctx, &appsv1.StatefulSetList{}, client.InNamespace(Namespace),
		client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", d.Name)})
	gomega.Expect(err).NotTo(gomega.HaveOccurred(), "watch the StatefulSet")
	before, err := d.StatefulSet(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	w.replicas = *before.Spec.Replicas
	w.done.Go(func() {
		defer sets.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case event, ok := <-sets.ResultChan():
				if !ok {
					if ctx.Err() == nil {
						w.addViolation(errors.New("the watch on the StatefulSet ended: the witness is blind"))
					}
					return
				}
				set, ok := event.Object.(*appsv1.StatefulSet)
				if !ok {
					continue
				}
				for n := w.checkedReplicas() - 1; n >= *set.Spec.Replicas; n-- {
					w.checkRemoval(ctx, d.PodName(int(n)))
				}
				w.mu.Lock()
				w.replicas = *set.Spec.Replicas
				w.mu.Unlock()
			}
		}
	})
	w.done.Go(func() { w.watchVoters(ctx) })
	return w
}

func (w *InvariantMonitor) checkedReplicas() int32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.replicas
}

// Stop waits until the current StatefulSet size has been checked, stops the monitor, and fails the spec if an invariant
// was violated. It returns the removed pods.
func (w *InvariantMonitor) Stop() []string {
	ginkgo.GinkgoHelper()
	Within(w.ctx, RemovalsChecked, func(g gomega.Gomega) {
		set, err := w.cluster.StatefulSet(w.ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(w.checkedReplicas()).To(gomega.Equal(*set.Spec.Replicas), "StatefulSet replicas that the monitor has checked")
	})
	w.poll(w.ctx) // the change may have finished before the first tick
	w.stop()
	w.done.Wait()
	gomega.Expect(w.polls).NotTo(gomega.BeZero(), "the monitor never polled")
	gomega.Expect(errors.Join(w.violations...)).NotTo(gomega.HaveOccurred(), "invariant violations")
	return w.removedPods
}

func (w *InvariantMonitor) addViolation(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.violations) < w.maxViolations {
		w.violations = append(w.violations, fmt.Errorf("%s: %w", time.Now().Format("15:04:05.000"), err))
	}
}

// checkRemoval runs as soon as the StatefulSet is scaled down past pod. No replica can be assigned to the node after
// that, so any replica found on it means that the removal was premature.
func (w *InvariantMonitor) checkRemoval(ctx context.Context, pod string) {
	s, err := w.cluster.NodeStatus(ctx, pod)
	switch {
	case err == nil && len(s.Replicas) > 0:
		w.addViolation(fmt.Errorf("%s has to go and still holds %d replicas", pod, len(s.Replicas)))
	case err == nil:
		w.recordRemoval(fmt.Sprintf("%s (held nothing)", pod))
	default:
		w.recordRemoval(fmt.Sprintf("%s (gone before it was asked)", pod))
	}
	view, err := w.cluster.View(ctx)
	if err != nil {
		return // inconclusive: the API server was busy
	}
	for p, g := range view.Groups() {
		full := 0
		for _, v := range g.Config.Voters {
			if s != nil && v.Node == s.Node {
				w.addViolation(fmt.Errorf("%s has to go and is a voter of partition %d", pod, p))
			}
			if view.PodOf(v.Node) != pod {
				full++
			}
		}
		if full < w.minVoters {
			w.addViolation(fmt.Errorf("%s has to go and partition %d has %d voters without it, promised are %d", pod, p, full, w.minVoters))
		}
	}
}

func (w *InvariantMonitor) recordRemoval(what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.removedPods = append(w.removedPods, what)
}

func (w *InvariantMonitor) watchVoters(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		w.poll(ctx)
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// poll checks the current voters of all partitions.
func (w *InvariantMonitor) poll(ctx context.Context) {
	zones, err := w.cluster.zones(ctx)
	if err != nil {
		return
	}
	view, err := w.cluster.View(ctx)
	if err != nil {
		return
	}
	for p, g := range view.Groups() {
		w.checkVoters(view, p, g, zones)
	}
	w.mu.Lock()
	w.polls++
	w.mu.Unlock()
}

func (w *InvariantMonitor) checkVoters(view *View, p uint32, g *cluster.ReplicaStatus, zones map[string]string) {
	if n := len(g.Config.Voters); n < w.minVoters {
		w.addViolation(fmt.Errorf("partition %d has %d voters, promised are %d", p, n, w.minVoters))
	}
	for _, v := range g.Config.Voters {
		if view.PodOf(v.Node) == "" {
			return // a node did not respond, so its zone is unknown
		}
	}
	want := min(w.minVoters, len(distinct(zones)))
	if got := view.zonesOf(g.Config.Voters, zones); len(got) < want {
		w.addViolation(fmt.Errorf("the voters of partition %d are in zones %v, promised are %d zones", p, got, want))
	}
}
