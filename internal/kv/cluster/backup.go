package cluster

import "context"

// BackupPlace is where backups are kept.
type BackupPlace struct {
	// URL is s3://BUCKET or s3://BUCKET/FOLDER, or file:///FOLDER for a folder that all nodes see.
	URL string `json:"url,omitempty" display:"long"`
	// Endpoint is the https:// address of an S3-compatible store; empty: that of AWS.
	Endpoint string `json:"endpoint,omitempty" display:"long"`
	Region   string `json:"region,omitempty"`
	// KMSKey is the key that the store encrypts with; empty: as the bucket says.
	KMSKey string `json:"kmsKey,omitempty" display:"long"`
}

// Backups says where the backups of a cluster go and when they are made.
type Backups struct {
	// Place has no URL if there are no backups.
	Place BackupPlace `json:"place,omitzero"`
	// Schedule has the five fields of cron, in UTC; empty: only backups that somebody asks for.
	Schedule string `json:"schedule,omitempty"`
	// A backup is deleted when it is older than KeepDays (0: never) and KeepAtLeast newer ones
	// are whole.
	KeepDays    int `json:"keepDays,omitempty"`
	KeepAtLeast int `json:"keepAtLeast,omitempty"`
	// LogSeconds is how often the log is archived, so that every moment can be restored; 0:
	// it is not.
	LogSeconds int `json:"logSeconds,omitempty"`
	// Verify is how often the newest backup is read back.
	Verify VerifyInterval `json:"verify,omitempty"`
	// Spec is an opaque description of the cluster, such as its KVCluster spec. Every backup records it: see FoundBackup.Spec.
	Spec string `json:"spec,omitempty" display:"-"`
	// Identity is recorded in every backup, so that people can tell the clusters in a location apart.
	Identity Identity `json:"identity,omitzero"`
}

// VerifyInterval is how often backups are read back.
type VerifyInterval string

// The intervals. The zero value is never.
const (
	VerifyDaily   VerifyInterval = "Daily"
	VerifyWeekly  VerifyInterval = "Weekly"
	VerifyMonthly VerifyInterval = "Monthly"
)

// BackupReason is a word for programs, in the form of Kubernetes condition reasons.
type BackupReason string

// What can be wrong with backups.
const (
	BackupBucketNotFound       BackupReason = "BucketNotFound"
	BackupBucketUnreachable    BackupReason = "BucketUnreachable"
	BackupBucketFull           BackupReason = "BucketFull"
	BackupCredentialsRefused   BackupReason = "CredentialsRefused"
	BackupNotFound             BackupReason = "BackupNotFound"       // there is no such backup, or none at all
	BackupAmbiguous            BackupReason = "SeveralClusters"      // the location has backups of several clusters; the message lists them
	BackupCertificateUntrusted BackupReason = "CertificateUntrusted" // the store's TLS certificate cannot be verified
	BackupDamaged              BackupReason = "BackupDamaged"        // an object is missing, or is not what was written
	BackupTooNew               BackupReason = "BackupTooNew"         // a later build wrote it
	BackupNotCovered           BackupReason = "NotCovered"           // no backup and log reach that moment
	BackupNotEnoughRoom        BackupReason = "NotEnoughRoom"        // memory or volumes of the nodes
	BackupLogBehind            BackupReason = "LogBehind"            // the newest writes are not archived
	BackupMissed               BackupReason = "ScheduleMissed"
	BackupFailed               BackupReason = "BackupFailed" // anything else; the message says what
)

// BackupProblem is an error of backups, for programs and people. It crosses the admin
// endpoints; find it with errors.As.
type BackupProblem struct {
	Reason  BackupReason `json:"reason"`
	Message string       `json:"message" display:"long"` // what is wrong, and what to do
}

// Error implements error.
func (p *BackupProblem) Error() string { return p.Message }

// Backup is one that is in its place.
type Backup struct {
	// Name is what people call it. It is unique in the cluster that made it.
	Name string `json:"name"`
	// ClusterID is that of the cluster that made it.
	ClusterID string `json:"clusterID"`
	// Identity is the name of that cluster, if the backup records it.
	Identity Identity `json:"identity,omitzero"`
	// Taken is the moment that the backup is of.
	Taken Millis `json:"taken"`
	Keys  uint64 `json:"keys"`
	Bytes uint64 `json:"bytes"` // of keys and values
	// Stored is the bytes that it takes in its place.
	Stored     uint64 `json:"stored"`
	Partitions int    `json:"partitions"`
	Version    string `json:"version"` // of the build that made it
	// Incomplete: it was begun and not finished, and cannot be restored.
	Incomplete bool `json:"incomplete,omitempty"`
	// Verified is when it was last read back whole; 0: never. Damage says what was wrong.
	Verified Millis `json:"verified,omitempty"`
	Damage   string `json:"damage,omitempty" display:"long"`
	// RestorableTo is up to which moment the log after it is archived without a gap; Taken if
	// there is none.
	RestorableTo Millis `json:"restorableTo,omitempty"`
}

// BackupProgress is work with a backup that is under way.
type BackupProgress struct {
	Name      string `json:"name"`
	Verifying bool   `json:"verifying,omitempty"` // it is read back, not made
	Started   Millis `json:"started"`
	Done      uint64 `json:"done"`  // bytes of keys and values
	Total     uint64 `json:"total"` // 0: not known yet
}

// BackupsStatus tells of the backups of a cluster. All but Running is computed from what is in
// the place, not from what was sent there.
type BackupsStatus struct {
	Settings Backups `json:"settings,omitzero"`
	// Looked is when the place was last read; 0: never since the node that answers took over.
	Looked Millis `json:"looked,omitempty"`
	// Backups of this cluster, the newest first, incomplete ones included.
	Backups []Backup        `json:"backups,omitempty"`
	Running *BackupProgress `json:"running,omitempty"`
	// Next is when the schedule makes the next one.
	Next Millis `json:"next,omitempty"`
	// Problem is what keeps backups from being made or the log from being archived now; nil:
	// nothing.
	Problem *BackupProblem `json:"problem,omitempty"`
	// ArchivedTo is the moment up to which every write is in the place, in a backup or in the
	// archived log.
	ArchivedTo Millis `json:"archivedTo,omitempty"`
	// Others are the other clusters that have backups in the location, the most recent first. See EarlierBackups.
	Others []BackupSource `json:"others,omitempty"`
}

// StartBackup asks for a backup now.
type StartBackup struct {
	ClusterID string `json:"clusterID"`
	// Name has up to 63 letters, digits, '-', '_' and '.'; empty: the time in UTC.
	Name string `json:"name,omitempty"`
}

// NamedBackup is a request about one backup.
type NamedBackup struct {
	ClusterID string `json:"clusterID"`
	Name      string `json:"name"` // "latest": the newest whole one
}

// BackupAdmin is what any node does for the coordinator and for tools, whoever makes the
// backups at the time. Errors are those of Admin, or a *BackupProblem.
type BackupAdmin interface {
	BackupsStatus(ctx context.Context) (*BackupsStatus, error)
	// StartBackup returns when the backup has begun, with its name. While one is being made
	// it is ErrConflict.
	StartBackup(ctx context.Context, r StartBackup) (*BackupProgress, error)
	// VerifyBackup begins to read a backup back. BackupsStatus tells the outcome.
	VerifyBackup(ctx context.Context, r NamedBackup) (*BackupProgress, error)
	DeleteBackup(ctx context.Context, r NamedBackup) error
	// FindBackup finds what is to be restored, and whether that is possible, also on a node
	// that belongs to no cluster yet.
	FindBackup(ctx context.Context, r RestoreWish) (*FoundBackup, error)
}

// RestoreWish says what a new cluster should begin with.
type RestoreWish struct {
	Place BackupPlace `json:"place"`
	// Cluster selects whose backups are restored: a cluster ID, NAME or NAMESPACE/NAME. It is required if the location has
	// several clusters and Backup does not identify one. Of clusters with the same name, one that was restored from another
	// after that one's last write replaces it; otherwise the ID is required.
	Cluster string `json:"cluster,omitempty"`
	// IfExists asks for FoundBackup.None instead of BackupNotFound if the location is readable and has no backup that could
	// be of the selected cluster. Every other problem is still an error.
	IfExists bool `json:"ifExists,omitempty"`
	// Backup is the name of one, as NAME or CLUSTERID/NAME; empty: the newest, or that before At.
	Backup string `json:"backup,omitempty"`
	// At is the moment to go back to; 0: that of the backup, or the newest if none is named.
	At Millis `json:"at,omitempty"`
	// ShiftExpiry lets keys live on for as long as they had left then.
	ShiftExpiry bool `json:"shiftExpiry,omitempty"`
}

// FoundBackup is a wish that can be granted.
type FoundBackup struct {
	Restore Restore `json:"restore"`
	Backup  Backup  `json:"backup"`
	// Spec is the Backups.Spec that the cluster had when the backup was taken.
	Spec string `json:"spec,omitempty" display:"-"`
	// None answers RestoreWish.IfExists: there is nothing to restore, and the other fields are empty.
	None bool `json:"none,omitempty"`
}

// Restore is what the first content of a cluster is made from. It is in the first map, and
// every node does the same with it.
type Restore struct {
	Place BackupPlace `json:"place"`
	// Backup is CLUSTERID/NAME.
	Backup string `json:"backup"`
	// Until is the moment up to which the archived log is added; 0: none of it.
	Until Millis `json:"until,omitempty"`
	// ShiftExpiry is added to every expiry time.
	ShiftExpiry int64 `json:"shiftExpiry,omitempty"` // milliseconds
	// Keys and Bytes (of keys and values) are how much there is, so that a cluster which is too
	// small for it is not even begun; 0: not known.
	Keys  uint64 `json:"keys,omitempty"`
	Bytes uint64 `json:"bytes,omitempty"`
	// OwnUsers: the cluster gets a password before anything else. Until then nobody gets in who
	// needed none, and not as the user default.
	OwnUsers bool `json:"ownUsers,omitempty"`
	// Finished: all nodes have all of it, and serve.
	Finished bool `json:"finished,omitempty"`
}

// RestoreProgress is how far a node is with the restore that its first map asks for.
type RestoreProgress struct {
	ClusterID string         `json:"clusterID,omitempty"` // of that map
	Done      uint64         `json:"done"`                // bytes read
	Total     uint64         `json:"total"`               // 0: not known yet
	Finished  bool           `json:"finished,omitempty"`  // all is on its volume
	Problem   *BackupProblem `json:"problem,omitempty"`   // it is tried again
	// Copies are what the node begins with, once it has finished.
	Copies []RestoredCopy `json:"copies,omitempty"`
}

// RestoredCopy is the state that a copy of a partition begins with. All copies of one have the
// same hash.
type RestoredCopy struct {
	Partition uint32 `json:"partition"`
	Hash      string `json:"hash"` // 16 hexadecimal digits
}
