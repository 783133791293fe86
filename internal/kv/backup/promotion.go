package backup

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// TimelineObject is appended to a cluster ID to name the object that records the promotion of its standby.
const TimelineObject = "/standby/timeline.json"

// Promotion is the part of a TimelineObject that matters for backups.
type Promotion struct {
	Number   uint64 `json:"number"`
	Primary  string `json:"primary"` // the ID of the cluster that has taken over
	Failover bool   `json:"failover"`
	Fork     struct {
		Time cluster.Millis `json:"time"`
	} `json:"fork"`
}

// LastPromotion returns how a standby last took over from a cluster, or the zero value if that is not known.
func LastPromotion(ctx context.Context, b bucket.Bucket, clusterID string) Promotion {
	s, _ := loadPromotion(ctx, b, clusterID+TimelineObject) // the backups are usable without it
	return s
}

// loadPromotion returns the zero value for a corrupt object.
func loadPromotion(ctx context.Context, b bucket.Bucket, name string) (s Promotion, _ error) {
	content, err := readObject(ctx, b, name)
	if err != nil || json.Unmarshal(content, &s) == nil {
		return s, err
	}
	return Promotion{}, nil
}

// newestPromotion is like LastPromotion, but also reads the numbered copies that the former primary stores. Its successor may have no
// access to the location.
func newestPromotion(ctx context.Context, b bucket.Bucket, clusterID string) (newest Promotion, _ error) {
	var names []string
	err := b.List(ctx, clusterID+strings.TrimSuffix(TimelineObject, ".json"), func(o bucket.Object) error {
		names = append(names, o.Name)
		return nil
	})
	if err != nil {
		return newest, err
	}
	for _, name := range names {
		s, err := loadPromotion(ctx, b, name)
		if err != nil {
			return newest, err
		}
		if s.Number > newest.Number {
			newest = s
		}
	}
	return newest, nil
}

// checkStillPrimary returns an error if a standby has taken over from the cluster of chosen, which is its newest backup.
func checkStillPrimary(ctx context.Context, b bucket.Bucket, chosen *cluster.Backup) error {
	s, err := newestPromotion(ctx, b, chosen.ClusterID)
	if err != nil || s.Primary == "" {
		return err
	}
	if !s.Failover && chosen.Taken > s.Fork.Time { // it may have become the primary again
		others, err := Sources(ctx, b, chosen.ClusterID)
		isLater := func(o cluster.BackupSource) bool {
			return o.ClusterID == s.Primary && lastWrite(&o) > chosen.RestorableTo
		}
		if err != nil || !slices.ContainsFunc(others, isLater) {
			return err
		}
	}
	cause := "cluster " + s.Primary + " has taken over, and has the writes since " + formatTime(s.Fork.Time) + ": restore that one"
	return lossProblem(cause, chosen, chosen.RestorableTo)
}
