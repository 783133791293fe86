package strings

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func viewOf(value []byte) command.StringView {
	c, key := command.Context{Store: store.New(0)}, []byte("k")
	c.Store.Set(key, value, 0)
	view, _ := c.StringView(key, new(command.Reply))
	return view
}

func TestBitfieldNumbersAreTakenModuloTheirWidth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := bitfieldOp{kind: bitfieldSet, signed: rapid.Bool().Draw(t, "signed"), offset: rapid.Int64Range(0, 70).Draw(t, "offset")}
		o.width = rapid.Int64Range(1, 63).Draw(t, "width")
		o.operand = rapid.Int64Range(math.MinInt64, math.MaxInt64).Draw(t, "operand")
		value := rapid.SliceOfN(rapid.Byte(), 20, 20).Draw(t, "value")
		before := countBits(value, bitRange{0, o.offset - 1}) + countBits(value, bitRange{o.offset + o.width, 159})
		view := bitView{stored: viewOf(value), words: map[int64]uint64{}}
		after, _, ok := o.apply(o.load(view.pair(o)))
		require.True(t, ok)
		view.store(o, view.pair(o), after)
		require.Equal(t, o.wrap(o.operand), o.load(view.pair(o)))
		for _, p := range view.patches(len(value)) {
			copy(value[p.Offset:], p.Bytes)
		}
		require.Equal(t, o.wrap(o.operand), o.load((&bitView{stored: viewOf(value)}).pair(o)))
		require.Equal(t, before, countBits(value, bitRange{0, o.offset - 1})+countBits(value, bitRange{o.offset + o.width, 159}),
			"the surrounding bits must not change")
	})
}
