package node

import (
	"fmt"
	"path"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/tiering"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// openTiering opens the value files, which are as large as log segments. The log must be open.
func (n *Node) openTiering(segmentBytes int64) (err error) {
	n.tiering, err = tiering.Open(tiering.Config{
		Runtime: n.rt, Replicas: n.replicas, Ledger: n.admission.ledger, FS: n.fs, Dir: path.Join(n.dir, valuesDir),
		Enabled: n.opts.Tiering, Limit: n.opts.TieringLimit, FileBytes: segmentBytes, Space: n.volume.spaceForData,
		Spare: n.volume.spare.Load, WakeLater: n.admission.wakeLater, MinBytes: n.opts.MinSpillBytes,
		SendHint: func(to cluster.NodeID, body []byte) { n.mux.Notify(to, peer.HotKeys, body) },
	})
	if err != nil {
		return fmt.Errorf("open the value files: %w", err)
	}
	if n.tiering != nil {
		n.admission.spill, n.volume.values = n.tiering.Poke, n.tiering.Space
	}
	return nil
}

// Tiering returns the service that moves cold values to the volume, or nil if the node has none.
func (n *Node) Tiering() *tiering.Service { return n.tiering }

// replicaTiering returns replica.Options.Tiering.
func (n *Node) replicaTiering() replica.Tiering {
	if n.tiering == nil {
		return nil
	}
	return n.tiering
}
