package v1alpha1

import "k8s.io/apimachinery/pkg/api/resource"

// RebalanceSpec controls data movement between nodes. Changes take effect immediately.
type RebalanceSpec struct {
	// What the cluster optimizes when it places data on nodes.
	// LeastMovement (the default): scaling moves as little data as it can.
	// FewestPartitions: each replica set has one range of slots, which can move most of the data.
	// It overrides spec.partitions.
	// +optional
	Goal RebalanceGoal `json:"goal,omitempty"`

	// Maximum number of partitions that move at the same time.
	// +kubebuilder:default=4
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=256
	// +optional
	MaxConcurrentMoves int32 `json:"maxConcurrentMoves,omitempty"`

	// Maximum rate at which each node sends data to move partitions, such as 50Mi. Unlimited if 0 or
	// unset.
	// +kubebuilder:validation:XValidation:rule="quantity(string(self)).compareTo(quantity('1Ki')) >= 0 || quantity(string(self)).compareTo(quantity('0')) == 0",message="rebalance.bytesPerSecond must be 0 (no limit) or at least 1Ki: a number without a unit means bytes (write 50Mi, not 50)"
	// +optional
	BytesPerSecond *resource.Quantity `json:"bytesPerSecond,omitempty"`

	// If true, no new moves start for rebalancing or for removing nodes. Moves in progress finish, and
	// lost replicas are still replaced.
	// +optional
	Paused bool `json:"paused,omitempty"`
}

// RebalanceGoal says what the cluster optimizes when it places data on nodes.
// +kubebuilder:validation:Enum=LeastMovement;FewestPartitions
type RebalanceGoal string

// The goals.
const (
	GoalLeastMovement    RebalanceGoal = "LeastMovement"
	GoalFewestPartitions RebalanceGoal = "FewestPartitions"
)
