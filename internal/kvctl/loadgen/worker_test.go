package loadgen

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// serve returns the options for one worker of a server that passes its only connection to handle.
func serve(t *testing.T, handle func(net.Conn)) Options {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var server sync.WaitGroup
	server.Go(func() {
		conn, err := listener.Accept()
		listener.Close()
		if err == nil {
			handle(conn)
			_, _ = io.Copy(io.Discard, conn) // until the client hangs up
			conn.Close()
		}
	})
	t.Cleanup(server.Wait)
	t.Cleanup(func() { listener.Close() })
	return Options{Addresses: NewAddresses(listener.Addr().String()), Workers: 1, Pipeline: 2, DialTimeout: time.Minute, Timeout: time.Minute}
}

// send makes one attempt at commands of the given kinds.
func send(ctx context.Context, o Options, kinds ...Kind) (batch []*Command) {
	for _, kind := range kinds {
		batch = append(batch, &Command{Kind: kind, Key: []byte("k")})
	}
	Run(o, func(w *Worker) { w.Send(ctx, batch) })
	return batch
}

// lateContext is past its deadline before it is done, as any context is for a moment.
type lateContext struct{ context.Context }

func (lateContext) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

func TestDialAtTheEndOfARunFailsOnlyOnceThatIsOver(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	batch := send(lateContext{ctx}, serve(t, func(net.Conn) {}), Write)
	require.Equal(t, Unsent, batch[0].Outcome)
	require.Error(t, ctx.Err())
}

func TestOutcomeSaysWhetherACommandMayHaveBeenExecuted(t *testing.T) {
	for _, test := range []struct {
		kind    Kind
		replies string
		want    [2]Outcome
	}{
		{Write, "+OK\r\n-TRYAGAIN later\r\n", [2]Outcome{Succeeded, Refused}},
		{Write, "-UNKNOWNRESULT\r\n-ERR max number of clients reached\r\n", [2]Outcome{Unknown, Refused}},
		{Write, "-ERR internal error\r\n+OK\r\n", [2]Outcome{Unknown, Succeeded}},
		{Read, "$1\r\nv\r\n$-1\r\n", [2]Outcome{Succeeded, Succeeded}},
		// No reply is trusted after one that does not fit.
		{Write, "+QUEUED\r\n+OK\r\n", [2]Outcome{Unknown, Unknown}},
		{Write, "$2\r\nOK\r\n+OK\r\n", [2]Outcome{Unknown, Unknown}},
		{Read, "+OK\r\n$-1\r\n", [2]Outcome{Unknown, Unknown}},
		{Read, "$-1\r\n*-1\r\n", [2]Outcome{Succeeded, Unknown}},
		{Delete, ":0\r\n+OK\r\n", [2]Outcome{Succeeded, Unknown}},
	} {
		o := serve(t, func(conn net.Conn) { _, _ = io.WriteString(conn, test.replies) })
		o.Checked = true
		batch := send(t.Context(), o, test.kind, test.kind)
		require.Equal(t, test.want, [2]Outcome{batch[0].Outcome, batch[1].Outcome}, "%q", test.replies)
	}
}

func TestNothingIsSentWithoutALogin(t *testing.T) {
	for reply, want := range map[string]string{"-WRONGPASS no\r\n": "WRONGPASS", "": "log in as default"} {
		o := serve(t, func(conn net.Conn) { _, _ = io.WriteString(conn, reply) })
		o.Login.Password = "secret"
		if reply == "" {
			o.Timeout = 10 * time.Millisecond
		}
		write := send(t.Context(), o, Write)[0]
		require.Equal(t, Unsent, write.Outcome)
		require.ErrorContains(t, write.Err, want)
	}
}

func TestOnlyACheckedAttemptOutlastsTheRun(t *testing.T) {
	for checked, want := range map[bool]Outcome{false: Unknown, true: Succeeded} {
		ctx, cancel := context.WithCancel(t.Context())
		o := serve(t, func(conn net.Conn) {
			_, _ = conn.Read(make([]byte, 1))
			cancel()
			if checked {
				time.Sleep(50 * time.Millisecond) // gives the client time to hang up wrongly
				_, _ = io.WriteString(conn, "+OK\r\n")
			}
		})
		o.Checked, o.Timeout = checked, time.Hour
		require.Equal(t, want, send(ctx, o, Write)[0].Outcome)
	}
}

func TestSuccessfulCommandsDoNotAllocate(t *testing.T) {
	o := serve(t, func(conn net.Conn) {
		in := bufio.NewReader(conn)
		replies := []byte("$1\r\nv\r\n+OK\r\n")
		for {
			if _, err := in.ReadSlice('!'); err != nil {
				return
			}
			_, _ = conn.Write(replies)
		}
	})
	o.Checked, o.TTL = true, time.Hour
	ctx, value := t.Context(), []byte("!")
	tally := NewTally()
	var allocations float64
	Run(o, func(w *Worker) {
		allocations = testing.AllocsPerRun(200, func() {
			batch := w.Next(ctx)
			for i, c := range batch {
				c.Key = AppendKey(c.Key[:0], "k", 8, i)
			}
			batch[1].Kind, batch[1].Value = Write, value
			w.Retry(ctx, batch, (*Command).Failed, func(pending []*Command) { w.Send(ctx, pending) })
			tally.Record(batch)
		})
	})
	require.Zero(t, allocations)
	require.EqualValues(t, 201, tally.Reads.Succeeded())
	require.EqualValues(t, 201, tally.Writes.Succeeded())
}
