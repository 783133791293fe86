package cluster

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Follow says where a cluster finds the primary while it is a standby. At least one of Location and Address is set.
type Follow struct {
	// Location is the primary's backup location, with its archived log.
	Location BackupLocation `json:"location,omitzero"`
	// Address is the http:// or https:// URL of the primary's HTTP port.
	Address string `json:"address,omitempty" display:"long"`
}

// IsSet reports whether f names a primary.
func (f Follow) IsSet() bool { return f.Location.URL != "" || f.Address != "" }

// CheckAddress returns an error if Address is set and malformed.
func (f Follow) CheckAddress() error {
	u, err := url.Parse(f.Address)
	if f.Address != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "") {
		return errors.New("the address of the primary must have the form https://HOST:PORT or http://HOST:PORT, without a password")
	}
	return nil
}

// MinMaxLoss is the lowest value of Settings.MaxLossSeconds. It leaves time for an election on either side.
const MinMaxLoss = 10 * time.Second

// StandbyStart is the part of a Restore that makes the new cluster a standby. It has the partitions of the primary's snapshot.
type StandbyStart struct {
	// Address is set if the snapshot is held by the primary, instead of being a backup in Restore.Location.
	Address string `json:"address,omitempty" display:"long"`
	// Lineage is the primary's Map.Lineage.
	Lineage string `json:"lineage"`
	// The other fields are as in Map.
	Partitions  int `json:"partitions"`
	BatchFormat int `json:"batchFormat,omitempty"`
	ring.History
	Databases    ring.Layout       `json:"databases,omitempty"`
	LayoutChange ring.LayoutChange `json:"layoutChange,omitzero"`
}

// BeganAsStandby reports whether the cluster was created as the standby of another.
func (m *Map) BeganAsStandby() bool { return m.Restore != nil && m.Restore.Standby != nil }

// IsTentative reports whether nodes must not join the cluster yet; see Restore.Tentative.
func (m *Map) IsTentative() bool { return m.Restore != nil && m.Restore.Tentative }

// Lineage returns the ID that a cluster shares with its standby: the first primary's.
func (m *Map) Lineage() string {
	if m.BeganAsStandby() {
		return m.Restore.Standby.Lineage
	}
	return m.ClusterID
}

// ClusterRole is a cluster's role in the replication to a standby.
type ClusterRole string //nolint:revive // Role is a replica's role

// The roles.
const (
	Primary ClusterRole = "Primary"
	Standby ClusterRole = "Standby"
	// Superseded is a former primary whose standby has taken over by a failover. It may have writes that the new primary lacks.
	Superseded ClusterRole = "Superseded"
	// UnknownRole is reported until the leader of partition 0 has stated the role.
	UnknownRole ClusterRole = "Unknown"
)

// StandbyReason says why replication is not in its steady state.
type StandbyReason string

// The reasons.
const (
	StandbyStarting           StandbyReason = "Starting"
	StandbyNotConfigured      StandbyReason = "NotConfigured"
	StandbyPrimaryUnreachable StandbyReason = "PrimaryUnreachable"
	StandbyPrimarySilent      StandbyReason = "PrimarySilent"
	StandbyPrimaryTooNew      StandbyReason = "PrimaryTooNew"
	StandbyBucketUnusable     StandbyReason = "BucketUnusable"
	StandbyNotStreaming       StandbyReason = "NotStreaming"
	StandbyDrill              StandbyReason = "Drill"
	StandbyTooFarBehind       StandbyReason = "TooFarBehind"
	StandbyDiverged           StandbyReason = "Diverged"
	StandbyNotEnoughRoom      StandbyReason = "NotEnoughRoom"
	StandbyReshaping          StandbyReason = "Reshaping"
	StandbyReshapeBlocked     StandbyReason = "ReshapeBlocked"
	StandbyCopying            StandbyReason = "Copying"
	StandbyUnavailable        StandbyReason = "PartitionUnavailable"
	StandbySwitchingOver      StandbyReason = "SwitchingOver"
	StandbyPromoting          StandbyReason = "Promoting"
	StandbySilent             StandbyReason = "StandbySilent"
	StandbyNotFollowing       StandbyReason = "StandbyNotFollowing"
	StandbyNotAccepted        StandbyReason = "NotAccepted"
	StandbyFailoverRefused    StandbyReason = "FailoverRefused"
	StandbySuperseded         StandbyReason = "Superseded"
)

// IsTransient reports whether the reason is part of normal operation.
func (r StandbyReason) IsTransient() bool {
	return r == StandbyStarting || r == StandbyReshaping || r == StandbySwitchingOver || r == StandbyPromoting || r == StandbyDrill
}

// StandbyStatus describes the replication between a primary and its standby, as one of them sees it.
type StandbyStatus struct {
	Role ClusterRole `json:"role"`
	// Writable is set for a primary that is not in a switchover.
	Writable bool `json:"writable"`
	// Timeline starts at 1, and every promotion increments it.
	Timeline uint64 `json:"timeline"`
	// Peer is the ID of the other cluster, and PeerRole its role when it was last heard from. Both are empty without one.
	Peer      string      `json:"peer,omitempty"`
	PeerRole  ClusterRole `json:"peerRole,omitempty"`
	LastHeard Millis      `json:"lastHeard,omitempty"`
	// Point is the time of the standby's consistent point, on the primary's clock, and LagSeconds its age. For a superseded cluster,
	// Point is where its successor took over.
	Point      Millis  `json:"point,omitempty"`
	LagSeconds float64 `json:"lagSeconds"`
	// Transport is Direct or Bucket.
	Transport string `json:"transport,omitempty"`
	// MaxLossSeconds is Settings.MaxLossSeconds of the primary, if that is being enforced.
	MaxLossSeconds int `json:"maxLossSeconds,omitempty"`
	// MaxLossExceeded is set on a primary that refuses writes because of MaxLossSeconds, for the Reason given.
	MaxLossExceeded bool `json:"maxLossExceeded,omitempty"`
	// RetainedBytes is the log that the primary keeps only for the standby or the archive, and RetentionBytes how much it can keep. They
	// describe the node that leads partition 0.
	RetainedBytes  int64 `json:"retainedBytes,omitempty"`
	RetentionBytes int64 `json:"retentionBytes,omitempty"`
	// Reason and Message are empty while the standby keeps up.
	Reason  StandbyReason `json:"reason,omitempty"`
	Message string        `json:"message,omitempty" display:"long"`
	// SwitchoverSent is set on a standby whose request for a switchover the primary may still act on.
	SwitchoverSent bool `json:"switchoverSent,omitempty"`
	// LacksConditionalWrites is set on a standby if the primary's backup location cannot keep two standbys from being promoted at once.
	LacksConditionalWrites bool `json:"lacksConditionalWrites,omitempty"`
	// Fork is set for a superseded cluster.
	Fork *Fork `json:"fork,omitempty"`
	// Reshapes lists the splits and merges of the primary that the standby waits for the coordinator to add to the map.
	Reshapes []Reshape `json:"reshapes,omitempty"`
}

// UnconfirmedStatus returns the status of a cluster that may be a standby, before the leader of partition 0 has stated its role.
func UnconfirmedStatus() StandbyStatus {
	return StandbyStatus{Role: UnknownRole, Reason: StandbyStarting, Message: "waiting for the leader of partition 0"}
}

// IsConfirmed reports whether the role and the timeline come from the leader of partition 0. s may be nil.
func (s *StandbyStatus) IsConfirmed() bool { return s != nil && s.Timeline > 0 }

// IsBetterThan reports whether s tells more than the status that another node has reported. Either may be nil.
func (s *StandbyStatus) IsBetterThan(other *StandbyStatus) bool {
	return s != nil && (other == nil || s.Timeline > other.Timeline ||
		s.Timeline == other.Timeline && other.Reason == StandbyUnavailable && s.Reason != StandbyUnavailable)
}

// HasLag reports whether LagSeconds has a meaning, which needs a standby.
func (s *StandbyStatus) HasLag() bool {
	return s.Role != Superseded && (s.Point != 0 || s.Reason == StandbySilent)
}

// Reshape is the split of a child from a parent or, if Merge is set, the merge with that number in which the parent absorbs the child.
type Reshape struct {
	Parent uint32 `json:"parent"`
	Child  uint32 `json:"child"`
	// At is the first slot of a split's child. 0 means the middle of the parent.
	At    int    `json:"at,omitempty"`
	Merge uint64 `json:"merge,omitempty"`
}

// Fork describes the last consistent point that a superseded cluster shares with its successor.
type Fork struct {
	Databases  ring.Layout     `json:"databases,omitempty"`
	Partitions []ForkPartition `json:"partitions"`
	// Redefined names the users, function libraries and settings that were added, changed or deleted later, such as "user shop".
	Redefined []string `json:"redefined,omitempty"`
}

// LibraryPrefix precedes the name of a function library in Fork.Redefined.
const LibraryPrefix = "function library "

// ForkPartition is a partition at a Fork.
type ForkPartition struct {
	Slots    ring.Range `json:"slots"`
	Revision uint64     `json:"revision"`
}

// IsLater reports whether the version of a key was written after the fork. Splits, merges and changes of layout keep versions, and
// never lower a revision.
func (f *Fork) IsLater(database int, name []byte, version uint64) bool {
	slot := ring.Slot(f.Databases.AppendStoredKey(nil, database, name))
	i := slices.IndexFunc(f.Partitions, func(p ForkPartition) bool { return p.Slots.Has(slot) })
	return i < 0 || version > f.Partitions[i].Revision
}

// StandbyAction is an operation on a standby.
type StandbyAction string

// The actions.
const (
	// ActionStatus changes nothing, and works on any cluster.
	ActionStatus StandbyAction = "Status"
	// ActionWait returns when the standby has every write that the primary acknowledged before the request.
	ActionWait StandbyAction = "Wait"
	// ActionVerify compares all partitions with the primary's at one consistent point.
	ActionVerify StandbyAction = "Verify"
	// ActionSwitchover exchanges the roles without losing a write.
	ActionSwitchover StandbyAction = "Switchover"
	// ActionFailover promotes the standby without the primary.
	ActionFailover StandbyAction = "Failover"
)

// StandbyRequest asks for an action.
type StandbyRequest struct {
	ClusterID string        `json:"clusterID"`
	Action    StandbyAction `json:"action"`
	// Timeline is the timeline that a promotion begins. It must be the next one, or one that the cluster has already begun, so the
	// request can be repeated.
	Timeline uint64 `json:"timeline,omitempty"`
	// AcceptLoss lets a failover go ahead without the part of the primary's log that the standby fails to read or apply.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
}

// Promotion is a standing request for ActionSwitchover or ActionFailover. It has no effect unless Timeline is the standby's next one.
type Promotion struct {
	Timeline uint64        `json:"timeline"`
	Action   StandbyAction `json:"action"`
	// AcceptLoss is as in StandbyRequest.
	AcceptLoss bool `json:"acceptLoss,omitempty"`
}

// IsReadOnly reports whether the action changes no data and no role.
func (a StandbyAction) IsReadOnly() bool {
	return a == ActionStatus || a == ActionWait || a == ActionVerify
}

// StandbyResult is the outcome of an action.
type StandbyResult struct {
	Status StandbyStatus `json:"status"`
	// Point is the time of the consistent point that was awaited, verified or taken over.
	Point Millis `json:"point,omitempty"`
	// Compared is the number of partitions that ActionVerify has compared, and Different lists those that differ.
	Compared  int      `json:"compared,omitempty"`
	Different []uint32 `json:"different,omitempty"`
	// Failover is set if the promotion was a failover.
	Failover bool `json:"failover,omitempty"`
	// LogDamage is set if the failover could not read the archived log to its end.
	LogDamage string `json:"logDamage,omitempty" display:"long"`
}

// StandbyAdmin is the API for standby clusters. Any node serves it. An action that is refused returns ErrConflict or ErrInvalid.
type StandbyAdmin interface {
	Standby(ctx context.Context, r StandbyRequest) (*StandbyResult, error)
}

// Adopt records splits and merges of a primary in the map of its standby. They replace unfinished ones that the cluster had planned
// as a primary. The revision rises to the number of each merge, so that the cluster's own merges get higher numbers.
func (m *Map) Adopt(reshapes []Reshape) {
	for _, r := range reshapes {
		switch {
		case m.HasAdopted(r) || int(r.Parent) >= m.Count() || int(r.Child) > m.Count():
		case r.Merge != 0:
			m.adoptMerge(r)
		default:
			m.adoptSplit(r)
		}
	}
}

func (m *Map) adoptMerge(r Reshape) {
	slots := m.SlotMap()
	if int(r.Child) == m.Count() || !slots.Exists(r.Child) || slots.Ranges[r.Parent].End != slots.First(r.Child) {
		return
	}
	m.cancelMerges(r.Parent, r.Child)
	m.SetMerge(ring.Merge{Child: r.Child, Into: r.Parent, Number: r.Merge})
	m.Revision = max(m.Revision, r.Merge)
	// A split that this cluster had planned for the child could never finish, and nodes forget no split. The parent inherits it.
	both := ring.Range{First: slots.First(r.Parent), End: slots.Ranges[r.Child].End}
	for i, s := range m.Splits {
		if !s.Done && !s.Merged && s.Parent == r.Child {
			m.Splits[i] = ring.Split{Parent: r.Parent, At: both.Middle()}
		}
	}
}

func (m *Map) adoptSplit(r Reshape) {
	i, parent := int(r.Child)-m.Partitions, m.Ranges()[r.Parent]
	if i < 0 || r.Parent >= r.Child || r.At < 0 || r.At >= ring.Slots || i < len(m.Splits) && m.Splits[i].Done {
		return
	}
	m.cancelMerges(r.Parent)
	later := slices.Clone(m.Splits[min(i+1, len(m.Splits)):])
	m.Splits = m.Splits[:i]
	m.AddSplit(r.Parent, cmp.Or(r.At, parent.Middle()))
	m.Splits = append(m.Splits, later...)
}

// cancelMerges removes the pending merges that involve any of the partitions.
func (m *Map) cancelMerges(partitions ...uint32) {
	for _, merge := range m.Merges() {
		if !merge.Done && (slices.Contains(partitions, merge.Child) || slices.Contains(partitions, merge.Into)) {
			m.SetMerge(ring.Merge{Child: merge.Child})
		}
	}
}

// HasAdopted reports whether the map has a split or merge.
func (m *Map) HasAdopted(r Reshape) bool {
	if r.Merge != 0 {
		merge := m.MergeOf(r.Child)
		return merge.Number == r.Merge && merge.Into == r.Parent
	}
	i := int(r.Child) - m.Partitions
	return i >= 0 && i < len(m.Splits) && m.Splits[i].Parent == r.Parent && (r.At == 0 || m.Splits[i].At == 0 || m.Splits[i].At == r.At)
}
