package command

import (
	"bytes"
	"encoding/json"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Error replies of a cluster that is not the primary. Clients treat the code READONLY as a sign to find the primary again.
const (
	NotPrimary      = "READONLY"
	NotPrimaryText  = "this cluster is not the primary"
	ErrStandbyWrite = NotPrimary + " " + NotPrimaryText + ": send writes to the primary cluster"
	ErrStandbyRead  = NotPrimary + " " + NotPrimaryText + ", so its data may be stale: connect to the primary cluster, or allow " +
		"stale reads with the READONLY command or consistency=any"
	// NoStandby is the code with which a primary refuses writes because of maxLoss.
	NoStandby = "NOREPLICAS"
)

// StandbyRefusal returns the error for a call that a cluster serves only as the primary, or "". Internal commands with the flag Stale
// are exempt.
func (c *Call) StandbyRefusal() string {
	switch {
	case c.Spec.Flags&(Internal|Stale) == Internal|Stale:
		return ""
	case c.Spec.IsWrite():
		return ErrStandbyWrite
	case !c.OnStandby:
		return ErrStandbyRead
	}
	return ""
}

// stoppedByAccess reports whether a read cannot run in a partition that is not writable. It then has an error reply, or is Locked.
func (c *Call) stoppedByAccess(access store.Access) bool {
	if refusal := c.StandbyRefusal(); refusal != "" {
		c.Locked = false
		c.Out.Error(refusal)
		return true
	}
	c.Locked = access == store.Advancing && c.Spec.Flags&(Internal|Stale) != Internal|Stale
	return c.Locked
}

// StandbyStep is the name of the command for the steps of replication to a standby; see package standbysteps.
const StandbyStep = "ringkv.standby"

var standbyPrefix = batch.AppendArgs([]byte{3}, [][]byte{[]byte(StandbyStep)})

// maxApplyBatch is an upper bound on the size of a batch with a step of replication that has no data.
const maxApplyBatch = 1 << 10

// StandbyChild returns the child whose split or merge the step of replication in an encoded batch allows, if there is one.
func StandbyChild(payload []byte) (partition uint32, ok bool) {
	if len(payload) > maxApplyBatch || !bytes.Contains(payload, standbyPrefix) {
		return 0, false
	}
	b, err := batch.Decode(payload)
	if err != nil {
		return 0, false
	}
	b.RequestIDs()
	var step struct{ Allow struct{ Child uint32 } }
	args, _ := b.Next(nil)
	if len(args) < 2 || string(args[0]) != StandbyStep || json.Unmarshal(args[1], &step) != nil {
		return 0, false
	}
	return step.Allow.Child, step.Allow.Child != 0
}

// IsStandbyEntry reports whether an encoded batch begins with a step of replication, as it does in a partition that is not writable.
func IsStandbyEntry(payload []byte) bool {
	return bytes.HasPrefix(batch.Body(payload, formats.Standby), standbyPrefix)
}
