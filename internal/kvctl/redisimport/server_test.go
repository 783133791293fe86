package redisimport

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// server is a fake single-node cluster with one store. If fail is set, it is called before each command to choose a
// fault.
type server struct {
	listener net.Listener
	mu       sync.Mutex
	c        *command.Context
	fail     func() fault
	// beforeExec, if set, is called with the commands of each transaction after they have arrived.
	beforeExec atomic.Pointer[func(transaction [][][]byte)]
}

type fault int

const (
	noFault       fault = iota
	clusterDown         // not executed, as during an election
	unknownResult       // executed, but the reply says that the outcome is unknown
	hangUp              // executed, then the connection is closed
)

func newContext() *command.Context {
	return &command.Context{Store: store.New(1), Now: time.Now().UnixMilli(), Partitions: 1}
}

func serve(t *testing.T, fail func() fault) *server {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &server{listener: listener, c: newContext(), fail: fail}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { s.serveConn(conn) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return s
}

func (s *server) options() respcluster.Options {
	return respcluster.Options{Addresses: []string{s.listener.Addr().String()}, Timeout: 10 * time.Second}
}

func (s *server) destination() *Destination {
	return &Destination{Options: s.options(), Nodes: s.options().Addresses}
}

// do executes a space-separated command.
func (s *server) do(line string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return do(s.c, line)
}

func (s *server) serveConn(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	var words respclient.Reply
	var transaction [][][]byte    // since MULTI
	var watched map[string]string // the value of each key
	for words.Read(in) == nil {
		args := make([][]byte, len(words.Elements))
		for i := range args {
			args[i] = words.Elements[i].Text
		}
		reply, more := []byte("+OK\r\n"), true
		switch name := commandName(args); {
		case name == "PING":
		case name == "WATCH":
			watched = map[string]string{string(args[1]): s.do("DUMP " + string(args[1]))}
		case name == "EXEC":
			if f := s.beforeExec.Load(); f != nil {
				(*f)(transaction[1:])
			}
			reply, more = s.handle(args, transaction[1:], watched)
			transaction, watched = nil, nil
		case name == "MULTI" || transaction != nil:
			transaction = append(transaction, cloned(args))
		default:
			reply, more = s.handle(args, nil, nil)
		}
		if _, err := conn.Write(reply); err != nil || !more {
			return
		}
	}
}

func (s *server) handle(args [][]byte, transaction [][][]byte, watched map[string]string) (reply []byte, more bool) {
	if string(args[0]) == "CLUSTER" {
		host, port, _ := net.SplitHostPort(s.listener.Addr().String())
		return fmt.Appendf(nil, "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$%d\r\n%s\r\n:%s\r\n", len(host), host, port), true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	what := noFault
	if s.fail != nil {
		what = s.fail()
	}
	if what == clusterDown {
		return []byte("-CLUSTERDOWN no leader\r\n"), true
	}
	for key, value := range watched {
		if do(s.c, "DUMP "+key) != value {
			return []byte("*-1\r\n"), true
		}
	}
	out := fmt.Appendf(nil, "*%d\r\n", len(transaction))
	for _, queued := range transaction {
		out = append(out, execute(s.c, queued)...)
	}
	if transaction == nil {
		out = execute(s.c, args)
	}
	switch what {
	case unknownResult:
		return []byte("-UNKNOWNRESULT perhaps\r\n"), true
	case hangUp:
		return nil, false
	}
	return out, true
}

func execute(c *command.Context, args [][]byte) []byte {
	if commandName(args) == "FUNCTION" {
		reply, _ := (&scratchDB{command.Context{Store: c.Store}}).function(args)
		return reply
	}
	call := command.NewCall(nil, args, 2)
	if call.Spec = catalog.Commands.Resolve(args, &call.Out); call.Spec != nil {
		call.Run(c)
	}
	return bytes.Clone(call.Out.Buf)
}

// do executes a space-separated command.
func do(c *command.Context, line string) string {
	return strings.TrimRight(strings.ReplaceAll(string(execute(c, makeArgs(toAny(strings.Fields(line))...))), "\r\n", " "), " ")
}

func toAny(all []string) (out []any) {
	for _, s := range all {
		out = append(out, s)
	}
	return out
}

// content returns a canonical description of each key in a store, independent of the order of sets and hashes.
func content(t *testing.T, c *command.Context) map[string]string {
	t.Helper()
	var state, file bytes.Buffer
	snapshot := c.Store.Snapshot()
	defer snapshot.Release()
	_, err := snapshot.WriteTo(&state)
	require.NoError(t, err)
	w := rdb.NewWriter(&file)
	require.NoError(t, store.EachRecord(&state, w.Add))
	require.NoError(t, w.Close())
	f, err := rdb.NewFile(&file)
	require.NoError(t, err)
	all, now := map[string]string{}, time.Now().UnixMilli()
	require.NoError(t, eachEntry(f, func(e *rdb.Entry) error {
		if e.ExpireAt != 0 && e.ExpireAt <= now {
			return nil // expired
		}
		elements := map[string]int{}
		require.True(t, rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) {
			place := 0
			if e.Kind == store.List {
				place = len(elements)
			}
			elements[fmt.Sprintf("%s=%s %g @%d #%d", x.Name, x.Value, x.Score, x.ExpireAt, place)]++
		}))
		all[Describe(e)] += fmt.Sprint(e.Kind, e.ExpireAt, elements)
		return nil
	}))
	return all
}

// randomFaults returns a function that injects a random fault into about 1% of commands.
func randomFaults(seed uint64) func() fault {
	random := rand.New(rand.NewPCG(seed, 0))
	return func() fault {
		if random.IntN(100) > 0 {
			return noFault
		}
		return fault(1 + random.IntN(3))
	}
}
