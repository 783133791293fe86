package resp

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// testTLS returns a server configuration with a certificate for 127.0.0.1, and a client configuration that trusts it.
func testTLS(t *testing.T) (server, client *tls.Config) {
	s := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: roots}
}

func dialTLS(t *testing.T, address string, config *tls.Config) *client {
	conn, err := tls.Dial("tcp", address, config)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return &client{t: t, conn: conn, in: bufio.NewReader(conn)}
}

func TestTopologyAddressesDependOnListener(t *testing.T) {
	cluster := threeNodes()
	wider := *cluster.topology.Load()
	wider.Nodes = append([]topology.Endpoint(nil), wider.Nodes...)
	for i := range wider.Nodes {
		e := &wider.Nodes[i]
		e.At[command.ListenerInternalTLS] = topology.Address{Host: e.At[command.ListenerInternal].Host, Port: 6390}
		e.At[command.ListenerExternal] = topology.Address{Host: fmt.Sprintf("kv-%d.example.com", i), Port: 443}
	}
	cluster.topology.Store(&wider)
	secure, clientTLS := testTLS(t)
	s, _ := startServer(t, newFakeBackend(), Options{Cluster: cluster})
	inside := dial(t, serveCluster(t, s, command.ListenerInternal, nil))
	insideTLS := dialTLS(t, serveCluster(t, s, command.ListenerInternalTLS, secure), clientTLS)
	outside := dial(t, serveCluster(t, s, command.ListenerExternal, nil))
	outsideTLS := dialTLS(t, serveCluster(t, s, command.ListenerExternal, secure), clientTLS)

	for _, x := range []struct {
		*client
		host, port, ports string
	}{
		{inside, "kv-1.kv", "6380", "$4\r\nport\r\n:6380\r\n$8\r\ntls-port\r\n:6390\r\n"},
		{insideTLS, "kv-1.kv", "6390", "$4\r\nport\r\n:6380\r\n$8\r\ntls-port\r\n:6390\r\n"},
		{outside, "kv-1.example.com", "443", "$4\r\nport\r\n:443\r\n"},
		{outsideTLS, "kv-1.example.com", "443", "$8\r\ntls-port\r\n:443\r\n"},
		{inside, "kv-1.kv", "6380", ""}, // replies are cached per view
	} {
		ask := func(line string) string {
			x.send(line + "\r\n")
			reply, err := readReply(x.in, false)
			require.NoError(t, err)
			return reply
		}
		require.Contains(t, ask("CLUSTER SLOTS"), bulkOf(x.host)+":"+x.port+"\r\n"+bulkOf(secondID))
		require.Contains(t, ask("CLUSTER NODES"), secondID+" "+x.host+":"+x.port+"@7000 ")
		require.Contains(t, ask("CLUSTER SHARDS"), bulkOf(secondID)+"$8\r\nendpoint\r\n"+bulkOf(x.host))
		require.Contains(t, ask("CLUSTER SHARDS"), x.ports+"$18\r\nreplication-offset\r\n")
		require.Equal(t, "+OK\r\n", ask("MULTI"))
		require.Equal(t, "-MOVED 100 "+x.host+":"+x.port+"\r\n", ask("GET "+keyOfSlot(100)))
		require.Equal(t, "+OK\r\n", ask("DISCARD"))
	}
}

func TestGoRedisWithTLS(t *testing.T) {
	secure, clientTLS := testTLS(t)
	s, _ := startServer(t, newFakeBackend(), Options{})
	c := redis.NewClient(&redis.Options{Addr: serveExtraListener(t, s, secure, s.Serve), TLSConfig: clientTLS})
	defer c.Close()
	value := make([]byte, 3<<20)
	require.NoError(t, c.Set(t.Context(), "k", value, 0).Err())
	got, err := c.Get(t.Context(), "k").Bytes()
	require.NoError(t, err)
	require.Equal(t, value, got)

	// A plaintext client is disconnected, and the server keeps running.
	plain := dial(t, c.Options().Addr)
	plain.send("PING\r\n")
	_, err = plain.in.ReadString('\n')
	require.Error(t, err)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	require.NoError(t, c.Ping(t.Context()).Err())
}
