package httpapi_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// The test is not parallel, because it measures the heap.
func TestStalledListingsHoldNoMoreThanTheBudgetCounts(t *testing.T) {
	s := startCluster(t, 1, 1, 1)[0]
	for i := range 4 { // more than fit in a page, and six times as large in JSON
		_, err := s.kv.Put(t.Context(), put(fmt.Sprint("k", i), strings.Repeat("\x01", 500_000)))
		require.NoError(t, err)
	}
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // the second one empties the pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	server, b := serveWithBudget(t, s)
	before := heap()
	for range 7 {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = conn.Write([]byte("GET /v1/keys?values=true HTTP/1.1\r\nHost: kv\r\n\r\n"))
		require.NoError(t, err)
		_, err = io.CopyN(io.Discard, conn, 6_500_000) // into the third value, which is fetched separately
		require.NoError(t, err)
	}
	require.Less(t, heap()-before, b.Used())
}

// stallOn sends a request, reads its response until it contains marker, and returns the bytes that are then charged for replies.
func stallOn(t *testing.T, s *testNode, request, marker string) int64 {
	server, b := serveWithBudget(t, s)
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	require.NoError(t, conn.(*net.TCPConn).SetReadBuffer(4<<10))
	_, err = conn.Write([]byte(request))
	require.NoError(t, err)
	for read, buf := "", make([]byte, 256); !strings.Contains(read, marker); {
		n, err := conn.Read(buf)
		require.NoError(t, err)
		read += string(buf[:n])
	}
	return b.UsedFor(budget.Replies)
}

func TestPageOfAJSONDumpIsChargedForItsEncoding(t *testing.T) {
	t.Parallel()
	const size = 600_000
	s := startCluster(t, 1, 1, 1)[0]
	_, err := s.kv.Put(t.Context(), put("k", strings.Repeat("v", size)))
	require.NoError(t, err)
	request := "POST /kv.v1.KV/Dump HTTP/1.1\r\nHost: kv\r\nContent-Type: application/connect+json\r\nContent-Length: 7\r\n\r\n" +
		"\x00\x00\x00\x00\x02{}"
	require.Greater(t, stallOn(t, s, request, "items"), int64(size+2*size*4/3), "the page, and its base64 in a growing buffer")
}

func TestPageStaysChargedWhileAStreamInItIsListed(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	for i := range 400 {
		s.Do("XADD", "stream", fmt.Sprint(i+1), "field", strings.Repeat("v", 1000))
	}
	charged := stallOn(t, s, "GET /v1/keys?values=true HTTP/1.1\r\nHost: kv\r\n\r\n", "elements")
	require.Greater(t, charged, int64(3*400_000), "the line counts twice, and the page at least once")
}

func TestLongValuesInAListing(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	want := map[string]string{"text": strings.Repeat("€<\"\n😀", 20_000), "binary": strings.Repeat("\xff\x00", 50_000), "empty": ""}
	for key, value := range want {
		_, err := s.kv.Put(t.Context(), put(key, value))
		require.NoError(t, err)
	}
	server, _ := serveWithBudget(t, s)
	response, err := server.Client().Get(server.URL + "/v1/keys?values=true")
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	got := map[string]string{}
	for text := range bytes.Lines(body) {
		var line httpapi.ListLine
		require.NoError(t, json.Unmarshal(text, &line))
		require.Equal(t, *line.Key == "binary", line.Value == nil)
		if got[*line.Key] = string(line.ValueBase64); line.Value != nil {
			got[*line.Key] = *line.Value
		}
	}
	require.Equal(t, want, got)
}
