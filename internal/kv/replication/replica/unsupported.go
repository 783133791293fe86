package replica

import (
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A replica stalls at a committed entry in an unsupported format: a newer version proposed it, and the cluster runs
// mixed versions or was downgraded. Nothing is corrupt, so the replica is not quarantined; its replacement would stall
// too. Until a newer version opens the volume, the replica
//
//   - applies nothing, serves nothing and takes no snapshots,
//   - still appends and acknowledges entries, so its log stays complete, and
//   - votes, but does not campaign, since it could not serve.
//
// It skips the entry if the leader has compacted its log and sends a later snapshot.
//
// A group therefore stays available as long as one voter can apply the log and lead.

// stallOnUnsupported records that an entry cannot be applied, and steps down if the replica is leader.
func (r *Replica) stallOnUnsupported(err error) {
	r.logger.Error("this kvnode version is too old for the log: upgrade it to at least the version of the other nodes; the replica is "+
		"intact and will then resume", "error", err)
	r.unsupported = err.Error()
	r.lease.revoke()
	if r.leading {
		r.leading, r.raftLeader = false, 0
		r.stopLeading()
		if len(r.config.Voters) > 1 {
			// Any message with a higher term makes a leader step down.
			r.step(&raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), From: new(r.id), To: new(r.id), Term: new(r.raftTerm + 1)})
		}
	}
	r.announce()
}

// clearUnsupported ends the stall after a snapshot has covered the entry.
func (r *Replica) clearUnsupported() {
	for _, m := range r.unapplied {
		r.step(m)
	}
	r.unsupported, r.unapplied = "", nil
}

// cannotCampaign reports whether the replica must not start an election. Below formats.Minimum, its peers may run a version that could
// not read its entries.
func (r *Replica) cannotCampaign() bool {
	return r.unsupported != "" || r.recovery.active.Load() || r.isLoading() || r.host.Format() < formats.Minimum
}

// isUnsupported reports whether err means that a newer version wrote the entry.
func isUnsupported(err error) bool {
	return errors.Is(err, command.ErrNotApplicable) || errors.Is(err, batch.ErrUnsupportedFormat)
}
