package e2e

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// fault is one scheduled fault in a round.
type fault struct {
	kind     *faultKind
	at       time.Duration // offset from the start of the round
	duration time.Duration
	n        int // selects the target, modulo the number of candidates
}

// faultKind describes how to inject one kind of fault.
type faultKind struct {
	name  string
	begin injector
}

// injector injects a fault. The returned function undoes it, and is nil if the fault is instantaneous or heals by itself.
type injector func(ctx context.Context, c *chaos, f fault) (undo, error)

type undo = func(context.Context) error

// volumeLoss destroys data, so it comes first in a round, while the cluster is healthy.
var volumeLoss = &faultKind{"volume lost", onPod(func(ctx context.Context, c *chaos, p *corev1.Pod) error {
	return loseVolume(ctx, c.cluster, p)
})}

var faultKinds = []*faultKind{
	volumeLoss,
	{"kvnode killed (-9)", onPod(func(ctx context.Context, _ *chaos, p *corev1.Pod) error { return env.Signal(ctx, p, "SIGKILL") })},
	{"kvnode suspended for longer than its lease", func(ctx context.Context, c *chaos, f fault) (undo, error) {
		p, err := c.pod(ctx, f)
		if err != nil {
			return nil, err
		}
		return env.StopContainer(ctx, p)
	}},
	{"pod deleted", onPod(func(ctx context.Context, _ *chaos, p *corev1.Pod) error { return env.Client.Delete(ctx, p) })},
	{"pod force-deleted", onPod(func(ctx context.Context, _ *chaos, p *corev1.Pod) error {
		return env.Client.Delete(ctx, p, client.GracePeriodSeconds(0))
	})},
	{"worker paused", onWorkers(func(ctx context.Context, w []string) (undo, error) {
		return env.PauseWorker(ctx, w[0])
	})},
	{"kubelet stopped", onWorkers(func(ctx context.Context, w []string) (undo, error) {
		return env.StopKubelet(ctx, w[0])
	})},
	{"one-way partition between two workers", onWorkers(func(ctx context.Context, w []string) (undo, error) {
		return env.DropTraffic(ctx, w[0], w[1])
	})},
	{"partition between two workers", onWorkers(func(ctx context.Context, w []string) (undo, error) {
		one, err := env.DropTraffic(ctx, w[0], w[1])
		if err != nil {
			return nil, err
		}
		other, err := env.DropTraffic(ctx, w[1], w[0])
		if err != nil {
			return nil, errors.Join(err, one(ctx))
		}
		return func(ctx context.Context) error { return errors.Join(one(ctx), other(ctx)) }, nil
	})},
	{"leading manager killed (-9)", func(ctx context.Context, _ *chaos, _ fault) (undo, error) {
		killed, err := env.KillLeader(ctx)
		if err == nil && killed == "" {
			err = errors.New("no manager holds the lease")
		}
		return nil, err
	}},
	{"kubectl scale up and back", scaleTo(maxChaosNodes)},
	{"kubectl scale down and back", scaleTo(chaosNodes - 1)},
	{"rolling restart", func(ctx context.Context, c *chaos, f fault) (undo, error) {
		return nil, c.cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) {
			s.PodAnnotations = map[string]string{"restart": strconv.Itoa(f.n)}
		})
	}},
}

// onPod builds an instantaneous fault that affects one pod.
func onPod(hit func(ctx context.Context, c *chaos, p *corev1.Pod) error) injector {
	return func(ctx context.Context, c *chaos, f fault) (undo, error) {
		p, err := c.pod(ctx, f)
		if err != nil {
			return nil, err
		}
		return nil, hit(ctx, c, p)
	}
}

// onWorkers builds a fault that affects Kubernetes nodes. begin receives the workers in random order.
func onWorkers(begin func(ctx context.Context, workers []string) (undo, error)) injector {
	return func(ctx context.Context, _ *chaos, f fault) (undo, error) {
		workers, err := env.Workers(ctx)
		if err != nil {
			return nil, err
		}
		rand.New(rand.NewPCG(uint64(f.n), 0)).Shuffle(len(workers), func(i, j int) { workers[i], workers[j] = workers[j], workers[i] })
		return begin(ctx, workers)
	}
}

func scaleTo(nodes int) injector {
	return func(ctx context.Context, c *chaos, _ fault) (undo, error) {
		_, err := c.cluster.Scale(ctx, nodes)
		return func(ctx context.Context) error {
			_, err := c.cluster.Scale(ctx, chaosNodes)
			return err
		}, err
	}
}

// pod selects the fault's target among the pods with a running container.
func (c *chaos) pod(ctx context.Context, f fault) (*corev1.Pod, error) {
	pods, err := c.cluster.Pods(ctx)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
		s := p.Status.ContainerStatuses
		return p.DeletionTimestamp != nil || len(s) == 0 || s[0].State.Running == nil
	})
	if len(pods) == 0 {
		return nil, errors.New("no pod is running")
	}
	return &pods[f.n%len(pods)], nil
}

// schedule generates a round with one fault of each kind: volumeLoss first, then the rest in random order.
func schedule(seed uint64, round int) []fault {
	random := rand.New(rand.NewPCG(seed, uint64(round)))
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(random.Int64N(int64(to-from))) }
	order := slices.Clone(faultKinds)
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	slices.SortStableFunc(order, func(a, b *faultKind) int {
		if a == volumeLoss {
			return -1
		}
		if b == volumeLoss {
			return 1
		}
		return 0
	})
	var faults []fault
	at := time.Second
	for _, k := range order {
		faults = append(faults, fault{kind: k, at: at, duration: between(2*time.Second, 15*time.Second), n: random.IntN(1 << 20)})
		at += between(time.Second, 7*time.Second)
	}
	return faults
}

// faultTimeout bounds the retries to inject or undo a fault, whose target pod may be gone or whose Kubernetes node may
// be paused.
const faultTimeout = time.Minute

// inject injects a fault and undoes it after its duration.
func (c *chaos) inject(ctx context.Context, f fault) {
	var end func(context.Context) error
	if err := retry(ctx, func(ctx context.Context) (err error) {
		end, err = f.kind.begin(ctx, c, f)
		return err
	}); err != nil {
		c.problem("cannot inject the fault %q: %v", f.kind.name, err)
		return
	}
	from := c.now()
	c.logf("FAULT %s, for %v", f.kind.name, f.duration.Round(time.Millisecond))
	if end != nil {
		framework.Wait(ctx, f.duration)
		// Undo the fault even if the run is canceled, so that the cluster can be inspected.
		if err := retry(context.WithoutCancel(ctx), end); err != nil {
			c.problem("cannot undo the fault %q: %v", f.kind.name, err)
		}
	}
	c.load.Outages.RecordFault(f.kind.name, from, c.now())
}

// retry calls try until it succeeds or faultTimeout expires.
func retry(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, faultTimeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		framework.Wait(ctx, time.Second)
	}
}
