package operations

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// runOnce executes a write of ops with an idempotency key and returns the reply.
func runOnce(t require.TestingT, c *command.Context, key string, ops []Op, atomic bool) string {
	spec, args := WriteArgs(ops, atomic, NewIdempotency(key, ops, atomic))
	require.NotNil(t, spec)
	var r command.Reply
	require.NoError(t, table.Apply(c, args, &r))
	return string(r.Buf)
}

// TestIdempotentWriteExecutesOnce checks that the first attempt behaves like a write without a key, and
// that a retry returns the same reply and changes nothing. That includes failed writes and stores restored from a
// snapshot.
func TestIdempotentWriteExecutesOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newContext()
		plain := newContext()
		type sent struct {
			ops    []Op
			atomic bool
			reply  string
		}
		var all []sent
		for n := range rapid.IntRange(1, 30).Draw(t, "writes") {
			if len(all) > 0 && rapid.Bool().Draw(t, "again") {
				k := rapid.IntRange(0, len(all)-1).Draw(t, "which")
				before := c.Store.Hash()
				require.Equal(t, all[k].reply, runOnce(t, c, fmt.Sprint("key-", k), all[k].ops, all[k].atomic))
				require.Equal(t, before, c.Store.Hash(), "a retry changes nothing")
				if rapid.Bool().Draw(t, "restored") {
					p := c.Store.Snapshot()
					var b bytes.Buffer
					_, err := p.WriteTo(&b)
					require.NoError(t, err)
					p.Release()
					c.Store = store.New(2)
					require.NoError(t, c.Store.Restore(&b))
					require.Equal(t, before, c.Store.Hash())
				}
			}
			s := sent{ops: make([]Op, rapid.IntRange(1, 4).Draw(t, "operations")), atomic: rapid.Bool().Draw(t, "atomic")}
			newest := c.Store.Revision()
			for i := range s.ops {
				s.ops[i] = drawOp(t, newest)
			}
			s.reply = runOnce(t, c, fmt.Sprint("key-", n), s.ops, s.atomic)
			spec, args := WriteArgs(s.ops, s.atomic, nil)
			var r command.Reply
			spec.Run(plain, args, &r)
			require.Equal(t, string(r.Buf), s.reply)
			require.Equal(t, plain.Store.Revision(), c.Store.Revision())
			all = append(all, s)
		}
		require.Equal(t, plain.Store.Len(), c.Store.Len())
		require.Equal(t, plain.Store.Bytes(), c.Store.Bytes())
	})
}

func TestReusedIdempotencyKeyIsRejected(t *testing.T) {
	c := newContext()
	put := Op{Kind: OpPut, Key: []byte("k"), Value: []byte("v")}
	first := runOnce(t, c, "key", []Op{put}, false)
	before := c.Store.Hash()
	for what, change := range map[string]func(*Op){
		"key":       func(o *Op) { o.Key = []byte("l") },
		"value":     func(o *Op) { o.Value = []byte("w") },
		"condition": func(o *Op) { o.HasVersion, o.IfVersion = true, 1 },
		"ttl":       func(o *Op) { o.TTL = 5 },
		"kind":      func(o *Op) { *o = Op{Kind: OpDelete, Key: o.Key} },
		"previous":  func(o *Op) { o.Previous = true },
	} {
		other := put
		change(&other)
		reply := runOnce(t, c, "key", []Op{other}, false)
		require.Equal(t, "-"+errKeyReused+"\r\n", reply, what)
	}
	require.Equal(t, "-"+errKeyReused+"\r\n", runOnce(t, c, "key", []Op{put}, true), "atomic")
	require.Equal(t, "-"+errKeyReused+"\r\n", runOnce(t, c, "key", []Op{put, put}, false), "two operations")
	require.Equal(t, before, c.Store.Hash())
	require.Equal(t, first, runOnce(t, c, "key", []Op{put}, false))
}

// TestIdempotencyKeyExpires checks that keys expire after a day, measured in log timestamps so that all
// replicas agree.
func TestIdempotencyKeyExpires(t *testing.T) {
	c := newContext()
	add := []Op{{Kind: OpIncrement, Key: []byte("n"), Delta: 1}}
	first := runOnce(t, c, "key", add, false)
	c.Now += store.RequestTTL.Milliseconds()
	require.Equal(t, first, runOnce(t, c, "key", add, false))
	c.Now++
	second := runOnce(t, c, "key", add, false)
	require.NotEqual(t, first, second)
	require.Equal(t, second, runOnce(t, c, "key", add, false))
	item, _ := c.Store.Get([]byte("n"))
	require.Equal(t, "2", string(item.Value))
}

func TestARetryNeverRunsAgainWhateverFollowedTheWrite(t *testing.T) {
	c := newContext()
	value := make([]byte, 60<<10)
	c.Store.Set([]byte("job"), value, 0)
	add := []Op{{Kind: OpIncrement, Key: []byte("n"), Delta: 1}}
	addAndRead := []Op{add[0], {Kind: OpGet, Key: []byte("job")}}
	first := runOnce(t, c, "short", add, false)
	runOnce(t, c, "long", addAndRead, false)
	for i := range 20_000 {
		ops := []Op{{Kind: OpIncrement, Key: []byte("other"), Delta: 1}}
		if i < 40 {
			ops = append(ops, addAndRead[1])
		}
		runOnce(t, c, fmt.Sprint(i), ops, false)
	}
	require.Equal(t, first, runOnce(t, c, "short", add, false))
	require.Equal(t, "-"+errNoResult+"\r\n", runOnce(t, c, "long", addAndRead, false))
	c.Now += time.Hour.Milliseconds()
	runOnce(t, c, "later", []Op{{Kind: OpDelete, Key: []byte("other")}}, false)
	require.Equal(t, "-"+errNoResult+"\r\n", runOnce(t, c, "short", add, false))
	item, _ := c.Store.Get([]byte("n"))
	require.Equal(t, "2", string(item.Value))
}

func TestARetryThatIsDividedDifferentlyDoesNotGetTheResultsOfOtherKeys(t *testing.T) {
	c := newContext()
	batch := []Op{{Kind: OpIncrement, Key: []byte("a"), Delta: 1}, {Kind: OpIncrement, Key: []byte("b"), Delta: 2}}
	runPart := func(part ...Op) string {
		_, args := WriteArgs(part, false, NewIdempotency("key", batch, false))
		var r command.Reply
		require.NoError(t, table.Apply(c, args, &r))
		return string(r.Buf)
	}
	first := runPart(batch[0])
	require.Equal(t, first, runPart(batch[0]))
	require.Equal(t, "-"+errNoResult+"\r\n", runPart(batch[1]))
	require.Equal(t, "-"+errNoResult+"\r\n", runPart(batch...))
}

func TestEntriesOfEarlierFormatsForgetRequestsAsTheyDid(t *testing.T) {
	c := newContext()
	c.Format = formats.RequestsByTime - 1
	add := []Op{{Kind: OpIncrement, Key: []byte("n"), Delta: 1}}
	for i := range 20_001 {
		runOnce(t, c, fmt.Sprint(i%20_000), add, false)
	}
	item, _ := c.Store.Get([]byte("n"))
	require.Equal(t, "20001", string(item.Value))
}

func TestOversizedIdempotentReplyIsRejected(t *testing.T) {
	c := newContext()
	c.Store.Set([]byte("k"), make([]byte, maxIdempotentReplyBytes+1), 0)
	before := c.Store.Hash()
	reply := runOnce(t, c, "key", []Op{{Kind: OpDelete, Key: []byte("k"), Previous: true}}, false)
	require.Equal(t, "-"+ErrIdempotentReplyTooLong+"\r\n", reply)
	require.Equal(t, before, c.Store.Hash())

	// The longest accepted reply can be stored.
	c.Store.Set([]byte("k"), make([]byte, maxIdempotentReplyBytes), 0)
	c.Store.Set([]byte("n"), fmt.Append(nil, math.MinInt64+MaxOperations), 0)
	ops := []Op{{Kind: OpGet, Key: []byte("k")}}
	for len(ops) < MaxOperations {
		ops = append(ops, Op{Kind: OpIncrement, Key: []byte("n"), Delta: -1})
	}
	reply = runOnce(t, c, "long", ops, true)
	require.True(t, strings.HasPrefix(reply, "*10000\r\n"))
	require.Equal(t, reply, runOnce(t, c, "long", ops, true))
}

// FuzzWriteOnce applies an arbitrary command, restores the store from a snapshot, and applies the command again. The
// reply must be well formed and the same both times.
func FuzzWriteOnce(f *testing.F) {
	for _, ops := range [][]Op{
		{{Kind: OpPut, Key: []byte("k"), Value: []byte("v"), TTL: 5}},
		{{Kind: OpIncrement, Key: []byte("n"), Delta: 1}, {Kind: OpDelete, Key: []byte("k"), Previous: true}},
	} {
		_, args := WriteArgs(ops, len(ops) > 1, NewIdempotency("key", ops, len(ops) > 1))
		require.NotNil(f, table.Executable(args))
		f.Add(batch.AppendCommand(nil, args))
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		decoded, err := batch.Decode(append(batch.AppendHeader(nil, 1, 1, testNow), encoded...))
		if err != nil {
			return
		}
		args, ok := decoded.Next(nil)
		if !ok || !strings.EqualFold(string(args[0]), "ringkv.writeonce") || table.Executable(args) == nil {
			return
		}
		first := newContext()
		first.Store.Set([]byte("k"), []byte("1"), 0)
		var r, again command.Reply
		require.NoError(t, table.Apply(first, args, &r))
		size, ok := command.ReplySize(r.Buf)
		require.True(t, ok && size == len(r.Buf), "%q must produce exactly one reply, got %q", args, r.Buf)
		hash := first.Store.Hash()
		p := first.Store.Snapshot()
		var b bytes.Buffer
		_, err = p.WriteTo(&b)
		require.NoError(t, err)
		p.Release()
		second := &command.Context{Store: store.New(2), Now: testNow + 1, Partitions: 1}
		require.NoError(t, second.Store.Restore(&b))
		require.NoError(t, table.Apply(second, args, &again))
		require.Equal(t, string(r.Buf), string(again.Buf))
		require.Equal(t, hash, second.Store.Hash())
	})
}
