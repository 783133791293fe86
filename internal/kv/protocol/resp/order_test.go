package resp

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// recordingBackend records the names of the commands in each Submit.
type recordingBackend struct {
	*fakeBackend
	mu     sync.Mutex
	groups []string
}

func (b *recordingBackend) Submit(calls []*command.Call) {
	var names []string
	for _, c := range calls {
		names = append(names, strings.TrimPrefix(c.Spec.Name, "ringkv."))
	}
	b.mu.Lock()
	b.groups = append(b.groups, strings.Join(names, " "))
	b.mu.Unlock()
	b.fakeBackend.Submit(calls)
}

func TestReadsAndWritesOfAPipelineNeverRunConcurrently(t *testing.T) {
	for pipeline, want := range map[string][]string{
		"SET a 1|GET b":                 {"set among"},
		"GET b|SET a 1":                 {"get", "set"},
		"SET a 1|LRANGE l 0 -1|SET c 1": {"set amongany set"},
		"SET a 1|MGET b c|GET d|DEL a":  {"set", "mget get", "del"},
		"MULTI|INCR a|GET b|EXEC|SET c 1|MULTI|DEL a|EXEC|GET a": {"exec set execfree among"},
		"GET b|MULTI|INCR a|EXEC|MULTI|GET a|EXEC|SET c 1":       {"get", "exec", "execread", "set"},
		"GET b|MULTI|GET a|EXEC|MULTI|TTL a|EXEC|GET c":          {"get execread execread get"},
		"SET a 1|MULTI|INCR a|SELECT 1|EXEC|SET c 1":             {"set", "exec", "set"},
		"SET a 1|MULTI|SORT l BY * STORE m|EXEC|SET c 1":         {"set", "execnamesmore", "set"},
		"WATCH a|MULTI|INCR a|EXEC|MULTI|INCR a|EXEC|SET c 1":    {"watch", "exec", "exec set"},
		"DEL a" + strings.Repeat("|GET b", 18):                   {"del" + strings.Repeat(" among", maxLoggedReads), "get get"},
	} {
		b := &recordingBackend{fakeBackend: newFakeBackend()}
		_, address := startServer(t, b, Options{})
		c := dial(t, address)
		c.send("CLIENT REPLY OFF\r\n" + strings.ReplaceAll(pipeline, "|", "\r\n") + "\r\nCLIENT REPLY ON\r\nQUIT\r\n")
		c.expect("+OK\r\n+OK\r\n")
		b.mu.Lock()
		require.Equal(t, want, b.groups, pipeline)
		b.mu.Unlock()
	}
}

// reversingBackend executes the reads of each Submit in reverse order, and increments the key n after each.
type reversingBackend struct{ *fakeBackend }

func (b reversingBackend) Submit(calls []*command.Call) {
	for _, c := range slices.Backward(calls) {
		c.ReadAt = command.Position{Known: true, Revision: b.store.Revision()}
		b.run(c)
		b.run(command.NewCall(c.Spec.Table().Lookup([]byte("incr")), [][]byte{[]byte("incr"), []byte("n")}, 2))
	}
}

func TestAReadThatOvertookAnEarlierOneIsRepeated(t *testing.T) {
	_, address := startServer(t, reversingBackend{newFakeBackend()}, Options{})
	c := dial(t, address)
	c.send("GET n\r\nGET n\r\nGET n\r\n")
	c.expect("$1\r\n2\r\n$1\r\n4\r\n$1\r\n5\r\n")
}

func TestATransactionThatOvertookAnEarlierReadIsRepeated(t *testing.T) {
	_, address := startServer(t, reversingBackend{newFakeBackend()}, Options{})
	c := dial(t, address)
	c.send("GET n\r\nMULTI\r\nGET n\r\nEXEC\r\nGET n\r\n")
	c.expect("$1\r\n2\r\n+OK\r\n+QUEUED\r\n*1\r\n$1\r\n4\r\n$1\r\n5\r\n")
}
