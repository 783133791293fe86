package operations

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// table holds only the commands of this package.
var table = command.NewTable(Commands)

const testNow = 1_700_000_000_000

func newContext() *command.Context {
	return &command.Context{Store: store.New(1), Now: testNow, Partitions: 1}
}

// drawOp draws an operation whose condition names a version up to newest.
func drawOp(t *rapid.T, newest uint64) Op {
	o := Op{
		Kind: OpKind(rapid.IntRange(int(OpGet), int(OpIncrement)).Draw(t, "kind")),
		Key:  []byte(rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "key")), Value: []byte{},
	}
	if o.Kind != OpGet && newest > 0 && rapid.Bool().Draw(t, "conditional") {
		o.HasVersion, o.IfVersion = true, rapid.Uint64Range(1, newest).Draw(t, "version")
	}
	switch o.Kind {
	case OpPut:
		o.Value = []byte(rapid.SampledFrom([]string{"", "1", "x", "9223372036854775807"}).Draw(t, "value"))
		o.IfAbsent = !o.HasVersion && rapid.Bool().Draw(t, "absent")
		o.KeepTTL = rapid.Bool().Draw(t, "keep")
		if !o.KeepTTL {
			o.TTL = rapid.Int64Range(0, 3).Draw(t, "ttl")
		}
	case OpIncrement:
		o.Delta = rapid.SampledFrom([]int64{1, -1, 1 << 62}).Draw(t, "delta")
	}
	o.Previous = o.Kind != OpGet && rapid.Bool().Draw(t, "previous")
	return o
}

func TestOpRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := drawOp(t, 8)
		_, args := WriteArgs([]Op{o}, false, nil)
		got, ok := decodeOp(args[2], args[3], args[4])
		require.True(t, ok)
		require.Equal(t, o, got)
	})
}

// TestAtomicWriteIsAllOrNothing checks that an atomic write is equivalent to running its operations in order if
// none fails, and has no effect otherwise.
func TestAtomicWriteIsAllOrNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		run := func(c *command.Context, ops []Op, atomic bool) []OpResult {
			spec, args := WriteArgs(ops, atomic, nil)
			var r command.Reply
			spec.Run(c, args, &r)
			results, err := DecodeResults(r.Buf)
			require.NoError(t, err, "%q", r.Buf)
			require.Len(t, results, len(ops))
			return results
		}
		whole := newContext()
		each := newContext()
		for range rapid.IntRange(0, 6).Draw(t, "history") {
			o := drawOp(t, whole.Store.Revision())
			run(whole, []Op{o}, false)
			run(each, []Op{o}, false)
		}
		// Conditions can only name versions that already exist.
		ops, newest := make([]Op, rapid.IntRange(1, 5).Draw(t, "operations")), whole.Store.Revision()
		for i := range ops {
			ops[i] = drawOp(t, newest)
		}
		whole.Now, each.Now = testNow+2, testNow+2
		before := whole.Store.Hash()
		got, want := run(whole, ops, true), []OpResult(nil)
		failed := -1
		for i, o := range ops {
			want = append(want, run(each, []Op{o}, false)...)
			if failed < 0 && want[i].Status != OpDone {
				failed = i
			}
		}
		if failed < 0 {
			require.Equal(t, want, got)
			require.Equal(t, each.Store.Hash(), whole.Store.Hash())
			return
		}
		require.Equal(t, before, whole.Store.Hash())
		for i := range got {
			if i == failed {
				require.Equal(t, want[i].Status, got[i].Status)
			} else {
				require.Equal(t, OpSkipped, got[i].Status)
			}
		}
	})
}

func FuzzDecodeResults(f *testing.F) {
	var r command.Reply
	r.Array(1)
	(&OpResult{Found: true, Version: 3, Value: []byte("v"), ItemVersion: 3}).append(&r)
	f.Add(r.Buf)
	r = command.Reply{}
	r.Array(3)
	for _, o := range []OpResult{
		{Status: OpConditionNotMet, Version: 7}, {Status: OpSkipped}, {Found: true, Value: []byte("v"), ExpireAt: 9},
	} {
		o.append(&r)
	}
	f.Add(r.Buf)
	r = command.Reply{}
	r.Array(4) // a scan reply: the cursor and one key with its value
	r.BulkString("17")
	r.BulkString("key")
	(&OpResult{Found: true, Version: 3, Value: []byte("v"), ItemVersion: 3}).append(&r)
	r.BulkString("1")
	f.Add(r.Buf)
	f.Add([]byte("*1\r\n$99999999999\r\n"))
	f.Fuzz(func(t *testing.T, reply []byte) {
		results, err := DecodeResults(reply)
		if err == nil {
			again := command.Reply{}
			again.Array(len(results))
			for i := range results {
				results[i].append(&again)
			}
			back, err := DecodeResults(again.Buf)
			require.NoError(t, err)
			require.Equal(t, results, back)
		}
		_, _, _ = DecodeScan(reply)
	})
}
