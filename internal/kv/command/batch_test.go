package command_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/formats"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

func TestBatchRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		commands := rapid.SliceOf(rapid.SliceOfN(rapid.SliceOf(rapid.Byte()), 1, 5)).Draw(t, "commands")
		b := command.AppendBatchHeader(nil, 1, 1<<63, -5)
		for _, args := range commands {
			before := len(b)
			b = command.AppendCommand(b, args)
			require.LessOrEqual(t, len(b)-before, command.CommandSize(args))
		}
		batch, err := command.DecodeBatch(b)
		require.NoError(t, err)
		require.Equal(t, []any{uint64(1), uint64(1 << 63), int64(-5)}, []any{batch.Proposer, batch.Seq, batch.Now})
		var args [][]byte
		for _, want := range commands {
			var ok bool
			args, ok = batch.Next(args)
			require.True(t, ok)
			require.Len(t, args, len(want))
			for i := range want {
				require.Equal(t, string(want[i]), string(args[i]))
			}
		}
		_, ok := batch.Next(args)
		require.False(t, ok)
		for n := range b[:min(len(b), len(command.AppendBatchHeader(nil, 0, 0, 0)))] {
			_, err := command.DecodeBatch(b[:n])
			require.ErrorIs(t, err, command.ErrBadBatch)
		}
	})
}

func FuzzDecodeBatch(f *testing.F) {
	f.Add(command.AppendCommand(command.AppendBatchHeader(nil, 1, 2, 3), catalogtest.Args("SET k v")))
	f.Add(command.AppendCommand(command.AppendBatchHeader(nil, 1, 2, 3), [][]byte{nil}))
	f.Fuzz(func(t *testing.T, payload []byte) {
		batch, err := command.DecodeBatch(payload)
		if err != nil {
			require.True(t, errors.Is(err, command.ErrBadBatch) || errors.Is(err, command.ErrUnsupportedFormat), err)
			return
		}
		again := command.AppendBatchHeader(nil, batch.Proposer, batch.Seq, batch.Now)
		var args [][]byte
		for {
			var ok bool
			if args, ok = batch.Next(args); !ok {
				break
			}
			require.NotEmpty(t, args)
			again = command.AppendCommand(again, args)
		}
		// A varint can be written longer than needed, never shorter.
		require.LessOrEqual(t, len(again), len(payload))
	})
}

// TestBatchFormatCoversItsCommands also covers commands inside a transaction. It modifies the command table
// temporarily and must not run in parallel.
func TestBatchFormatCoversItsCommands(t *testing.T) {
	needed := func(spec *command.Spec, args [][]byte) int { return spec.NeededFormat(args) }
	require.Equal(t, 2, needed(operations.SetUsers(0, 1, nil)))
	newer := catalog.Commands.Lookup([]byte("append"))
	newer.Format = formats.Latest + 1
	defer func() { newer.Format = 0 }()
	tx := new(command.Transaction)
	tx.Add(catalog.Commands.Lookup([]byte("set")), catalogtest.Args("SET k v"), 2)
	require.Equal(t, 1, needed(tx.Command(nil)))
	tx.Add(newer, catalogtest.Args("APPEND k v"), 2)
	require.Equal(t, formats.Latest+1, needed(tx.Command(nil)))
}

func TestDecodeBatchRejectsNewerFormat(t *testing.T) {
	batch := command.AppendCommand(command.AppendBatchHeader(nil, 1, 2, 3), catalogtest.Args("SET k v"))
	for format := 1; format <= formats.Latest; format++ {
		command.SetFormat(batch, format)
		_, err := command.DecodeBatch(batch)
		require.NoError(t, err)
	}
	command.SetFormat(batch, formats.Latest+1)
	_, err := command.DecodeBatch(batch)
	require.ErrorIs(t, err, command.ErrUnsupportedFormat)
	command.SetFormat(batch, 0)
	_, err = command.DecodeBatch(batch)
	require.ErrorIs(t, err, command.ErrBadBatch)
}
