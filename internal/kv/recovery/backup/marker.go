package backup

import (
	"context"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

const startMarkerFile = "begun.json"

// startMarker is written to a backup's directory when the backup starts, and again after its manifest. It describes a backup whose
// manifest is missing or unreadable. Its JSON tags are part of the stored format.
type startMarker struct {
	Name     string         `json:"name"`
	At       cluster.Millis `json:"at"`       // start of the first attempt
	Attempts int            `json:"attempts"` // so far
	// Identity and RestoredFrom are as in the Manifest. Releases before 0.4.0 did not record them.
	Identity     cluster.Identity `json:"identity,omitzero"`
	RestoredFrom string           `json:"restoredFrom,omitempty"`
	// Taken is set once the manifest is saved. It distinguishes a backup that has lost its manifest from one that was interrupted,
	// which the next manager restarts. Releases before 0.4.0 never set it.
	Taken cluster.Millis `json:"taken,omitempty"`

	discardsFuture bool // see cluster.StartBackup
}

// markComplete records that a manifest has been saved.
func markComplete(ctx context.Context, b bucket.Bucket, m *Manifest) error {
	return PutJSON(ctx, b, backupDir(m.ClusterID, m.Name)+startMarkerFile, startMarker{
		Name: m.Name, At: m.Taken, Attempts: maxAttempts, Identity: m.Identity, RestoredFrom: m.RestoredFrom, Taken: m.Taken,
	})
}

// loadMarker returns the marker of a backup, or the zero value if it is corrupt.
func loadMarker(ctx context.Context, b bucket.Bucket, clusterID, name string) (startMarker, error) {
	return readRecord[startMarker](ctx, b, backupDir(clusterID, name)+startMarkerFile)
}
