package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// needsSync reports whether a log write must be synced regardless of the Sync setting, because a power loss must not undo one of
// its entries after that was committed:
//
//   - A replica that applies a membership change or a split records the result on stable storage. It would keep a configuration or
//     a child that the rest of its group never had.
//   - If one partition lost its step of a merge and the other did not, slots would have two owners or none. The partitions of a
//     standby depend on each other in the same way.
func needsSync(entries []wal.Entry) bool {
	return slices.ContainsFunc(entries, func(e wal.Entry) bool {
		return e.Kind != uint8(raftpb.EntryNormal) ||
			command.IsSplitEntry(e.Data) || command.IsMergeEntry(e.Data) || command.IsStandbyEntry(e.Data)
	})
}
