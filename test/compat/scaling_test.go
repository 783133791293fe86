package compat

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/redisdiff"
	"github.com/ringkv/ringkv/test/seeds"
)

// Adding a node splits the partition and moves replicas, and removing it merges the partitions again.
func TestPipelinesMatchRedisDuringScaling(t *testing.T) {
	cluster := startDedicatedCluster(t, func(o *localcluster.Options) {
		o.Nodes, o.Partitions, o.Binary = 3, 0, cmp.Or(*comparedBinary, o.Binary)
	})
	seed, redis, members := seeds.Pick(t), startReference(t), cluster.local.Status(t.Context()).Nodes
	running, stop := context.WithTimeout(t.Context(), 3*waitTimeout)
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for client := range 12 {
		all.Go(func() {
			ours, theirs := dialRaw(members[client%len(members)].RESP, replyTimeout), dialRaw(redis, replyTimeout)
			defer ours.abort()
			defer theirs.abort()
			random, keys, compared := rand.New(rand.NewPCG(seed, uint64(client))), 0, 0
			for running.Err() == nil && assert.NoError(t, ours.err) {
				pipeline := make([][]string, 20)
				for i := range pipeline {
					pipeline[i] = []string{[]string{"INCR", "GET"}[random.IntN(2)], fmt.Sprint(client, ":", keys+random.IntN(4))}
				}
				replies := ours.pipeline(pipeline...)
				for i, reply := range slices.Backward(replies) {
					if strings.Contains(reply.Head, "CLUSTERDOWN") { // it was not executed
						pipeline, replies = slices.Delete(pipeline, i, i+1), slices.Delete(replies, i, i+1)
						t.Log(reply.Text())
					}
				}
				if slices.ContainsFunc(replies, redisdiff.Reply.IsError) { // an outcome may be unknown, so continue with new keys
					keys += 4
				} else if compared++; !assert.NoError(t, firstDifference("reply", replies, theirs.pipeline(pipeline...)), "%q", pipeline) {
					return
				}
			}
			assert.Greater(t, compared, keys, "too many pipelines have failed")
		})
	}
	awaitNodes := func(n int) {
		_, err := cluster.local.WaitFor(running, func(s *localcluster.Status) bool { return len(s.Nodes) == n && s.Ready() })
		require.NoError(t, err)
	}
	port, err := localcluster.FreePort(1)
	require.NoError(t, err)
	cluster.kvctl(t, "addnode", "n4", fmt.Sprint(port))
	awaitNodes(4)
	cluster.kvctl(t, "removenode", "n4")
	awaitNodes(3)
}
