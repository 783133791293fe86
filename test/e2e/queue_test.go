package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

const (
	jobBytes    = 2000
	backlogJobs = 50_000
	jobBatch    = 500
)

// The queue's keys have no hash tag, so its scripts span partitions once the cluster has grown.
var (
	queueKeys = []string{"queue:waiting", "queue:notify", "queue:reserved"}
	pushJob   = redis.NewScript(`redis.call('RPUSH', KEYS[1], ARGV[1]) return redis.call('RPUSH', KEYS[2], 1)`)
	popJob    = redis.NewScript(`
		local job = redis.call('LPOP', KEYS[1])
		redis.call('LPOP', KEYS[2])
		redis.call('ZADD', KEYS[3], 0, job)
		return job`)
)

// queueSpecs creates its own KVCluster.
func queueSpecs() {
	It("serves a job queue with a 100 MB backlog through scaling and a new key group", Label("scale", "queue"), func(ctx SpecContext) {
		cluster := fixture.Replace(ctx, "queue", 0, func(s *v1alpha1.KVClusterSpec) { s.Service.Type = corev1.ServiceTypeNodePort })
		// The clients do not retry, so they connect to pods that are not removed.
		pods := cluster.ExposeNodePorts(ctx, 2).Addresses(2)[1:]
		q := &jobQueue{producer: newQueueClient(ctx, pods[0].RESP), worker: newQueueClient(ctx, pods[1].RESP)}
		defer q.close()
		q.fill(ctx)

		stop := q.start(ctx)
		defer func() { _ = stop() }() // after a failure
		expectProgress := func() {
			GinkgoHelper()
			before := q.popped.Load()
			framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
				if err := q.failure.Load(); err != nil {
					StopTrying("the queue failed").Wrap(*err).Now()
				}
				g.Expect(q.popped.Load()).To(BeNumerically(">", before+20), "finished jobs")
			})
		}
		cluster.MustScale(ctx, 6)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		Expect(cluster.MustView(ctx).Partitions()).To(Equal(2), "partitions, one for each replica set")
		expectProgress()
		groupQueueKeys(ctx, cluster)
		expectProgress()
		cluster.MustScale(ctx, 3)
		cluster.WaitRebalanced(ctx, framework.Rebalanced)
		expectProgress()
		framework.Within(ctx, framework.Merged, func(g Gomega) { g.Expect(cluster.MustView(ctx).Partitions()).To(Equal(1), "partitions") })
		expectProgress()
		Expect(stop()).To(Succeed())
		q.expectBacklog(ctx)
		AddReportEntry("jobs", q.popped.Load())
	}, SpecTimeout(12*time.Minute))
}

// groupQueueKeys adds a key group rule, and checks that it brings the queue into one partition.
func groupQueueKeys(ctx context.Context, cluster *framework.Cluster) {
	GinkgoHelper()
	partitionsWithKeys := func() (n int) {
		for _, leader := range cluster.MustView(ctx).Groups() {
			n += int(min(leader.Keys, 1))
		}
		return n
	}
	framework.Within(ctx, framework.Rebalanced, func(g Gomega) { g.Expect(partitionsWithKeys()).To(Equal(2), "partitions with keys") })
	rules := []string{"queue:"}
	framework.Step("set spec.keyGroups")
	Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.KeyGroups = rules })).To(Succeed())
	cluster.WaitRebalanced(ctx, framework.Rebalanced)
	Expect(cluster.MustGet(ctx).Status.KeyGroups).To(Equal(rules))
	Expect(partitionsWithKeys()).To(Equal(1), "partitions with keys")
}

// jobQueue pushes a numbered job for each that it pops, so the backlog stays the same, and checks that they come out in order.
type jobQueue struct {
	producer, worker *redis.Client
	popped           atomic.Int64
	failure          atomic.Pointer[error]
}

func newQueueClient(ctx context.Context, address string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1, ReadTimeout: time.Minute})
	framework.Within(ctx, framework.WriteAccepted, func(g Gomega) { g.Expect(c.Ping(ctx).Err()).To(Succeed()) }) // the Service is new
	return c
}

func (q *jobQueue) close() {
	Expect(q.producer.Close()).To(Succeed())
	Expect(q.worker.Close()).To(Succeed())
}

func job(n int64) string { return fmt.Sprintf("%010d", n) + strings.Repeat("j", jobBytes-10) }

func (q *jobQueue) fill(ctx context.Context) {
	framework.Step("push %d jobs of %d bytes", backlogJobs, jobBytes)
	for first := int64(0); first < backlogJobs; first += jobBatch {
		jobs, ones := make([]any, jobBatch), make([]any, jobBatch)
		for i := range jobs {
			jobs[i], ones[i] = job(first+int64(i)), 1
		}
		Expect(q.producer.RPush(ctx, queueKeys[0], jobs...).Err()).To(Succeed())
		Expect(q.producer.RPush(ctx, queueKeys[1], ones...).Err()).To(Succeed())
	}
}

// start processes jobs until stop is called, which returns the first error.
func (q *jobQueue) start(ctx context.Context) (stop func() error) {
	var stopping atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range time.Tick(20 * time.Millisecond) {
			if stopping.Load() {
				return
			}
			if err := q.process(ctx); err != nil {
				q.failure.Store(&err)
				return
			}
		}
	}()
	return func() error {
		stopping.Store(true)
		<-done
		if err := q.failure.Load(); err != nil {
			return *err
		}
		return nil
	}
}

func (q *jobQueue) process(ctx context.Context) error {
	n := q.popped.Load()
	if err := pushJob.Run(ctx, q.producer, queueKeys[:2], job(backlogJobs+n)).Err(); err != nil {
		return fmt.Errorf("push job %d: %w", backlogJobs+n, err)
	}
	got, err := popJob.Run(ctx, q.worker, queueKeys).Text()
	if err != nil {
		return fmt.Errorf("pop job %d: %w", n, err)
	}
	if got != job(n) {
		return fmt.Errorf("popped job %.10s instead of %d", got, n)
	}
	if err := q.worker.ZRem(ctx, queueKeys[2], got).Err(); err != nil {
		return fmt.Errorf("finish job %d: %w", n, err)
	}
	q.popped.Add(1)
	return nil
}

// expectBacklog checks that the queue holds exactly the jobs that were not popped.
func (q *jobQueue) expectBacklog(ctx context.Context) {
	Expect(q.worker.LLen(ctx, queueKeys[0]).Result()).To(BeEquivalentTo(backlogJobs), "waiting jobs")
	Expect(q.worker.LLen(ctx, queueKeys[1]).Result()).To(BeEquivalentTo(backlogJobs), "notifications")
	Expect(q.worker.ZCard(ctx, queueKeys[2]).Result()).To(BeZero(), "reserved jobs")
	for first := int64(0); first < backlogJobs; first += jobBatch {
		jobs, err := q.worker.LRange(ctx, queueKeys[0], first, first+jobBatch-1).Result()
		Expect(err).NotTo(HaveOccurred())
		for i, got := range jobs {
			if n := q.popped.Load() + first + int64(i); got != job(n) {
				Fail(fmt.Sprintf("the backlog has job %.10s in place of %d", got, n))
			}
		}
	}
}
