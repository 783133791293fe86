package resp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

func TestSyncSendsCompleteRDBFile(t *testing.T) {
	file := bytes.Repeat([]byte("0123456789abcdef"), 200_000)
	var fail error
	ended := make(chan struct{}, 10)
	_, address := startServer(t, newFakeBackend(), Options{WriteRDB: func(ctx context.Context, w io.Writer, _ RDBFilter) error {
		defer func() { ended <- struct{}{} }()
		if fail != nil {
			return fail
		}
		for rest := file; len(rest) > 0; rest = rest[min(len(rest), 99_999):] {
			if _, err := w.Write(rest[:min(len(rest), 99_999)]); err != nil {
				return err
			}
		}
		return nil
	}})
	const request = "PING\r\nREPLCONF capa eof\r\nREPLCONF rdb-only 1\r\nSYNC\r\n"
	for range 2 {
		c := dial(t, address)
		c.send(request)
		all, err := io.ReadAll(c.in)
		require.NoError(t, err)
		answer, ok := strings.CutPrefix(string(all), "+PONG\r\n+OK\r\n+OK\r\n$EOF:")
		require.True(t, ok, "%.100q", all)
		mark, got, _ := strings.Cut(answer, "\r\n")
		got, ok = strings.CutSuffix(got, mark)
		require.True(t, ok)
		require.True(t, string(file) == got)
		<-ended
	}

	gone := dial(t, address) // disconnects partway through
	gone.send(request)
	_, err := io.ReadFull(gone.in, make([]byte, 1000))
	require.NoError(t, err)
	gone.conn.Close()
	<-ended

	fail = errors.New("no leader")
	const busy = "-ERR this node is already sending an RDB file to another client"
	var c *client
	answer := busy
	for start := time.Now(); strings.HasPrefix(answer, busy); time.Sleep(time.Millisecond) {
		require.Less(t, time.Since(start), 10*time.Second, "the server should detect that the previous client disconnected")
		c = dial(t, address)
		c.send(request)
		for range 4 {
			answer, err = c.in.ReadString('\n')
			require.NoError(t, err)
		}
	}
	require.Equal(t, "-ERR failed to create the RDB file: no leader\r\n", answer)
	_, err = c.in.ReadByte()
	require.ErrorIs(t, err, io.EOF)

	replica := dial(t, address)
	replica.send("REPLCONF listening-port 6379\r\nREPLCONF capa eof capa psync2\r\nSYNC\r\nPING\r\n")
	for _, want := range []string{"-ERR replication to Redis", "+OK", "-ERR replication to Redis", "+PONG"} {
		line, err := replica.in.ReadString('\n')
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(line, want), line)
	}
}

func TestClusterBackupHasTheSlotsThatTheClientWasShown(t *testing.T) {
	cluster, filters := threeNodes(), make(chan RDBFilter, 1)
	s, _ := startServer(t, newFakeBackend(), Options{Cluster: cluster, WriteRDB: func(_ context.Context, _ io.Writer, f RDBFilter) error {
		filters <- f
		return nil
	}})
	address, withoutSlots := serveCluster(t, s, command.ListenerInternal, nil), cluster.Topology()
	withHalf := *withoutSlots
	withHalf.Ranges = []topology.SlotRange{{First: 0, Last: 3300, Leader: 2}, {First: 3301, Last: 16383, Leader: 0}} // b is in slot 3300
	for request, want := range map[string][]bool{
		"SYNC":                      {false, true},
		"REPLCONF capa eof\r\nSYNC": {true, true},
		"REPLCONF capa eof rdb-filter-only functions\r\nSYNC": {false, false},
	} {
		cluster.topology.Store(&withHalf)
		c := dial(t, address)
		c.send("CLUSTER NODES\r\n")
		_, err := readReply(c.in, false)
		require.NoError(t, err)
		cluster.topology.Store(withoutSlots)
		c.send(request + "\r\n")
		_, err = io.ReadAll(c.in)
		require.NoError(t, err, request)
		f := <-filters
		require.Equal(t, want, []bool{f.Has([]byte("a")), f.Has([]byte("b"))}, request)
	}
}
