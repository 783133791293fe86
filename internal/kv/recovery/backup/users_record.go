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

// UserRecordFormat must be raised when older versions would misinterpret a UserRecord.
const UserRecordFormat = 1

// UserRecord is a stored user list. Its JSON tags are part of the stored format. It ends with a checksum, like a Manifest.
type UserRecord struct {
	Format  int            `json:"format"`
	Version string         `json:"version"` // of the binary that wrote it
	At      cluster.Millis `json:"at"`
	// Identity and RestoredFrom are as in the Manifest. A cluster can be lost before it has one.
	Identity     cluster.Identity `json:"identity,omitzero"`
	RestoredFrom string           `json:"restoredFrom,omitempty"`
	Users        json.RawMessage  `json:"users"` // see access.Users.Encode
}

// UserRecordKey identifies a UserRecord.
type UserRecordKey struct {
	ClusterID            string
	Generation, Revision uint64
}

const userRecordLayout = "%010d-%020d.json"

func usersDir(clusterID string) string { return clusterID + "/users/" }

// Name returns the name of the record's object.
func (k UserRecordKey) Name() string {
	return usersDir(k.ClusterID) + fmt.Sprintf(userRecordLayout, k.Generation, k.Revision)
}

// ParseUserRecordName is the inverse of UserRecordKey.Name.
func ParseUserRecordName(name string) (k UserRecordKey, ok bool) {
	id, file, _ := strings.Cut(name, "/users/")
	k.ClusterID = id
	_, err := fmt.Sscanf(file, "%d-%d.json", &k.Generation, &k.Revision)
	return k, err == nil && k.Name() == name
}

// ListedUserRecord is a UserRecord in a listing.
type ListedUserRecord struct {
	UserRecordKey
	Modified time.Time
}

// ListUserRecords returns the records of a cluster, oldest first.
func ListUserRecords(ctx context.Context, b bucket.Bucket, clusterID string) (all []ListedUserRecord, err error) {
	err = b.List(ctx, usersDir(clusterID), func(o bucket.Object) error {
		if k, ok := ParseUserRecordName(o.Name); ok {
			all = append(all, ListedUserRecord{k, o.Modified})
		}
		return nil
	})
	return all, err
}

// Save returns bucket.ErrExists if the key is taken.
func (r *UserRecord) Save(ctx context.Context, b bucket.Bucket, k UserRecordKey) error {
	content, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return b.Create(ctx, k.Name(), appendChecksum(content[:len(content)-1]))
}

// LoadUserRecord returns a *cluster.BackupProblem if this version cannot use the record.
func LoadUserRecord(ctx context.Context, b bucket.Bucket, k UserRecordKey) (*UserRecord, error) {
	content, err := ReadObject(ctx, b, k.Name())
	if err != nil {
		return nil, err
	}
	r := &UserRecord{}
	err = json.Unmarshal(content, r) // it decodes the format even if other fields have changed their types
	switch {
	case !hasWrongChecksum(content) && r.Format > UserRecordFormat:
		return nil, UnusableUsers(cluster.BackupTooNew, k, "was written by version "+r.Version+", whose format this one does not support")
	case err != nil, hasWrongChecksum(content), !bytes.Contains(content, []byte(checksumField)), r.Format < 1:
		return nil, UnusableUsers(cluster.BackupDamaged, k, "is corrupt")
	}
	return r, nil
}

// UnusableUsers names the options of all tools, because a node does not know which one has asked.
func UnusableUsers(reason cluster.BackupReason, k UserRecordKey, problem string) error {
	return &cluster.BackupProblem{Reason: reason, Message: fmt.Sprintf(
		"%s, which has the latest users, %s. To restore the users and passwords of the restore point, including any that were revoked "+
			"later, add --restore-old-users (kubectl kv restore: --old-users; KVCluster: spec.restore.oldUsers)", k.Name(), problem)}
}
