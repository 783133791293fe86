package exposure

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/test/exposure/probe"
)

const (
	repository = "../.."
	loopback   = "127.0.0.1:6379"
	// generated is the file in which a single server stores the password that it generates, within its data directory.
	generated = "coordinator/secure/password"
)

func source(t *testing.T, name string) string {
	content, err := os.ReadFile(filepath.Join(repository, name))
	require.NoError(t, err)
	return string(content)
}

// imageCommand returns the image's default command.
func imageCommand(t *testing.T) string {
	_, list, _ := strings.Cut(source(t, "Dockerfile"), "\nCMD ")
	var words []string
	require.NoError(t, json.Unmarshal([]byte(list), &words))
	return strings.Join(words, " ")
}

// unitCommand returns what the Debian unit runs, with its state directory in the working directory.
func unitCommand(t *testing.T) string {
	unit, defaults := source(t, "hack/release/deb/ringkv.service"), source(t, "hack/release/deb/ringkv.default")
	setting := func(name string) string {
		return regexp.MustCompile(`(?m)^` + name + `=(.*)$`).FindStringSubmatch(unit)[1]
	}
	variables := regexp.MustCompile(`(?m)^\w+=.*$`).FindAllString(defaults, -1)
	line := setting("Environment") + " " + strings.Join(variables, " ") + " " + setting("ExecStart")
	return strings.ReplaceAll(line, "/var/lib/", "")
}

// requireClosed checks that an outsider can do nothing on a server, and that its attempts have left no trace for the owner.
func requireClosed(t *testing.T, outsider, server *machine, owner *redis.Client) {
	t.Helper()
	require.NoError(t, owner.Set(t.Context(), "secret", "1", 0).Err())
	users := owner.ACLList(t.Context()).Val()
	require.Empty(t, outsider.openings(server))
	require.Equal(t, []string{"secret"}, owner.Keys(t.Context(), "*").Val())
	require.Equal(t, users, owner.ACLList(t.Context()).Val())
}

func TestNobodyGetsIntoAServerOrLocalCluster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		line, address, passwordFile string
	}{
		"the binary":                   {"kvnode", loopback, ""},
		"a single server":              {"kvnode --single-node --dir d", loopback, ""},
		"with profiles":                {"kvnode --single-node --dir d --pprof", loopback, ""},
		"the image":                    {imageCommand(t), loopback, "kvnode-data/" + generated},
		"the unit":                     {unitCommand(t), loopback, ""},
		"the unit, for other machines": {strings.Replace(unitCommand(t), "127.0.0.1", "0.0.0.0", 1), loopback, "ringkv/" + generated},
		"a local cluster":              {"kvctl local", "127.0.0.1:7000", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNetwork(t)
			server, outsider := n.add(), n.add()
			p := server.serve(c.line)
			password := ""
			if c.passwordFile != "" {
				password = server.read(c.passwordFile)
				require.Contains(t, p.output(), c.passwordFile)
				require.NotContains(t, p.output(), password)
				require.NoError(t, n.add().client(server.at(6379), password).Ping(t.Context()).Err())
			}
			requireClosed(t, outsider, server, server.client(c.address, password))
		})
	}
}

// It also shows that the other tests can fail.
func TestEachOptOutOpensOnlyItsPorts(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	clients, peers, outsider := n.add(), n.add(), n.add()
	p := clients.serve("RINGKV_PROTECTED_MODE=no " + imageCommand(t))
	require.Contains(t, p.output(), "protected mode is off")
	found := outsider.openings(clients)
	require.Subset(t, found, []string{"6379 GET secret", "6380 SET planted 1", "8080 PUT /v1/keys/secret", "8080 GET /console/api/users"})
	require.NotContains(t, strings.Join(found, "\n"), "7000 ")

	p = peers.serve(imageCommand(t) + " --require-peer-tls=false")
	require.Contains(t, p.output(), "the peer port requires no certificate")
	peers.serve("kvctl coordinate --dir kvnode-data/coordinator --seeds n1=127.0.0.1:7000")
	out, err := peers.run("kvctl --dir kvnode-data/coordinator doctor")
	require.Error(t, err)
	require.Contains(t, out, "the peer port of n1 requires no certificate")
	found = outsider.openings(peers)
	require.Subset(t, found, []string{"7000 GET /admin/status", "7000 POST /admin/users"})
	for _, opening := range found {
		require.Regexp(t, "^7000 ", opening)
	}
}

func TestOtherMachinesAreServedOnlyWhileThereIsAPassword(t *testing.T) {
	t.Parallel()
	n, ctx := newNetwork(t), t.Context()
	server, application, outsider := n.add(), n.add(), n.add()
	server.serve("kvnode --single-node --dir d")
	require.ErrorContains(t, application.client(server.at(6379), "").Ping(ctx).Err(), "DENIED ringkv is running in protected mode")

	require.NoError(t, server.client(loopback, "").ConfigSet(ctx, "requirepass", "chosen").Err())
	owner := application.client(server.at(6379), "chosen")
	requireClosed(t, outsider, server, owner)

	waiting, err := outsider.dial(ctx, "tcp", server.at(6379))
	require.NoError(t, err)
	defer waiting.Close()
	require.Contains(t, probe.Ask(waiting, "GET secret"), "NOAUTH")
	require.NoError(t, owner.ConfigSet(ctx, "requirepass", "").Err())
	require.Contains(t, probe.Ask(waiting, "GET secret"), "DENIED")
	requireClosed(t, outsider, server, server.client(loopback, ""))
}

func TestInitialPasswordAppliesOnce(t *testing.T) {
	t.Parallel()
	n, ctx := newNetwork(t), t.Context()
	server, application := n.add(), n.add()
	server.serve("RINGKV_PROTECTED_MODE=no " + imageCommand(t)).stop() // as an earlier release left it

	line := "RINGKV_INITIAL_PASSWORD=first " + imageCommand(t)
	p := server.serve(line)
	require.NoError(t, application.client(server.at(6379), "first").ConfigSet(ctx, "requirepass", "second").Err())
	p.stop()

	require.NoError(t, os.WriteFile(filepath.Join(server.dir, "kvnode-data", "access.json"), []byte("damaged"), 0o600))
	server.serve(line)
	require.NoError(t, application.client(server.at(6379), "second").Ping(ctx).Err())
	require.ErrorContains(t, application.client(server.at(6379), "first").Ping(ctx).Err(), "WRONGPASS")

	other := n.add()
	require.NoError(t, os.WriteFile(filepath.Join(other.dir, "password"), []byte("\ufeffchosen\r\n"), 0o600))
	other.serve(imageCommand(t) + " --initial-password-file password")
	require.NoError(t, application.client(other.at(6379), "chosen").Ping(ctx).Err())
	require.NoFileExists(t, filepath.Join(other.dir, "kvnode-data", generated))
}

func TestClientCertificatesCannotBeBypassed(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	server, application, outsider := n.add(), n.add(), n.add()
	authority, err := certtest.NewAuthority()
	require.NoError(t, err)
	files, err := authority.Write(server.dir, "server", server.address)
	require.NoError(t, err)
	flags := " --tls-cert-file " + files.Cert + " --tls-key-file " + files.Key + " --tls-client-ca-file " + files.ClientCA
	server.serve(imageCommand(t) + flags)

	certificate, err := authority.Issue("application")
	require.NoError(t, err)
	config := &tls.Config{RootCAs: authority.Pool(), ServerName: server.address, Certificates: []tls.Certificate{certificate}}
	withCertificate := func(o *redis.Options) {
		o.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := application.dial(ctx, network, address)
			return tls.Client(conn, config), err
		}
	}
	owner := application.client(server.at(6389), "", withCertificate)
	requireClosed(t, outsider, server, owner)

	require.NoError(t, owner.ConfigSet(t.Context(), "requirepass", "leaked").Err())
	for _, port := range []uint16{6379, 6380, 8080} {
		_, err := outsider.dial(t.Context(), "tcp", server.at(port))
		require.ErrorContains(t, err, "connection refused")
	}
}

func TestNobodyGetsIntoTheComposeCluster(t *testing.T) {
	t.Parallel()
	var file struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(source(t, "compose.yaml")), &file))
	n := newNetwork(t)
	n1, n2, n3, coordinator, outsider := n.add(), n.add(), n.add(), n.add(), n.add()
	// These stand in for the volumes and for Docker's name server.
	replacer := strings.NewReplacer("/data", "data", "/pki", t.TempDir(),
		"host=n1", "host="+n1.address, "host=n2", "host="+n2.address, "host=n3", "host="+n3.address,
		"n1:7000", "n1="+n1.at(7000), "n2:7000", "n2="+n2.at(7000), "n3:7000", "n3="+n3.at(7000))
	line := func(service string) (text string) {
		for name, value := range file.Services[service].Environment {
			text += name + "=" + value + " "
		}
		return replacer.Replace(text + strings.Join(file.Services[service].Command, " "))
	}
	coordinator.mustRun(line("pki"))
	for name, m := range map[string]*machine{"n1": n1, "n2": n2, "n3": n3} {
		m.start(line(name))
	}
	awaitStart(t, n1)
	require.Empty(t, outsider.openings(n1), "before it belongs to a cluster")

	coordinator.serve(line("coordinator"))
	owner := coordinator.client(n1.at(6379), coordinator.read("data/secure/password"))
	for _, m := range []*machine{n1, n2, n3, coordinator} {
		requireClosed(t, outsider, m, owner)
	}
	require.Equal(t, "secret -> 1\n", coordinator.mustRun("kvctl --dir data get secret"))
	coordinator.mustRun("kvctl --dir data doctor")
}

func TestClusterOnSeveralMachinesNeedsCertificates(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	n1, n2 := n.add(), n.add()
	first := "kvnode --single-node --dir d --advertise-host " + n1.address
	second := "kvnode --name n2 --dir d --advertise-host " + n2.address
	out, err := n2.run(second)
	require.Error(t, err)
	require.Contains(t, out, "kvctl pki init")

	// A single server that has grown into an open cluster, as earlier releases allowed by default.
	const open = " --require-peer-tls=false --protected-mode no"
	p := n1.serve(first + open)
	n2.start(second + open)
	n1.serve("kvctl coordinate --dir d/coordinator --seeds n1=" + n1.at(7000))
	n1.mustRun("kvctl --dir d/coordinator addnode n2 " + n2.at(7000))
	require.NoError(t, n1.client(n2.at(6379), "").Set(t.Context(), "apple", 1, 0).Err(), "an existing cluster gets no password")
	p.stop()
	out, err = n1.run(first)
	require.Error(t, err)
	require.Contains(t, out, "node n2 is at")
	require.Contains(t, out, "kvctl pki init")
}

func TestOwnerOfASingleServerReachesItThroughLoopback(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	server, other := n.add(), n.add()
	authority, err := certtest.NewAuthority()
	require.NoError(t, err)
	files, err := authority.Write(server.dir, "server", server.address)
	require.NoError(t, err)
	flags := " --tls-cert-file " + files.Cert + " --tls-key-file " + files.Key
	server.serve("kvnode --single-node --dir d --advertise-host " + server.address + flags)
	_, err = other.dial(t.Context(), "tcp", server.at(6379))
	require.ErrorContains(t, err, "connection refused")

	server.serve("kvctl coordinate --dir d/coordinator --seeds n1=127.0.0.1:7000")
	server.mustRun("kvctl --dir d/coordinator put apple 1")
	require.Contains(t, server.mustRun("kvctl --dir d/coordinator dump"), "apple")
	require.Contains(t, server.mustRun("kvctl --dir d/coordinator user list"), "default")
	out, err := server.run("kvctl --dir d/coordinator addnode n2 " + other.at(7000))
	require.Error(t, err)
	require.Contains(t, out, "whose peer port listens only on loopback")
}

func TestOtherUsersOfTheMachineCannotBypassThePassword(t *testing.T) {
	t.Parallel()
	server := newNetwork(t).add()
	server.serve("RINGKV_INITIAL_PASSWORD=secret kvnode --single-node --dir d")
	const nobody = 65534
	for uid, want := range map[int]int{0: http.StatusOK, nobody: http.StatusForbidden} {
		var conn net.Conn
		require.NoError(t, server.do(func() (err error) {
			_ = unix.Setfsuid(uid) // a socket belongs to this ID, which is the thread's own
			defer func() { _ = unix.Setfsuid(0) }()
			conn, err = net.Dial("tcp", "127.0.0.1:7000")
			return err
		}))
		defer conn.Close()
		_, err := io.WriteString(conn, "GET /admin/status HTTP/1.1\r\nHost: localhost\r\n\r\n")
		require.NoError(t, err)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, want, response.StatusCode, "user %d", uid)
	}
}

func TestCoordinatorThatCreatesNoClusterLeavesNoPassword(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	n1, coordinator := n.add(), n.add()
	n1.mustRun("kvctl pki init pki")
	n1.start("kvnode --name n1 --dir d --advertise-host " + n1.address +
		" --peer-cert-file pki/node.crt --peer-key-file pki/node.key --peer-ca-file pki/ca.crt --peer-name ringkv.local")
	awaitStart(t, n1)
	p := coordinator.start("kvctl coordinate --dir c --seeds n1=" + n1.at(7000))
	namesTheFlags := func() bool { return strings.Contains(p.output(), "--peer-cert-file") }
	require.Eventually(t, namesTheFlags, waitTimeout, 10*time.Millisecond)
	require.NoDirExists(t, filepath.Join(coordinator.dir, "c", "secure"))
}
