package changefeed_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// testCluster is a cluster with a first backup, which archives its log when the test says so.
type testCluster struct {
	t        *testing.T
	id       string
	nodes    []*nodetest.Node
	client   *respclient.Conn
	location bucket.Bucket
}

func startCluster(t *testing.T, partitions int) *testCluster {
	settings := cluster.Backups{Schedule: "0 3 * * *", KeepDays: 7, KeepAtLeast: 1, LogSeconds: 3600}
	settings.Location.URL = "file://" + filepath.ToSlash(t.TempDir())
	open := func(d cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(d, "") }
	location, err := open(settings.Location)
	require.NoError(t, err)
	c := &testCluster{t: t, location: location}
	c.nodes = nodetest.Start(t, nodetest.Options{
		Nodes: 2, Partitions: partitions, Replicas: 1,
		Configure: func(n *nodetest.Node) { n.Options.OpenBackups = open },
		EditMap:   func(m *cluster.Map) { c.id, m.Settings.Backups = m.ClusterID, settings },
	})
	c.client, err = respclient.Dial(t.Context(), c.nodes[0].Options.RESPAddress)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.client.Close() })
	c.awaitBackups(1)
	return c
}

func (c *testCluster) awaitBackups(count int) {
	fixture.WaitFor(c.t, "the backup", func() bool {
		s, err := c.nodes[0].Server.Backups.BackupsStatus(c.t.Context())
		return err == nil && s.Running == nil && len(s.Backups) >= count && !s.Backups[0].Incomplete
	})
}

func (c *testCluster) backUp() {
	before, err := backup.List(c.t.Context(), c.location, c.id)
	require.NoError(c.t, err)
	_, err = c.nodes[0].Server.Backups.StartBackup(c.t.Context(), cluster.StartBackup{ClusterID: c.id, Name: fmt.Sprint("b", len(before))})
	require.NoError(c.t, err)
	c.awaitBackups(len(before) + 1)
}

func (c *testCluster) changeLayout(to ring.Layout) {
	c.nodes[0].ChangeLayout(to)
	fixture.WaitFor(c.t, "the other node to learn the layout", func() bool { return c.nodes[1].Node.Layout() == to })
}

// do runs commands, whose arguments are separated by spaces.
func (c *testCluster) do(commands ...string) {
	c.t.Helper()
	for _, command := range commands {
		_, err := c.client.Do(c.t.Context(), strings.Fields(command)...)
		require.NoError(c.t, err, command)
	}
}

func (c *testCluster) open(o changefeed.Options) *changefeed.Feed {
	c.t.Helper()
	o.ClusterID = c.id
	f, err := changefeed.Open(c.t.Context(), c.location, o)
	require.NoError(c.t, err)
	c.t.Cleanup(f.Close)
	return f
}

func (c *testCluster) resume(filter changefeed.Filter, encoded []byte) *changefeed.Feed {
	c.t.Helper()
	token, ok := operations.DecodeResumeToken(encoded)
	require.True(c.t, ok)
	return c.open(changefeed.Options{Filter: filter, Resume: &token})
}

// step is the result of a call of Next that returned changes.
type step struct {
	changes []changefeed.Change
	token   []byte
}

// read archives the log and reads it to the end.
func (c *testCluster) read(f *changefeed.Feed) []step {
	c.t.Helper()
	var archiving errgroup.Group
	for _, n := range c.nodes {
		archiving.Go(func() error { return n.Node.ArchiveNow(c.t.Context()) })
	}
	require.NoError(c.t, archiving.Wait())
	steps, err := c.readArchived(f)
	require.NoError(c.t, err)
	return steps
}

func (c *testCluster) readArchived(f *changefeed.Feed) (steps []step, err error) {
	for {
		changes, err := f.Next(c.t.Context())
		switch {
		case errors.Is(err, io.EOF):
			return steps, f.CheckComplete()
		case err != nil:
			return nil, err
		case len(changes) > 0:
			steps = append(steps, step{changes, f.Token()})
		}
	}
}

// byKey describes the changes of each key, in order.
func byKey(steps []step) map[string][]string {
	all := map[string][]string{}
	for _, s := range steps {
		for _, c := range s.changes {
			e := httpapi.EventOf(c.Partition, &c.Change)
			text := strings.ToLower(strings.TrimPrefix(e.GetKind().String(), "KIND_")) + " " + string(e.GetItem().GetValue())
			for _, element := range e.GetItem().GetElements() {
				text += string(element.GetValue())
			}
			if text = strings.TrimSpace(text); c.Previous != nil {
				text += " was " + string(c.Previous)
			}
			key := string(e.GetItem().GetKey())
			if database := ring.Database(c.Key); database != 0 {
				key = fmt.Sprint(database, "/", key)
			}
			all[key] = append(all[key], text)
		}
	}
	return all
}

// watch starts a watch of the filter's keys, from a token if there is one. It returns the first token and a function that
// receives the next event.
func (c *testCluster) watch(filter changefeed.Filter, token []byte) (first []byte, next func() *kvv1.Event) {
	c.t.Helper()
	r := &kvv1.WatchRequest{Database: uint32(filter.Database), Target: &kvv1.WatchRequest_Prefix{Prefix: filter.Name}}
	if filter.Exact {
		r.Target = &kvv1.WatchRequest_Key{Key: filter.Name}
	}
	if token != nil {
		r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token}
	}
	stream, err := kvv1connect.NewKVClient(http.DefaultClient, "http://"+c.nodes[1].Options.HTTPAddress).Watch(c.t.Context(), r)
	require.NoError(c.t, err)
	require.True(c.t, stream.Receive(), "%v", stream.Err())
	var events []*kvv1.Event
	return stream.Msg().GetResumeToken(), func() (e *kvv1.Event) {
		for len(events) == 0 {
			require.True(c.t, stream.Receive(), "%v", stream.Err())
			events = stream.Msg().GetEvents()
		}
		e, events = events[0], events[1:]
		return e
	}
}
