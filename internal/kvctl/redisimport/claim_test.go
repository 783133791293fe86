package redisimport

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
)

// migration is a real Redis and a fake cluster.
type migration struct {
	origin  *Origin
	source  *respclient.Conn
	cluster *server
}

func startMigration(t *testing.T, lines ...string) *migration {
	t.Helper()
	m := startMigrationWith(t)
	runCommands(t, m.source, lines...)
	return m
}

// startMigrationWith passes flags to Redis.
func startMigrationWith(t *testing.T, flags ...string) *migration {
	t.Helper()
	m := &migration{origin: startRedis(t, flags...), cluster: serve(t, nil)}
	var err error
	m.source, _, err = m.origin.connect(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = m.source.Close() })
	return m
}

// begin starts a Follower, and leaves its snapshot to the caller.
func (m *migration) begin(t *testing.T, o FollowOptions) (*Follower, Source) {
	t.Helper()
	f, snapshot, err := Follow(t.Context(), m.origin, &Loader{Replace: true}, m.cluster.destination(), allowing(o))
	require.NoError(t, err)
	if snapshot != nil {
		t.Cleanup(func() { require.NoError(t, snapshot.Close()) })
	}
	return f, snapshot
}

// follow returns a Follower that has caught up.
func (m *migration) follow(t *testing.T, o FollowOptions) *Follower {
	t.Helper()
	f, snapshot := m.begin(t, o)
	if snapshot != nil {
		require.NoError(t, f.Loader.Load(snapshot))
	}
	_, err := f.catchUp(t.Context())
	require.NoError(t, err)
	return f
}

func (m *migration) cutOver(t *testing.T) {
	t.Helper()
	f := m.follow(t, FollowOptions{Cutover: true})
	_, err := f.CutOver(t.Context(), time.Hour)
	require.NoError(t, err)
	require.NoError(t, f.Close(t.Context()))
}

// delayNextWrite holds back the next transaction that starts with the given command on an imported key, until release is called.
func (s *server) delayNextWrite(name string) (arrived chan struct{}, release func()) {
	arrived, released := make(chan struct{}), make(chan struct{})
	hold := func(transaction [][][]byte) {
		if commandName(transaction[0]) == name && !strings.HasPrefix(string(transaction[0][1]), KeyPrefix) {
			s.beforeExec.Store(nil)
			close(arrived)
			<-released
		}
	}
	s.beforeExec.Store(&hold)
	return arrived, func() { close(released) }
}

func TestWriteOfFollowerThatIsDelayedPastTheCutoverIsNotExecuted(t *testing.T) {
	for change, name := range map[string]string{"": "SET", "SET k late": "SET", "DEL k": "DEL"} {
		m := startMigration(t, "SET k old")
		var f *Follower
		var write func() error
		if change == "" {
			var snapshot Source
			f, snapshot = m.begin(t, FollowOptions{})
			write = func() error { return f.Loader.Load(snapshot) }
		} else {
			f = m.follow(t, FollowOptions{})
			runCommands(t, m.source, change)
			write = func() error { _, err := f.catchUp(t.Context()); return err }
		}
		arrived, release := m.cluster.delayNextWrite(name)
		ended := make(chan error)
		go func() { ended <- write() }()
		<-arrived
		m.cutOver(t)
		m.cluster.do("SET k new")
		release()
		require.ErrorIs(t, <-ended, ErrCutOver, change)
		require.Equal(t, "$3 new", m.cluster.do("GET k"), change)
		require.Error(t, f.Close(t.Context()))
	}
}

func TestCutoverFencesFollowerThatUsesAnotherAddress(t *testing.T) {
	m := startMigration(t, "SET k old")
	other := *m
	other.origin = m.origin.at("::ffff:127.0.0.1", m.origin.address[strings.LastIndexByte(m.origin.address, ':')+1:])
	f := other.follow(t, FollowOptions{})
	defer f.Close(t.Context())
	m.cutOver(t)
	_, _, err := f.Copy(t.Context())
	require.ErrorIs(t, err, ErrCutOver)

	// Redis takes a new replication ID an hour after its last replica has left.
	runCommands(t, m.source, "CLIENT UNPAUSE", "DEBUG CHANGE-REPL-ID")
	for _, o := range []*Origin{m.origin, other.origin} {
		_, _, err = Follow(t.Context(), o, new(Loader), m.cluster.destination(), allowing(FollowOptions{}))
		require.ErrorIs(t, err, ErrCutOver)
	}
}

func TestCutoverLeavesFollowersOfOtherSourcesAlone(t *testing.T) {
	a, b := startMigration(t, "SET a 1"), startMigration(t, "SET b 1")
	b.cluster = a.cluster
	f := b.follow(t, FollowOptions{})
	a.cutOver(t)
	runCommands(t, b.source, "SET b 2")
	_, err := f.catchUp(t.Context())
	require.NoError(t, err)
	require.Equal(t, "$1 2", a.cluster.do("GET b"))
	require.NoError(t, f.Close(t.Context()))
}

func TestCutoverDuringTheFirstCopySaysToWait(t *testing.T) {
	m := startMigration(t, "SET k old")
	cutOver := func() error {
		options := FollowOptions{Cutover: true, AllowFullSync: func() error { return ErrNotEmpty }}
		_, _, err := Follow(t.Context(), m.origin, new(Loader), m.cluster.destination(), options)
		return err
	}
	require.ErrorIs(t, cutOver(), ErrNotEmpty)

	f, snapshot := m.begin(t, FollowOptions{})
	defer f.Close(t.Context())
	require.NoError(t, f.Loader.Load(snapshot))
	require.ErrorContains(t, cutOver(), "is still running: wait")
	_, _, err := f.Copy(t.Context())
	require.NoError(t, err)
}

func TestFollowAfterAnInterruptedFirstCopySaysHowToRepeatIt(t *testing.T) {
	m := startMigration(t, "SET k old")
	f, _ := m.begin(t, FollowOptions{})
	require.NoError(t, f.Close(t.Context()))
	options := FollowOptions{AllowFullSync: func() error { return ErrNotEmpty }}
	_, _, err := Follow(t.Context(), m.origin, new(Loader), m.cluster.destination(), options)
	require.ErrorContains(t, err, "its initial sync did not finish")
	require.ErrorIs(t, err, ErrNotEmpty)
}

func TestOnlyTheLatestRunWrites(t *testing.T) {
	m := startMigration(t, "SET k old")
	first, second := m.follow(t, FollowOptions{}), m.follow(t, FollowOptions{})
	defer first.Close(t.Context())
	defer second.Close(t.Context())
	_, _, err := first.Copy(t.Context())
	require.ErrorIs(t, err, errTakenOver)

	m.cluster.do("DEL " + ClaimsKey)
	_, _, err = second.Copy(t.Context())
	require.ErrorIs(t, err, errClaimLost)
}

func TestResumingFollowerYieldsToTheNextCutover(t *testing.T) {
	m := startMigration(t, "SET k old")
	f := m.follow(t, FollowOptions{})
	defer f.Close(t.Context())
	require.NoError(t, m.follow(t, FollowOptions{Cutover: true}).Close(t.Context()))
	_, _, err := f.Copy(t.Context())
	require.ErrorIs(t, err, ErrCutoverStarted)
	require.NoError(t, f.AwaitCutover(t.Context()))

	next := m.follow(t, FollowOptions{Cutover: true})
	defer next.Close(t.Context())
	_, _, err = Follow(t.Context(), m.origin, new(Loader), m.cluster.destination(), allowing(FollowOptions{Yield: true}))
	require.ErrorIs(t, err, ErrCutoverStarted)
}

func TestOvertakenCutoverDoesNotEndThePause(t *testing.T) {
	m := startMigration(t, "SET k old")
	overtaken := m.follow(t, FollowOptions{Cutover: true})
	m.cutOver(t)
	_, err := overtaken.CutOver(t.Context(), time.Hour)
	require.ErrorIs(t, err, ErrOtherCutover)
	require.NoError(t, overtaken.Close(t.Context()))
	_, _, err = Follow(t.Context(), m.origin, new(Loader), m.cluster.destination(), allowing(FollowOptions{}))
	require.ErrorIs(t, err, ErrCutOver)
	runCommands(t, m.source, "CONFIG SET min-replicas-to-write 0")
	require.NoError(t, m.source.Write(respclient.AppendCommand(nil, "SET", "k", "late")))
	require.Eventually(t, func() bool {
		info, _ := m.origin.info(t.Context())
		return info["blocked_clients"] == "1"
	}, time.Minute, time.Millisecond)
}

func TestCutoverThatCannotBeRecordedUnsealsTheSource(t *testing.T) {
	m := startMigration(t, "SET k old")
	f := m.follow(t, FollowOptions{Cutover: true})
	defer f.Close(t.Context())
	loseClaim := func([][][]byte) {
		if m.origin.isSealed(t.Context()) {
			m.cluster.do("DEL " + ClaimsKey)
		}
	}
	m.cluster.beforeExec.Store(&loseClaim)
	_, err := f.CutOver(t.Context(), time.Hour)
	require.ErrorIs(t, err, errClaimLost)
	runCommands(t, m.source, "SET k new")
}

func TestStateOfAnEarlierImportIsNotCopied(t *testing.T) {
	m := startMigration(t, "SET k old", "HSET "+ClaimsKey+" f v")
	f := m.follow(t, FollowOptions{Cutover: true})
	runCommands(t, m.source, "DEL "+ClaimsKey)
	_, err := f.CutOver(t.Context(), time.Hour)
	require.NoError(t, err)
	require.NoError(t, f.Close(t.Context()))
}

func TestFunctionChangeThatOutlastsTheClaimIsReported(t *testing.T) {
	m := startMigration(t)
	f := m.follow(t, FollowOptions{})
	defer f.Close(t.Context())
	commands := 0
	m.cluster.mu.Lock()
	m.cluster.fail = func() fault {
		if commands++; commands == 2 { // after the first check
			do(m.cluster.c, "DEL "+ClaimsKey)
		}
		return noFault
	}
	m.cluster.mu.Unlock()
	_, err := f.Loader.writer.Do(nil, makeArgs("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)"))
	require.ErrorContains(t, err, "check the libraries with FUNCTION LIST")
}
