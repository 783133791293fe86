package httpapi_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

func watchKey(key string) *kvv1.WatchRequest {
	return &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Key{Key: []byte(key)}}
}

func watchPrefix(prefix string) *kvv1.WatchRequest {
	return &kvv1.WatchRequest{Target: &kvv1.WatchRequest_Prefix{Prefix: []byte(prefix)}}
}

// watcher reads a watch.
type watcher struct {
	t      *testing.T
	stream *connect.ServerStreamForClient[kvv1.WatchResponse]
	events []*kvv1.Event
	token  []byte
}

// watch starts a watch and returns once it is established.
func (n *testNode) watch(r *kvv1.WatchRequest) *watcher {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	n.t.Cleanup(cancel)
	stream, err := n.kv.Watch(ctx, r)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { stream.Close() })
	w := &watcher{t: n.t, stream: stream}
	w.receive()
	return w
}

func (w *watcher) receive() {
	w.t.Helper()
	require.True(w.t, w.stream.Receive(), "%v", w.stream.Err())
	w.events = append(w.events, w.stream.Msg().Events...)
	w.token = w.stream.Msg().ResumeToken
}

// next returns the next n events.
func (w *watcher) next(n int) []*kvv1.Event {
	w.t.Helper()
	for len(w.events) < n {
		w.receive()
	}
	out := w.events[:n]
	w.events = w.events[n:]
	return out
}

func TestWatchReportsKeyEvents(t *testing.T) {
	t.Parallel()
	nodes, ctx := startCluster(t, 3, 4, 2), context.Background()
	for i, s := range nodes { // only some nodes hold the key's partition
		key := fmt.Sprint("k", i)
		w := s.watch(watchKey(key))
		first, err := nodes[0].kv.Put(ctx, put(key, "1"))
		require.NoError(t, err)
		_, err = nodes[1].kv.Put(ctx, put(key+"x", "another key"))
		require.NoError(t, err)
		_, err = nodes[2].kv.Delete(ctx, &kvv1.DeleteRequest{Key: []byte(key)})
		require.NoError(t, err)
		_, err = s.kv.Put(ctx, with(put(key, "2"), func(r *kvv1.PutRequest) { r.Ttl = durationpb.New(50 * time.Millisecond) }))
		require.NoError(t, err)
		events := w.next(4)
		require.Equal(t, "1", string(events[0].Item.Value))
		require.Equal(t, first.Version, events[0].Item.Version)
		require.Equal(t, kvv1.Event_KIND_DELETE, events[1].Kind)
		require.Equal(t, kvv1.Event_KIND_PUT, events[2].Kind)
		require.NotNil(t, events[2].Item.ExpireTime)
		require.Equal(t, kvv1.Event_KIND_EXPIRE, events[3].Kind)

		again := s.watch(with(watchKey(key), func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: first.Version}
		}))
		require.Equal(t, events[1].Revision, again.next(1)[0].Revision)
	}
}

// TestWatchIsExactlyOnceAcrossLeaderChanges also closes the watch periodically and resumes it on another node.
func TestWatchIsExactlyOnceAcrossLeaderChanges(t *testing.T) {
	t.Parallel()
	nodes, ctx := startCluster(t, 3, 2, 3), context.Background()
	w := nodes[0].watch(watchPrefix(""))
	const writes = 300
	before := terms(nodes[0])
	done := make(chan error, 1)
	go func() {
		for i := range writes {
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			_, err := nodes[i%2].kv.Put(ctx, put(fmt.Sprint("key-", i%7), strconv.Itoa(i)))
			cancel()
			if err != nil && connect.CodeOf(err) != connect.CodeAborted {
				done <- err
				return
			}
			if i%40 == 20 {
				changeLeaders(nodes)
			}
		}
		done <- nil
	}()
	last := map[uint32]uint64{}
	values := map[string]int{}
	check := func(events []*kvv1.Event) {
		for _, e := range events {
			if before, seen := last[e.Partition]; seen {
				require.Equal(t, before+1, e.Revision, "partition %d", e.Partition)
			}
			last[e.Partition] = e.Revision
			n, err := strconv.Atoi(string(e.Item.Value))
			require.NoError(t, err)
			values[string(e.Item.Key)] = n
		}
	}
	for round := 0; ; round++ {
		w.receive()
		check(w.next(len(w.events)))
		if round%20 == 19 {
			token := w.token
			require.NoError(t, w.stream.Close())
			w = nodes[round/20%3].watch(with(watchPrefix(""), func(r *kvv1.WatchRequest) {
				r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token}
			}))
			check(w.next(len(w.events)))
		}
		if values[fmt.Sprint("key-", (writes-1)%7)] == writes-1 {
			break
		}
	}
	require.NoError(t, <-done)
	require.Greater(t, terms(nodes[0]), before+2, "the test needs at least one leadership transfer")
	for key := range values {
		got, err := nodes[1].kv.Get(ctx, get(key))
		require.NoError(t, err)
		for string(got.Item.Value) != strconv.Itoa(values[key]) { // its partition may be behind the one that had the last write
			check(w.next(1))
		}
	}
}

// terms returns the sum of the terms that a node knows.
func terms(s *testNode) (sum uint64) {
	placement, _ := s.Node.Placement()
	for _, l := range placement.Leaders {
		sum += l.Term
	}
	return sum
}

// changeLeaders transfers the leadership of at least one partition, if possible.
func changeLeaders(nodes []*testNode) {
	before, end := terms(nodes[0]), time.Now().Add(time.Minute)
	for terms(nodes[0]) == before && time.Now().Before(end) {
		// A transfer is rejected until the target is known to have caught up.
		transferAll(nodes)
		time.Sleep(10 * time.Millisecond) // polling interval
	}
}

// transferAll starts a leadership transfer for every partition.
func transferAll(nodes []*testNode) {
	for _, s := range nodes {
		status, err := s.Node.Status(context.Background())
		if err != nil {
			continue
		}
		placement, _ := s.Node.Placement()
		for _, r := range status.Replicas {
			if r.Role != cluster.RoleLeader {
				continue
			}
			for _, v := range r.Config.Voters {
				if v.ID != r.ID {
					_ = s.Node.TransferLeader(context.Background(), cluster.TransferLeader{
						ClusterID: placement.Map.ClusterID, Partition: r.Partition, To: v.ID,
					})
					break
				}
			}
		}
	}
}

func TestWatchReportsCompactedRevision(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	first, err := s.kv.Put(ctx, put("k", "1"))
	require.NoError(t, err)
	for range 30 {
		_, err := s.kv.Put(ctx, put("k", strings.Repeat("x", 20<<10)))
		require.NoError(t, err)
	}
	w := s.watch(with(watchKey("k"), func(r *kvv1.WatchRequest) {
		r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: first.Version}
	}))
	require.False(t, w.stream.Receive())
	d := requireFailure(t, w.stream.Err(), connect.CodeOutOfRange, kvv1.Reason_REASON_COMPACTED)
	require.Greater(t, d.OldestRevision, first.Version+1)

	again := s.watch(with(watchKey("k"), func(r *kvv1.WatchRequest) {
		r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: d.OldestRevision - 1}
	}))
	require.Equal(t, d.OldestRevision, again.next(1)[0].Revision)
	_, err = s.kv.Put(ctx, put("k", strings.Repeat("x", 200<<10)))
	require.NoError(t, err)
	for e := again.next(1)[0]; !e.ValueOmitted; e = again.next(1)[0] {
		require.NotEmpty(t, e.Item.Value)
	}
}

// TestWatchOfQuietKeySurvivesCompaction makes more changes to other keys than the watch history retains.
func TestWatchOfQuietKeySurvivesCompaction(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 1, 1)[0], context.Background()
	key := s.watch(watchKey("quiet"))
	prefix := s.watch(watchPrefix("qui"))
	for range 2 {
		for range 30 {
			_, err := s.kv.Put(ctx, put("busy", strings.Repeat("x", 20<<10)))
			require.NoError(t, err)
		}
		written, err := s.kv.Put(ctx, put("quiet", "v"))
		require.NoError(t, err)
		require.Equal(t, written.Version, key.next(1)[0].Revision)
		require.Equal(t, written.Version, prefix.next(1)[0].Revision)
	}
}

// TestWatchHasNoGapWhilePartitionMoves moves a partition from node to node, by snapshot and log, deleting the old
// replica each time. It writes at every step.
func TestWatchHasNoGapWhilePartitionMoves(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 1, 1)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	w := nodes[1].watch(watchPrefix(""))
	writes, revision := 0, uint64(0)
	write := func(n int) {
		t.Helper()
		for range n {
			written, err := nodes[writes%3].kv.Put(ctx, put(fmt.Sprint("key-", writes%7), strconv.Itoa(writes)))
			require.NoError(t, err)
			e := w.next(1)[0]
			require.Equal(t, strconv.Itoa(writes), string(e.Item.Value))
			require.Equal(t, written.Version, e.Revision)
			require.Equal(t, revision+1, e.Revision)
			writes, revision = writes+1, e.Revision
		}
	}
	write(20)
	for _, to := range []int{1, 2, 0} {
		from := leaderOf(t, nodes)
		old := replicaOf(t, from)
		target, id := nodes[to], old.Config.NextReplicaID
		clusterID := clusterIDOf(from)
		require.NoError(t, target.Node.CreateReplica(ctx, cluster.CreateReplica{ClusterID: clusterID, ID: id}))
		change := func(c cluster.ChangeConfig) {
			c.ClusterID, c.ExpectedIndex = clusterID, replicaOf(t, from).Config.Index
			require.NoError(t, from.Node.ChangeConfig(ctx, c))
		}
		change(cluster.ChangeConfig{AddLearners: []cluster.Replica{{ID: id, Node: target.Node.ID()}}})
		write(20)
		require.Eventually(t, func() bool {
			leader := replicaOf(t, from)
			for _, p := range leader.Progress {
				if p.ID == id && p.Match >= leader.CommitIndex {
					return true
				}
			}
			return false
		}, time.Minute, 10*time.Millisecond, "the new replica catches up")
		change(cluster.ChangeConfig{Promote: []uint64{id}})
		write(20)
		require.Eventually(t, func() bool {
			_ = from.Node.TransferLeader(ctx, cluster.TransferLeader{ClusterID: clusterID, To: id})
			placement, _ := target.Node.Placement()
			return placement.Leaders[0].Leader.Node == target.Node.ID()
		}, time.Minute, 50*time.Millisecond)
		write(20)
		require.Eventually(t, func() bool {
			config := replicaOf(t, target).Config
			_ = target.Node.ChangeConfig(ctx, cluster.ChangeConfig{ClusterID: clusterID, ExpectedIndex: config.Index, Remove: []uint64{old.ID}})
			return len(config.Voters) == 1
		}, time.Minute, 50*time.Millisecond)
		require.NoError(t, from.Node.RemoveReplica(ctx, cluster.RemoveReplica{ClusterID: clusterID, ID: old.ID}))
		write(20)
	}
}

// TestWatchContinuesAcrossSplits watches on nodes with and without a replica, and resumes from tokens issued before the
// splits.
func TestWatchContinuesAcrossSplits(t *testing.T) {
	t.Parallel()
	nodes, ctx := startCluster(t, 3, 1, 2), context.Background()
	const keys, rounds = 8, 4
	key := func(i int) string { return fmt.Sprint("key-", i) }
	targets := []*kvv1.WatchRequest{watchPrefix("key-")}
	for i := range keys {
		targets = append(targets, watchKey(key(i)))
	}
	var watchers []*watcher
	for i, target := range targets {
		w := nodes[i%3].watch(target)
		watchers = append(watchers, w, nodes[(i+1)%3].watch(with(target, func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: w.token}
		})))
	}
	for round := range rounds {
		if round > 0 {
			split(t, nodes, []uint32{0, 0, 1}[round-1])
		}
		for i := range keys {
			_, err := nodes[(i+round)%3].kv.Put(ctx, put(key(i), strconv.Itoa(round)))
			require.NoError(t, err)
		}
	}
	for i, target := range targets { // resume from the first watch's token, which predates all splits
		watchers = append(watchers, nodes[(i+2)%3].watch(with(target, func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: watchers[2*i].token}
		})))
	}
	partitions := map[uint32]bool{}
	for i, w := range watchers {
		each := 1
		if i < 2 || i == 2*len(targets) {
			each = keys
		}
		next := map[string]int{}
		for _, e := range w.next(rounds * each) {
			require.Equal(t, strconv.Itoa(next[string(e.Item.Key)]), string(e.Item.Value), "watch %d, %s", i, e.Item.Key)
			next[string(e.Item.Key)]++
			partitions[e.Partition] = true
		}
		require.Len(t, next, each)
	}
	require.Len(t, partitions, 4)
}

// replicaOf returns the status of a node's replica of partition 0.
func replicaOf(t *testing.T, s *testNode) cluster.ReplicaStatus {
	status, err := s.Node.Status(context.Background())
	require.NoError(t, err)
	require.Len(t, status.Replicas, 1)
	return status.Replicas[0]
}

func clusterIDOf(s *testNode) string {
	placement, _ := s.Node.Placement()
	return placement.Map.ClusterID
}

func TestIdleWatchSendsHeartbeats(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, 8, 1)
	begin := time.Now()
	w := nodes[1].watch(with(watchPrefix("p"), func(r *kvv1.WatchRequest) { r.Heartbeat = durationpb.New(200 * time.Millisecond) }))
	for range 5 {
		w.receive()
		require.Empty(t, w.events)
	}
	require.GreaterOrEqual(t, time.Since(begin), 400*time.Millisecond)
}

func TestInvalidWatchErrors(t *testing.T) {
	t.Parallel()
	s, ctx := startCluster(t, 1, 2, 1)[0], context.Background()
	token := s.watch(watchPrefix("")).token
	for want, r := range map[string]*kvv1.WatchRequest{
		"no target":     {},
		"after_version": with(watchPrefix("p"), func(r *kvv1.WatchRequest) { r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: 1} }),
		"invalid resume_token": with(watchKey("k"), func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: []byte("x")}
		}),
		"another key":  with(watchKey("k"), func(r *kvv1.WatchRequest) { r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token} }),
		"heartbeat is": with(watchKey("k"), func(r *kvv1.WatchRequest) { r.Heartbeat = durationpb.New(time.Millisecond) }),
		"another cluster": with(watchKey("k"), func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: operations.ResumeToken{}.Encode()}
		}),
		"has not reached revision 99": with(watchKey("k"), func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: 99}
		}),
	} {
		stream, err := s.kv.Watch(ctx, r)
		require.NoError(t, err)
		for stream.Receive() {
			require.Empty(t, stream.Msg().Events)
		}
		requireFailure(t, stream.Err(), connect.CodeInvalidArgument, kvv1.Reason_REASON_INVALID)
		require.ErrorContains(t, stream.Err(), want)
		stream.Close()
	}
}
