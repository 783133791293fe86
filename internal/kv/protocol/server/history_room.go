package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/units"
)

// indexBytesPerKey is the average size of a store's index, which the size of a partition in a manifest does not include.
const indexBytesPerKey = 12

// historyRoom grants the memory and the disk space for a historical state. It implements store.SwapHost.
type historyRoom struct {
	node    string // the name in messages
	memory  budget.Account
	scratch *node.Scratch
	ctx     context.Context // of the request that is loading a partition
}

// UseMemory implements store.SwapHost. The tables that locate the blocks of a store cannot leave the heap, so bytes can exceed the limit.
func (r *historyRoom) UseMemory(bytes int64) (limit int64, err error) {
	b := r.memory.Budget()
	if bytes > b.OverdraftLimit() {
		return 0, fmt.Errorf("node %s has %s of memory for reading a backup, which is too little for these keys: "+
			"give the nodes more memory, or restore the backup into a new cluster", r.node, units.Bytes(uint64(b.OverdraftLimit())))
	}
	more := bytes - r.memory.Reserved()
	if more > 0 {
		r.memory.Force(more)
	} else {
		r.memory.Release(-more)
	}
	return b.BackupShare(), r.ctx.Err()
}

// AwaitDisk implements store.SwapHost.
func (r *historyRoom) AwaitDisk(bytes int64) error {
	err := r.scratch.Await(r.ctx, bytes)
	if errors.Is(err, node.ErrNoScratchSpace) {
		return r.lacksSpace("more")
	}
	return err
}

// AddDisk implements store.SwapHost.
func (r *historyRoom) AddDisk(bytes int64) { r.scratch.Add(bytes) }

// check returns an error if all keys of a partition are not going to fit.
func (r *historyRoom) check(p *backup.Partition) error {
	size := p.Bytes + p.Keys*indexBytesPerKey
	if size < uint64(r.memory.Budget().BackupShare()/2) || size <= uint64(r.scratch.Limit()) {
		return nil
	}
	return r.lacksSpace("about " + units.Bytes(size))
}

func (r *historyRoom) lacksSpace(needed string) error {
	return fmt.Errorf("node %s has %s to spare on its volume, but reading these keys from the backup needs %s: "+
		"enlarge the volumes, or read fewer keys at the time of a backup; see ringkv's docs/operate/restore.md#restore-individual-keys",
		r.node, units.Bytes(uint64(r.scratch.Limit())), needed)
}
