package backup

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// StartMarkerFile is the object that holds the StartMarker of a backup.
const StartMarkerFile = "begun.json"

// StartMarker is written to a backup's directory when the backup starts, and again after its manifest. It describes a backup whose
// manifest is missing or unreadable. Its JSON tags are part of the stored format.
type StartMarker struct {
	Name     string         `json:"name"`
	At       cluster.Millis `json:"at"`       // start of the first attempt
	Attempts int            `json:"attempts"` // so far
	// Identity and RestoredFrom are as in the Manifest. Releases before 0.4.0 did not record them.
	Identity     cluster.Identity `json:"identity,omitzero"`
	RestoredFrom string           `json:"restoredFrom,omitempty"`
	// Taken is set once the manifest is saved. It distinguishes a backup that has lost its manifest from one that was interrupted,
	// which the next manager restarts. Releases before 0.4.0 never set it.
	Taken cluster.Millis `json:"taken,omitempty"`

	DiscardsFuture bool `json:"-"` // see cluster.StartBackup
}

// MarkComplete records that a manifest has been saved.
func MarkComplete(ctx context.Context, b bucket.Bucket, m *Manifest) error {
	return PutJSON(ctx, b, Dir(m.ClusterID, m.Name)+StartMarkerFile, StartMarker{
		Name: m.Name, At: m.Taken, Attempts: MaxAttempts, Identity: m.Identity, RestoredFrom: m.RestoredFrom, Taken: m.Taken,
	})
}

// LoadMarker returns the marker of a backup, or the zero value if it is corrupt.
func LoadMarker(ctx context.Context, b bucket.Bucket, clusterID, name string) (StartMarker, error) {
	return readRecord[StartMarker](ctx, b, Dir(clusterID, name)+StartMarkerFile)
}

// MaxAttempts limits how often a backup is restarted after the loss of its manager, because it may be what crashed the manager.
const MaxAttempts = 3
