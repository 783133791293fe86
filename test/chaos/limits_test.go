//go:build linux

package chaos

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/pressure"
	"github.com/ringkv/ringkv/test/seeds"
)

const mib = 1 << 20

// TestLimitsHoldUnderPressure fills clusters of differently sized nodes and keeps them near their limits. It fails if a
// request is wrongly rejected or resident memory exceeds a pod's limit.
func TestLimitsHoldUnderPressure(t *testing.T) {
	if *budget == 0 {
		t.Skip("long-running: use make limits")
	}
	// 1 GiB is the smallest volume that the manual allows. It is meant for 341 MiB of data.
	memoryFirst := []podSize{{1024 * mib, 2048 * mib}, {512 * mib, 1024 * mib}, {384 * mib, 1536 * mib}}
	diskFirst := []podSize{{2048 * mib, 2048 * mib}, {1280 * mib, 1536 * mib}, {1536 * mib, 1024 * mib}}
	shapes := []struct {
		name       string
		sizes      []podSize
		partitions int
	}{{"memory-1", memoryFirst, 1}, {"memory-8", memoryFirst, 8}, {"disk-1", diskFirst, 1}, {"disk-8", diskFirst, 8}}
	for _, shape := range shapes {
		t.Run(shape.name, func(t *testing.T) {
			pods := startPods(t, shape.name, shape.sizes, shape.partitions, func(how string) { t.Error(how) })
			pressurize(t, pods, *budget/time.Duration(len(shapes)))
		})
	}
}

// pressurize repeatedly fills the cluster until it rejects writes, frees space and applies steady load. The steady
// phases last d in total.
func pressurize(t *testing.T, pods []*pod, d time.Duration) {
	c := pressure.Cluster{MemoryLimit: pods[0].memoryLimit(), Volume: pods[0].disk, Problem: t.Errorf}
	for _, p := range pods {
		c.Addresses = append(c.Addresses, p.addrs.RESP)
		c.MemoryLimit, c.Volume = min(c.MemoryLimit, p.memoryLimit()), min(c.Volume, p.disk)
	}
	ctx, load := t.Context(), pressure.New(c, seeds.Rand(t))
	after := func(phase string) {
		line := ""
		for _, p := range pods {
			peak, err := p.takePeak()
			require.NoError(t, err)
			line += fmt.Sprintf(" %s %d of %d MiB;", p.name, peak/mib, p.memory/mib)
			if peak > p.memory {
				t.Errorf("%s: %s had %d MiB resident in a pod of %d MiB", phase, p.name, peak/mib, p.memory/mib)
			}
		}
		t.Logf("%s: peaks:%s %v", phase, line, load)
	}
	cycles := 1 + d/time.Minute
	for range cycles {
		require.NoError(t, load.Fill(ctx))
		after("fill")
		require.NoError(t, load.Shrink(ctx))
		after("delete")
		load.Overwrite(ctx, d/cycles/2)
		after("overwrites")
		load.Strain(ctx, d/cycles/2)
		after("overwrites, expiry and large replies")
		load.RequestHugeReplies(ctx)
		after("huge requests")
		if t.Failed() {
			return
		}
	}
}

// startPods starts a cluster in which every node has every key.
func startPods(t *testing.T, name string, sizes []podSize, partitions int, died func(how string)) (pods []*pod) {
	dir, err := filepath.Abs(filepath.Join(outputDir, name))
	require.NoError(t, err)
	if m := probeCapabilities(sandboxError, filepath.Join(dir, "try")); m.noSandbox+m.noTmpfs != "" {
		require.False(t, *complete, "with -complete the test must be able to mount a tmpfs: %s", m.noSandbox+m.noTmpfs)
		t.Skipf("needs root or user namespaces, to mount a small volume: %s", m.noSandbox+m.noTmpfs)
	}
	base, err := localcluster.FreePort(len(sizes))
	require.NoError(t, err)
	o := localcluster.Options{Dir: filepath.Join(dir, "coordinator"), ReplicationFactor: len(sizes), Partitions: partitions}
	for i, size := range sizes {
		at := localcluster.AddressesOf(base, i)
		p, err := startPod(filepath.Join(binDir(), "kvnode"), filepath.Join(dir, namespace(i+1)), at, size, died)
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, p.remove()) })
		pods, o.Seeds = append(pods, p), append(o.Seeds, localcluster.NewNode{Name: p.name, Address: at.Peer})
	}
	cluster, err := localcluster.Open(o)
	require.NoError(t, err)
	stopped := make(chan error)
	go func() { stopped <- cluster.Run(t.Context()) }()
	t.Cleanup(func() {
		assert.NoError(t, <-stopped)
		assert.NoError(t, cluster.Close())
	})
	ctx, cancel := context.WithTimeout(t.Context(), recoveryTimeout)
	defer cancel()
	_, err = cluster.WaitFor(ctx, (*localcluster.Status).Ready)
	require.NoError(t, err)
	return pods
}
