package local

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kv "github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// securedPorts lists the response of each port of a secured node. The columns are: no credentials, a wrong password, a
// read-only user, the correct password, and the certificates of another cluster, a node, a viewer and the operator. PUT
// and SET are writes. The body posted to /admin is invalid, so an authorized caller gets 400. A "-" is skipped, because
// certificates apply only to the peer port.
const securedPorts = `
+0 redis            NOAUTH WRONGPASS NOPERM OK   -   -   -   -
+4 redis            NOAUTH WRONGPASS NOPERM OK   -   -   -   -
+5 rediss           NOAUTH WRONGPASS NOPERM OK   -   -   -   -
+6 rediss           NOAUTH WRONGPASS NOPERM OK   -   -   -   -
+7 rediss           NOAUTH WRONGPASS NOPERM OK   -   -   -   -
+3 PUT  /v1/keys/apple 401    401       403    200  -   -   -   -
+8 PUTS /v1/keys/apple 401    401       403    200  -   -   -   -
+3 GET  /writable   200    200       200    200  -   -   -   -
+8 GETS /writable   200    200       200    200  -   -   -   -
+1 GET /peer/stream 400    400       400    400  403 101 403 403
+1 GET /admin/status 400   400       400    400  403 403 200 200
+1 GET /admin/users 400    400       400    400  403 403 403 200
+1 POST /admin/map  400    400       400    400  403 403 403 400
+2 GET /healthz     200    200       200    200  -   -   -   -
+2 GET /readyz      200    200       200    200  -   -   -   -
+2 GET /metrics     401    401       403    200  -   -   -   -
+2 GET /debug/pprof/heap 401 401     403    200  -   -   -   -`

// openPorts is the corresponding table for a node without users or certificates.
const openPorts = `
+0 redis            OK  OK
+4 redis            OK  OK
+5 rediss           OK  OK
+6 rediss           OK  OK
+7 rediss           OK  OK
+3 PUT /v1/keys/apple  200 200
+8 PUTS /v1/keys/apple 200 200
+1 GET /peer/stream 101 101
+1 GET /admin/status 200 200
+1 GET /admin/users 200 200
+1 POST /admin/map  400 400
+2 GET /healthz     200 200
+2 GET /readyz      200 200
+2 GET /metrics     200 200
+2 GET /debug/pprof/heap 200 200`

// caller is a client with a password, a certificate, or neither.
type caller struct {
	user, password string
	identity       *pki.Identity
}

func TestSecuredNodePortsRequireAuthentication(t *testing.T) {
	t.Parallel()
	port, flags := allPortFlags(t)
	c := startAt(t, port, append(flags, "--secure", "--node-flag=--metrics-login")...)
	secure := filepath.Join(c.dir, "secure")
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(secure, name))
		require.NoError(t, err)
		return b
	}
	with := func(role pki.Role) caller {
		i, err := pki.FilesIn(secure, role).Read()
		require.NoError(t, err)
		return caller{identity: i}
	}
	authority, err := pki.ReadAuthority(read("ca.crt"), read("ca.key"))
	require.NoError(t, err)
	cert, key, err := authority.Issue(pki.RoleNode, pki.Name{Cluster: "another", Namespace: "local"}, time.Hour, time.Now())
	require.NoError(t, err)
	outsider, err := pki.ReadIdentity(cert, key, read("ca.crt"))
	require.NoError(t, err)

	c.mustKvctl("redis", "ACL", "SETUSER", "reader", "on", ">reader-password", "~*", "+@read", "+@connection")
	c.requirePorts(securedPorts, caller{}, caller{user: "default", password: "wrong"}, caller{user: "reader", password: "reader-password"},
		caller{user: "default", password: strings.TrimSpace(string(read("password")))},
		caller{identity: outsider}, with(pki.RoleNode), with(pki.RoleViewer), with(pki.RoleOperator))
	c.stop()
}

func TestOpenNodePortsAcceptAllClients(t *testing.T) {
	t.Parallel()
	port, flags := allPortFlags(t)
	c := startAt(t, port, flags...)
	c.requirePorts(openPorts, caller{}, caller{user: "default", password: "whatever"})
	c.stop()
}

// allPortFlags returns flags that make a single node listen on every supported port, numbered consecutively from first.
func allPortFlags(t *testing.T) (first int, flags []string) {
	first, err := localcluster.FreePort(1)
	require.NoError(t, err)
	dir := t.TempDir()
	_, err = pki.Init(dir, "", 365*24*time.Hour, time.Now())
	require.NoError(t, err)
	flags = []string{"--nodes=1", "--node-flag=--pprof", "--node-flag=--announce-outside=127.0.0.1",
		"--node-flag=--tls-cert-file=" + filepath.Join(dir, "node.crt"), "--node-flag=--tls-key-file=" + filepath.Join(dir, "node.key")}
	for i, name := range []string{"outside", "resp-tls", "cluster-tls", "https"} {
		flags = append(flags, fmt.Sprintf("--node-flag=--%s-port=%d", name, first+5+i))
	}
	return first, flags
}

// requirePorts checks the node's responses against table, which has one column per caller. It also checks that the
// process listens on exactly the table's ports.
func (c *cluster) requirePorts(table string, callers ...caller) {
	c.t.Helper()
	node := c.awaitReady().Nodes[0]
	handshake := http.Header{}
	for name, value := range map[string]string{
		"Connection": "Upgrade", "Upgrade": "ringkv-peer", "Ringkv-Protocol": "1", "Ringkv-Cluster": c.status().ClusterID,
		"Ringkv-From": string(kv.NewNodeID()), "Ringkv-To": string(node.ID), "Ringkv-Session": "0123456789abcdef", "Ringkv-Attempt": "1",
	} {
		handshake.Set(name, value)
	}
	var ports []int
	for _, line := range strings.Split(strings.TrimSpace(table), "\n") {
		words := strings.Fields(line)
		offset, err := strconv.Atoi(words[0])
		require.NoError(c.t, err)
		want := words[len(words)-len(callers):]
		got := slices.Clone(want)
		for i, who := range callers {
			if want[i] != "-" {
				got[i] = who.probe(c.t, words[1:len(words)-len(callers)], net.JoinHostPort("127.0.0.1", strconv.Itoa(c.port+offset)), handshake)
			}
		}
		require.Equal(c.t, want, got, line)
		ports = append(ports, c.port+offset)
	}
	if runtime.GOOS == "linux" {
		slices.Sort(ports)
		require.Equal(c.t, slices.Compact(ports), listeningPorts(c.t, node.PID), "the process listens on exactly the documented ports")
	}
}

// probe sends a row's request, such as redis or GET /metrics, and returns the status code or the first word of the
// reply.
func (c caller) probe(t *testing.T, what []string, address string, handshake http.Header) string {
	anyServer := &tls.Config{InsecureSkipVerify: true} // the server's identity is not under test
	if len(what) == 1 {
		return c.redis(t, address, what[0] == "rediss", anyServer)
	}
	method, tlsPort := strings.CutSuffix(what[0], "S")
	scheme := "http"
	if tlsPort || c.identity != nil {
		scheme = "https"
	}
	if c.identity != nil {
		anyServer = pki.ClientConfig(c.identity, pki.Name{Cluster: "ringkv", Namespace: "local"})
	}
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: anyServer, DisableKeepAlives: true}, Timeout: waitTimeout}
	r, err := http.NewRequestWithContext(t.Context(), method, scheme+"://"+address+what[1], strings.NewReader("1"))
	require.NoError(t, err)
	if strings.HasPrefix(what[1], "/peer/") {
		r.Header = handshake.Clone()
	}
	if c.password != "" {
		r.SetBasicAuth(c.user, c.password)
	}
	resp, err := client.Do(r)
	require.NoError(t, err)
	resp.Body.Close()
	return strconv.Itoa(resp.StatusCode)
}

// redis authenticates, if the caller has a password, and writes a key. It returns "OK" or the error code.
func (c caller) redis(t *testing.T, address string, secure bool, config *tls.Config) string {
	conn, err := net.DialTimeout("tcp", address, waitTimeout)
	require.NoError(t, err)
	defer conn.Close()
	if secure {
		conn = tls.Client(conn, config)
	}
	require.NoError(t, conn.SetDeadline(time.Now().Add(waitTimeout)))
	commands := []string{"SET apple 1"}
	if c.password != "" {
		commands = []string{"AUTH " + c.user + " " + c.password, "SET apple 1"}
	}
	answers := bufio.NewReader(conn)
	for _, command := range commands {
		_, err := io.WriteString(conn, command+"\r\n")
		require.NoError(t, err)
		answer, err := answers.ReadString('\n')
		require.NoError(t, err)
		if answer[0] == '-' {
			return strings.Fields(answer[1:])[0]
		}
	}
	return "OK"
}

// listeningPorts returns the sorted TCP ports on which a process listens.
func listeningPorts(t *testing.T, pid int) (ports []int) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	require.NoError(t, err)
	own := map[string]bool{}
	for _, f := range files {
		target, _ := os.Readlink(f) // it may just have been closed
		own[target] = true
	}
	for _, table := range []string{"tcp", "tcp6"} {
		content, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", pid, table))
		require.NoError(t, err)
		for _, line := range strings.Split(string(content), "\n")[1:] {
			const address, state, inode, listen = 1, 3, 9, "0A"
			if f := strings.Fields(line); len(f) > inode && f[state] == listen && own["socket:["+f[inode]+"]"] {
				_, port, _ := strings.Cut(f[address], ":")
				n, err := strconv.ParseInt(port, 16, 32)
				require.NoError(t, err)
				ports = append(ports, int(n))
			}
		}
	}
	slices.Sort(ports)
	return ports
}
