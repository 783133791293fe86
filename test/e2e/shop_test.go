package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

const (
	tellers  = 3
	accounts = 10
)

// transferScript applies a teller's next transfer and enqueues a job for it. It returns the number of the teller's last transfer, so
// it can be retried.
const transferScript = `
local last = tonumber(redis.call('GET', KEYS[1]) or 0)
if last + 1 ~= tonumber(ARGV[1]) then return last end
redis.call('DECRBY', KEYS[2], ARGV[2])
redis.call('INCRBY', KEYS[3], ARGV[2])
redis.call('RPUSH', KEYS[4], ARGV[3])
return redis.call('INCR', KEYS[1])`

// shop is an application with bank transfers and a job queue. Its keys have no hash tags, so its commands span partitions. The number of
// transfers of each teller determines all balances and jobs, so a copy from any instant can be checked.
type shop struct {
	mu           sync.Mutex
	client       *redis.Client
	acknowledged shopProgress
	lastErr      error
	losses       []string
}

// shopProgress counts the transfers of each teller, followed by the finished jobs.
type shopProgress [tellers + 1]int

func tellerKey(teller int) string   { return fmt.Sprint("teller:", teller) }
func accountKey(account int) string { return fmt.Sprint("account:", account) }

// transferOf returns the nth transfer of a teller.
func transferOf(teller, n int) (from, to, amount int, job string) {
	from = (n + teller) % accounts
	return from, (from + 1 + n%(accounts-1)) % accounts, n + teller, fmt.Sprint(teller, " ", n)
}

// start runs the tellers and one worker until stop is called.
func (s *shop) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for i := range s.acknowledged {
		running.Go(func() {
			for ctx.Err() == nil {
				s.step(ctx, i)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// step makes one attempt to advance counter i of shopProgress.
func (s *shop) step(ctx context.Context, i int) {
	s.mu.Lock()
	client, before := s.client, s.acknowledged[i]
	s.mu.Unlock()
	var count int
	var err error
	if i < tellers {
		from, to, amount, job := transferOf(i, before+1)
		keys := []string{tellerKey(i), accountKey(from), accountKey(to), "waiting"}
		count, err = client.Eval(ctx, transferScript, keys, before+1, amount, job).Int()
	} else {
		count, err = finishJob(ctx, client)
	}
	s.mu.Lock()
	switch {
	case err != nil:
		s.lastErr = err
	case count < before:
		s.losses = append(s.losses, fmt.Sprintf("counter %d fell from %d to %d", i, before, count))
		fallthrough
	default:
		s.acknowledged[i] = count
	}
	s.mu.Unlock()
	if i < tellers || err != nil {
		framework.Wait(ctx, 100*time.Millisecond)
	}
}

// finishJob takes a job and finishes it, and returns the number of finished jobs.
func finishJob(ctx context.Context, client *redis.Client) (int, error) {
	if err := client.BLMove(ctx, "waiting", "active", "LEFT", "RIGHT", time.Second).Err(); err != nil {
		return 0, err
	}
	tx := client.TxPipeline()
	tx.LMove(ctx, "active", "finished", "LEFT", "RIGHT")
	finished := tx.LLen(ctx, "finished")
	_, err := tx.Exec(ctx)
	return int(finished.Val()), err
}

// use sends all further commands to another cluster.
func (s *shop) use(client *redis.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client = client
}

// expectHealthy waits until every counter has advanced, and checks that the cluster has all that it has acknowledged. It returns the
// progress that it has found there.
func (s *shop) expectHealthy(ctx context.Context) shopProgress {
	GinkgoHelper()
	s.mu.Lock()
	client, before := s.client, s.acknowledged
	s.mu.Unlock()
	var acknowledged shopProgress
	framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
		s.mu.Lock()
		defer s.mu.Unlock()
		Expect(s.losses).To(BeEmpty())
		acknowledged = s.acknowledged
		for i, count := range acknowledged {
			g.Expect(count).To(BeNumerically(">", before[i]), "counter %d; last error: %v", i, s.lastErr)
		}
	})
	stored := auditShop(ctx, client)
	stored.expectAtLeast(acknowledged)
	framework.Step("transfers by teller, and finished jobs: %v", stored)
	return stored
}

func (p shopProgress) expectAtLeast(earlier shopProgress) {
	GinkgoHelper()
	for i := range p {
		Expect(p[i]).To(BeNumerically(">=", earlier[i]), "%v must include %v", p, earlier)
	}
}

// auditShop reads all data in one transaction, and checks that each transfer is complete and has exactly one job, in order.
func auditShop(ctx context.Context, client *redis.Client) (progress shopProgress) {
	GinkgoHelper()
	var keys []string
	for teller := range tellers {
		keys = append(keys, tellerKey(teller))
	}
	for account := range accounts {
		keys = append(keys, accountKey(account))
	}
	var values []any
	var jobs []string
	framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
		tx := client.TxPipeline()
		counters := tx.MGet(ctx, keys...)
		finished, active, waiting := tx.LRange(ctx, "finished", 0, -1), tx.LRange(ctx, "active", 0, -1), tx.LRange(ctx, "waiting", 0, -1)
		g.Expect(tx.Exec(ctx)).Error().NotTo(HaveOccurred())
		values, jobs, progress[tellers] = counters.Val(), slices.Concat(finished.Val(), active.Val(), waiting.Val()), len(finished.Val())
	})
	var balances [accounts]int
	for _, job := range jobs {
		var teller int
		Expect(fmt.Sscan(job, &teller)).To(Equal(1))
		progress[teller]++
		from, to, amount, want := transferOf(teller, progress[teller])
		Expect(job).To(Equal(want), "the next job of its teller")
		balances[from] -= amount
		balances[to] += amount
	}
	for i, want := range slices.Concat(progress[:tellers], balances[:]) {
		if values[i] != nil || want != 0 {
			Expect(values[i]).To(Equal(strconv.Itoa(want)), keys[i])
		}
	}
	return progress
}
