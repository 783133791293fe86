package health

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// The reasons in Problems. The values of coordinator.Reason, cluster.BackupReason and cluster.StandbyReason are reasons too.
const (
	ApplyFailed           = "ApplyFailed"
	CertificateExpires    = "CertificateExpires"
	CertificateUnusable   = "CertificateUnusable"
	ClaimsDeleted         = "ClaimsDeleted"
	ClientsPaused         = "ClientsPaused"
	CopiesMissing         = "CopiesMissing"
	CredentialsUnusable   = "CredentialsUnusable"
	DataFound             = "DataFound"
	DataLost              = string(coordinator.ReasonDataLost)
	DisksSlow             = "DisksSlow"
	KeysLocked            = "KeysLocked"
	ForeignData           = string(coordinator.ReasonForeignData)
	FormatTooOld          = string(coordinator.ReasonFormatTooOld)
	ImageTooOld           = "ImageTooOld"
	ImageUnusable         = "ImageUnusable"
	KeysFillMemory        = "KeysFillMemory"
	MaxLossExceeded       = "MaxLossExceeded"
	NodeProblems          = "NodeProblems"
	NodesDisconnected     = "NodesDisconnected"
	NodesDown             = "NodesDown"
	NodesUnreachable      = "NodesUnreachable"
	NoEndpoints           = "NoEndpoints"
	NothingToEvict        = "NothingToEvict"
	NotOurs               = "NotOurs"
	PartitionsUnavailable = "PartitionsUnavailable"
	PodsRefused           = "PodsRefused"
	RecordUnreadable      = string(coordinator.ReasonRecordUnreadable)
	Replaced              = string(cluster.BackupReplaced)
	ReplicasColocated     = "ReplicasColocated"
	SidecarFailing        = "SidecarFailing"
	StorageRefused        = "StorageRefused"
	Superseded            = string(cluster.StandbySuperseded)
	Unavailable           = string(coordinator.ReasonUnavailable)
	UsersNotInForce       = "UsersNotInForce"
	VolumeAbandoned       = string(coordinator.ReasonVolumeAbandoned)
	VolumeLost            = "VolumeLost"
	WritesRejected        = "WritesRejected"
)

// The reasons in Backups and Standbys.
const (
	FirstBackup     = "FirstBackup"
	NoPlace         = "NoPlace"
	NoStandby       = "NoStandby"
	NoSuchCluster   = "NoSuchCluster"
	NoVolumeClaim   = "NoVolumeClaim"
	PromoteSet      = "PromoteSet"
	ScheduleInvalid = "ScheduleInvalid"
)

// The reasons in Notices and Unprotected.
const (
	EarlierBackupsFound         = "EarlierBackupsFound"
	FormatHeld                  = "FormatHeld"
	InheritedPasswordsValid     = "InheritedPasswordsValid"
	LayoutDiffers               = "LayoutDiffers"
	LoginRequiredAfterPromotion = "LoginRequiredAfterPromotion"
	NoPassword                  = "NoPassword"
	NotThePrimarysPasswords     = "NotThePrimarysPasswords"
	OpenLoadBalancer            = "OpenLoadBalancer"
	PeerPortOpen                = "PeerPortOpen"
	PlainPortsOpen              = "PlainPortsOpen"
	QuorumInOneZone             = "QuorumInOneZone"
	UnevenNodeCounts            = "UnevenNodeCounts"
)

// The reasons in Normal.
const (
	AllPartitionsAvailable = "AllPartitionsAvailable"
	Applying               = "Applying"
	AsExpected             = "AsExpected"
	Balanced               = "Balanced"
	ChangingDatabases      = "ChangingDatabases"
	CheckingImage          = "CheckingImage"
	Complete               = "Complete"
	Deleting               = "Deleting"
	ExposingNodes          = "ExposingNodes"
	Following              = "Following"
	Merging                = "Merging"
	Moving                 = "Moving"
	NotObserved            = "NotObserved"
	Paused                 = string(coordinator.ReasonPaused)
	PodsStarting           = "PodsStarting"
	ReconciliationPaused   = "ReconciliationPaused"
	ReplacingVolume        = "ReplacingVolume"
	ResizingVolumes        = "ResizingVolumes"
	Restarting             = "Restarting"
	Restorable             = "Restorable"
	Restoring              = string(coordinator.ReasonRestoring)
	Running                = "Running"
	ScalingIn              = "ScalingIn"
	ScalingOut             = "ScalingOut"
	Splitting              = "Splitting"
	Standby                = "Standby"
	Starting               = "Starting"
	Stopped                = "Stopped"
	Stopping               = "Stopping"
	WarmingUp              = "WarmingUp"
)
