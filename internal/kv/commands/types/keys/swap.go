package keys

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/legacy"
)

// SwapCommands lists the internal forms of SWAPDB, which lock all partitions that hold either database. Package workspace runs them.
//
//	RINGKV.SWAPDB first second [partition-key ...]         the router adds the keys; see ring.WholePartitionKey
//	RINGKV.SWAPDB.WHOLE first second [partition-key ...]   the same, if all databases are single-partition
var SwapCommands = swapCommands()

// swapNames holds the name of the command for each layout.
var swapNames = map[ring.Layout]string{ring.Spread: "ringkv.swapdb", ring.Whole: "ringkv.swapdb.whole"}

func swapCommands() []*command.Spec {
	spread, whole := newSwapSpec(ring.Spread), newSwapSpec(ring.Whole)
	steps := legacy.ImplementSwap(map[ring.Layout]*command.Spec{ring.Spread: spread, ring.Whole: whole})
	return append([]*command.Spec{spread, whole}, steps...)
}

func newSwapSpec(layout ring.Layout) *command.Spec {
	return &command.Spec{
		Name: swapNames[layout], Arity: -3, Format: formats.Databases,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
		KeySpecs:    []command.KeySpec{{Flags: command.KeyRW | command.KeyUpdate, Begin: 3, Last: -1, Step: 1}},
		ClientArgs:  func(args [][]byte) [][]byte { return append([][]byte{[]byte("swapdb")}, args[1:3]...) },
		LayoutHooks: command.LayoutHooks{ForLayout: swapForLayout, NeedsLayout: func([][]byte) bool { return true }},
	}
}

// swapForLayout implements command.LayoutHooks.ForLayout.
func swapForLayout(s *command.Spec, args [][]byte, layout ring.Layout) (*command.Spec, [][]byte) {
	if layout = layout.WithoutKeyGroups(); s.Name == swapNames[layout] {
		return s, args
	}
	args = [][]byte{[]byte(swapNames[layout]), args[1], args[2]}
	return s.Table().Lookup(args[0]), args
}

// cannotSwap handles SWAPDB in transactions and scripts, where it is not translated to an internal command.
func cannotSwap(_ *command.Context, _ [][]byte, r *command.Reply) { r.Error(command.ErrNestedSwap) }
