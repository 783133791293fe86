package local

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/pki"
)

// TestEnableAndDisablePeerTLSOnline restarts the nodes one by one. The coordinator must require TLS automatically once
// all nodes support it, and clients must notice only the restarts.
func TestEnableAndDisablePeerTLSOnline(t *testing.T) {
	t.Parallel()
	c := newComposeCluster(t, 3)
	var plain [][]string
	for i, n := range c.nodes {
		plain = append(plain, n.args)
		c.cluster.nodes = append(c.cluster.nodes, node{RESP: fmt.Sprintf("127.0.0.1:%d", c.port+10*i)})
		n.start()
	}
	coordinate := c.coordinator.args
	c.coordinator.start()
	c.awaitCoordinator()
	_, end := c.withLoad()

	dir := t.TempDir()
	_, err := pki.Init(dir, "demo.shop", 365*24*time.Hour, time.Now())
	require.NoError(t, err)
	with := func(role pki.Role) []string {
		f := pki.FilesIn(dir, role)
		return []string{"--peer-cert-file", f.Cert, "--peer-key-file", f.Key, "--peer-ca-file", f.CA, "--peer-name", "demo.shop"}
	}
	restartNodes := func(flags ...string) {
		for i, n := range c.nodes {
			n.stop()
			n.args = slices.Concat(plain[i], flags)
			n.start()
			c.awaitReady()
		}
	}
	restartCoordinator := func(flags ...string) {
		c.coordinator.stop()
		c.coordinator.args = slices.Concat(coordinate, flags)
		c.coordinator.start()
		c.awaitCoordinator()
	}
	awaitPlain := func(status int) { // expected status for a client without a certificate
		for i := range c.nodes {
			require.Eventually(t, func() bool {
				resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/admin/status", c.port+10*i+1))
				if err != nil {
					return false
				}
				resp.Body.Close()
				return resp.StatusCode == status
			}, waitTimeout, 20*time.Millisecond)
		}
	}
	restartNodes(append(with(pki.RoleNode), "--require-peer-tls=false")...)
	restartCoordinator(with(pki.RoleOperator)...)
	awaitPlain(http.StatusBadRequest)
	c.mustKvctl("doctor")
	restartCoordinator(append(with(pki.RoleOperator), "--require-peer-tls=false")...)
	awaitPlain(http.StatusOK)
	restartNodes()
	restartCoordinator()

	stats := end()
	t.Logf("writes %+v\nreads %+v", stats.Total.Writes, stats.Total.Reads)
	for _, n := range append(c.nodes, c.coordinator) {
		n.stop()
	}
}
