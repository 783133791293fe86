package server_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	kv "github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

// startLinkedCluster returns nodes that are all connected with each other.
func startLinkedCluster(t *testing.T) []*nodetest.Node {
	nodes := startCluster(t)
	for _, a := range nodes {
		for _, b := range nodes {
			fixture.WaitFor(t, "a link", func() bool { return a == b || a.Node.Transport().Linked(b.Node.ID()) })
		}
	}
	return nodes
}

func TestClientPauseCoversAllNodes(t *testing.T) {
	t.Parallel()
	nodes := startLinkedCluster(t)
	require.Equal(t, "OK", dial(t, nodes[0]).do("CLIENT", "PAUSE", "600000", "WRITE"))
	var writers []client
	for _, n := range nodes {
		writer, observer := dial(t, n), dial(t, n)
		require.NoError(t, writer.Write(respclient.AppendCommand(nil, "INCR", "k")))
		fixture.WaitFor(t, "a paused client", func() bool { return observer.info("blocked_clients") == "1" })
		require.Equal(t, "(nil)", observer.do("GET", "k"))
		writers = append(writers, writer)
	}

	require.NoError(t, clusterPortOf(t, nodes[0]).ClientUnpause(t.Context()).Err())
	require.Equal(t, "(integer) 1", writers[0].next())
	require.Equal(t, "1", dial(t, nodes[1]).info("blocked_clients"), "the cluster port affects only its node")
	require.Contains(t, dial(t, nodes[0]).exec("CLIENT UNPAUSE"), "OK")
	require.ElementsMatch(t, []string{"(integer) 2", "(integer) 3"}, []string{writers[1].next(), writers[2].next()})
}

func TestClientPauseCoversHTTP(t *testing.T) {
	t.Parallel()
	nodes := startLinkedCluster(t)
	admin := dial(t, nodes[0], "SET n 1", "CLIENT PAUSE 600000 WRITE")
	api, err := kv.New(nodes[1].Options.HTTPAddress)
	require.NoError(t, err)
	defer api.Close()
	item, err := api.Get(t.Context(), "n")
	require.NoError(t, err)
	require.Equal(t, "1", string(item.Value))
	increment := func(ctx context.Context) chan error {
		result := make(chan error, 1)
		go func() {
			_, err := api.Increment(ctx, "n", 1)
			result <- err
		}()
		return result
	}
	var observers []client
	for _, n := range nodes {
		observers = append(observers, dial(t, n))
	}
	awaitPaused := func(want int) {
		fixture.WaitFor(t, "paused calls", func() bool {
			paused := 0
			for _, o := range observers {
				count, _ := strconv.Atoi(o.info("blocked_clients"))
				paused += count
			}
			return paused == want
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	abandoned, patient := increment(ctx), increment(t.Context())
	awaitPaused(2)
	cancel()
	require.Error(t, <-abandoned)
	awaitPaused(1)
	require.Equal(t, "OK", admin.do("CLIENT", "UNPAUSE"))
	require.NoError(t, <-patient)
	require.Equal(t, 3, admin.number("INCR", "n"))
}

func TestClientKillCoversAllNodes(t *testing.T) {
	t.Parallel()
	nodes := startLinkedCluster(t)
	admin := dial(t, nodes[0], "ACL SETUSER app on >secret +@all")
	var apps []client
	for _, n := range nodes {
		app := dial(t, n)
		fixture.WaitFor(t, "the user", func() bool { return app.do("AUTH", "app", "secret") == "OK" })
		apps = append(apps, app)
	}
	require.EqualValues(t, 1, clusterPortOf(t, nodes[0]).ClientKillByFilter(t.Context(), "USER", "app").Val())
	require.Equal(t, 2, admin.number("CLIENT", "KILL", "USER", "app"))
	for _, app := range apps {
		app.requireClosed()
	}

	other := dial(t, nodes[1])
	address := addressInClientInfo.FindStringSubmatch(other.do("CLIENT", "INFO"))[1]
	require.Equal(t, "OK", admin.do("CLIENT", "KILL", address))
	other.requireClosed()
	require.Equal(t, "(error) ERR No such client", admin.do("CLIENT", "KILL", address))

	self := dial(t, nodes[1], "AUTH app secret")
	require.Equal(t, 1, self.number("CLIENT", "KILL", "USER", "app", "SKIPME", "no"))
	self.requireClosed()
}

var addressInClientInfo = regexp.MustCompile(` addr=(\S+)`)

func TestClientPauseAndKillFailWithoutANode(t *testing.T) {
	t.Parallel()
	nodes := startLinkedCluster(t)
	admin, subscriber := dial(t, nodes[0]), dial(t, nodes[1], "SUBSCRIBE news")
	nodes[2].StopAndWaitForPeers(nodes[:2]...)
	missing := nodes[2].Options.ClusterAddress

	require.Regexp(t, "ERR no client was paused.*"+missing, admin.do("CLIENT", "PAUSE", "600000"))
	require.Equal(t, "OK", admin.do("SET", "k", "v"))
	require.Regexp(t, "ERR no confirmation from .*"+missing, admin.do("CLIENT", "UNPAUSE"))
	require.Regexp(t, "ERR no confirmation from .*"+missing+".* closed 1 ", admin.do("CLIENT", "KILL", "TYPE", "pubsub"))
	subscriber.requireClosed()
}

func TestClientPauseIsAHealthProblem(t *testing.T) {
	t.Parallel()
	n := startLinkedCluster(t)[0]
	check := func() []health.Finding {
		response := httptest.NewRecorder()
		n.Server.Peer.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/admin/status", nil))
		var status cluster.NodeStatus
		require.NoError(t, json.Unmarshal(response.Body.Bytes(), &status))
		findings := health.Check(health.Observation{Nodes: []health.Node{{Name: "n1", Status: &status}}}, health.Commands{})
		return slices.DeleteFunc(findings, func(f health.Finding) bool { return f.Reason != health.ClientsPaused })
	}
	admin := dial(t, n, "CLIENT PAUSE 3600000 WRITE")
	findings := check()
	require.False(t, health.Healthy(findings))
	require.Equal(t, "CLIENT PAUSE delays all writes through n1 for up to 60 more minutes", findings[0].Message)
	require.Equal(t, "OK", admin.do("CLIENT", "UNPAUSE"))
	require.Empty(t, check())
}
