package backup

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Owner is the content of CLUSTERID/owner.json, which tells a cluster from the copies of its volumes; see package origin. Its JSON tags
// are part of the stored format.
type Owner struct {
	// Claim identifies the copy that may write under the cluster's ID.
	Claim string `json:"claim"`
	// Replaces lists the claims from which that copy has taken over.
	Replaces []string `json:"replaces,omitempty"`
	// Site is its cluster.Declaration.Site, if it has one.
	Site string `json:"site,omitempty"`
	// Node is the peer address of the node that has written the object.
	Node string `json:"node"`
	// Renewed only makes each version differ from the last. Readers do not compare it with their clocks.
	Renewed cluster.Millis `json:"renewed"`
}

func ownerName(clusterID string) string { return clusterID + "/owner.json" }

// PutOwner writes the owner record of a cluster.
func PutOwner(ctx context.Context, b bucket.Bucket, clusterID string, o Owner) error {
	return PutJSON(ctx, b, ownerName(clusterID), o)
}

// LoadOwner returns the owner record of a cluster, or the zero value if it is missing or corrupt.
func LoadOwner(ctx context.Context, b bucket.Bucket, clusterID string) (Owner, error) {
	o, err := readRecord[Owner](ctx, b, ownerName(clusterID))
	if errors.Is(err, bucket.ErrNotFound) {
		return Owner{}, nil
	}
	return o, err
}

// LatestTrace returns a name that changes while a cluster archives its log, or "" if the location has nothing of that cluster. It is
// the only sign of life of releases up to 0.4.0, which write no owner record.
func LatestTrace(ctx context.Context, b bucket.Bucket, clusterID string) (string, error) {
	dirs, err := b.ListDirs(ctx, clusterID+"/")
	if err != nil || len(dirs) == 0 {
		return "", err
	}
	hours, err := b.ListDirs(ctx, logDir(clusterID))
	if err != nil || len(hours) == 0 {
		return clusterID, err
	}
	objects, err := listHour(ctx, b, clusterID, hours[len(hours)-1])
	return slices.Max(slices.AppendSeq([]string{clusterID}, maps.Keys(objects))), err
}
