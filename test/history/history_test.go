package history

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const checkTimeout = time.Minute

// newOp returns a single-command operation with the given call and return times.
func newOp(call, ret int64, reply string, command ...string) *Operation {
	return &Operation{Commands: [][]string{command}, Reply: reply, Call: call, Return: ret}
}

func unknown(o *Operation) *Operation {
	o.Outcome, o.Reply = Unknown, ""
	return o
}

func appliedBy(by int64, o *Operation) *Operation {
	o.AppliedBy = by
	return unknown(o)
}

func refused(o *Operation) *Operation {
	o.Outcome, o.Reply = Refused, "-ERR\r\n"
	return o
}

func TestCheckDetectsNonLinearizableHistories(t *testing.T) {
	for name, c := range map[string]struct {
		want       Verdict
		operations []*Operation
	}{
		"a read of the last write": {Linearizable, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 4, "$1\r\n1\r\n", "GET", "a"),
		}},
		"a lost write": {Illegal, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 4, "$-1\r\n", "GET", "a"),
		}},
		"a stale read": {Illegal, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 4, "+OK\r\n", "SET", "a", "2"), newOp(5, 6, "$1\r\n1\r\n", "GET", "a"),
		}},
		"a read concurrent with a write": {Linearizable, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 9, "+OK\r\n", "SET", "a", "2"), newOp(5, 6, "$1\r\n1\r\n", "GET", "a"),
		}},
		"an unknown write that is applied late": {Linearizable, []*Operation{
			unknown(newOp(1, 2, "", "SET", "a", "1")), newOp(3, 4, "+OK\r\n", "SET", "a", "2"), newOp(5, 6, "$1\r\n1\r\n", "GET", "a"),
		}},
		"an unknown write that is applied twice": {Illegal, []*Operation{
			unknown(newOp(1, 2, "", "INCRBY", "a", "5")), newOp(3, 4, "$2\r\n10\r\n", "GET", "a"),
		}},
		"an applied unknown write that is not visible": {Illegal, []*Operation{
			appliedBy(2, newOp(1, 0, "", "SET", "a", "1")), newOp(3, 4, "$-1\r\n", "GET", "a"),
		}},
		"a rejected write that was applied": {Illegal, []*Operation{
			refused(newOp(1, 2, "", "SET", "a", "1")), newOp(3, 4, "$1\r\n1\r\n", "GET", "a"),
		}},
		"a successful compare-and-set": {Linearizable, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 4, "+OK\r\n", "SET", "a", "2", "IFEQ", "1"),
			newOp(5, 6, "$-1\r\n", "SET", "a", "3", "IFEQ", "1"),
		}},
		"a compare-and-set with two winners": {Illegal, []*Operation{
			newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 9, "+OK\r\n", "SET", "a", "2", "IFEQ", "1"),
			newOp(3, 9, "+OK\r\n", "SET", "a", "3", "IFEQ", "1"),
		}},
	} {
		require.Equal(t, c.want, Check(c.operations, checkTimeout), name)
	}
}

func TestTransactionsMustBeAtomic(t *testing.T) {
	transfer := &Operation{Commands: [][]string{{"INCRBY", "a", "5"}, {"INCRBY", "b", "-5"}}, Reply: ":5\r\n:-5\r\n", Call: 1, Return: 9}
	require.Equal(t, Linearizable, Check([]*Operation{transfer, newOp(3, 4, "*2\r\n$1\r\n5\r\n$2\r\n-5\r\n", "MGET", "a", "b")}, checkTimeout))
	require.Equal(t, Linearizable, Check([]*Operation{transfer, newOp(3, 4, "*2\r\n$-1\r\n$-1\r\n", "MGET", "a", "b")}, checkTimeout))
	require.Equal(t, Illegal, Check([]*Operation{transfer, newOp(3, 4, "*2\r\n$1\r\n5\r\n$-1\r\n", "MGET", "a", "b")}, checkTimeout))
}

func TestGuardIsEvaluatedAtWriteTime(t *testing.T) {
	guarded := func(reply string) *Operation {
		return &Operation{Commands: [][]string{{"SET", "a", "3"}}, GuardKey: "a", Guard: "1", Reply: reply, Call: 5, Return: 6}
	}
	first := newOp(1, 2, "+OK\r\n", "SET", "a", "1")
	require.Equal(t, Linearizable, Check([]*Operation{first, guarded("+OK\r\n")}, checkTimeout))
	require.Equal(t, Illegal, Check([]*Operation{first, guarded(NotMet)}, checkTimeout))
	between := newOp(3, 4, "+OK\r\n", "SET", "a", "2")
	require.Equal(t, Illegal, Check([]*Operation{first, between, guarded("+OK\r\n")}, checkTimeout), "a lost update")
	require.Equal(t, Linearizable, Check([]*Operation{first, between, guarded(NotMet)}, checkTimeout))
}

// TestOneSpuriousAbortOnAbsentKeyIsAllowed checks that Check tolerates one spurious EXEC abort, but not two.
func TestOneSpuriousAbortOnAbsentKeyIsAllowed(t *testing.T) {
	refused := func(at int64) *Operation {
		return &Operation{Commands: [][]string{{"SET", "a", "1"}}, GuardKey: "a", Reply: NotMet, Call: at, Return: at + 1}
	}
	require.Equal(t, Linearizable, Check([]*Operation{refused(1), newOp(3, 4, "+OK\r\n", "SET", "a", "2"), refused(5)}, checkTimeout))
	require.Equal(t, Illegal, Check([]*Operation{refused(1), refused(3)}, checkTimeout))
	require.Equal(t, Illegal, Check([]*Operation{refused(1), newOp(3, 4, "$1\r\n1\r\n", "GET", "a")}, checkTimeout), "the write applied")
}

func TestExplainEndsWithIllegalOperation(t *testing.T) {
	history := []*Operation{
		newOp(1, 2, "+OK\r\n", "SET", "a", "1"), newOp(3, 4, "$-1\r\n", "GET", "a"), newOp(5, 6, "$1\r\n1\r\n", "GET", "a"),
	}
	require.Regexp(t, `GET a -> ok "\$-1.*\n$`, Explain(history, checkTimeout))
}

func TestElementIsPoppedOnlyOnce(t *testing.T) {
	first, second := newOp(1, 2, ":1\r\n", "RPUSH", "q", "a"), newOp(3, 4, ":2\r\n", "RPUSH", "q", "b")
	read := func(reply string) *Operation { return newOp(9, 10, reply, "LRANGE", "q", "0", "-1") }
	for _, c := range []struct {
		want       Verdict
		operations []*Operation
	}{
		{Linearizable, []*Operation{newOp(5, 8, "$1\r\na\r\n", "LPOP", "q"), newOp(5, 8, "$1\r\nb\r\n", "LPOP", "q"), read("*0\r\n")}},
		{Illegal, []*Operation{newOp(5, 8, "$1\r\na\r\n", "LPOP", "q"), newOp(5, 8, "$1\r\na\r\n", "LPOP", "q")}},
		{Illegal, []*Operation{newOp(5, 8, "$1\r\na\r\n", "RPOP", "q")}},
		{Linearizable, []*Operation{unknown(newOp(5, 8, "", "LPOP", "q")), read("*1\r\n$1\r\nb\r\n")}},
		{Illegal, []*Operation{unknown(newOp(5, 8, "", "LPOP", "q")), read("*0\r\n")}},
	} {
		require.Equal(t, c.want, Check(append(c.operations, first, second), checkTimeout), "%v", c.operations)
	}
}

func TestExecuteCollectionCommands(t *testing.T) {
	s := State("")
	for _, c := range []struct{ command, reply string }{
		{"SADD s b", ":1\r\n"}, {"SADD s a", ":1\r\n"}, {"SADD s b", ":0\r\n"}, {"SCARD s", ":2\r\n"}, {"SISMEMBER s a", ":1\r\n"},
		{"SREM s a", ":1\r\n"}, {"SREM s a", ":0\r\n"}, {"SISMEMBER s a", ":0\r\n"}, {"HINCRBY h f 5", ":5\r\n"}, {"HINCRBY h g 1", ":1\r\n"},
		{"HINCRBY h f -2", ":3\r\n"}, {"HGET h f", "$1\r\n3\r\n"}, {"HGET h none", "$-1\r\n"}, {"LPUSH l x", ":1\r\n"}, {"LPUSH l y", ":2\r\n"},
		{"RPOP l", "$1\r\nx\r\n"}, {"RPOP l", "$1\r\ny\r\n"}, {"RPOP l", "$-1\r\n"},
	} {
		var reply string
		reply, s = Execute(s, strings.Fields(c.command))
		require.Equal(t, c.reply, reply, c.command)
	}
	require.Equal(t, State("h.f=3\nh.g=1\ns=b\n"), s)
}

func TestStateKeepsKeysSorted(t *testing.T) {
	s := State("").Set("b", "2").Set("a", "1").Set("c", "3").Set("b", "4").Set("c", "")
	require.Equal(t, State("a=1\nb=4\n"), s)
	require.Equal(t, "4", s.Get("b"))
	require.Empty(t, s.Get("c"))
	reply, s := Execute(s, []string{"DEL", "a"})
	require.Equal(t, ":1\r\n", reply)
	reply, s = Execute(s, []string{"DECRBY", "a", "7"})
	require.Equal(t, ":-7\r\n", reply)
	_, s = Execute(s, []string{"RESTORE", "b=4\n"})
	reply, s = Execute(s, []string{"APPEND", "b", "x"})
	require.Equal(t, ":2\r\n", reply)
	require.Equal(t, State("b=4x\n"), s)
}

func TestValueDecodesBulkReply(t *testing.T) {
	for _, value := range []string{"", "1", "two words"} {
		require.Equal(t, value, Value(Bulk(value)))
	}
	require.Empty(t, Value(":1\r\n"))
}
