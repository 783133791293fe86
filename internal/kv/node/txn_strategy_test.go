package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestCallsCombineTheValuesOfPartitions(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	s.do("RPUSH", "a", "x", "y")
	s.do("PEXPIREAT", "a", "99999999999999")
	s.do("XADD", "d", "1-1", "f", "v")
	for _, test := range []struct {
		args  []string
		reply string
	}{
		{strings.Fields("SORT a ALPHA DESC STORE b"), ":2"},
		{strings.Fields("RENAME a c"), "+OK"},
		{scriptArgs("ringkv.run", "return {redis.call('LINDEX', 'b', 0), redis.call('PEXPIRETIME', 'c')}"), "*2 $1 y :99999999999999"},
		// A split can separate the keys of the poll of a blocked XREAD.
		{strings.Fields("ringkv.stream.tail 0 10 a 0-0 d 0-0"), "*1 *2 $1 d *1 *2 $3 1-1 *2 $1 f $1 v"},
	} {
		require.Equal(t, test.reply, flattenReply(s.do(test.args...)), "%q", test.args)
	}
}

// The primary commits, but the coordinator never hears from it again. Only recovery can finish the other participant.
func TestLocksOutlastACommitWhoseOutcomeStaysUnknown(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 4, 1)[0]
	unreachable := intercepting(func(req *replica.Request) bool {
		switch req.Call.Spec.Step {
		case command.StepDecide, command.StepCommit:
			go func() { // a plan sends its steps from the shard that would execute this one
				s.submitTo(req.Partition, command.NewCall(req.Call.Spec, req.Call.Args, 2))
				req.Call.Fail(command.UnknownResult + " lost")
			}()
		case command.StepResolve:
			req.Call.Fail(command.ClusterDown + " no leader")
		default:
			return false
		}
		return true
	})
	plan := s.coordinate(unreachable, "MSET", "a", "1", "b", "1")
	group := s.coordinate(unreachable, scriptArgs("ringkv.run", "redis.call('INCR', KEYS[1]) redis.call('INCR', KEYS[2])", "c", "d")...)
	require.Regexp(t, "^-"+command.UnknownResult, fixture.Reply(t, plan))
	require.Regexp(t, "^-"+command.UnknownResult, fixture.Reply(t, group))
	require.Equal(t, "*4 $1 1 $1 1 $1 1 $1 1", flattenReply(s.do("MGET", "a", "b", "c", "d")))
}
