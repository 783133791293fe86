//go:build linux

package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// spanning is the group of commands whose keys are in several partitions.
const spanning = "spanning"

// The workloads and baselines of the spanning group.
const (
	queueWork   = "Queue script, 20 connections"
	msetWork    = "MSET of 10 keys, 20 connections"
	orderedWork = "Ordered pipelines of 16 SETs, 20 connections"
	bullMQWork  = "BullMQ jobs, 4 producers"
	groupedWork = "BullMQ jobs with a key group"

	oneTag      = "one hash tag"
	noOrder     = "CLIENT NO-ORDER"
	databaseOne = "database 1"
)

const queueScript = `local id = redis.call('INCR', KEYS[1]) redis.call('LPUSH', KEYS[2], 'x') redis.call('HSET', ARGV[1] .. ` +
	`id, 'a', 'b') return id`

//go:embed bullmq.js
var bullMQProgram string

// spanningRun is a run of the spanning group on three nodes with 16 partitions.
type spanningRun struct {
	*run
	samples *sampleSet
	cluster *ringkvServer
	conn    *respclient.Conn
}

// measureSpanning compares workloads whose keys span partitions with the same workloads in one partition. Any error reply fails it.
func measureSpanning(ctx context.Context, r *run) error {
	cluster, err := r.startCluster(ctx, "ringkv", localcluster.Options{
		Nodes: 3, ReplicationFactor: 3, Partitions: 16, KeyGroups: []string{"bull:grouped*:"},
	})
	if err != nil {
		return err
	}
	defer cluster.stop()
	conn, err := respclient.Dial(ctx, cluster.addresses()[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	s := &spanningRun{run: r, samples: newSampleSet(spanning), cluster: cluster, conn: conn}
	for round := range r.rounds {
		if err := runRotated(round, s.parts(ctx, round)...); err != nil {
			return err
		}
	}
	s.samples.addRow(r.results, comparison{Work: queueWork, Unit: "/s", Peer: oneTag}, queueWork)
	s.samples.addRow(r.results, comparison{Work: bullMQWork, Unit: "/s", Peer: databaseOne}, bullMQWork)
	s.samples.addRow(r.results, comparison{Work: groupedWork, Unit: "/s", Peer: databaseOne}, bullMQWork)
	s.samples.addRow(r.results, comparison{Work: msetWork, Unit: "/s", Peer: oneTag}, msetWork)
	s.samples.addRow(r.results, comparison{Work: orderedWork, Unit: "/s", Peer: noOrder}, orderedWork)
	return nil
}

// parts returns the measurements of one round.
func (s *spanningRun) parts(ctx context.Context, round int) []func() error {
	mset := func(prefix string) []string {
		return append([]string{"MSET"}, slices.Repeat([]string{prefix + anyKeySuffix, newWord}, 10)...)
	}
	parts := []func() error{
		func() error { return s.queue(ctx, oneTag, "{q}:") },
		func() error { return s.queue(ctx, ringkv, "q:") },
		func() error { return s.rate(ctx, oneTag, msetWork, 1, mset("{m}:")...) },
		func() error { return s.rate(ctx, ringkv, msetWork, 1, mset("m:")...) },
		func() error {
			return s.rate(ctx, noOrder, orderedWork, 16, unorderedCommand, "SET", elementWord, newWord)
		},
		func() error { return s.rate(ctx, ringkv, orderedWork, 16, "SET", elementWord, newWord) },
	}
	if _, err := os.Stat(filepath.Join(s.npm, "node_modules", "bullmq")); err != nil {
		fmt.Printf("BullMQ is not measured: it is not installed in %s; run make compat-packages\n", s.npm)
		return parts
	}
	return append(parts,
		func() error { return s.bullMQ(ctx, databaseOne, bullMQWork, "jobs", 1, round) },
		func() error { return s.bullMQ(ctx, ringkv, bullMQWork, "jobs", 0, round) },
		func() error { return s.bullMQ(ctx, ringkv, groupedWork, "grouped", 0, round) })
}

func (s *spanningRun) load(ctx context.Context, pipeline int, command ...string) (*bench.Result, error) {
	o := loadOptions(s.cluster.addresses(), 20)
	o.Pipeline, o.Duration, o.Warmup, o.Timeout = pipeline, s.time, s.time/8, startTimeout
	result, err := s.runLoad(ctx, s.cluster, o, false, command...)
	return result, checkLoad(result, err)
}

// rate records the throughput of a command.
func (s *spanningRun) rate(ctx context.Context, system, work string, pipeline int, command ...string) error {
	result, err := s.load(ctx, pipeline, command...)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", system, work, err)
	}
	s.samples.record(system, work, "/s", result.PerSecond)
	return nil
}

// queue measures the queue script on keys with a prefix, starting with a list of a thousand elements.
func (s *spanningRun) queue(ctx context.Context, system, prefix string) error {
	const reset = `redis.call('DEL', KEYS[1]) for _ = 1, 1000 do redis.call('RPUSH', KEYS[1], 'x') end`
	if _, err := s.conn.Do(ctx, "EVAL", reset, "1", prefix+"wait"); err != nil {
		return err
	}
	digest, err := s.conn.Do(ctx, "SCRIPT", "LOAD", queueScript)
	if err != nil {
		return err
	}
	return s.rate(ctx, system, queueWork, 1, "EVALSHA", string(digest.Text), "2", prefix+"id", prefix+"wait", prefix+"job:")
}

func (s *spanningRun) bullMQ(ctx context.Context, system, work, queue string, database, round int) error {
	url := fmt.Sprintf("redis://%s/%d", s.cluster.addresses()[round%len(s.cluster.addresses())], database)
	rate, _, err := s.runBullMQ(ctx, url, fmt.Sprint(queue, round), s.time)
	if err != nil {
		return fmt.Errorf("%s, %s: %w", system, work, err)
	}
	s.samples.record(system, work, "/s", rate)
	return nil
}

// runBullMQ runs a queue. It returns the jobs per second after a warm-up, and the number of all jobs.
func (r *run) runBullMQ(ctx context.Context, url, queue string, duration time.Duration) (rate float64, jobs int, err error) {
	cmd := exec.CommandContext(ctx, "node", "--input-type=module", "--eval", bullMQProgram,
		url, queue, strconv.FormatInt(duration.Milliseconds(), 10))
	cmd.Dir = r.npm
	out, err := outputOf(cmd)
	if err == nil {
		_, err = fmt.Sscan(string(out), &rate, &jobs)
	}
	return rate, jobs, err
}
