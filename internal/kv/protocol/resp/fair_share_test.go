package resp

import (
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// busyClient is a connection whose calls complete only when the test says so.
type busyClient struct {
	*manualDriver
	conn *conn
}

// sendPipeline opens a connection whose window has grown, and sends the requests.
func sendPipeline(t *testing.T, s *Server, requests string) busyClient {
	client, server := net.Pipe()
	t.Cleanup(func() { client.Close(); server.Close() })
	b := busyClient{&manualDriver{}, newConn(s, server)}
	b.conn.driver, b.conn.socket, b.conn.window, b.conn.inline = b.manualDriver, b.manualDriver, maxWindow, true
	require.Equal(t, len(requests), copy(b.conn.parser.readBuffer(), requests))
	require.Equal(t, needCalls, b.conn.onRead(len(requests)))
	return b
}

// answer completes the calls in flight, which starts the next group, and returns how many there were.
func (b busyClient) answer() int {
	calls := b.submitted
	b.submitted = nil
	for _, call := range calls {
		call.Complete([]byte("+OK\r\n"))
	}
	b.conn.proceed()
	return len(calls)
}

func TestPipelinesShareALimitedNumberOfCommandsInFlight(t *testing.T) {
	const clients, commands, arguments = 1000, 200, 3
	s, pipeline := New(Options{Backend: newFakeBackend()}), strings.Repeat("SET a 1\r\n", commands)
	var busy []busyClient
	for range clients {
		busy = append(busy, sendPipeline(t, s, pipeline))
	}
	require.Len(t, busy[0].submitted, commands, "an idle node takes the whole pipeline")

	inFlight := 0
	for _, b := range busy {
		b.answer()
		inFlight += len(b.submitted)
	}
	require.Less(t, inFlight*arguments, pipelinedArguments*5/4)
	require.Greater(t, inFlight*arguments, pipelinedArguments*3/4)

	for _, b := range busy {
		for b.answer() > 0 {
		}
		require.Equal(t, strings.Repeat("+OK\r\n", commands), b.sent)
	}
	require.Equal(t, pipelinedArguments, s.pipelines.arguments())
}

func TestClosedAndBlockedClientsHaveNoShare(t *testing.T) {
	s := New(Options{Backend: newFakeBackend()})
	sendPipeline(t, s, "BLPOP"+strings.Repeat(" queue", 2*minShare)+" 0\r\n")
	closed := sendPipeline(t, s, strings.Repeat("SET a 1\r\n", minShare))
	require.Equal(t, pipelinedArguments/2, s.pipelines.arguments())
	closed.conn.releaseBudget()
	require.Equal(t, pipelinedArguments, s.pipelines.arguments())
}
