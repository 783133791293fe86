package kvnode

import (
	"net/http"
	"os"
	"regexp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringkv/ringkv/internal/console"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/protocol/server"
)

// newConsole creates the web console and registers the endpoint from which other nodes fetch this node's report.
func (f *flags) newConsole(
	n *node.Node, o *node.Options, redis *resp.Server, calls *httpapi.Metrics, backups cluster.BackupAdmin, respPort int, audit *access.Audit,
	api http.Handler, peers *http.ServeMux,
) *console.Console {
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(redis.Collector(), calls)
	sessions := httpapi.NewSessions(n.ID(), n, audit, redis.Kicks())
	namespace, object := f.kubernetesObject(os.Getenv("KUBERNETES_SERVICE_HOST") != "")
	c := console.New(console.Options{
		Node: server.ServedNode{Node: n, RESP: redis}, Metrics: metrics, Kind: kindOf, Namespace: namespace, Object: object,
		RESPPort: respPort,
		Dial: func(clusterID string, m *cluster.Member) console.Peer {
			return server.PeerDialer(n, o).Dial(clusterID, m)
		},
		Slow:   func() []console.SlowCommand { return slowCommands(redis) },
		Logins: func() []console.Login { return consoleLogins(redis) },
		TransferStats: func() console.TransferStats {
			stats := n.Transport().Stats()
			return console.TransferStats{Bytes: stats.SnapshotBytesReceived, Seconds: stats.SnapshotReceiveTime.Seconds()}
		},
		Backups: backups.BackupsStatus,
		Session: sessions, Authorize: sessions.Guard, Allowed: sessions.CanRun, API: api,
	})
	peers.Handle("/peer/console", admin.NewReportHandler(n.Backups(), c.Report))
	return c
}

func slowCommands(redis *resp.Server) (out []console.SlowCommand) {
	for _, s := range redis.SlowCommands() {
		out = append(out, console.SlowCommand{At: s.At.Unix(), Micros: s.Took.Microseconds(), Words: s.Words, Address: s.Address})
	}
	return out
}

func consoleLogins(redis *resp.Server) (out []console.Login) {
	for _, l := range redis.Logins() {
		out = append(out, console.Login(l))
	}
	return out
}

// callKinds classifies HTTP and gRPC methods. It omits methods that block or stream.
var callKinds = map[string]string{
	"Get": "read", "GetElements": "read", "Scan": "read", "Size": "read",
	"Put": "write", "Delete": "write", "Increment": "write", "PutElements": "write", "DeleteElements": "write", "IncrementElement": "write",
	"Batch": "write",
}

// kindOf classifies a command as "read", "write" or "". name is a full command name such as "config|get", or a protocol
// and a method such as "http Get".
func kindOf(name string) string {
	if _, call, isCall := strings.Cut(name, " "); isCall {
		return callKinds[call]
	}
	name, sub, _ := strings.Cut(name, "|")
	spec := catalog.Commands.Lookup([]byte(name))
	if spec != nil && sub != "" {
		spec = spec.Subcommand([]byte(sub))
	}
	switch {
	case spec == nil || spec.Flags&command.Blocking != 0:
		return ""
	case spec.Flags&command.Write != 0:
		return "write"
	case spec.Flags&command.ReadOnly != 0:
		return "read"
	}
	return ""
}

var podName = regexp.MustCompile(`^(.+)-\d+$`)

// kubernetesObject returns the namespace and kubectl name of this pod's KVCluster. It derives them from a node name
// such as demo-0 and a host such as demo-0.demo-nodes.shop.svc.
func (f *flags) kubernetesObject(inKubernetes bool) (namespace, object string) {
	labels, pod := strings.Split(f.advertiseHost, "."), podName.FindStringSubmatch(f.name)
	if !inKubernetes || pod == nil || len(labels) < 4 || labels[3] != "svc" {
		return "", ""
	}
	return labels[2], "kvcluster/" + pod[1]
}
