package cluster

import "context"

// The reasons for which a node holds back.
const (
	BackupCheckingOriginal BackupReason = "CheckingOriginal" // a pod waits for its operator, or a takeover is in progress
	BackupCopy             BackupReason = "CopyOfVolumes"    // the volumes were copied or moved
	BackupDrill            BackupReason = "Drill"            // the cluster was started for a drill
	BackupReplaced         BackupReason = "Replaced"         // a copy has taken over from this cluster
)

// TakeoverFailed precedes the reason for which the last takeover has failed, at the end of a hold's message.
const TakeoverFailed = "The last takeover has failed: "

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
	// Volume identifies the node's volume, and differs in a copy too. The operator uses the UID of the PersistentVolumeClaim. A node is no
	// copy if either is unchanged.
	Volume string `json:"volume,omitempty"`
	// Original keeps a node of release 0.5.0 from taking over by itself. That node reports it as the place of its original.
	Original string `json:"original,omitempty"`
	// Drill makes the cluster hold back, and keeps it from taking over.
	Drill bool `json:"drill,omitempty"`
	// TakeOver says that the original is gone for good. The node discards it when the takeover succeeds or fails.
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
