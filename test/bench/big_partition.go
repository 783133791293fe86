//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
)

// bigPartition is the group that takes one large partition through routine events, under load.
const bigPartition = "big-partition"

const (
	bigValueBytes = 500
	bigKeyBytes   = bigValueBytes + 66 // in memory, with the name and the overhead
	bigRate       = 5_000              // commands per second, half of them writes
	bigTimeout    = 15 * time.Minute   // for each event
)

// Suffixes of the workload names.
const (
	durationSuffix   = ": duration"
	maxLatencySuffix = ": slowest command"
	peakSuffix       = ": peak memory of a node"
)

// bigCluster is three nodes that are sized for their data as the manual advises, with clients on two of them.
type bigCluster struct {
	*ringkvServer
	run     *run
	samples *sampleSet
	keys    int
	// victim is the node without clients. It is the first leader.
	victim  localcluster.Node
	clients []string
	kept    []*os.File // see keepFiles
	// events are the names of those that were measured.
	events []string
}

// measureBigPartition measures how long each event takes, how long it pauses clients, and how much memory it needs.
func measureBigPartition(ctx context.Context, r *run) error {
	b := &bigCluster{run: r, samples: newSampleSet(bigPartition), keys: r.partitionMiB << 20 / bigKeyBytes}
	location, err := r.emptyDir("big-backups")
	if err != nil {
		return err
	}
	defer os.RemoveAll(location)
	backups := cluster.BackupLocation{URL: "file://" + location}
	options := b.options()
	options.Backups = &localcluster.Backups{Backups: cluster.Backups{Location: backups}}
	if b.ringkvServer, err = r.startCluster(ctx, ringkv, options); err != nil {
		return err
	}
	err = b.measureEvents(ctx)
	if b.stop(); err != nil {
		return err
	}
	if err := os.RemoveAll(b.ringkvServer.options.Dir); err != nil {
		return err
	}
	if err := b.measureRestore(ctx, backups); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	for _, suffix := range []struct{ name, unit string }{{durationSuffix, "s"}, {maxLatencySuffix, "ms"}, {peakSuffix, "% of the pod's"}} {
		for _, event := range b.events {
			b.samples.addRow(r.results, comparison{Work: event + suffix.name, Unit: suffix.unit}, "")
		}
	}
	return nil
}

// podBytes is the memory limit of a pod in which 15% of the data limit is free.
func (b *bigCluster) podBytes() int { return b.run.partitionMiB << 20 / 85 * 100 / 3 * 4 }

// options give the nodes the limits that they would derive from their pod's.
func (b *bigCluster) options() localcluster.Options {
	return localcluster.Options{
		Nodes: 3, ReplicationFactor: 3,
		NodeFlags:       []string{fmt.Sprint("--memory-limit=", b.podBytes()/4*3)},
		NodeEnvironment: []string{fmt.Sprint("GOMEMLIMIT=", b.podBytes()/10*9)},
	}
}

func (b *bigCluster) load(addresses []string) bench.Options {
	o := loadOptions(addresses, 50)
	o.Keys, o.MinValueBytes, o.MaxValueBytes, o.Pipeline, o.Timeout = b.keys, bigValueBytes, bigValueBytes, 64, time.Minute
	return o
}

func (b *bigCluster) measureEvents(ctx context.Context) error {
	fill := b.load(b.addresses())
	fill.Progress = func(keys int) {
		if time.Now().Second()%10 == 0 {
			fmt.Printf("  %d of %d keys\n", keys, b.keys)
		}
	}
	if err := bench.Fill(ctx, fill); err != nil {
		return err
	}
	b.victim = b.busiest()
	b.clients = slices.DeleteFunc(b.addresses(), func(a string) bool { return a == b.victim.RESP })
	for _, e := range []struct {
		name           string
		prepare, cause func(context.Context) error
	}{
		{name: "Restart of the leader after kill -9", cause: func(context.Context) error { return b.Kill(b.victim.Name) }},
		{name: "Catching up from a snapshot", prepare: b.leaveBehind, cause: func(context.Context) error { return b.signal(syscall.SIGCONT) }},
		{name: "Backup", cause: func(ctx context.Context) error { _, err := takeBackup(ctx, b.ringkvServer); return err }},
		{name: "Moving it to a new node", prepare: b.keepFiles, cause: func(context.Context) error {
			return errors.Join(b.AddNode(localcluster.NewNode{Name: "n4"}), b.RemoveNode(b.victim.Name))
		}},
		{name: "Splitting it for a fourth node", prepare: b.dropFiles, cause: func(context.Context) error {
			return b.AddNode(localcluster.NewNode{Name: "n5"})
		}},
	} {
		if e.prepare != nil {
			if err := e.prepare(ctx); err != nil {
				return fmt.Errorf("%s: %w", e.name, err)
			}
		}
		if err := b.measureUnderLoad(ctx, e.name, e.cause); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return nil
}

// signal sends a signal to the victim.
func (b *bigCluster) signal(s syscall.Signal) error { return syscall.Kill(b.victim.PID, s) }

// leaveBehind suspends the victim, and overwrites a few large values until the leader no longer has the entries that it lacks.
func (b *bigCluster) leaveBehind(ctx context.Context) error {
	b.victim = *b.Status(ctx).Node(b.victim.Name)
	left, err := onlyReplica(ctx, b.victim)
	if err == nil {
		err = b.signal(syscall.SIGSTOP)
	}
	if err != nil {
		return err
	}
	o := loadOptions(b.clients, 4)
	o.Prefix, o.Keys, o.MinValueBytes, o.MaxValueBytes, o.Pipeline = "large:", 16, 16<<10, 16<<10, 16
	o.Duration, o.Timeout = 5*time.Second, time.Minute
	time.Sleep(2 * time.Second) // for the election, if it was the leader
	for {
		loadErr := checkLoad(b.run.runLoad(ctx, b, o, false))
		leader, err := onlyReplica(ctx, b.busiest())
		if err := errors.Join(loadErr, err); err != nil {
			return errors.Join(err, b.signal(syscall.SIGCONT))
		}
		if leader.FirstIndex > left.LastIndex+coordinator.DefaultCatchUpLag {
			return nil
		}
		fmt.Printf("  the leader's log has %d entries\n", leader.LastIndex-leader.FirstIndex)
	}
}

// onlyReplica returns the status of a node's replica.
func onlyReplica(ctx context.Context, n localcluster.Node) (*cluster.ReplicaStatus, error) {
	client := admin.NewClient(n.Peer)
	defer client.Close()
	status, err := client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if len(status.Replicas) != 1 {
		return nil, fmt.Errorf("%s has %d replicas", n.Name, len(status.Replicas))
	}
	return &status.Replicas[0], nil
}

// keepFiles holds the victim's files open. Otherwise deleting its directory would stall the disk, which real nodes do not share.
func (b *bigCluster) keepFiles(context.Context) error {
	return filepath.WalkDir(filepath.Join(b.ringkvServer.options.Dir, b.victim.Name), func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if f, err := os.Open(name); err == nil { // the node may have deleted it
				b.kept = append(b.kept, f)
			}
		}
		return err
	})
}

// dropFiles undoes keepFiles.
func (b *bigCluster) dropFiles(context.Context) (err error) {
	for _, f := range b.kept {
		err = errors.Join(err, f.Close())
	}
	return err
}

// measureUnderLoad causes an event, and measures it until the cluster is ready again. A failed command or a missing key is an error.
func (b *bigCluster) measureUnderLoad(ctx context.Context, event string, cause func(context.Context) error) error {
	o := b.load(b.clients)
	o.ReadFraction, o.Rate, o.Duration, o.Seed = 0.5, bigRate, bigTimeout, uint64(len(b.events))
	loadCtx, stopLoad := context.WithCancel(ctx)
	defer stopLoad()
	done := make(chan loadResult, 1)
	go func() {
		result, err := bench.Run(loadCtx, o, func(s bench.Second) {
			if s.Latency.Max > 500 {
				fmt.Printf("  %s: a command took %.0f ms\n", time.Now().Format(time.TimeOnly), s.Latency.Max)
			}
		})
		done <- loadResult{result, err}
	}()
	time.Sleep(time.Second)
	err := b.measure(ctx, event, cause)
	stopLoad()
	load := <-done
	if err := errors.Join(err, checkLoad(load.result, load.err)); err != nil {
		return err
	}
	if load.result.Missing > 0 {
		return fmt.Errorf("%d keys are missing", load.result.Missing)
	}
	b.samples.record(ringkv, event+maxLatencySuffix, "ms", max(load.result.Reads.Latency.Max, load.result.Writes.Latency.Max))
	return nil
}

// measure records the time from an event's cause until the cluster is ready, and the highest memory use in that time.
func (b *bigCluster) measure(ctx context.Context, event string, cause func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, bigTimeout)
	defer cancel()
	startTime, peak := time.Now(), make(chan int64)
	go func() { peak <- b.watch(ctx) }()
	err := cause(ctx)
	if since := time.Now(); err == nil {
		b.Rebalance()
		_, err = b.WaitFor(ctx, func(st *localcluster.Status) bool { return st.Ready() && st.ObservedAt.After(since) })
	}
	b.samples.record(ringkv, event+durationSuffix, "s", time.Since(startTime).Seconds())
	cancel()
	b.samples.record(ringkv, event+peakSuffix, "% of the pod's", 100*float64(<-peak)/float64(b.podBytes()))
	b.events = append(b.events, event)
	return err
}

// watch prints the progress that the cluster reports until ctx ends, and returns the highest resident size of a node.
func (b *bigCluster) watch(ctx context.Context) (peak int64) {
	for second := 0; ctx.Err() == nil; second++ {
		status := b.Status(ctx)
		progress := slices.Concat(status.Notes, status.Blocked)
		for _, n := range status.Nodes {
			resident, _ := residentBytes(n.PID) // it may be down
			if peak = max(peak, resident); n.NotReady != "" {
				progress = append(progress, n.Name+": "+n.NotReady)
			}
		}
		if second%10 == 5 {
			fmt.Printf("  %s: %d of %d MiB moved; %s\n", time.Now().Format(time.TimeOnly), status.BytesDone>>20, status.BytesTotal>>20,
				strings.Join(progress, "; "))
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return peak
}

// measureRestore creates a cluster from the backup.
func (b *bigCluster) measureRestore(ctx context.Context, backups cluster.BackupLocation) error {
	options := b.options()
	options.Restore = &localcluster.Restore{RestoreRequest: cluster.RestoreRequest{Location: backups}}
	var err error
	if b.ringkvServer, err = b.run.launchCluster("ringkv-restored", options); err != nil {
		return err
	}
	defer os.RemoveAll(b.ringkvServer.options.Dir)
	defer b.stop()
	if err := b.measure(ctx, "Restore", func(context.Context) error { return nil }); err != nil {
		return err
	}
	if status := b.Status(ctx); status.Keys < uint64(b.keys) || partitionCount(&status) != 1 {
		return fmt.Errorf("%d of %d keys in %d partitions", status.Keys, b.keys, partitionCount(&status))
	}
	return nil
}

// partitionCount returns the number of partitions that the nodes have replicas of.
func partitionCount(status *localcluster.Status) int {
	all := map[uint32]uint64{}
	for _, n := range status.Nodes {
		maps.Copy(all, n.ReplicaKeys)
	}
	return len(all)
}
