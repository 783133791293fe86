package respclient

import (
	"bufio"
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// dialFakeServer connects to a server that sends response after reading one command.
func dialFakeServer(t *testing.T, response string) *Conn {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		in := bufio.NewReader(conn)
		var command Reply // a command is an array of bulk strings
		if command.read(in, 0) == nil {
			_, _ = io.WriteString(conn, response)
			_, _ = io.Copy(io.Discard, conn) // until the client disconnects
		}
	}()
	c, err := Dial(t.Context(), listener.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func TestParsesAllRESP2Replies(t *testing.T) {
	for response, want := range map[string]string{
		"+OK\r\n":                             "OK\n",
		":-12\r\n":                            "(integer) -12\n",
		"$5\r\na\r\nb\x00\r\n":                "\"a\\r\\nb\\x00\"\n",
		"$0\r\n\r\n":                          "\"\"\n",
		"$-1\r\n":                             "(nil)\n",
		"*-1\r\n":                             "(nil)\n",
		"*0\r\n":                              "(empty array)\n",
		"*2\r\n*2\r\n:1\r\n+x\r\n$1\r\ny\r\n": "1) 1) (integer) 1\n   2) x\n2) \"y\"\n",
	} {
		reply, err := dialFakeServer(t, response).Do(t.Context(), "GET", "k")
		require.NoError(t, err, "%q", response)
		var b strings.Builder
		reply.Format(&b)
		require.Equal(t, want, b.String(), "%q", response)
	}
}

func TestErrorReplyIsServerError(t *testing.T) {
	_, err := dialFakeServer(t, "-CLUSTERDOWN no leader\r\n").Do(t.Context(), "GET", "k")
	var server ServerError
	require.ErrorAs(t, err, &server)
	require.Equal(t, "CLUSTERDOWN", server.Prefix())
	require.EqualError(t, err, "CLUSTERDOWN no leader")
}

func TestMalformedReplyIsProtocolError(t *testing.T) {
	for _, response := range []string{
		"HTTP/1.1 400 Bad Request\r\n", "$x\r\n", "$-2\r\n", "$3\r\nabcde", "*9999999999\r\n", "\r\n", "+OK\n", strings.Repeat("*1\r\n", 1000),
	} {
		_, err := dialFakeServer(t, response).Do(t.Context(), "GET", "k")
		require.ErrorIs(t, err, ErrProtocol, "%q", response)
		require.Equal(t, strings.HasPrefix(response, "HTTP"), strings.Contains(err.Error(), "this is an HTTP port"), err)
	}
}

func TestReadsLongBulkString(t *testing.T) {
	value := strings.Repeat("0123456789", 500_000)
	reply, err := dialFakeServer(t, "$5000000\r\n"+value+"\r\n").Do(t.Context(), "GET", "k")
	require.NoError(t, err)
	require.True(t, value == string(reply.Text))
}

func TestDoHonorsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := dialFakeServer(t, "").Do(ctx, "GET", "k")
	require.ErrorIs(t, err, context.DeadlineExceeded)
}
