package command_test

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// readerOf returns the reader of a reply that must fit.
func readerOf(t *testing.T, c *command.Call, size int) func(io.Reader) ([]byte, error) {
	t.Helper()
	read, fits := c.ReplyReader(size)
	require.True(t, fits)
	return read
}

// chargedRead returns a GET that has reserved prepaid bytes of b, on behalf of a new client.
func chargedRead(b *budget.Budget, prepaid int64) *command.Call {
	account := &command.Account{Window: budget.Unlimited}
	account.Init(b, budget.Replies)
	account.Force(prepaid)
	account.Prepay()
	args := [][]byte{[]byte("GET"), []byte("s")}
	c := command.NewCall(catalog.Commands.Executable(args), args, 2)
	c.Charge(account, true)
	return c
}

func TestRepliesToReadsAreChargedBeforeTheyArrive(t *testing.T) {
	b := fullNodeBudget()
	reply := strings.Repeat("x", int(b.Capacity())*3/4)
	first, second := chargedRead(b, 0), chargedRead(b, 0)

	read := readerOf(t, first, len(reply))
	_, fits := second.ReplyReader(len(reply))
	require.False(t, fits, "while the first reply is arriving")

	got, err := read(strings.NewReader(reply))
	require.NoError(t, err)
	first.Receive(0, got)
	require.True(t, string(first.Out.Buf) == reply, "its own reservation does not keep the reply out")
	require.EqualValues(t, len(reply), b.Used())
	_, fits = second.ReplyReader(len(reply))
	require.False(t, fits, "while the first reply is held")

	_, err = readerOf(t, chargedRead(b, int64(len(reply))), len(reply))(strings.NewReader(reply[1:]))
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "a retry that has reserved the memory reads its reply")
	require.EqualValues(t, 2*len(reply), b.Used())
}

func TestAReplyThatIsDroppedAfterItArrivedCountsAsGarbage(t *testing.T) {
	b := fullNodeBudget()
	size := b.Capacity() * 3 / 4
	c := chargedRead(b, 0)
	c.Allowance().WillCopy()
	c.Receive(0, make([]byte, size))
	_, _, deferred := c.Deferred()
	require.True(t, deferred)
	require.Zero(t, b.Used())
	_, fits := chargedRead(b, 0).ReplyReader(int(size))
	require.False(t, fits)
}
