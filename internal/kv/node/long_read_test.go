package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Submit may be called from an event loop that serves many clients, so it must return before a long read runs.
func TestLongReadDoesNotBlockSubmit(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	const members = 2000
	add := []string{"ZADD", "z"}
	for i := range members {
		add = append(add, "1", fmt.Sprint("m", i))
	}
	require.Equal(t, fmt.Sprintf(":%d\r\n", members), s.do(add...))
	calls := map[string]*command.Call{}
	for _, line := range []string{"ZRANGE z 0 -1", "ZRANDMEMBER z 2000"} {
		calls[line] = s.newCall(strings.Fields(line)...)
	}
	transaction := new(command.Transaction)
	for _, line := range []string{"ZCARD z", "ZRANGE z 0 -1"} {
		c := s.newCall(strings.Fields(line)...)
		transaction.Add(c.Spec, c.Args, 2)
	}
	spec, args := transaction.Command(nil)
	calls["EXEC"] = command.NewCall(spec, args, 2)
	for line, c := range calls {
		resumed, ended := make(chan struct{}), make(chan struct{})
		c.OnComplete = func(*command.Call) {
			select {
			case <-resumed:
			case <-time.After(testTimeout):
				t.Errorf("%s blocked Submit", line)
			}
			close(ended)
		}
		s.node.Submit([]*command.Call{c})
		close(resumed)
		<-ended
		require.Equal(t, members, strings.Count(string(c.Out.Buf), "\r\nm"), line)
		if line == "EXEC" {
			require.Regexp(t, `^\*2\r\n:2000\r\n\*2000\r\n`, string(c.Out.Buf), "the reply has no output from the first attempt")
		}
	}
}
