package v1alpha1

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KVClusterSpec is the desired state of a cluster.
//
// +kubebuilder:validation:XValidation:rule="!has(self.replicationFactor) || !has(self.nodes) || self.replicationFactor <= self.nodes",message="each replica needs its own node: replicationFactor must not be larger than nodes (to use fewer nodes, lower replicationFactor first; to stop all nodes, set spec.stopped)"
// +kubebuilder:validation:XValidation:rule="!has(self.access) || self.access.mode == 'Open' || !has(self.peerTLS) || self.peerTLS.mode != 'Disabled'",message="access requires TLS between the nodes to protect passwords: peerTLS.mode can be Disabled only if access.mode is Open"
// +kubebuilder:validation:XValidation:rule="!has(self.storage) || !has(self.storage.tiering) || !self.storage.tiering || has(self.resources) && has(self.resources.limits) && 'memory' in self.resources.limits",message="storage.tiering needs resources.limits.memory: it determines how much data stays in memory"
// +kubebuilder:validation:XValidation:rule="!has(self.externalAccess) || !has(self.service) || !has(self.service.outsideAddress)",message="externalAccess and service.outsideAddress are mutually exclusive: move the host name to externalAccess.host"
// +kubebuilder:validation:XValidation:rule="!has(self.sentinel) || !has(self.sentinel.discoveryPort) || (self.sentinel.discoveryPort == 'TLS' ? has(self.tls) : !has(self.tls) || (has(self.tls.plain) && self.tls.plain == 'Allowed'))",message="sentinel.discoveryPort TLS requires spec.tls, and Plaintext together with spec.tls requires that tls.plain is Allowed"
type KVClusterSpec struct {
	// Number of nodes. Each node is a pod with its own volume. `kubectl scale` sets this field. When
	// it changes, data is rebalanced online, and a node is removed only after all of its data is on
	// other nodes. If the cluster spans zones, use a multiple of the number of zones: the zone with
	// the fewest nodes limits the capacity.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=500
	// +optional
	Nodes int32 `json:"nodes,omitempty"`

	// If set, the number of nodes is `nodes` rounded up to a multiple of this value. Set it to the
	// number of zones, so that an autoscaler adds and removes one node in every zone at a time.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=16
	// +optional
	NodesMultipleOf int32 `json:"nodesMultipleOf,omitempty"`

	// If true, the operator stops reconciling the cluster: it does not apply spec changes, move data,
	// replace pods or repair its objects. The nodes keep serving, the status is still updated, and
	// the nodes' certificates are still renewed.
	// +optional
	Paused bool `json:"paused,omitempty"`

	// If true, all pods are stopped, and the volumes and their data are kept. Clients cannot connect
	// until you set it back to false.
	// +optional
	Stopped bool `json:"stopped,omitempty"`

	// If true, the volumes are a copy for a recovery drill. The cluster serves its clients, but never
	// writes to the backup location or contacts a primary or standby, even if the original is down.
	// +optional
	Drill bool `json:"drill,omitempty"`

	// Number of replicas of each key. Must not exceed `nodes`. A write is acknowledged once a majority
	// of replicas have it on disk. When this field changes, replicas are added or removed in the
	// background.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=7
	// +optional
	ReplicationFactor int32 `json:"replicationFactor,omitempty"`

	// Minimum number of partitions, a power of two. A partition is the unit of replication and
	// rebalancing. If unset, the cluster has as few as its nodes, data and load need, which is
	// fastest.
	// +kubebuilder:validation:Enum=1;2;4;8;16;32;64;128;256;512;1024
	// +optional
	Partitions int32 `json:"partitions,omitempty"`

	// How database 0 is stored. Databases 1 to 15 are always stored
	// in a single partition each, where multi-key commands, transactions and scripts are faster.
	// Spread: database 0 is sharded across all nodes.
	// Whole: database 0 is also stored in a single partition. Its multi-key operations
	// are then faster, but its data must fit on one node.
	// If unset, a new cluster is Spread and an existing one keeps its layout. When the value changes,
	// commands in database 0 wait while its keys move.
	// +optional
	Databases DatabaseLayout `json:"databases,omitempty"`

	// Rules that keep related keys of database 0 in one partition, such as "bull:*:". The start of a
	// key that a rule matches acts as its hash tag, and * matches one segment. When the rules change,
	// commands on the affected keys wait while those move. They have no effect with databases: Whole.
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=128
	// +kubebuilder:validation:items:XValidation:rule=`!self.contains('**') && !self.contains('{') && !self.contains('}')`,message="a key group rule cannot contain ** or braces: give the start that related keys share, such as bull:*:"
	// +kubebuilder:validation:items:Pattern=`^[^\x00-\x1f\x7f-\x9f]*$`
	// +listType=set
	// +optional
	KeyGroups []string `json:"keyGroups,omitempty"`

	// Number of points per node on the hash ring. The ring chooses among equally good nodes.
	// Changing it starts a rebalance immediately.
	// +kubebuilder:default=128
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1024
	// +optional
	VirtualNodes int32 `json:"virtualNodes,omitempty"`

	// How reads are served. Changes take effect immediately.
	// Lease: the leader serves reads locally while a majority has recently confirmed its leadership.
	// Reads are linearizable.
	// ReadIndex: the leader checks with a majority before it replies. Reads are slower, but
	// linearizable even if the clocks are unreliable.
	// Any: any replica serves reads, which may return stale values.
	// +kubebuilder:default=Lease
	// +optional
	Reads ReadMode `json:"reads,omitempty"`

	// When writes are flushed to disk. Changes take effect immediately.
	// Always: before the write is acknowledged.
	// Interval: within a second after the write is acknowledged. A node that loses power loses up to
	// one second of writes. These writes are lost permanently if the other replicas fail within the
	// same second.
	// +kubebuilder:default=Always
	// +optional
	Sync SyncMode `json:"sync,omitempty"`

	// Which keys are deleted when memory is full. Changes take effect immediately. By default, no key is
	// evicted. Eviction needs a memory limit in `resources`.
	// +optional
	Eviction *EvictionSpec `json:"eviction,omitempty"`

	// Thresholds at which a partition's log is replaced by a snapshot. To limit snapshot writes, a
	// partition with more than 16 MiB of data also waits until its log is half the size of the data
	// above 16 MiB.
	// +kubebuilder:default={}
	// +optional
	Compaction CompactionSpec `json:"compaction,omitzero"`

	// Persistent volume of each node.
	// +kubebuilder:default={}
	// +optional
	Storage StorageSpec `json:"storage,omitzero"`

	// Behavior when a partition loses its quorum.
	// +kubebuilder:default={}
	// +optional
	Failover FailoverSpec `json:"failover,omitzero"`

	// Limits on moving data between nodes.
	// +kubebuilder:default={}
	// +optional
	Rebalance RebalanceSpec `json:"rebalance,omitzero"`

	// Container image of the nodes. Changing it triggers a rolling upgrade. If unset, a new cluster
	// uses the operator's default image, and keeps that image when the operator is upgraded. If you
	// remove this field later, the nodes run `status.fallbackImage`, the last image that worked on all
	// of them. Removing the field therefore rolls back a failed upgrade. To roll back a completed
	// upgrade, set the previous image. The operator refuses an image that cannot read the cluster's log
	// format, so set `holdFormat` before you upgrade.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Image string `json:"image,omitempty"`

	// Keeps the cluster's current log format, so that an upgrade can be rolled back. Set it before you
	// change `image`, or at the same time. Commands that need a newer format are rejected until you
	// finalize the upgrade by setting this field to false, which cannot be undone. By default, the
	// format is raised as soon as all nodes support it.
	// +optional
	HoldFormat bool `json:"holdFormat,omitempty"`

	// Seconds that a new pod must have been ready before it is given leadership, and before a rolling
	// restart or a drain stops the next pod. It must cover the time that DNS caches and load balancers
	// take to learn the pod's address.
	// +kubebuilder:default=35
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=3600
	// +optional
	MinReadySeconds *int32 `json:"minReadySeconds,omitempty"`

	// Secrets with credentials for pulling the image. Changing them triggers a rolling restart.
	// +kubebuilder:validation:MaxItems=16
	// +listType=map
	// +listMapKey=name
	// +optional
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`

	// CPU and memory of each node. There is no default. In production, set at least the requests: pods
	// without requests are evicted first, and are rejected in namespaces with a quota. Data can use
	// three quarters of the memory limit. Beyond that, keys are evicted (see `eviction`) or writes fail
	// with an OOM error, while reads and deletes still work. Without a limit, data can use all the memory
	// of the Kubernetes node. Changing this field triggers a rolling restart.
	// +kubebuilder:validation:XValidation:rule="!has(self.limits) || !('memory' in self.limits) || quantity(string(self.limits['memory'])).compareTo(quantity('16Mi')) >= 0",message="resources.limits.memory must be at least 16Mi: a number without a unit means bytes, and m means thousandths (write 512Mi, not 512 or 512m)"
	// +kubebuilder:validation:XValidation:rule="!has(self.requests) || !('memory' in self.requests) || quantity(string(self.requests['memory'])).compareTo(quantity('1Mi')) >= 0 || quantity(string(self.requests['memory'])).compareTo(quantity('0')) == 0",message="resources.requests.memory must be at least 1Mi: a number without a unit means bytes, and m means thousandths (write 512Mi, not 512 or 512m)"
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitzero"`

	// Scheduling constraints for the pods. Changing them triggers a rolling restart.
	// +optional
	Placement PlacementSpec `json:"placement,omitzero"`

	// Security context, environment, volumes and additional containers of the pods. Changing them
	// triggers a rolling restart.
	// +optional
	Pod PodSpec `json:"pod,omitzero"`

	// Creates a Service for each node, named POD-ext, for Redis Cluster clients outside Kubernetes.
	// Clients that connect through these Services are redirected to the addresses in
	// status.members[].externalAddress. If spec.tls is set, they must use TLS. Adding or removing this
	// field triggers a rolling restart; changing it does not.
	// +optional
	ExternalAccess *ExternalAccessSpec `json:"externalAccess,omitempty"`

	// The Service that clients connect to. It has the same name as the KVCluster.
	// +kubebuilder:default={}
	// +optional
	Service ServiceSpec `json:"service,omitzero"`

	// Settings for Redis Sentinel clients. Most need none, because the nodes answer SENTINEL commands
	// on the Redis ports. Changing this field triggers a rolling restart.
	// +optional
	Sentinel SentinelSpec `json:"sentinel,omitzero"`

	// Enables TLS for clients on additional ports: 6389 for Redis clients, 6390 for Redis Cluster
	// clients, and 8443 for HTTP and gRPC. See `plain` for the plaintext ports.
	// Adding, changing or removing this field triggers a rolling restart. A renewed certificate in the
	// same Secret is reloaded without a restart.
	// +optional
	TLS *TLSSpec `json:"tls,omitempty"`

	// Client authentication. If unset, a new cluster requires the password in the Secret NAME-access,
	// which the operator creates, and an existing cluster keeps its settings, which are in
	// `status.access.default`. Only `mode: Open` opens a cluster to clients without a password.
	// +optional
	Access *AccessSpec `json:"access,omitempty"`

	// Mutual TLS between the nodes, and between the nodes and the operator. It is on unless `mode` is
	// Disabled. In an older cluster, the operator turns it on with a rolling restart, if the image
	// supports it and the operator may create Secrets.
	// +optional
	PeerTLS *PeerTLSSpec `json:"peerTLS,omitempty"`

	// If set, the operator creates a NetworkPolicy for the pods. Some network plugins do not enforce
	// policies; spec.access and spec.peerTLS protect the cluster regardless.
	// +optional
	NetworkPolicy *NetworkPolicySpec `json:"networkPolicy,omitempty"`

	// Location, schedule and retention of backups. If unset, no backups are taken. The nodes take
	// backups online. If the location is unreachable, the cluster keeps serving and the BackedUp
	// condition reports the problem.
	// +optional
	Backup *BackupSpec `json:"backup,omitempty"`

	// Backup to restore when the cluster is created. The source cluster can have a different number of
	// nodes, replicas and partitions. The cluster serves clients after all data is loaded. From then
	// on, this field is ignored and can be removed.
	// +optional
	Restore *RestoreSpec `json:"restore,omitempty"`

	// Follow makes a new cluster the standby of a primary, unless restore is set. It never changes the role of an existing
	// cluster: on a primary, it names the cluster to follow after a switchover.
	//
	// +optional
	Follow *FollowSpec `json:"follow,omitempty"`

	// Promote makes a standby the primary. `kubectl kv standby` sets it. Applying an old value again does nothing.
	//
	// +optional
	Promote *PromoteSpec `json:"promote,omitempty"`

	// Maximum replication lag of the standby. Above it, the primary rejects writes, which limits data loss in a failover.
	//
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('10s')",message="maxLoss must be at least 10s"
	// +optional
	MaxLoss *metav1.Duration `json:"maxLoss,omitempty"`

	// URL of an OTLP/HTTP collector for traces of HTTP and gRPC calls, such as
	// http://collector.monitoring:4318. Changing it triggers a rolling restart.
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:Pattern=`^https?://[^/]+`
	// +optional
	OTLPEndpoint string `json:"otlpEndpoint,omitempty"`

	// Additional labels for the pods. Changing them triggers a rolling restart.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",message="podLabels must not contain ringkv.dev/* or the app.kubernetes.io labels name, instance, component and managed-by: the operator uses them to select its pods"
	// +optional
	PodLabels map[string]string `json:"podLabels,omitempty"`

	// Additional annotations for the pods. Changing them triggers a rolling restart.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/'))",message="podAnnotations must not contain ringkv.dev/*: the operator uses these annotations"
	// +optional
	PodAnnotations map[string]string `json:"podAnnotations,omitempty"`

	// Annotations for the pods' ServiceAccount, such as eks.amazonaws.com/role-arn. Use them to give
	// the pods a workload identity for the backup bucket. Running pods pick up a change at their next
	// restart.
	// +kubebuilder:validation:MaxProperties=64
	// +optional
	ServiceAccountAnnotations map[string]string `json:"serviceAccountAnnotations,omitempty"`

	// Additional labels and annotations for all Secrets that the operator creates for the cluster,
	// including those with private keys. To replicate only the password to other namespaces, use
	// access.secretMetadata instead.
	// +optional
	SecretMetadata Metadata `json:"secretMetadata,omitzero"`
}

// DesiredNodes returns the number of nodes that the cluster should have: Nodes, rounded up to a multiple of NodesMultipleOf.
func (s *KVClusterSpec) DesiredNodes() int32 {
	step := max(s.NodesMultipleOf, 1)
	return (s.Nodes + step - 1) / step * step
}

// DefaultMinReady is the default of MinReadySeconds. CoreDNS commonly caches answers for 30 seconds.
const DefaultMinReady = 35 * time.Second

// MinReady returns MinReadySeconds, or its default.
func (s *KVClusterSpec) MinReady() time.Duration {
	if s.MinReadySeconds == nil {
		return DefaultMinReady
	}
	return time.Duration(*s.MinReadySeconds) * time.Second
}

// ReadMode determines how reads are served.
//
// +kubebuilder:validation:Enum=Lease;ReadIndex;Any
type ReadMode string

// The read modes.
const (
	ReadLease ReadMode = "Lease"
	ReadIndex ReadMode = "ReadIndex"
	ReadAny   ReadMode = "Any"
)

// SyncMode determines when writes are flushed to disk.
//
// +kubebuilder:validation:Enum=Always;Interval
type SyncMode string

// The sync modes.
const (
	SyncAlways   SyncMode = "Always"
	SyncInterval SyncMode = "Interval"
)

// CompactionSpec limits the log of a partition. A snapshot replaces the log when either threshold
// is reached. Changes take effect immediately.
type CompactionSpec struct {
	// Number of writes in the log that triggers a snapshot.
	// +kubebuilder:default=100000
	// +kubebuilder:validation:Minimum=100
	// +optional
	Operations int64 `json:"operations,omitempty"`

	// Size of the log that triggers a snapshot.
	// +kubebuilder:default="16Mi"
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('64Ki')) >= 0",message="compaction.bytes must be at least 64Ki: a number without a unit means bytes (write 16Mi, not 16)"
	// +optional
	Bytes resource.Quantity `json:"bytes,omitzero"`
}

// DatabaseLayout determines whether database 0 is sharded or stored in a single partition.
//
// +kubebuilder:validation:Enum=Spread;Whole
type DatabaseLayout string

// The database layouts.
const (
	DatabasesSpread DatabaseLayout = "Spread"
	DatabasesWhole  DatabaseLayout = "Whole"
)

// StorageSpec describes the volume of a node.
type StorageSpec struct {
	// Size of each volume. If the StorageClass allows volume expansion, raising it expands the volumes
	// in place, without a restart. If expansion fails, set the previous size again. Volumes never
	// shrink, so one that is already larger keeps its size.
	// +kubebuilder:default="1Gi"
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('64Mi')) >= 0",message="storage.size must be at least 64Mi: a number without a unit means bytes (write 10Gi, not 10)"
	// +optional
	Size resource.Quantity `json:"size,omitzero"`

	// Whether to keep cold values on the volume, so that the data can be many times larger than memory.
	// Keys stay in memory. Tiering needs a memory limit in `resources`. Changing this field triggers a
	// rolling restart.
	// +optional
	Tiering bool `json:"tiering,omitempty"`

	// StorageClass of the volumes. If unset, the default StorageClass is used. Changing it replaces
	// the volumes one at a time, each rebuilt from the other nodes, which requires a replicationFactor
	// of at least 2. If you remove the field, existing volumes keep their class.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	StorageClassName *string `json:"storageClassName,omitempty"`

	// Additional labels and annotations for the PersistentVolumeClaims.
	// +optional
	ClaimMetadata Metadata `json:"claimMetadata,omitzero"`

	// Whether to delete or retain the volume of a node that is removed by lowering `nodes`. In both
	// cases, all of the node's data is moved to other nodes first.
	// +kubebuilder:default=Delete
	// +optional
	WhenScaled RetentionPolicy `json:"whenScaled,omitempty"`

	// What happens to the volumes when the KVCluster is deleted.
	// Retain: the volumes are kept. A new KVCluster with the same namespace and name adopts them with
	// all their data.
	// Delete: the volumes and their data are deleted.
	// +kubebuilder:default=Retain
	// +optional
	WhenDeleted RetentionPolicy `json:"whenDeleted,omitempty"`
}

// RetentionPolicy determines what happens to a volume that is no longer used.
//
// +kubebuilder:validation:Enum=Retain;Delete
type RetentionPolicy string

// The retention policies.
const (
	Retain RetentionPolicy = "Retain"
	Delete RetentionPolicy = "Delete"
)

// FailoverSpec configures the behavior when a partition loses its quorum.
type FailoverSpec struct {
	// What to do when a majority of a partition's replicas are down and do not return. Changes take
	// effect immediately.
	// Wait: the partition is unavailable for reads and writes until a majority is back.
	// PromoteSurvivor: after two minutes, a surviving replica continues alone if it is certain to have
	// every acknowledged write. With replicationFactor 2, both replicas qualify. The partition has no
	// redundancy until the other replica returns or is replaced.
	// +kubebuilder:default=Wait
	// +optional
	OnQuorumLoss QuorumLossPolicy `json:"onQuorumLoss,omitempty"`
}

// QuorumLossPolicy determines what happens when a partition loses its quorum.
//
// +kubebuilder:validation:Enum=Wait;PromoteSurvivor
type QuorumLossPolicy string

// The quorum loss policies.
const (
	QuorumLossWait            QuorumLossPolicy = "Wait"
	QuorumLossPromoteSurvivor QuorumLossPolicy = "PromoteSurvivor"
)

// PlacementSpec holds the scheduling constraints for the pods. Its fields match those of a pod
// spec. Changes trigger a rolling restart.
type PlacementSpec struct {
	// Labels that a Kubernetes node must have to run the pods.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// Tolerations of the pods.
	// +listType=atomic
	// +optional
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// Affinity rules for the pods. If unset, the pods of a cluster prefer different Kubernetes nodes.
	// +optional
	Affinity *corev1.Affinity `json:"affinity,omitempty"`

	// Topology spread constraints for the pods. If unset, the pods are spread across zones and
	// Kubernetes nodes where possible.
	// +listType=atomic
	// +optional
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`

	// Name of an existing PriorityClass for the pods.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	PriorityClassName string `json:"priorityClassName,omitempty"`
}

// TLSSpec enables TLS for clients, on additional ports.
type TLSSpec struct {
	// Name of a Secret in the KVCluster's namespace with the certificate (tls.crt) and its private key
	// (tls.key), usually of type kubernetes.io/tls. While the Secret is missing or invalid, running
	// pods keep their current TLS settings.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	// +required
	SecretName string `json:"secretName"`

	// If set, the operator creates the Secret secretName and renews its certificate, which is valid
	// for the cluster's Service, pods and external addresses. The certificate authority (CA) is in the
	// Secret NAME-client-ca. With clientAuth Require, the operator also adds a client certificate to
	// each password Secret that it created.
	// +optional
	Generate *GeneratedCertificate `json:"generate,omitempty"`

	// Whether clients must present a certificate (mutual TLS).
	// None: no client certificate is needed.
	// Require: clients must present a certificate signed by a CA in the Secret's ca.crt.
	// +kubebuilder:default=None
	// +optional
	ClientAuth ClientAuth `json:"clientAuth,omitempty"`

	// Whether the plaintext client ports (6379, 6380 and 8080) accept connections. Changing it
	// triggers a rolling restart.
	// Allowed: the ports stay open.
	// Refused: the ports are reachable only through `kubectl port-forward`, and therefore by `kubectl
	// kv`.
	// If unset, it is Refused in a new cluster and with clientAuth Require. Otherwise the ports stay as
	// they are, so that you can add TLS to a running cluster and then move its clients.
	// +optional
	Plain PlainPorts `json:"plain,omitempty"`
}

// GeneratedCertificate configures the certificate that the operator issues for the client ports.
type GeneratedCertificate struct {
	// Additional DNS names and IP addresses for the certificate, such as that of a load balancer.
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:items:MaxLength=253
	// +kubebuilder:validation:items:Pattern=`^(([*][.])?[A-Za-z0-9-]+([.][A-Za-z0-9-]+)*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$`
	// +listType=set
	// +optional
	Hosts []string `json:"hosts,omitempty"`
}

// PlainPorts determines whether the plaintext client ports accept connections.
//
// +kubebuilder:validation:Enum=Allowed;Refused
type PlainPorts string

// The policies for plaintext ports.
const (
	PlainAllowed PlainPorts = "Allowed"
	PlainRefused PlainPorts = "Refused"
)

// ClientAuth determines whether clients must present a certificate.
//
// +kubebuilder:validation:Enum=None;Require
type ClientAuth string

// The client certificate policies.
const (
	ClientAuthNone    ClientAuth = "None"
	ClientAuthRequire ClientAuth = "Require"
)
