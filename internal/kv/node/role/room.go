package role

import (
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

const (
	// overdraftShare is the part of its memory limit by which a standby's data may exceed it. It cannot evict keys to make room, so it
	// needs that to follow a full cache of the same size.
	overdraftShare = 16
	// The primary's log takes 1/spoolShare of the memory limit before it is staged, within these bounds.
	spoolShare, minSpoolBytes, maxSpoolBytes = 16, 4 << 20, 32 << 20
)

// room decides how much of its primary's data and log a standby can hold.
type room struct {
	ledger *capacity.Ledger
	clock  replica.Clock
	spools *spool.Dir
}

// Fits implements standby.Host.
func (r room) Fits(bytes int64) bool {
	if r.ledger.AllSpill() {
		bytes = 0 // spilling makes room as the data arrives, so only memory that is already full stops the standby
	}
	return r.ledger.MinHeadroom() >= bytes-r.ledger.Usage().Limit/overdraftShare
}

// MayStage implements standby.Host. A request takes twice its size from the memory budget for clients, so this accepts every write
// that a node with the same limit and data would.
func (r room) MayStage(bytes int64) bool {
	limit := r.ledger.Usage().Limit
	return limit == 0 || 2*bytes <= limit/6+min(max(r.ledger.MinHeadroom(), 0), limit)
}

// HasSpace implements standby.Host.
func (r room) HasSpace(bytes int64) bool { return r.ledger.MinStorage(r.clock.Monotonic()) >= bytes }

// NewSpool implements standby.Host.
func (r room) NewSpool() *spool.Spool {
	memory := int64(maxSpoolBytes)
	if limit := r.ledger.Usage().Limit; limit > 0 {
		memory = min(max(limit/spoolShare, minSpoolBytes), maxSpoolBytes)
	}
	return r.spools.New(int(memory))
}
