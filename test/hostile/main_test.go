// Package hostile treats a real kvnode as no client should: garbage, huge lengths,
// halves of requests, clients that read or write slowly or not at all, and very many
// of them. The node must go on serving others, in bounded memory.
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
)

// budget is the longest that any single wait may take.
const budget = time.Minute

// connections is how many a test opens at most.
const connections = 10_000

// victim is the node, as a cluster of its own; nil with -short.
var victim *localcluster.Node

// secure are its ports with TLS.
var secure localcluster.Addresses

func TestMain(m *testing.M) {
	localtest.Main(m, func(dir string) (localcluster.Options, error) {
		flags, err := withTLS(dir)
		return localcluster.Options{
			Nodes: 1, Partitions: 4, NoRestart: true,
			NodeFlags: append(flags, "--max-connections="+strconv.Itoa(connections+1000)),
		}, err
	}, func(c *localcluster.Cluster) { victim = &c.Status(context.Background()).Nodes[0] })
}

// withTLS returns the flags that open the ports with TLS, where a second node would have its own.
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
	secure = localcluster.AddressesOf(base, 1)
	flags := []string{"--tls-cert-file=" + files.Cert, "--tls-key-file=" + files.Key}
	for flag, address := range map[string]string{"--resp-tls-port=": secure.RESP, "--cluster-tls-port=": secure.Cluster, "--https-port=": secure.HTTP} {
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		flags = append(flags, flag+port)
	}
	return flags, nil
}

// needNode skips with -short.
func needNode(t *testing.T) {
	if victim == nil {
		t.Skip("needs a kvnode process; -short")
	}
}

// whileOthersAreServed runs fn while a well-behaved client sets and gets, and fails
// the test if that client gets no answer, a wrong one, or none at all meanwhile.
func whileOthersAreServed(t *testing.T, fn func()) {
	t.Helper()
	stop, served := make(chan struct{}), make(chan error, 1)
	operations := 0
	go func() {
		served <- func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 2*budget)
			defer cancel()
			c, err := respclient.Dial(ctx, victim.RESP)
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
	require.NoError(t, <-served, "the client that behaves")
	require.Positive(t, operations, "the client that behaves was served")
}

// memory returns the bytes of memory that the node holds.
func memory(t *testing.T) uint64 {
	resp, err := http.Get("http://" + victim.Metrics + "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), "process_resident_memory_bytes "); ok {
			n, err := strconv.ParseFloat(value, 64)
			require.NoError(t, err)
			return uint64(n)
		}
	}
	require.Fail(t, "the node does not say how much memory it holds")
	return 0
}

// requireMemoryBelow fails if the node holds much more than before.
func requireMemoryBelow(t *testing.T, before, more uint64) {
	t.Helper()
	now := memory(t)
	t.Logf("%d MiB of memory, %d MiB before", now>>20, before>>20)
	require.Less(t, now, before+more)
}

// dial opens a connection that the test closes in the end.
func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.DialTimeout("tcp", address, budget)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(2*budget)))
	return conn
}

// ports are all that the node listens on.
func ports() map[string]string {
	return map[string]string{
		"RESP": victim.RESP, "cluster": victim.Cluster, "peer": victim.Peer, "HTTP": victim.HTTP, "metrics": victim.Metrics,
		"RESP with TLS": secure.RESP, "cluster with TLS": secure.Cluster, "HTTPS": secure.HTTP,
	}
}
