// Package hostile tests a real kvnode against misbehaving clients: garbage, huge lengths, partial requests, slow or
// stalled readers and writers, and very many connections. The node must keep serving other clients in bounded memory.
package hostile

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/certificate/certtest"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster/localtest"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/measure"
)

// waitTimeout limits any single wait.
const waitTimeout = time.Minute

// connections is the maximum number of connections that a test opens.
const connections = 10_000

// target is the node under test, a single-node cluster. It is nil with -short.
var target *localcluster.Node

// tlsAddrs are the target's TLS addresses.
var tlsAddrs localcluster.Addresses

func TestMain(m *testing.M) {
	localtest.Main(m, func(dir string) (localcluster.Options, error) {
		flags, err := withTLS(dir)
		return localcluster.Options{
			Nodes: 1, Partitions: 4, NoRestart: true,
			NodeFlags: append(flags, "--max-connections="+strconv.Itoa(connections+1000)),
		}, err
	}, func(c *localcluster.Cluster) { target = &c.Status(context.Background()).Nodes[0] })
}

// withTLS returns the flags that enable TLS, on the ports that a second node would use.
func withTLS(dir string) ([]string, error) {
	authority, err := certtest.NewAuthority()
	if err != nil {
		return nil, err
	}
	files, err := authority.Write(dir, "node", "127.0.0.1")
	if err != nil {
		return nil, err
	}
	base, err := localcluster.FreePort(2)
	if err != nil {
		return nil, err
	}
	tlsAddrs = localcluster.AddressesOf(base, 1)
	flags := []string{"--tls-cert-file=" + files.Cert, "--tls-key-file=" + files.Key}
	for flag, address := range map[string]string{
		"--resp-tls-port=": tlsAddrs.RESP, "--cluster-tls-port=": tlsAddrs.Cluster, "--https-port=": tlsAddrs.HTTP,
	} {
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		flags = append(flags, flag+port)
	}
	return flags, nil
}

// needNode skips the test with -short.
func needNode(t *testing.T) {
	if target == nil {
		t.Skip("starts a kvnode process; skipped with -short")
	}
}

// withHealthyClient runs fn while a well-behaved client sets and gets a key. It fails the test if that client sees an
// error or a wrong value, or completes no operation.
func withHealthyClient(t *testing.T, fn func()) {
	t.Helper()
	stop, served := make(chan struct{}), make(chan error, 1)
	operations := 0
	go func() {
		served <- func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 2*waitTimeout)
			defer cancel()
			c, err := respclient.Dial(ctx, target.RESP)
			if err != nil {
				return err
			}
			defer c.Close()
			for ; ; operations++ {
				select {
				case <-stop:
					return nil
				default:
				}
				want := strconv.Itoa(operations)
				if _, err := c.Do(ctx, "SET", "bystander", want); err != nil {
					return err
				}
				got, err := c.Do(ctx, "GET", "bystander")
				if err != nil {
					return err
				}
				if string(got.Text) != want {
					return fmt.Errorf("set %s, got %q", want, got.Text)
				}
			}
		}()
	}()
	fn()
	close(stop)
	require.NoError(t, <-served, "the well-behaved client")
	require.Positive(t, operations, "the well-behaved client was served")
}

// residentMemory returns the node's resident memory in bytes.
func residentMemory(t *testing.T) uint64 {
	resp, err := http.Get("http://" + target.Metrics + "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), "process_resident_memory_bytes "); ok {
			n, err := strconv.ParseFloat(value, 64)
			require.NoError(t, err)
			return uint64(n)
		}
	}
	require.Fail(t, "the node does not report its memory usage")
	return 0
}

// requireMemoryBelow fails unless the node's resident memory is below before+more, if measurements are enabled.
func requireMemoryBelow(t *testing.T, before, more uint64) {
	t.Helper()
	now := residentMemory(t)
	t.Logf("%d MiB of memory, %d MiB before", now>>20, before>>20)
	if measure.Enabled() {
		require.Less(t, now, before+more)
	}
}

// dial opens a connection that is closed when the test ends.
func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", address, waitTimeout)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(2*waitTimeout)))
	return conn
}

// ports returns every address that the node listens on, by name.
func ports() map[string]string {
	return map[string]string{
		"RESP": target.RESP, "cluster": target.Cluster, "peer": target.Peer, "HTTP": target.HTTP, "metrics": target.Metrics,
		"RESP with TLS": tlsAddrs.RESP, "cluster with TLS": tlsAddrs.Cluster, "HTTPS": tlsAddrs.HTTP,
	}
}
