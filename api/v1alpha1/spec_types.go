package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// KVClusterSpec is what you want the cluster to be.
//
// +kubebuilder:validation:XValidation:rule="!has(self.replicationFactor) || !has(self.nodes) || self.replicationFactor <= self.nodes",message="every replica of a key needs a node of its own: replicationFactor must not be larger than nodes (to use fewer nodes, lower replicationFactor first)"
// +kubebuilder:validation:XValidation:rule="!has(self.access) || !has(self.peerTLS) || self.peerTLS.mode != 'Disabled'",message="access needs TLS between the nodes, or passwords could be read there: remove access before you set peerTLS.mode to Disabled"
type KVClusterSpec struct {
	// Number of nodes; each is a pod with its own volume. `kubectl scale` sets
	// this field. When it changes, data moves between the nodes while clients go
	// on working. A node is removed only after all of its data is on other nodes.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=500
	// +optional
	Nodes int32 `json:"nodes,omitempty"`

	// Set to true to stop all pods and keep the volumes with all data. Clients
	// cannot connect until you set it back to false.
	// +optional
	Stopped bool `json:"stopped,omitempty"`

	// Number of nodes that keep a copy of each key, at most `nodes`. A write is
	// acknowledged when a majority of them have it on stable storage. A change
	// takes effect at once: copies are made or removed in the background.
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=7
	// +optional
	ReplicationFactor int32 `json:"replicationFactor,omitempty"`

	// Number of parts that the keys are divided into at least; a power of two. Without it a cluster
	// has as many as its nodes need, and splits them by itself when it gets more nodes, data or load.
	// Data moves between nodes one partition at a time. A lower number than there are changes nothing.
	// +kubebuilder:validation:Enum=1;2;4;8;16;32;64;128;256;512;1024
	// +optional
	Partitions int32 `json:"partitions,omitempty"`

	// Where the keys of databases 0 to 15 lie. Cannot be changed later.
	// Spread: those of database 0 are spread over all nodes. Each of the others is whole: it
	// lies in one partition, and all that happens in it is atomic, as in one Redis.
	// Whole: database 0 is whole, too. Applications that were made for one Redis then run with
	// an address and nothing else changed, and their data has to fit into one node.
	// +kubebuilder:default=Spread
	// +optional
	Databases DatabaseLayout `json:"databases,omitempty"`

	// Number of points that each node has on the hash ring. More points spread the
	// partitions more evenly. A change takes effect at once and moves data.
	// +kubebuilder:default=128
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=1024
	// +optional
	VirtualNodes int32 `json:"virtualNodes,omitempty"`

	// Which replica may answer a read. A change takes effect at once.
	// Lease: the leader, from memory, as long as a majority has confirmed it
	// recently. Reads are linearizable.
	// ReadIndex: the leader, after it has asked a majority. Reads are linearizable
	// even if the clocks of the machines cannot be trusted, and take longer.
	// Any: any replica. Reads may return old values.
	// +kubebuilder:default=Lease
	// +optional
	Reads ReadMode `json:"reads,omitempty"`

	// When a write is flushed to disk. A change takes effect at once.
	// Always: before it is acknowledged.
	// Interval: within a second after it is acknowledged. If a machine loses power,
	// it loses up to the last second of writes. They are lost for good if the other
	// copies are lost in the same second.
	// +kubebuilder:default=Always
	// +optional
	Sync SyncMode `json:"sync,omitempty"`

	// How long the log of a partition may get before a snapshot replaces it. The log of a partition with
	// more than 16 MiB of data may always have half of what is beyond that.
	// +kubebuilder:default={}
	// +optional
	Compaction CompactionSpec `json:"compaction,omitzero"`

	// The volume of each node.
	// +kubebuilder:default={}
	// +optional
	Storage StorageSpec `json:"storage,omitzero"`

	// What to do when a partition has lost a majority of its copies.
	// +kubebuilder:default={}
	// +optional
	Failover FailoverSpec `json:"failover,omitzero"`

	// Limits for moving data between nodes.
	// +kubebuilder:default={}
	// +optional
	Rebalance RebalanceSpec `json:"rebalance,omitzero"`

	// Container image of the nodes. A change replaces the pods one at a time.
	// If you leave it empty, a new cluster gets the operator's default image, and
	// keeps it when the operator is upgraded. If you remove this field later, the
	// nodes run the image in `status.fallbackImage`: the last one that worked on
	// all of them. Removing the field therefore takes back an upgrade that failed.
	// To take back one that succeeded, name the old image.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Image string `json:"image,omitempty"`

	// Secrets with the credentials for pulling the image. A change replaces the
	// pods one at a time.
	// +kubebuilder:validation:MaxItems=16
	// +listType=map
	// +listMapKey=name
	// +optional
	ImagePullSecrets []corev1.LocalObjectReference `json:"imagePullSecrets,omitempty"`

	// CPU and memory of each node, as for any container. There is no default: set
	// at least the requests in production. Pods without requests are evicted first,
	// and a namespace with a quota refuses them.
	// Data may use three quarters of the memory limit. Further writes are refused
	// with an OOM error; reads and deletes continue. Without a limit, data can use
	// all memory of the machine.
	// A change replaces the pods one at a time.
	// +kubebuilder:validation:XValidation:rule="!has(self.limits) || !('memory' in self.limits) || quantity(string(self.limits['memory'])).compareTo(quantity('16Mi')) >= 0",message="resources.limits.memory must be at least 16Mi: a number without a unit means bytes, and m means thousandths (write 512Mi, not 512 or 512m)"
	// +kubebuilder:validation:XValidation:rule="!has(self.requests) || !('memory' in self.requests) || quantity(string(self.requests['memory'])).compareTo(quantity('1Mi')) >= 0 || quantity(string(self.requests['memory'])).compareTo(quantity('0')) == 0",message="resources.requests.memory must be at least 1Mi: a number without a unit means bytes, and m means thousandths (write 512Mi, not 512 or 512m)"
	// +optional
	Resources corev1.ResourceRequirements `json:"resources,omitzero"`

	// Which machines the pods may run on. A change replaces the pods one at a time.
	// +optional
	Placement PlacementSpec `json:"placement,omitzero"`

	// The Service that clients connect to. It has the name of the KVCluster.
	// +kubebuilder:default={}
	// +optional
	Service ServiceSpec `json:"service,omitzero"`

	// Opens extra ports for clients that connect with TLS: 6389 for Redis clients, 6390 for
	// clients of Redis Cluster, and 8443 for HTTP and gRPC. The ports without TLS stay
	// open. Adding, changing or removing this field replaces the pods one at a time. A
	// renewed certificate in the same Secret is used without a restart.
	// +optional
	TLS *TLSSpec `json:"tls,omitempty"`

	// Who may use the cluster. An empty field (access: {}) means that clients must log in
	// with the password in the Secret NAME-access, which the operator makes. Without this
	// field everybody may do everything. It switches peerTLS on, since passwords must not
	// be readable between the nodes.
	// +optional
	Access *AccessSpec `json:"access,omitempty"`

	// TLS between the nodes, and between them and the operator. New clusters have it anyway.
	// An older one gets it with an empty field (peerTLS: {}): its pods are replaced one at a
	// time, and clients notice nothing. If you remove the field, it goes back.
	// +optional
	PeerTLS *PeerTLSSpec `json:"peerTLS,omitempty"`

	// Makes a NetworkPolicy for the pods. Without this field there is none. Some networks of
	// Kubernetes ignore policies: spec.access and spec.peerTLS guard the cluster anyway.
	// +optional
	NetworkPolicy *NetworkPolicySpec `json:"networkPolicy,omitempty"`

	// Where backups of the cluster go, and when they are made. Without this field there are none.
	// The nodes make them while clients go on working. If the place cannot be reached, the
	// condition BackedUp says so, and the cluster serves on.
	// +optional
	Backup *BackupSpec `json:"backup,omitempty"`

	// What a new cluster begins with: a backup of another one, which may have had another number
	// of nodes, copies and partitions. Clients are served when all of it is there. After that
	// this field is ignored, and can be removed.
	// +optional
	Restore *RestoreSpec `json:"restore,omitempty"`

	// Where the nodes send traces of HTTP and gRPC calls: the address of a collector
	// that takes OTLP over HTTP, such as http://collector.monitoring:4318. A change
	// replaces the pods one at a time.
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:Pattern=`^https?://[^/]+`
	// +optional
	OTLPEndpoint string `json:"otlpEndpoint,omitempty"`

	// Extra labels for the pods. A change replaces the pods one at a time.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",message="podLabels must not contain ringkv.dev/* or the app.kubernetes.io labels name, instance, component and managed-by: the operator finds its pods by them"
	// +optional
	PodLabels map[string]string `json:"podLabels,omitempty"`

	// Extra annotations for the pods. A change replaces the pods one at a time.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/'))",message="podAnnotations must not contain ringkv.dev/*: the operator uses these annotations"
	// +optional
	PodAnnotations map[string]string `json:"podAnnotations,omitempty"`

	// Annotations for the ServiceAccount of the pods. They give the pods an identity for the bucket
	// of their backups, such as eks.amazonaws.com/role-arn. Pods that run take it up when they are
	// restarted.
	// +kubebuilder:validation:MaxProperties=64
	// +optional
	ServiceAccountAnnotations map[string]string `json:"serviceAccountAnnotations,omitempty"`
}

// ReadMode says who may answer a read.
//
// +kubebuilder:validation:Enum=Lease;ReadIndex;Any
type ReadMode string

// The read modes.
const (
	ReadLease ReadMode = "Lease"
	ReadIndex ReadMode = "ReadIndex"
	ReadAny   ReadMode = "Any"
)

// SyncMode says when a write is on stable storage.
//
// +kubebuilder:validation:Enum=Always;Interval
type SyncMode string

// The sync modes.
const (
	SyncAlways   SyncMode = "Always"
	SyncInterval SyncMode = "Interval"
)

// CompactionSpec limits the log of a partition. A snapshot replaces the log when
// either limit is reached. Changes take effect at once.
type CompactionSpec struct {
	// Number of writes in the log.
	// +kubebuilder:default=100000
	// +kubebuilder:validation:Minimum=100
	// +optional
	Operations int64 `json:"operations,omitempty"`

	// Size of the log.
	// +kubebuilder:default="16Mi"
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('64Ki')) >= 0",message="compaction.bytes must be at least 64Ki: a number without a unit means bytes (write 16Mi, not 16)"
	// +optional
	Bytes resource.Quantity `json:"bytes,omitzero"`
}

// DatabaseLayout says which databases lie in one partition each.
//
// +kubebuilder:validation:Enum=Spread;Whole
type DatabaseLayout string

// The layouts of databases.
const (
	DatabasesSpread DatabaseLayout = "Spread"
	DatabasesWhole  DatabaseLayout = "Whole"
)

// StorageSpec describes the volume of a node.
type StorageSpec struct {
	// Size of each volume. To enlarge the volumes, raise it: they grow in place and
	// without a restart if their storage class allows volume expansion. If they
	// cannot grow, set it back. Volumes never shrink: one that is larger than this
	// stays as it is.
	// +kubebuilder:default="1Gi"
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('64Mi')) >= 0",message="storage.size must be at least 64Mi: a number without a unit means bytes (write 10Gi, not 10)"
	// +optional
	Size resource.Quantity `json:"size,omitzero"`

	// StorageClass of the volumes. If you leave it empty, they get the default class
	// of the Kubernetes cluster. It can be changed until the cluster has started.
	// Volumes that exist by then keep their class.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	StorageClassName *string `json:"storageClassName,omitempty"`

	// What happens to the volume of a node that is removed because you lowered
	// `nodes`. Delete: it is deleted. Retain: it stays. In either case all of its
	// data is on other nodes before the node is removed.
	// +kubebuilder:default=Delete
	// +optional
	WhenScaled RetentionPolicy `json:"whenScaled,omitempty"`

	// What happens to the data when you delete the KVCluster. Retain: the volumes
	// stay, and a new KVCluster with the same name in the same namespace starts with
	// all data. Delete: the volumes are deleted with all data.
	// +kubebuilder:default=Retain
	// +optional
	WhenDeleted RetentionPolicy `json:"whenDeleted,omitempty"`
}

// RetentionPolicy says what becomes of a volume that is no longer used.
//
// +kubebuilder:validation:Enum=Retain;Delete
type RetentionPolicy string

// The retention policies.
const (
	Retain RetentionPolicy = "Retain"
	Delete RetentionPolicy = "Delete"
)

// FailoverSpec says what to do when a partition has lost a majority of its copies.
type FailoverSpec struct {
	// What to do when a partition has lost a majority of its copies and they do not
	// come back. A change takes effect at once.
	// Wait: its keys cannot be read or written until enough copies are back.
	// PromoteSurvivor: after two minutes, a remaining copy continues alone if it
	// certainly has every acknowledged write. With replicationFactor 2, either copy
	// does. Until the other copy is back or replaced, this is the only one.
	// +kubebuilder:default=Wait
	// +optional
	OnQuorumLoss QuorumLossPolicy `json:"onQuorumLoss,omitempty"`
}

// QuorumLossPolicy says what to do when a partition has lost its quorum.
//
// +kubebuilder:validation:Enum=Wait;PromoteSurvivor
type QuorumLossPolicy string

// The quorum loss policies.
const (
	QuorumLossWait            QuorumLossPolicy = "Wait"
	QuorumLossPromoteSurvivor QuorumLossPolicy = "PromoteSurvivor"
)

// RebalanceSpec limits how data moves between nodes. Changes take effect at once.
type RebalanceSpec struct {
	// Number of partitions that may move at the same time.
	// +kubebuilder:default=4
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=256
	// +optional
	MaxConcurrentMoves int32 `json:"maxConcurrentMoves,omitempty"`

	// Bytes per second that each node may send to move data, such as 50Mi. There is
	// no limit if it is 0 or not set.
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('1Ki')) >= 0 || quantity(string(self)).compareTo(quantity('0')) == 0",message="rebalance.bytesPerSecond must be 0 (no limit) or at least 1Ki: a number without a unit means bytes (write 50Mi, not 50)"
	// +optional
	BytesPerSecond *resource.Quantity `json:"bytesPerSecond,omitempty"`

	// Set to true to stop moving data for balance or for removing nodes. Moves that
	// have begun are finished, and lost copies are still replaced.
	// +optional
	Paused bool `json:"paused,omitempty"`
}

// PlacementSpec says which machines the pods may run on. Its fields are those of a
// pod. Changes replace the pods one at a time.
type PlacementSpec struct {
	// Labels that a machine must have.
	// +optional
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`

	// Taints of machines that the pods tolerate.
	// +listType=atomic
	// +optional
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// Affinity of the pods. If you leave it empty, Kubernetes places the pods of the
	// cluster on different machines where it can.
	// +optional
	Affinity *corev1.Affinity `json:"affinity,omitempty"`

	// Topology spread constraints of the pods. If you leave it empty, Kubernetes
	// spreads the pods over zones and machines where it can.
	// +listType=atomic
	// +optional
	TopologySpreadConstraints []corev1.TopologySpreadConstraint `json:"topologySpreadConstraints,omitempty"`

	// PriorityClass of the pods. It must exist.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	PriorityClassName string `json:"priorityClassName,omitempty"`
}

// ServiceSpec describes the Service that clients connect to. Changes take effect at
// once, except those of clusterAddress and outsideAddress.
//
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerClass) || self.type == 'LoadBalancer'",message="service.loadBalancerClass needs service.type LoadBalancer"
// +kubebuilder:validation:XValidation:rule="!has(self.loadBalancerSourceRanges) || self.type == 'LoadBalancer'",message="service.loadBalancerSourceRanges needs service.type LoadBalancer"
// +kubebuilder:validation:XValidation:rule="self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || (has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass) && (!has(self.loadBalancerClass) || self.loadBalancerClass == oldSelf.loadBalancerClass))",message="service.loadBalancerClass cannot be changed while service.type is LoadBalancer: set type to ClusterIP and remove loadBalancerClass, then set both to what you want (the load balancer is replaced and may get another address)"
type ServiceSpec struct {
	// Type of the Service.
	// +kubebuilder:default=ClusterIP
	// +kubebuilder:validation:Enum=ClusterIP;NodePort;LoadBalancer
	// +optional
	Type corev1.ServiceType `json:"type,omitempty"`

	// Annotations of the Service.
	// +kubebuilder:validation:MaxProperties=64
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// Extra labels of the Service.
	// +kubebuilder:validation:MaxProperties=64
	// +kubebuilder:validation:XValidation:rule="self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))",message="service.labels must not contain ringkv.dev/* or the app.kubernetes.io labels name, instance, component and managed-by: the operator sets them"
	// +optional
	Labels map[string]string `json:"labels,omitempty"`

	// Which implementation of load balancers to use, as in the Service's field of
	// this name. Only with type LoadBalancer. To change it, first set type to
	// ClusterIP.
	// +kubebuilder:validation:MaxLength=253
	// +optional
	LoadBalancerClass *string `json:"loadBalancerClass,omitempty"`

	// Client addresses that the load balancer lets in, such as 10.0.0.0/8; all if
	// not set. Only with type LoadBalancer.
	// +kubebuilder:validation:MaxItems=64
	// +listType=atomic
	// +optional
	LoadBalancerSourceRanges []string `json:"loadBalancerSourceRanges,omitempty"`

	// Address (host:port) that the nodes announce to clients of Redis Cluster, such
	// as $(POD_NAME).kv.example.com:6380. $(POD_NAME) stands for the name of the pod.
	// If not set, it is the DNS name of the pod inside Kubernetes with port 6380.
	// A change replaces the pods one at a time.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*:[1-9][0-9]{0,4}$`
	// +optional
	ClusterAddress string `json:"clusterAddress,omitempty"`

	// Second address for clients of Redis Cluster that cannot reach the pods
	// directly, such as $(POD_NAME).kv.example.com:443. $(POD_NAME) stands for the
	// name of the pod; without a port it is 6381. If set, the pods also listen on
	// port 6381 and announce this address to clients that connect there. Clients on
	// other ports are not affected. With spec.tls, port 6381 uses TLS.
	// A change replaces the pods one at a time.
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*(:[1-9][0-9]{0,4})?$`
	// +optional
	OutsideAddress string `json:"outsideAddress,omitempty"`
}

// TLSSpec opens extra ports for Redis clients that connect with TLS.
type TLSSpec struct {
	// Name of the Secret with the certificate (tls.crt) and its private key
	// (tls.key), in the namespace of the KVCluster. It usually has the type
	// kubernetes.io/tls. As long as it is missing or cannot be used, running pods
	// keep their present TLS settings.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	// +required
	SecretName string `json:"secretName"`

	// Whether clients must present a certificate. None: they need not. Require: they
	// must present one that is signed by an authority in ca.crt of the Secret.
	// +kubebuilder:default=None
	// +optional
	ClientAuth ClientAuth `json:"clientAuth,omitempty"`

	// What becomes of the client ports without TLS. Allowed: they stay open. Refused:
	// only `kubectl port-forward`, and so `kubectl kv`, reaches them. Ports 6379, 6380
	// and 8080 are closed to everybody else. A change replaces the pods one at a time.
	// +kubebuilder:default=Allowed
	// +optional
	Plain PlainPorts `json:"plain,omitempty"`
}

// PlainPorts says who reaches the client ports without TLS.
//
// +kubebuilder:validation:Enum=Allowed;Refused
type PlainPorts string

// Who reaches the client ports without TLS.
const (
	PlainAllowed PlainPorts = "Allowed"
	PlainRefused PlainPorts = "Refused"
)

// ClientAuth says whether clients must show a certificate.
//
// +kubebuilder:validation:Enum=None;Require
type ClientAuth string

// What clients must show.
const (
	ClientAuthNone    ClientAuth = "None"
	ClientAuthRequire ClientAuth = "Require"
)
