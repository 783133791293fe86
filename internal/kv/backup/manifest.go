// Package backup knows how the backups of a cluster lie in their place, makes them, and reads
// them back.
//
//	CLUSTERID/backups/NAME/manifest.json             written last: what has none is no backup
//	CLUSTERID/backups/NAME/ATTEMPT/00007.state.zst   the state of partition 7 at the cut
//	CLUSTERID/backups/NAME/verified.json             when it was last read back, and what was wrong
//	CLUSTERID/log/HOUR/...                           the archived log: see log_object.go
//	CLUSTERID/log-summary.json                       what its settled hours cover: see log_summary.go
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Format is the newest format of backups. A later one is refused by name. Those of clusters whose partitions were
// never split have format 1.
const Format = 2

// Manifest says what a backup is made of. Its field tags are a format: fields may be added,
// never renamed or given another meaning.
type Manifest struct {
	Format    int    `json:"format"`
	Name      string `json:"name"`
	ClusterID string `json:"clusterID"`
	Version   string `json:"version"` // of the build that made it
	// Identity and Spec come from the cluster's backup settings; earlier releases did not record them.
	Identity cluster.Identity `json:"identity,omitzero"`
	Spec     string           `json:"spec,omitempty"`
	// RestoredFrom is the ID of the cluster whose backup this cluster started with.
	RestoredFrom string `json:"restoredFrom,omitempty"`
	// Attempt is where the states are. Several may have tried to make this backup, and the
	// manifest, which only one of them could save, says whose it is.
	Attempt string `json:"attempt"`
	// Taken is when all partitions stood still. Whatever was acknowledged before is in the
	// backup; what was written after that is not.
	Taken cluster.Millis `json:"taken"`
	// BatchFormat is that of the cluster: a build must know it to go on from here.
	BatchFormat int `json:"batchFormat"`
	// Databases says which databases of the cluster are whole.
	Databases ring.Layout `json:"databases,omitempty"`
	// Partitions has one for each of the cluster, by number.
	Partitions []Partition `json:"partitions"`
	// Splits made the last ones of them.
	Splits []ring.Split `json:"splits,omitempty"`
}

// Division returns which of the partitions had which slots.
func (m *Manifest) Division() *ring.Division {
	return ring.Divide(len(m.Partitions)-len(m.Splits), m.Splits)
}

// Partition is the state of one partition at the cut.
type Partition struct {
	// Index and Term are of the last entry of the partition's log that is in the state, and
	// Newest is the time of the newest batch in it.
	Index  uint64         `json:"index"`
	Term   uint64         `json:"term"`
	Newest cluster.Millis `json:"newest"`
	// Revision is that of the store.
	Revision uint64 `json:"revision"`
	Keys     uint64 `json:"keys"`
	Bytes    uint64 `json:"bytes"` // of keys and values
	// Splits is how often the partition had been split.
	Splits int `json:"splits,omitempty"`
	// Size and CRC are of the object, as it is stored (CRC-32C).
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc"`
}

const (
	manifestFile = "manifest.json"
	verifiedFile = "verified.json"
	// largestManifest is far more than one of 16384 partitions needs.
	largestManifest = 64 << 20
)

// folderOf returns where the objects of a backup are.
func folderOf(clusterID, name string) string {
	return fmt.Sprintf("%s/backups/%s/", clusterID, name)
}

// StateName returns where the state of a partition is.
func StateName(clusterID, name, attempt string, partition int) string {
	return fmt.Sprintf("%s%s/%05d.state.zst", folderOf(clusterID, name), attempt, partition)
}

var goodName = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9_.-]{0,62}$`)

// CheckName says whether a backup may have a name.
func CheckName(name string) error {
	if !goodName.MatchString(name) || name == "latest" {
		return fmt.Errorf("invalid backup name %q: use up to 63 letters, digits, '-', '_' and '.'; the name must not start with '.' or "+
			"be 'latest'", name)
	}
	return nil
}

// Save makes a backup out of the states that are in the place already. It is the last step.
func (m *Manifest) Save(ctx context.Context, b bucket.Bucket) error {
	content, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("manifest: %w", err)
	}
	err = b.Create(ctx, folderOf(m.ClusterID, m.Name)+manifestFile, content)
	if errors.Is(err, bucket.ErrExists) {
		return &cluster.BackupProblem{
			Reason:  cluster.BackupFailed,
			Message: fmt.Sprintf("a backup named %s already exists: choose another name, or delete it first", m.Name),
		}
	}
	return err
}

// Load reads the manifest of a backup. What cannot be restored by this build is a
// *cluster.BackupProblem.
func Load(ctx context.Context, b bucket.Bucket, clusterID, name string) (*Manifest, error) {
	content, err := read(ctx, b, folderOf(clusterID, name)+manifestFile)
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
	// A later format may have other types in its fields, so these come first.
	var head struct {
		Format  int    `json:"format"`
		Version string `json:"version"`
	}
	if err := json.Unmarshal(content, &head); err == nil && head.Format > Format {
		return nil, tooNew(name, head.Version, fmt.Sprintf("it has format %d, and this version supports up to %d", head.Format, Format))
	}
	m := &Manifest{}
	err := json.Unmarshal(content, m)
	n := len(m.Partitions) - len(m.Splits)
	if err == nil && (m.Format < 1 || m.Attempt == "" || m.Name != name || m.ClusterID != clusterID || n <= 0 || n&(n-1) != 0) {
		err = errors.New("it is inconsistent or does not match its path")
	}
	if err != nil {
		return nil, damaged(name, "its manifest cannot be read: %v", err)
	}
	return m, nil
}

// read returns the content of a small object.
func read(ctx context.Context, b bucket.Bucket, name string) ([]byte, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	content, err := io.ReadAll(io.LimitReader(r, largestManifest))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return content, nil
}
