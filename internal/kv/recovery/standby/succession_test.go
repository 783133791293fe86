package standby_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func (s *site) requireRefusal(action cluster.StandbyAction, timeline uint64, text string) {
	s.t.Helper()
	fixture.WaitFor(s.t, "the refusal: "+text, func() bool {
		_, err := s.try(action, timeline)
		require.Error(s.t, err)
		return strings.Contains(err.Error(), text)
	})
	require.Contains(s.t, s.do("SET", "refused", "1"), "-READONLY")
}

// twins returns a primary, and two standbys that have found their snapshots before either exists.
func twins(t *testing.T, configureNorth ...func(*nodetest.Node)) (east, west, north *site) {
	location := newBucket(t)
	east, follow := newSite(t, 1, location).createPrimary(1), cluster.Follow{Location: location}
	return east, newSite(t, 1, location).find(follow), newSite(t, 1, location, configureNorth...).find(follow)
}

func TestSecondStandbyIsNotPromoted(t *testing.T) {
	t.Parallel()
	east, west, north := twins(t)
	west.create().act(cluster.ActionWait, 0)
	for _, request := range []cluster.RestoreRequest{{Location: west.spec.Settings.Follow.Location}, {Address: east.direct().Address}} {
		fixture.WaitFor(t, "the refusal of a new standby", func() bool {
			_, err := standby.Find(t.Context(), standby.Access{OpenFollow: openBucket}, request)
			return err != nil && strings.Contains(err.Error(), "already has the standby "+west.id())
		})
	}
	// With maxLoss, the first one keeps its place however slow this machine is.
	east.setMaxLoss(3600)
	north.create().awaitReason(cluster.StandbyNotAccepted)
	north.requireRefusal(cluster.ActionFailover, 2, "has accepted cluster "+west.id())
	require.Equal(t, west.id(), east.act(cluster.ActionStatus, 0).Status.Peer)

	west.act(cluster.ActionSwitchover, 2)
	east.stop()
	north.requireRefusal(cluster.ActionFailover, 2, "has accepted cluster "+west.id())
}

func TestSecondStandbyDoesNotHideTheReportsOfTheAcceptedOne(t *testing.T) {
	t.Parallel()
	_, west, north := twins(t)
	west.create().act(cluster.ActionWait, 0)
	north.create().awaitReason(cluster.StandbyNotAccepted)
	west.act(cluster.ActionWait, 0)
	if long.Enabled() { // the primary waits 15 s for its standby
		west.stop()
		north.awaitReason("")
		north.act(cluster.ActionSwitchover, 2)
	}
}

func TestOnlyOneOfTwoUnacceptedStandbysIsPromoted(t *testing.T) {
	t.Parallel()
	east, west, north := twins(t)
	east.stop()
	north.create()
	west.create().act(cluster.ActionFailover, 2)
	north.requireRefusal(cluster.ActionFailover, 2, "cluster "+west.id()+" has already taken over")
	north.stopFollowing()
	north.requireRefusal(cluster.ActionFailover, 2, "has not accepted this standby")
}

func TestSilentStandbyIsReplaced(t *testing.T) {
	t.Parallel()
	if !long.Enabled() {
		t.Skip("slow: the primary waits 15 s for its standby")
	}
	east, west := directPair(t, 1, 1)
	west.act(cluster.ActionWait, 0)
	west.stop()
	north := newSite(t, 1, cluster.BackupLocation{}).createStandby(east.direct())
	north.act(cluster.ActionWait, 0)
	west.start()
	west.awaitReason(cluster.StandbyNotAccepted)
	east.stop()
	west.stop()
	west.start()
	west.requireRefusal(cluster.ActionFailover, 2, "has accepted cluster "+north.id())
	north.act(cluster.ActionFailover, 2)
}

// watchedBucket calls before ahead of each Get and Create, and fails if that does.
type watchedBucket struct {
	bucket.Bucket
	before func(name string) error
}

func (b watchedBucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := b.before(name); err != nil {
		return nil, err
	}
	return b.Bucket.Get(ctx, name)
}

func (b watchedBucket) Create(ctx context.Context, name string, body []byte) error {
	if err := b.before(name); err != nil {
		return err
	}
	return b.Bucket.Create(ctx, name, body)
}

func watchBucket(before func(name string) error) func(*nodetest.Node) {
	open := func(d cluster.BackupLocation) (bucket.Bucket, error) {
		b, err := openBucket(d)
		return watchedBucket{b, before}, err
	}
	return func(n *nodetest.Node) { n.Options.OpenBackups, n.Options.OpenFollow = open, open }
}

func TestPromotionWithoutBucketGivesWayToEarlierClaim(t *testing.T) {
	t.Parallel()
	location, reachable := newBucket(t), atomic.Bool{}
	east := newSite(t, 1, location).createPrimary(1)
	west := newSite(t, 1, location, watchBucket(func(name string) error {
		if strings.Contains(name, "successor") && !reachable.Load() {
			return errors.New("unreachable")
		}
		return nil
	})).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionWait, 0)
	b, err := openBucket(location)
	require.NoError(t, err)
	require.NoError(t, b.Create(t.Context(), east.id()+"/standby/successor-2.json", []byte(`{"primary":"north"}`)))
	west.acceptLoss()
	reachable.Store(true)
	status := west.awaitStatus("the fence", func(s *cluster.StandbyStatus) bool { return s.Role == cluster.Superseded })
	require.Equal(t, "north", status.Peer)
}

func TestRestartedNodesWaitUntilPartitionsAreFenced(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 2)
	west.act(cluster.ActionWait, 0)
	east.crashAt.Store(new(func(step string) error {
		if step == "fence 1" {
			return errors.New("no leader")
		}
		return nil
	}))
	west.act(cluster.ActionFailover, 2)
	east.awaitReason(cluster.StandbySuperseded)
	isChecked := func() bool {
		var notice standby.Notice
		reply, err := east.nodes[0].Server.Standby.Call(t.Context(), "notice", []byte("null"))
		require.NoError(t, err)
		require.NoError(t, json.NewDecoder(reply).Decode(&notice))
		return notice.Checked
	}
	require.False(t, isChecked())
	require.Empty(t, west.act(cluster.ActionStatus, 0).Status.PeerRole, "the new primary believes that the former one has stopped")
	east.crashAt.Store(nil)
	fixture.WaitFor(t, "the end of the check", isChecked)
	west.awaitStatus("the confirmation", func(s *cluster.StandbyStatus) bool { return s.PeerRole == cluster.Superseded })
}

// slowTimelines delays the reads by which a primary learns of its successor.
type slowTimelines struct{ bucket.Bucket }

func (b slowTimelines) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if strings.HasSuffix(name, "/timeline.json") {
		time.Sleep(300 * time.Millisecond)
	}
	return b.Bucket.Get(ctx, name)
}

func TestRestartedFormerPrimaryTakesNoBackup(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location, func(n *nodetest.Node) {
		n.Options.OpenBackups = func(d cluster.BackupLocation) (bucket.Bucket, error) {
			b, err := openBucket(d)
			return slowTimelines{b}, err
		}
	}).createPrimary(1)
	west := newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	west.act(cluster.ActionWait, 0)
	restartAndBackUp := func(name string) (err error) {
		east.start()
		fixture.WaitFor(t, "a final reply", func() bool {
			_, err = east.nodes[0].Server.Backups.StartBackup(t.Context(), cluster.StartBackup{ClusterID: east.id(), Name: name})
			return !manager.IsRetryable(err)
		})
		return err
	}

	east.stop()
	require.NoError(t, restartAndBackUp("still-primary"))
	east.stop()
	west.act(cluster.ActionFailover, 2)
	require.ErrorContains(t, restartAndBackUp("superseded"), "only the primary takes backups")
}

func TestSwitchoverReportsPrimaryThatCannotFollow(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}).createStandby(east.direct())
	west.setMaxLoss(3600)
	west.requireRefusal(cluster.ActionSwitchover, 2, "kvctl standby follow")
	east.setFollow(east.direct())
	west.requireRefusal(cluster.ActionSwitchover, 2, "the primary cannot reach it")
	east.stopFollowing()
	west.setMaxLoss(0)
	require.Equal(t, cluster.StandbyNotFollowing, west.act(cluster.ActionSwitchover, 2).Status.Reason)
	east.setFollow(west.direct())
	west.awaitReason("")
}

func TestPrimaryThatCannotFollowIsReportedBeforeItNotices(t *testing.T) {
	t.Parallel()
	east := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1)
	west := newSite(t, 1, cluster.BackupLocation{}).createStandby(east.direct())
	east.crashAt.Store(new(func(step string) error {
		if step == "follow 0" {
			<-t.Context().Done()
		}
		return nil
	}))
	west.act(cluster.ActionSwitchover, 2)
	west.awaitStatus("the confirmation", func(s *cluster.StandbyStatus) bool { return s.PeerRole == cluster.Standby })
	require.Equal(t, "+OK\r\n", west.do("SET", "k", "v"))
	require.Equal(t, cluster.StandbyNotFollowing, west.act(cluster.ActionStatus, 0).Status.Reason)
}

func TestCounterpartsOwnUsersOnlyAfterPromotion(t *testing.T) {
	t.Parallel()
	east, west := directPair(t, 1, 1)
	own := func(s *site, namespace string) error {
		user := cluster.SetUser{Name: "app", Owner: "KVUser " + namespace + "/app", Rules: []string{"on", ">" + namespace}}
		_, err := s.nodes[0].Node.ChangeUsers(t.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{user}})
		return err
	}
	require.NoError(t, own(east, "east"))
	require.ErrorIs(t, own(east, "west"), cluster.ErrConflict)
	west.act(cluster.ActionSwitchover, 2)
	fixture.WaitFor(t, "the change of owner", func() bool { return own(west, "west") == nil })
}

// A standby claims the timeline before it is promoted, and the primary learns of that only later.
func TestPrimaryCompletesNoBackupOnceItsTimelineIsClaimed(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east := newSite(t, 1, location).createPrimary(1)
	newSite(t, 1, location).createStandby(cluster.Follow{Location: location})
	timeline := east.awaitStatus("the role", func(s *cluster.StandbyStatus) bool { return s.Role == cluster.Primary }).Timeline
	manager := east.nodes[0].Server.Backups
	completes := func(name string) (isComplete bool) {
		fixture.WaitFor(t, "the start of a backup", func() bool {
			_, err := manager.StartBackup(t.Context(), cluster.StartBackup{ClusterID: east.id(), Name: name})
			return err == nil
		})
		fixture.WaitFor(t, "its end", func() bool {
			s, err := manager.BackupsStatus(t.Context())
			require.NoError(t, err)
			isComplete = slices.ContainsFunc(s.Backups, func(b cluster.Backup) bool { return b.Name == name && !b.Incomplete })
			return s.Running == nil
		})
		return isComplete
	}
	claim := fmt.Sprintf("%s/%s/standby/successor-%d.json", strings.TrimPrefix(location.URL, "file://"), east.id(), timeline+1)
	require.NoError(t, os.WriteFile(claim, []byte(`{"primary":"west"}`), 0o600))
	require.NoError(t, os.Chtimes(claim, time.Time{}, time.Now().Add(time.Hour))) // recent, however slow the test is
	require.False(t, completes("late"))
	require.NoError(t, os.Chtimes(claim, time.Time{}, time.Now().Add(-time.Hour)))
	require.True(t, completes("abandoned"), "the standby was never promoted")
}
