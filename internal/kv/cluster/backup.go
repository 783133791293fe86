package cluster

import "context"

// BackupLocation is the location in which backups are stored.
type BackupLocation struct {
	// URL is s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azblob://CONTAINER/PREFIX, or file:///DIR for a directory shared by all nodes.
	URL string `json:"url,omitempty" display:"long"`
	// Endpoint is the https:// address of the object store, or empty for the vendor's default.
	Endpoint string `json:"endpoint,omitempty" display:"long"`
	Region   string `json:"region,omitempty"`
	// KMSKey is the server-side encryption key, or empty for the bucket's default.
	KMSKey string `json:"kmsKey,omitempty" display:"long"`
}

// Backups holds a cluster's backup settings.
type Backups struct {
	// Location has an empty URL if backups are disabled.
	Location BackupLocation `json:"place,omitzero"`
	// Schedule is a five-field cron expression in UTC, or empty for on-demand backups only.
	Schedule string `json:"schedule,omitempty"`
	// A backup is deleted when it is older than KeepDays (0: never) and there are KeepAtLeast newer complete backups.
	KeepDays    int `json:"keepDays,omitempty"`
	KeepAtLeast int `json:"keepAtLeast,omitempty"`
	// LogSeconds is the interval at which the log is archived for point-in-time recovery. 0 disables archiving.
	LogSeconds int `json:"logSeconds,omitempty"`
	// Verify is how often the newest backup is verified.
	Verify VerifyInterval `json:"verify,omitempty"`
	// Spec is an opaque description of the cluster, such as its KVCluster spec. Every backup records it: see FoundBackup.Spec.
	Spec string `json:"spec,omitempty" display:"-"`
	// Identity is recorded in every backup, so that people can tell the clusters in a location apart.
	Identity Identity `json:"identity,omitzero"`
}

// VerifyInterval is how often backups are verified.
type VerifyInterval string

// The intervals. The zero value is never.
const (
	VerifyDaily   VerifyInterval = "Daily"
	VerifyWeekly  VerifyInterval = "Weekly"
	VerifyMonthly VerifyInterval = "Monthly"
)

// BackupReason is a machine-readable error code in the style of Kubernetes condition reasons.
type BackupReason string

// The backup error codes.
const (
	BackupBucketNotFound       BackupReason = "BucketNotFound"
	BackupBucketUnreachable    BackupReason = "BucketUnreachable"
	BackupPrimaryUnreachable   BackupReason = "PrimaryUnreachable"
	BackupBucketFull           BackupReason = "BucketFull"
	BackupCredentialsRefused   BackupReason = "CredentialsRefused"
	BackupNotFound             BackupReason = "BackupNotFound"       // there is no such backup, or none at all
	BackupAmbiguous            BackupReason = "SeveralClusters"      // the location has backups of several clusters; the message lists them
	BackupCertificateUntrusted BackupReason = "CertificateUntrusted" // the store's TLS certificate cannot be verified
	BackupDamaged              BackupReason = "BackupDamaged"        // an object is missing or corrupt
	BackupTooNew               BackupReason = "BackupTooNew"         // written by a newer version
	BackupNotCovered           BackupReason = "NotCovered"           // no backup and archived log cover that time
	BackupInsufficientCapacity BackupReason = "NotEnoughRoom"        // the nodes lack memory or disk space
	BackupLogBehind            BackupReason = "LogBehind"            // the newest writes are not archived
	BackupInFuture             BackupReason = "DatedInFuture"        // a clock is or was wrong
	BackupMissed               BackupReason = "ScheduleMissed"
	BackupFailed               BackupReason = "BackupFailed" // anything else; see the message
)

// BackupProblem is a backup error with a code and a message. It is preserved across the admin endpoints; use errors.As
// to find it.
type BackupProblem struct {
	Reason  BackupReason `json:"reason"`
	Message string       `json:"message" display:"long"` // the problem and how to fix it
}

// Error implements error.
func (p *BackupProblem) Error() string { return p.Message }

// Backup describes a stored backup.
type Backup struct {
	// Name is unique within the cluster that took the backup.
	Name string `json:"name"`
	// ClusterID identifies the cluster that took the backup.
	ClusterID string `json:"clusterID"`
	// Identity is the name of that cluster, if the backup records it.
	Identity Identity `json:"identity,omitzero"`
	// Taken is the time of the backup's snapshot.
	Taken Millis `json:"taken"`
	Keys  uint64 `json:"keys"`
	Bytes uint64 `json:"bytes"` // of keys and values
	// Stored is the size in the backup location, in bytes. Data that incremental backups share counts towards the oldest of them.
	Stored     uint64 `json:"stored"`
	Partitions int    `json:"partitions"`
	Version    string `json:"version"` // of the node that took it
	// Incomplete is set if the backup was started but not finished. It cannot be restored.
	Incomplete bool `json:"incomplete,omitempty"`
	// Verified is the time of the last complete verification, or 0. Damage describes any corruption found.
	Verified Millis `json:"verified,omitempty"`
	Damage   string `json:"damage,omitempty" display:"long"`
	// RestorableTo is the time up to which the subsequent log is archived without gaps, or Taken if none is.
	RestorableTo Millis `json:"restorableTo,omitempty"`
	// LogDamage is set if the log ends at RestorableTo, before the next intact backup, because entries are missing or corrupt.
	LogDamage string `json:"logDamage,omitempty" display:"long"`
}

// BackupProgress describes a running backup or verification.
type BackupProgress struct {
	Name      string `json:"name"`
	Verifying bool   `json:"verifying,omitempty"` // a verification, not a backup
	Started   Millis `json:"started"`
	Done      uint64 `json:"done"`  // bytes of keys and values
	Total     uint64 `json:"total"` // 0: not known yet
}

// BackupsStatus describes a cluster's backups. Everything except Running is derived from reading the backup location,
// not from what was uploaded.
type BackupsStatus struct {
	Settings Backups `json:"settings,omitzero"`
	// ListedAt is when the location was last read, or 0 if not since the current backup manager became active.
	ListedAt Millis `json:"looked,omitempty"`
	// Backups of this cluster, the newest first, incomplete ones included.
	Backups []Backup        `json:"backups,omitempty"`
	Running *BackupProgress `json:"running,omitempty"`
	// Next is the time of the next scheduled backup.
	Next Millis `json:"next,omitempty"`
	// Problem is the error that currently prevents backups or log archiving, or nil.
	Problem *BackupProblem `json:"problem,omitempty"`
	// ArchivedTo is the time up to which every write is in a backup or the archived log.
	ArchivedTo Millis `json:"archivedTo,omitempty"`
	// Others are the other clusters that have backups in the location, the most recent first. See EarlierBackups.
	Others []BackupSource `json:"others,omitempty"`
}

// StartBackup requests an immediate backup.
type StartBackup struct {
	ClusterID string `json:"clusterID"`
	// Name has up to 63 letters, digits, '-', '_' and '.'; empty: the time in UTC.
	Name string `json:"name,omitempty"`
	// DiscardFuture says that the cluster's time is right, so whatever the location dates in the future is wrong. Such log objects get
	// the present time, and such backups are deleted once the new one is complete. Versions up to 0.4.0 ignore it.
	DiscardFuture bool `json:"discardFuture,omitempty"`
}

// NamedBackup is a request about one backup.
type NamedBackup struct {
	ClusterID string `json:"clusterID"`
	Name      string `json:"name"` // or "latest" for the newest complete backup
}

// BackupAdmin is the backup API for the coordinator and tools. Any node serves it, regardless of which one is the
// backup manager. Errors are the same as for Admin, or a *BackupProblem.
type BackupAdmin interface {
	BackupsStatus(ctx context.Context) (*BackupsStatus, error)
	// StartBackup returns the backup's name once it has started. It returns ErrConflict if another backup is running.
	StartBackup(ctx context.Context, r StartBackup) (*BackupProgress, error)
	// VerifyBackup starts verifying a backup. BackupsStatus reports the result.
	VerifyBackup(ctx context.Context, r NamedBackup) (*BackupProgress, error)
	DeleteBackup(ctx context.Context, r NamedBackup) error
	// FindBackup resolves a restore request and checks that it can be fulfilled. It also works on a node that has no
	// cluster yet.
	FindBackup(ctx context.Context, r RestoreRequest) (*FoundBackup, error)
}

// RestoreRequest selects the backup from which a new cluster is initialized.
type RestoreRequest struct {
	Location BackupLocation `json:"place"`
	// Cluster selects whose backups are restored: a cluster ID, NAME or NAMESPACE/NAME. It is required if the location has
	// several clusters and Backup does not identify one. Of clusters with the same name, the most recent one is selected if it was
	// restored after the last write of all others; otherwise the ID is required.
	Cluster string `json:"cluster,omitempty"`
	// As is the name of the new cluster. If Cluster is an ID, it shows whether that cluster has already been recovered under this
	// name. A request for the newest data then selects the successor if IfExists is set, and fails otherwise.
	As Identity `json:"as,omitzero"`
	// IfExists asks for FoundBackup.None instead of BackupNotFound if the location is readable and has no backup that could
	// be of the selected cluster. Every other problem is still an error.
	IfExists bool `json:"ifExists,omitempty"`
	// Backup is NAME or CLUSTERID/NAME. If empty, the newest backup is used, or the newest before At.
	Backup string `json:"backup,omitempty"`
	// At is the point in time to restore. 0 means the time of the named backup, or the latest possible time if none is
	// named.
	At Millis `json:"at,omitempty"`
	// ShiftExpiry gives keys the TTL that they had left at that time.
	ShiftExpiry bool `json:"shiftExpiry,omitempty"`
	// OldUsers asks for the users of that time instead of the latest ones. Versions up to 0.5.0 always restore those.
	OldUsers bool `json:"oldUsers,omitempty"`
	// Standby asks for the start of a standby. Its primary is the one in Location that Cluster selects, or the one at Address. A
	// version without standbys ignores it, so callers must check Restore.Standby.
	Standby bool   `json:"standby,omitempty"`
	Address string `json:"address,omitempty" display:"long"`
}

// FoundBackup is a resolved RestoreRequest.
type FoundBackup struct {
	Restore Restore `json:"restore"`
	Backup  Backup  `json:"backup"`
	// Spec is the Backups.Spec that the cluster had when the backup was taken.
	Spec string `json:"spec,omitempty" display:"-"`
	// Replaces is the requested cluster ID if the backup is of a successor of that cluster.
	Replaces string `json:"replaces,omitempty"`
	// None is set for RestoreRequest.IfExists if there is nothing to restore. The other fields are then empty.
	None bool `json:"none,omitempty"`
}

// Restore specifies a cluster's initial data. It is part of the first map, and every node derives the same state from
// it.
type Restore struct {
	Location BackupLocation `json:"place"`
	// Backup is CLUSTERID/NAME.
	Backup string `json:"backup"`
	// Until is the time up to which the archived log is replayed, or 0 for no replay.
	Until Millis `json:"until,omitempty"`
	// Ends, if set, has the last entry to replay of each partition, because a wrong clock has dated some of the log. Until is then
	// later than all of them. Versions up to 0.4.0 ignore it, and report a gap. It is never modified.
	Ends map[uint32]uint64 `json:"ends,omitempty"`
	// ShiftExpiry is added to every expiry time.
	ShiftExpiry int64 `json:"shiftExpiry,omitempty"` // milliseconds
	// Keys and Bytes (of keys and values) are the amount of data, or 0 if unknown. They prevent starting a cluster that
	// is too small.
	Keys  uint64 `json:"keys,omitempty"`
	Bytes uint64 `json:"bytes,omitempty"`
	// FirstFormat is unused. Maps of 0.5.0 have it.
	FirstFormat int `json:"firstFormat,omitempty"`
	// Users replaces the users of the restore point, unless it is zero. Versions up to 0.5.0 ignore it.
	Users UserSource `json:"users,omitzero"`
	// OwnUsers is set if the cluster's first step is to get its own password. Until then, logins as the default user
	// and as users without a password are rejected.
	OwnUsers bool `json:"ownUsers,omitempty"`
	// Standby is set if the cluster begins as a standby. It is never modified.
	Standby *StandbyStart `json:"standby,omitempty"`
	// Tentative makes the nodes load their data without joining the cluster, so that a standby can still start over from another
	// snapshot. Versions up to 0.4.0 ignore it.
	Tentative bool `json:"tentative,omitempty"`
	// Finished is set once all nodes have restored their data and are serving.
	Finished bool `json:"finished,omitempty"`
}

// UserSource says where a backup location has a user list. A map must not contain the list itself, which has password hashes.
type UserSource struct {
	// Record is the name of an object with the list.
	Record string `json:"record,omitempty"`
	// Backup and Until are as in Restore. They are for clusters that have stored no record.
	Backup string `json:"backup,omitempty"`
	Until  Millis `json:"until,omitempty"`
}

// RestoredBytes estimates the size of restored data: keys, values and an index entry per key.
func RestoredBytes(keys, bytes uint64) uint64 { return bytes + 16*keys }

// MemoryLimit estimates the memory limit that a node needs to load that many keys and bytes of data, with a margin of 1/marginShare.
// A standby gets no margin, because it has to hold a primary of the same size that is full, as a cache always is.
func (r *Restore) MemoryLimit(keys, bytes uint64, tiered bool, marginShare uint64) uint64 {
	memory := RestoredBytes(keys, bytes)
	if tiered {
		memory = min(TieredMemory(keys, memory), memory)
	}
	if r.Standby != nil {
		return memory
	}
	return memory + memory/marginShare
}

// RestoreProgress is a node's progress on the restore in its first map.
type RestoreProgress struct {
	ClusterID string         `json:"clusterID,omitempty"` // of that map
	Done      uint64         `json:"done"`                // bytes read
	Total     uint64         `json:"total"`               // 0: not known yet
	Finished  bool           `json:"finished,omitempty"`  // all data is on the node's volume
	Problem   *BackupProblem `json:"problem,omitempty"`   // the node keeps retrying
	// Loaded is set while the node has its data, and waits for a map without Restore.Tentative.
	Loaded bool `json:"loaded,omitempty"`
	// Replacement is another snapshot to start from, if a tentative restore has lost its own.
	Replacement *Restore `json:"replacement,omitempty"`
	// Replicas lists the node's restored replicas once it has finished.
	Replicas []RestoredReplica `json:"copies,omitempty"`
}

// AddBytes adds the bytes of another node. Nodes that do not know their total count only while none does.
func (p *RestoreProgress) AddBytes(node *RestoreProgress) {
	switch {
	case (p.Total == 0) == (node.Total == 0):
		p.Done, p.Total = p.Done+node.Done, p.Total+node.Total
	case p.Total == 0:
		p.Done, p.Total = node.Done, node.Total
	}
}

// RestoredReplica identifies the initial state of a restored replica. All replicas of a partition have the same hash.
type RestoredReplica struct {
	Partition uint32 `json:"partition"`
	Hash      string `json:"hash"` // 16 hexadecimal digits
}
