package hostile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

// TestGarbageOnEveryPort sends each protocol's opening bytes, followed by random data, to every port.
func TestGarbageOnEveryPort(t *testing.T) {
	needNode(t)
	rng := seeds.Rand(t)
	before := residentMemory(t)
	withHealthyClient(t, func() {
		for name, address := range ports() {
			for _, begin := range []string{
				"", "*3\r\n$3\r\nSET\r\n", "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
				"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
				"POST /admin/map HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n",
				"POST /kv.v1.KV/Put HTTP/1.1\r\nHost: x\r\nContent-Type: application/proto\r\nContent-Length: 100000\r\n\r\n",
				"GET /peer/stream HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: ringkv-peer\r\nRingkv-Protocol: 1\r\n\r\n",
				"POST /peer/snapshot HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n",
			} {
				conn := dial(t, address)
				b := make([]byte, 100_000)
				for i := range b {
					b[i] = byte(rng.Uint32())
				}
				_, err := conn.Write(append([]byte(begin), b...))
				if err == nil {
					err = conn.(*net.TCPConn).CloseWrite()
				}
				// The node may close the connection as soon as it sees invalid input.
				require.True(t, err == nil || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.ENOTCONN),
					"%s: %v", name, err)
				_, err = io.Copy(io.Discard, conn)
				require.True(t, err == nil || errors.Is(err, syscall.ECONNRESET), "%s: the connection is not closed: %v", name, err)
				require.NoError(t, conn.Close())
			}
		}
	})
	requireMemoryBelow(t, before, 256<<20)
}

// TestHugeLengths announces huge payloads on many connections at once and never sends them.
func TestHugeLengths(t *testing.T) {
	needNode(t)
	before := residentMemory(t)
	withHealthyClient(t, func() {
		for _, c := range []struct{ address, text string }{
			{target.RESP, "*2147483647\r\n"}, {target.RESP, "*1048576\r\n$1\r\nx\r\n"}, {target.RESP, "*2\r\n$3\r\nGET\r\n$67108864\r\nx"},
			{target.RESP, "*9223372036854775807\r\n$"}, {target.RESP, "*1\r\n$99999999999999999999\r\n"},
			{target.Cluster, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$67108864\r\n"},
			{target.HTTP, "POST /kv.v1.KV/Put HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 1099511627776\r\n\r\n{"},
			{target.HTTP, "PUT /v1/keys/k HTTP/1.1\r\nHost: x\r\nContent-Length: 1099511627776\r\n\r\nvalue"},
			{
				target.HTTP,
				"POST /kv.v1.KV/Scan HTTP/1.1\r\nHost: x\r\nContent-Type: application/grpc\r\nContent-Length: 5\r\n\r\n\x00\xff\xff\xff\xff",
			},
			{target.Peer, "POST /admin/map HTTP/1.1\r\nHost: x\r\nContent-Length: 1099511627776\r\n\r\n{"},
			{target.Peer, "POST /peer/snapshot HTTP/1.1\r\nHost: x\r\nContent-Length: 1099511627776\r\n\r\n\xff\xff\xff\xff"},
		} {
			for range 50 {
				_, err := io.WriteString(dial(t, c.address), c.text)
				require.NoError(t, err)
			}
		}
		requireMemoryBelow(t, before, 256<<20)
	})
}

// TestPartialRequestsAndSlowWriters leaves requests unfinished on every port and sends others one byte at a time.
func TestPartialRequestsAndSlowWriters(t *testing.T) {
	needNode(t)
	before := residentMemory(t)
	request := "*3\r\n$3\r\nSET\r\n$4\r\nslow\r\n$5\r\nvalue\r\n"
	withHealthyClient(t, func() {
		for _, address := range ports() {
			for i := range 100 {
				_, err := io.WriteString(dial(t, address), request[:1+i%(len(request)-1)])
				require.NoError(t, err)
				_, err = io.WriteString(dial(t, address), "POST /x HTTP/1.1\r\nHost: x\r\nContent-Le")
				require.NoError(t, err)
			}
		}
		slow := make([]net.Conn, 50)
		for i := range slow {
			slow[i] = dial(t, target.RESP)
		}
		for i := range request {
			for _, conn := range slow {
				_, err := conn.Write([]byte{request[i]})
				require.NoError(t, err)
			}
		}
		for _, conn := range slow {
			reply := make([]byte, len("+OK\r\n"))
			_, err := io.ReadFull(conn, reply)
			require.NoError(t, err)
			require.Equal(t, "+OK\r\n", string(reply), "slow clients are still served")
		}
	})
	requireMemoryBelow(t, before, 256<<20)
}

// TestSlowReaders requests 8 GB of replies and never reads them.
func TestSlowReaders(t *testing.T) {
	needNode(t)
	setter := dial(t, target.RESP)
	value := bytes.Repeat([]byte("v"), 1<<20)
	_, err := fmt.Fprintf(setter, "*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$%d\r\n%s\r\n", len(value), value)
	require.NoError(t, err)
	_, err = io.ReadFull(setter, make([]byte, len("+OK\r\n")))
	require.NoError(t, err)
	before := residentMemory(t)
	withHealthyClient(t, func() {
		for range 10 {
			_, err := io.WriteString(dial(t, target.RESP), strings.Repeat("*2\r\n$3\r\nGET\r\n$5\r\nlarge\r\n", 400))
			require.NoError(t, err)
			_, err = io.WriteString(dial(t, target.HTTP), strings.Repeat("GET /v1/keys/large HTTP/1.1\r\nHost: x\r\n\r\n", 400))
			require.NoError(t, err)
		}
		// Serve another client for a while, to give memory time to grow.
		for range 2000 {
			_, err := io.WriteString(setter, "*2\r\n$3\r\nGET\r\n$4\r\nnone\r\n")
			require.NoError(t, err)
			_, err = io.ReadFull(setter, make([]byte, len("$-1\r\n")))
			require.NoError(t, err)
		}
		requireMemoryBelow(t, before, 1<<30)
	})
}

// TestTenThousandIdleConnections checks that idle connections use little memory and do not block other clients.
func TestTenThousandIdleConnections(t *testing.T) {
	needNode(t)
	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if limit.Cur < connections+1000 {
		t.Skipf("the open file limit is %d: raise it (ulimit -Hn) to %d", limit.Cur, connections+1000)
	}
	before := residentMemory(t)
	idle := make([]net.Conn, 0, connections)
	defer func() {
		for _, conn := range idle {
			conn.Close()
		}
	}()
	withHealthyClient(t, func() {
		for len(idle) < connections {
			conn, err := net.DialTimeout("tcp", target.RESP, waitTimeout)
			require.NoError(t, err, "connection %d", len(idle))
			idle = append(idle, conn)
		}
	})
	// The idle connections must still work.
	for i, conn := range idle {
		require.NoError(t, conn.SetDeadline(time.Now().Add(waitTimeout)))
		if i%10 == 0 {
			_, err := io.WriteString(conn, "PING\r\n")
			require.NoError(t, err)
			_, err = io.ReadFull(conn, make([]byte, len("+PONG\r\n")))
			require.NoError(t, err, "connection %d", i)
		}
	}
	requireMemoryBelow(t, before, 512<<20)
}
