package v1alpha1

import (
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVClusterStatus is the observed state of a cluster.
//
// No field changes merely because time passes, so an idle cluster causes no API writes. See
// MemberStatus for how this affects key and byte counts.
type KVClusterStatus struct {
	// Generation of the spec that this status reflects. If it is lower than metadata.generation, the
	// operator has not processed the latest change yet.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// Ready, Reconciling, Stalled, Available, Progressing, Rebalanced and Degraded are always present.
	// BackedUp is present if spec.backup is set. A condition is Unknown if the operator cannot determine it.
	// +listType=map
	// +listMapKey=type
	// +optional
	Conditions []metav1.Condition `json:"conditions,omitempty"`

	// Problems that make the cluster Degraded, most severe first.
	// +listType=atomic
	// +optional
	Problems []Problem `json:"problems,omitempty"`

	// Number of nodes that the spec calls for: `nodes`, rounded up to `nodesMultipleOf`.
	// +optional
	DesiredNodes int32 `json:"desiredNodes,omitempty"`

	// Number of pods.
	// +optional
	Nodes int32 `json:"nodes"`

	// Number of pods that are ready.
	// +optional
	ReadyNodes int32 `json:"readyNodes"`

	// Label selector for the pods, used by autoscalers.
	// +optional
	Selector string `json:"selector,omitempty"`

	// Random ID, assigned when the cluster first starts. Once it is set, the cluster never
	// reinitializes itself on empty volumes.
	// +optional
	ClusterID string `json:"clusterID,omitempty"`

	// Version of the cluster's membership. It increases when nodes join or leave.
	// +optional
	Epoch int64 `json:"epoch,omitempty"`

	// Current target number of replicas of each key. It follows spec.replicationFactor.
	// +optional
	ReplicationFactor int32 `json:"replicationFactor,omitempty"`

	// Current layout of database 0. It is unset while the condition DatabasesIgnored is present.
	// +optional
	Databases DatabaseLayout `json:"databases,omitempty"`

	// Key group rules that are in effect.
	// +listType=set
	// +optional
	KeyGroups []string `json:"keyGroups,omitempty"`

	// Current target image of the nodes. During an upgrade, some pods still run the previous image.
	// +optional
	Image string `json:"image,omitempty"`

	// Image that the nodes run if spec.image is unset: the last image with which all nodes were ready
	// and had all their data. If the cluster has never been ready, it is the operator's default image
	// at the time of creation.
	// +optional
	FallbackImage string `json:"fallbackImage,omitempty"`

	// Log format that the nodes write. An image must be able to read it. See spec.holdFormat.
	// +optional
	LogFormat int32 `json:"logFormat,omitempty"`

	// Size that all volumes have reached. spec.storage.size cannot be set lower.
	// +optional
	StorageSize resource.Quantity `json:"storageSize,omitzero"`

	// Authentication settings that the nodes have applied.
	// +optional
	Access AccessStatus `json:"access,omitzero"`

	// The Secret of the user "default", which a ServiceBinding projects into a workload.
	// +optional
	Binding *Binding `json:"binding,omitempty"`

	// Whether the pod template opens the plaintext client ports. See spec.tls.plain.
	// +optional
	PlainPorts PlainPorts `json:"plainPorts,omitempty"`

	// State of TLS on the peer port.
	// +optional
	PeerTLS PeerTLSStatus `json:"peerTLS,omitzero"`

	// Progress of the current rebalance.
	// +optional
	Rebalance RebalanceStatus `json:"rebalance,omitzero"`

	// Summary of the cluster's backups. `kubectl get kvbackups` lists them.
	// +optional
	Backup *BackupStatus `json:"backup,omitempty"`

	// Source and progress of the restore that initialized the cluster.
	// +optional
	Restore *RestoreStatus `json:"restore,omitempty"`

	// Standby is set if the cluster has, had or is a standby.
	//
	// +optional
	Standby *StandbyStatus `json:"standby,omitempty"`

	// All nodes, sorted by name. A pod that lost its volume is listed twice until its replicas are
	// rebuilt: once as Lost, and once as the new node.
	// +listType=atomic
	// +optional
	Members []MemberStatus `json:"members,omitempty"`
}

// Problem is one cause of the Degraded condition.
type Problem struct {
	// Reason that the condition would have if this were the only problem.
	Reason string `json:"reason"`

	// Description for people.
	Message string `json:"message"`
}

// Binding makes a resource a provisioned service, as defined by the Service Binding specification.
type Binding struct {
	// Name of the Secret.
	Name string `json:"name"`
}

// RebalanceStatus is the progress of a rebalance.
type RebalanceStatus struct {
	// Cause of the rebalance. Empty if none is in progress.
	// +optional
	Reason string `json:"reason,omitempty"`

	// Human-readable progress: "100%" when the cluster is balanced, a lower percentage during a
	// rebalance, "Pending" before moves can start, "Finishing" while old replicas are deleted,
	// "Splitting", "Merging", "ScalingIn" or "Restarting" during those steps, "CopiesMissing" while
	// replicas are missing, "Stopped", or "Unknown" if the operator cannot determine it.
	// +optional
	Progress string `json:"progress,omitempty"`

	// Percentage of moves completed. 100 if there are none.
	// +optional
	Percent int32 `json:"percent"`

	// Number of moves in this rebalance, including those that have not started.
	// +optional
	MovesTotal int32 `json:"movesTotal"`

	// Number of completed moves.
	// +optional
	MovesDone int32 `json:"movesDone"`

	// Size of the keys and values to move in this rebalance, in bytes.
	// +optional
	BytesTotal int64 `json:"bytesTotal"`

	// Size of the keys and values moved so far, in bytes.
	// +optional
	BytesDone int64 `json:"bytesDone"`

	// Estimated completion time, based on the current rate.
	// +optional
	ETA *metav1.Time `json:"eta,omitempty"`

	// Reason why moves are blocked. Empty if they are not.
	// +optional
	Blocked string `json:"blocked,omitempty"`

	// Why the cluster has extra partitions, if it does.
	// +optional
	Merges string `json:"merges,omitempty"`
}

// MemberStatus is the observed state of a node.
//
// Keys and Bytes are approximate. They are updated only when another status field changes, or when
// they are off by more than half. The nodes' metrics have the exact values.
type MemberStatus struct {
	// Name of the pod.
	Name string `json:"name"`

	// ID that the node stores on its volume. It changes if the pod loses its volume.
	// +optional
	NodeID string `json:"nodeID,omitempty"`

	// Membership state of the node.
	// Joining: it has no data yet.
	// Active: it holds its share of the data.
	// Leaving: its data is moving to other nodes.
	// Lost: its volume is gone, and its replicas are being rebuilt from other nodes.
	// +optional
	State MemberState `json:"state,omitempty"`

	// Zone of the Kubernetes node that the pod runs on.
	// +optional
	Zone string `json:"zone,omitempty"`

	// Address (host:port) of the node for clients outside Kubernetes, with spec.externalAccess.
	// +optional
	ExternalAddress string `json:"externalAddress,omitempty"`

	// Whether the node responds to the operator.
	// +optional
	Up bool `json:"up"`

	// Whether the pod is ready.
	// +optional
	Ready bool `json:"ready"`

	// Number of partitions that this node leads.
	// +optional
	Leaders int32 `json:"leaders"`

	// Number of partition replicas on this node.
	// +optional
	Replicas int32 `json:"replicas"`

	// Approximate number of keys on this node. The metrics have the exact number.
	// +optional
	Keys int64 `json:"keys"`

	// Approximate size of the keys and values on this node, in bytes. The metrics
	// have the exact size.
	// +optional
	Bytes int64 `json:"bytes"`

	// Time when the node last responded. Set only while it is unreachable.
	// +optional
	LastSeen *metav1.Time `json:"lastSeen,omitempty"`
}

// MemberState is the membership state of a node.
type MemberState string

// The member states.
const (
	// MemberJoining has a pod and is not in the ring yet.
	MemberJoining MemberState = "Joining"
	// MemberActive holds its share of the data.
	MemberActive MemberState = "Active"
	// MemberLeaving is moving its data to other nodes, and is then removed.
	MemberLeaving MemberState = "Leaving"
	// MemberLost has permanently lost its volume. Its replicas are rebuilt from other nodes.
	MemberLost MemberState = "Lost"
)

// The condition types of a KVCluster.
const (
	// ConditionAvailable is True while every partition has a leader and a quorum and a pod is ready,
	// so that every key can be read and written.
	ConditionAvailable = "Available"
	// ConditionProgressing is True while the operator is applying the spec.
	ConditionProgressing = "Progressing"
	// ConditionRebalanced is True while every replica is in sync and on its assigned node.
	ConditionRebalanced = "Rebalanced"
	// ConditionDegraded is True while the cluster has a problem that the operations in progress will
	// not resolve.
	ConditionDegraded = "Degraded"
	// ConditionReconciling is True while the cluster is not ready, but may become so without
	// intervention. At most one of ConditionReady, ConditionReconciling and ConditionStalled is True,
	// which is how kstatus, and with it Helm and Flux, judge a resource.
	ConditionReconciling = "Reconciling"
	// ConditionStalled is True while the cluster cannot become ready without intervention.
	ConditionStalled = "Stalled"
	// ConditionUpgradePending is present while all nodes support a newer log format, and
	// spec.holdFormat keeps them from using it.
	ConditionUpgradePending = "UpgradePending"
	// ConditionZonesUneven is present while a zone with fewer nodes limits the cluster's capacity.
	ConditionZonesUneven = "ZonesUneven"
	// ConditionDependsOnZone is present while partitions would lose their quorum if one zone failed.
	ConditionDependsOnZone = "DependsOnZone"
	// ConditionUnprotected is present while clients need no password, the peer port is open, or
	// required client certificates can be bypassed.
	ConditionUnprotected = "Unprotected"
	// ConditionDatabasesIgnored is present while spec.databases has no effect, because it has never
	// matched the layout of the existing data.
	ConditionDatabasesIgnored = "DatabasesIgnored"
	// ConditionHoldsBack is present while the cluster keeps away from its backup location and its
	// primary or standby, because it may run on a copy of another cluster's volumes.
	ConditionHoldsBack = "HoldsBack"
)
