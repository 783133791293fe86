package workspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// inlineBlocks is the size, in blocks, up to which the recorded writes are part of the commit. Larger ones are staged.
	inlineBlocks = 32
	// minCommandBlock keeps several commands in a block even if Transaction.BlockBytes is tiny.
	minCommandBlock = 1 << 10
)

// stagedCommands are the writes for one partition that are staged before the commit; see twophase.Replay. They are a Sender.
type stagedCommands struct {
	partition  uint32
	key        []byte // locked
	blockBytes int
	// pieces holds the parts of each staged string, and lastBytes the length of the last string.
	pieces    [][][]byte
	lastBytes int
}

// add appends whole commands, which must not be divided between two strings.
func (c *stagedCommands) add(commands []byte) {
	if len(c.pieces) == 0 || c.lastBytes+len(commands) > c.blockBytes {
		c.pieces, c.lastBytes = append(c.pieces, nil), 0
	}
	last := len(c.pieces) - 1
	c.pieces[last], c.lastBytes = append(c.pieces[last], commands), c.lastBytes+len(commands)
}

// Send implements Sender.
func (c *stagedCommands) Send(s Stager) error {
	for i, parts := range c.pieces {
		text := parts[0]
		if len(parts) > 1 {
			text = slices.Concat(parts...)
		}
		for block := range slices.Chunk(text, c.blockBytes) {
			if err := s.Stage(Block{c.partition, c.key, store.StagedPart{Value: twophase.FirstReplayed + uint32(i)}, block}); err != nil {
				return err
			}
		}
	}
	return nil
}

// inlineBytes returns how much of the log counts as part of the commit. If that is not all of it, all of it is staged.
func (x *execution) inlineBytes() int64 { return min(x.log.bytes, inlineBlocks*int64(x.BlockBytes)) }

// stageWrites sets the writes of a result to commands that replay the staged log.
func (x *execution) stageWrites(r *Result) {
	partitions, keys := ByPartition(x.Router, x.keys)
	if x.Exclusive {
		partitions = x.Router.AllPartitions()
		for _, p := range partitions {
			keys[p] = [][]byte{x.Router.PartitionLockKey(p)}
		}
	}
	all := map[uint32]*stagedCommands{}
	for _, e := range x.log.entries {
		if all[e.partition] == nil {
			all[e.partition] = &stagedCommands{partition: e.partition, key: keys[e.partition][0], blockBytes: max(x.BlockBytes, minCommandBlock)}
		}
		all[e.partition].add(e.commands)
		r.Staged[e.partition] += int64(len(e.commands))
	}
	for _, p := range partitions {
		if c := all[p]; c != nil {
			r.Writes[p] = twophase.AppendCommand(r.Writes[p], twophase.Replay(c.key, len(c.pieces)))
			r.Transfers = append(r.Transfers, c)
		}
	}
}
