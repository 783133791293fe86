package batch_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

func TestBatchRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		commands := rapid.SliceOf(rapid.SliceOfN(rapid.SliceOf(rapid.Byte()), 1, 5)).Draw(t, "commands")
		b := batch.AppendHeader(nil, 1, 1<<63, -5)
		for _, args := range commands {
			before := len(b)
			b = batch.AppendCommand(b, args)
			require.LessOrEqual(t, len(b)-before, batch.CommandSize(args))
		}
		if rapid.Bool().Draw(t, "compressed") {
			plain := len(b)
			batch.SetFormat(b, formats.CompressedBatches)
			b = batch.Compress(b)
			require.LessOrEqual(t, len(b), plain)
		}
		decoded, err := batch.Decode(b)
		require.NoError(t, err)
		require.Equal(t, []any{uint64(1), uint64(1 << 63), int64(-5)}, []any{decoded.Proposer, decoded.Seq, decoded.Now})
		var args [][]byte
		for _, want := range commands {
			var ok bool
			args, ok = decoded.Next(args)
			require.True(t, ok)
			require.Len(t, args, len(want))
			for i := range want {
				require.Equal(t, string(want[i]), string(args[i]))
			}
		}
		_, ok := decoded.Next(args)
		require.False(t, ok)
		for n := range b[:min(len(b), len(batch.AppendHeader(nil, 0, 0, 0)))] {
			_, err := batch.Decode(b[:n])
			require.ErrorIs(t, err, batch.ErrMalformed)
		}
	})
}

// compressedSteps holds the commands in stepsToCompress, and uses all of the dictionary.
const compressedSteps = "00d10115000720303132333435363738368500111604001f468f000d1c14056a6f623a310d063aa2000d230838001946ac00" +
	"0d1c3a390014636f6d6d6974193900000d2000100d0019c90d4020380000056a6f623a31"

var stepsToCompress = [][][]byte{
	catalogtest.Args("ringkv.names 012345678"),
	{[]byte("ringkv.lock"), []byte("12345678"), nil, []byte("\x00\x04\x01\x02\x0cringkv.check\x071234567\x05job:1"), []byte("job:1")},
	{[]byte("ringkv.finish"), []byte("12345678"), nil, []byte("\x00\x03\x01\x02\x0cringkv.clock\x071234567"), []byte("job:1")},
	{[]byte("ringkv.commit"), []byte("12345678"), nil, nil, []byte("job:1")},
	{[]byte("ringkv.trydecide"), []byte("12345678"), nil, nil, []byte("job:1")},
}

func compressedBatch(commands [][][]byte) []byte {
	b := batch.AppendHeader(nil, 1, 2, 3)
	for _, args := range commands {
		b = batch.AppendCommand(b, args)
	}
	batch.SetFormat(b, formats.CompressedBatches)
	return batch.Compress(b)
}

func TestCompressedBatchesKeepTheirMeaning(t *testing.T) {
	block, err := hex.DecodeString(compressedSteps)
	require.NoError(t, err)
	stored := append(compressedBatch(nil), block...)
	for _, payload := range [][]byte{stored, compressedBatch(stepsToCompress)} {
		require.Less(t, len(payload), 150, "the commands have more than 200 bytes")
		b, err := batch.Decode(payload)
		require.NoError(t, err)
		for _, want := range stepsToCompress {
			args, _ := b.Next(nil)
			require.Equal(t, fmt.Sprintf("%q", want), fmt.Sprintf("%q", args))
		}
	}
	_, err = batch.Decode(stored[:len(stored)-1])
	require.ErrorIs(t, err, batch.ErrMalformed)
	_, err = batch.Decode(append(compressedBatch(nil), 0, 0xff, 0xff, 0xff, 0xff, 0x07)) // claims to hold 2 GiB
	require.ErrorIs(t, err, batch.ErrMalformed)
	batch.SetFormat(stored, formats.CompressedBatches-1)
	_, err = batch.Decode(stored)
	require.ErrorIs(t, err, batch.ErrMalformed)
}

func FuzzDecodeBatch(f *testing.F) {
	f.Add(compressedBatch(stepsToCompress))
	f.Add(batch.AppendCommand(batch.AppendHeader(nil, 1, 2, 3), catalogtest.Args("SET k v")))
	f.Add(batch.AppendCommand(batch.AppendHeader(nil, 1, 2, 3), [][]byte{nil}))
	f.Fuzz(func(t *testing.T, payload []byte) {
		b, err := batch.Decode(payload)
		if err != nil {
			require.True(t, errors.Is(err, batch.ErrMalformed) || errors.Is(err, batch.ErrUnsupportedFormat), err)
			return
		}
		again := batch.AppendHeader(nil, b.Proposer, b.Seq, b.Now)
		var args [][]byte
		for {
			var ok bool
			if args, ok = b.Next(args); !ok {
				break
			}
			require.NotEmpty(t, args)
			again = batch.AppendCommand(again, args)
		}
		// A varint can be written longer than needed, never shorter.
		if header := len(compressedBatch(nil)); len(payload) == header || payload[header] != 0 { // not compressed
			require.LessOrEqual(t, len(again), len(payload))
		}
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
	payload := batch.AppendCommand(batch.AppendHeader(nil, 1, 2, 3), catalogtest.Args("SET k v"))
	for format := 1; format <= formats.Latest; format++ {
		batch.SetFormat(payload, format)
		_, err := batch.Decode(payload)
		require.NoError(t, err)
	}
	batch.SetFormat(payload, formats.Latest+1)
	_, err := batch.Decode(payload)
	require.ErrorIs(t, err, batch.ErrUnsupportedFormat)
	batch.SetFormat(payload, 0)
	_, err = batch.Decode(payload)
	require.ErrorIs(t, err, batch.ErrMalformed)
}
