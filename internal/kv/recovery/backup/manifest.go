package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Format is the newest supported backup format. Later formats are rejected with an explicit error. A backup uses the
// oldest format that can describe it: 2 adds splits, 3 merges, 4 layers, and 5 the splits and merges of formats.Ranges.
const Format = 5

// FormatFor returns the format of a backup with the given history and partitions.
func FormatFor(h ring.History, partitions []Partition) int {
	switch {
	case !h.IsTree(len(partitions) - len(h.Splits)):
		return 5
	case hasLayers(partitions):
		return 4
	case slices.ContainsFunc(h.Splits, func(s ring.Split) bool { return s.Merged }):
		return 3
	case len(h.Splits) > 0:
		return 2
	}
	return 1
}

func hasLayers(partitions []Partition) bool {
	return slices.ContainsFunc(partitions, func(p Partition) bool { return len(p.Layers) > 0 })
}

// Manifest describes the contents of a backup. Its JSON tags are part of the stored format: fields may be added, but
// never renamed or redefined. The stored object ends with one more field, a checksum; see appendChecksum.
type Manifest struct {
	Format    int    `json:"format"`
	Name      string `json:"name"`
	ClusterID string `json:"clusterID"`
	Version   string `json:"version"` // version of the binary that wrote it
	// Identity and Spec come from the cluster's backup settings; releases before 0.3.0 did not record them.
	Identity cluster.Identity `json:"identity,omitzero"`
	Spec     string           `json:"spec,omitempty"`
	// RestoredFrom is the ID of the cluster from whose backup this cluster was restored.
	RestoredFrom string `json:"restoredFrom,omitempty"`
	// Lineage is the cluster's Map.Lineage, if that is not its own ID.
	Lineage string `json:"lineage,omitempty"`
	// LogSeconds is the interval at which the cluster archived its log, or 0 if it did not or that is unknown.
	LogSeconds int `json:"logSeconds,omitempty"`
	// Attempt is the directory that holds the snapshots. A backup may be attempted several times, but only one attempt
	// can save the manifest.
	Attempt string `json:"attempt"`
	// Taken is a time at which writes to all partitions were paused. The backup contains every write acknowledged
	// before it, and no later write.
	Taken cluster.Millis `json:"taken"`
	// BatchFormat is the cluster's log format, which a binary must support to restore the backup.
	BatchFormat int `json:"batchFormat"`
	// Databases records which databases are single-partition in the snapshots.
	Databases ring.Layout `json:"databases,omitempty"`
	// Partitions is indexed by partition number. A merged partition has a zero entry and no snapshot.
	Partitions []Partition `json:"partitions"`
	// History has the splits that created the last len(Splits) partitions, and the merges.
	ring.History
}

// SlotMap returns the assignment of slots to partitions at the time of the backup.
func (m *Manifest) SlotMap() *ring.SlotMap {
	return ring.NewSlotMap(len(m.Partitions)-len(m.Splits), m.History)
}

// Partition describes the snapshot of one partition.
type Partition struct {
	// Index and Term identify the last log entry in the snapshot. Newest is the timestamp of its latest batch.
	Index  uint64         `json:"index"`
	Term   uint64         `json:"term"`
	Newest cluster.Millis `json:"newest"`
	// Revision is the store's revision.
	Revision uint64 `json:"revision"`
	Keys     uint64 `json:"keys"`
	Bytes    uint64 `json:"bytes"` // of keys and values
	// Extent tells which slots the partition had.
	Extent ring.Extent `json:"splits,omitempty"`
	// Merge is the number of the last merge in which it had absorbed a child.
	Merge uint64 `json:"merge,omitempty"`
	// LayoutChange is the latest change of the database layout, which is the same in all partitions.
	LayoutChange ring.LayoutChange `json:"layoutChange,omitzero"`
	// Size and CRC are the length and CRC-32C of the stored object.
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc"`
	// Layers, if any, describe the snapshot instead of that object. The oldest is first.
	Layers []Layer `json:"layers,omitempty"`
}

// The objects in the directory of a backup.
const (
	ManifestFile = "manifest.json"
	VerifiedFile = "verified.json"
	// maxManifestSize is far larger than the manifest for 16384 partitions.
	maxManifestSize = 64 << 20
)

// Dir returns the name prefix of a backup's objects.
func Dir(clusterID, name string) string {
	return fmt.Sprintf("%s/backups/%s/", clusterID, name)
}

// SnapshotObjectName returns the object name of a partition's snapshot.
func SnapshotObjectName(clusterID, name, attempt string, partition int) string {
	return fmt.Sprintf("%s%s/%05d.state.zst", Dir(clusterID, name), attempt, partition)
}

var validName = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9_.-]{0,62}$`)

// CheckName returns an error if name is not a valid backup name.
func CheckName(name string) error {
	if !validName.MatchString(name) || name == "latest" {
		return fmt.Errorf("invalid backup name %q: use up to 63 letters, digits, '-', '_' and '.'; the name must not start with '.' or "+
			"be 'latest'", name)
	}
	return nil
}

// Save writes the manifest, which commits the backup. All snapshots must have been uploaded.
func (m *Manifest) Save(ctx context.Context, b bucket.Bucket) error {
	content, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("manifest: %w", err)
	}
	err = b.Create(ctx, Dir(m.ClusterID, m.Name)+ManifestFile, appendChecksum(content[:len(content)-1]))
	if errors.Is(err, bucket.ErrExists) {
		return &cluster.BackupProblem{
			Reason:  cluster.BackupFailed,
			Message: fmt.Sprintf("a backup named %s already exists: choose another name, or delete it first", m.Name),
		}
	}
	return err
}

const checksumField = `,"checksum":"`

// appendChecksum closes a JSON object with the CRC-32C of all bytes so far. Without it, one wrong digit in an index would make a
// restore skip or repeat log entries.
func appendChecksum(open []byte) []byte {
	return fmt.Appendf(slices.Clip(open), `%s%08x"}`, checksumField, crc32.Checksum(open, castagnoli))
}

// hasWrongChecksum reports whether a manifest does not match its checksum. Releases before 0.4.0 wrote no checksum.
func hasWrongChecksum(content []byte) bool {
	i := bytes.LastIndex(content, []byte(checksumField))
	return i >= 0 && !bytes.Equal(appendChecksum(content[:i]), bytes.TrimSpace(content))
}

// Load reads the manifest of a backup. It returns a *cluster.BackupProblem if this version cannot restore the backup.
func Load(ctx context.Context, b bucket.Bucket, clusterID, name string) (*Manifest, error) {
	content, err := ReadObject(ctx, b, Dir(clusterID, name)+ManifestFile)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, &cluster.BackupProblem{
			Reason:  cluster.BackupNotFound,
			Message: fmt.Sprintf("%s has no complete backup %s/%s: list the backups with 'kvctl backup ls'", b, clusterID, name),
		}
	}
	if err != nil {
		return nil, err
	}
	return parseManifest(content, clusterID, name)
}

func parseManifest(content []byte, clusterID, name string) (*Manifest, error) {
	if hasWrongChecksum(content) {
		return nil, Damaged(name, "its manifest does not match its checksum")
	}
	// Check the format first, because a later one may change the types of other fields.
	var head struct {
		Format  int    `json:"format"`
		Version string `json:"version"`
	}
	if err := json.Unmarshal(content, &head); err == nil && head.Format > Format {
		return nil, TooNew(name, head.Version, fmt.Sprintf("it has format %d, and this version supports up to %d", head.Format, Format))
	}
	m := &Manifest{}
	err := json.Unmarshal(content, m)
	n := len(m.Partitions) - len(m.Splits)
	if err == nil && (m.Format < 1 || m.Attempt == "" || m.Name != name || m.ClusterID != clusterID || m.Validate(n) != nil) {
		err = errors.New("it is inconsistent or does not match its path")
	}
	if err != nil {
		return nil, Damaged(name, "its manifest cannot be read: %v", err)
	}
	return m, nil
}

// Latest stands for the newest backup in a request, so no backup may have this name.
const Latest = "latest"

// NameLayout formats the default name of a backup: its start time in UTC.
const NameLayout = "2006-01-02-150405"
