package cluster

import "context"

// The reasons for which a node holds back.
const (
	BackupCheckingOriginal BackupReason = "CheckingOriginal" // the volumes may be a copy
	BackupCopy             BackupReason = "CopyOfVolumes"    // they are, and the original is not known to be gone
	BackupDrill            BackupReason = "Drill"            // the cluster was started for a drill
	BackupReplaced         BackupReason = "Replaced"         // a copy has taken over from this cluster
)

// OriginStatus says whether a node acts for its cluster towards the backup location and the other cluster of a standby pair. A copy of
// the volumes has the same IDs and settings as its original, and must not.
type OriginStatus struct {
	// Hold is why the node holds back, or nil.
	Hold *BackupProblem `json:"hold,omitempty"`
	// Declared is the last Declaration that this process has received, while it has an effect.
	Declared Declaration `json:"declared,omitzero"`
}

// Declaration is what the operator or an administrator knows about the origin of a node's volume. A node keeps it until it exits.
type Declaration struct {
	ClusterID string `json:"clusterID,omitempty"`
	// Site identifies this installation of the cluster, and differs in a copy. The operator uses the UID of the record's ConfigMap.
	Site string `json:"site,omitempty"`
	// Original names an earlier installation with the same cluster ID that still exists, even if it is stopped.
	Original string `json:"original,omitempty"`
	// Drill makes the cluster hold back, whatever becomes of its original.
	Drill bool `json:"drill,omitempty"`
	// TakeOver says that the original is gone for good. The node discards it when it sees the original running.
	TakeOver bool `json:"takeOver,omitempty"`
}

// OriginAdmin is the part of a node's admin API that concerns copies. Releases up to 0.4.0 lack it, and report no OriginStatus.
type OriginAdmin interface {
	Declare(ctx context.Context, d Declaration) (*OriginStatus, error)
}

// IsHold reports whether the reason is one for which a node holds back.
func (r BackupReason) IsHold() bool {
	return r == BackupCheckingOriginal || r == BackupCopy || r == BackupDrill || r == BackupReplaced
}

// Hold returns the most specific hold of a cluster's nodes, or nil if no node holds back. A status may be nil.
func Hold(nodes []*OriginStatus) (hold *BackupProblem) {
	for _, s := range nodes {
		if s != nil && s.Hold != nil && (hold == nil || hold.Reason == BackupCheckingOriginal) {
			hold = s.Hold
		}
	}
	return hold
}
