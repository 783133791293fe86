package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// A restore takes its data from the chosen time, but its users from the latest time, so that what was revoked stays revoked. Each user
// list of a cluster is therefore stored in an object of its own, which is never changed:
//
//	CLUSTERID/users/GENERATION-REVISION.json
//
// The last name is the latest list, whatever the clocks say. The generation grows when a revision would repeat or go back, as after a
// rollback of the volumes.

// userRecordFormat must be raised when older versions would misinterpret a userRecord.
const userRecordFormat = 1

// userRecord is a stored user list. Its JSON tags are part of the stored format. It ends with a checksum, like a Manifest.
type userRecord struct {
	Format  int            `json:"format"`
	Version string         `json:"version"` // of the binary that wrote it
	At      cluster.Millis `json:"at"`
	// Identity and RestoredFrom are as in the Manifest. A cluster can be lost before it has one.
	Identity     cluster.Identity `json:"identity,omitzero"`
	RestoredFrom string           `json:"restoredFrom,omitempty"`
	Users        json.RawMessage  `json:"users"` // see access.Users.Encode
}

// userRecordKey identifies a userRecord.
type userRecordKey struct {
	clusterID            string
	generation, revision uint64
}

const userRecordLayout = "%010d-%020d.json"

func usersDir(clusterID string) string { return clusterID + "/users/" }

func (k userRecordKey) name() string {
	return usersDir(k.clusterID) + fmt.Sprintf(userRecordLayout, k.generation, k.revision)
}

func parseUserRecordName(name string) (k userRecordKey, ok bool) {
	id, file, _ := strings.Cut(name, "/users/")
	k.clusterID = id
	_, err := fmt.Sscanf(file, "%d-%d.json", &k.generation, &k.revision)
	return k, err == nil && k.name() == name
}

// listedUserRecord is a userRecord in a listing.
type listedUserRecord struct {
	userRecordKey
	modified time.Time
}

// listUserRecords returns the records of a cluster, oldest first.
func listUserRecords(ctx context.Context, b bucket.Bucket, clusterID string) (all []listedUserRecord, err error) {
	err = b.List(ctx, usersDir(clusterID), func(o bucket.Object) error {
		if k, ok := parseUserRecordName(o.Name); ok {
			all = append(all, listedUserRecord{k, o.Modified})
		}
		return nil
	})
	return all, err
}

// save returns bucket.ErrExists if the key is taken.
func (r *userRecord) save(ctx context.Context, b bucket.Bucket, k userRecordKey) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return b.Create(ctx, k.name(), appendChecksum(content[:len(content)-1]))
}

// loadUserRecord returns a *cluster.BackupProblem if this version cannot use the record.
func loadUserRecord(ctx context.Context, b bucket.Bucket, k userRecordKey) (*userRecord, error) {
	content, err := readObject(ctx, b, k.name())
	if err != nil {
		return nil, err
	}
	r := &userRecord{}
	err = json.Unmarshal(content, r) // it decodes the format even if other fields have changed their types
	switch {
	case !hasWrongChecksum(content) && r.Format > userRecordFormat:
		return nil, unusableUsers(cluster.BackupTooNew, k, "was written by version "+r.Version+", whose format this one does not support")
	case err != nil, hasWrongChecksum(content), !bytes.Contains(content, []byte(checksumField)), r.Format < 1:
		return nil, unusableUsers(cluster.BackupDamaged, k, "is corrupt")
	}
	return r, nil
}

// unusableUsers names the options of all tools, because a node does not know which one has asked.
func unusableUsers(reason cluster.BackupReason, k userRecordKey, problem string) error {
	return &cluster.BackupProblem{Reason: reason, Message: fmt.Sprintf(
		"%s, which has the latest users, %s. To restore the users and passwords of the restore point, including any that were revoked "+
			"later, add --restore-old-users (kubectl kv restore: --old-users; KVCluster: spec.restore.oldUsers)", k.name(), problem)}
}
