package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// TimelineObject is appended to a cluster ID to name the object that records the promotion of its standby.
const TimelineObject = "/standby/timeline.json"

// Promotion is the part of a TimelineObject that matters for backups.
type Promotion struct {
	Number   uint64 `json:"number"`
	Primary  string `json:"primary"` // the ID of the cluster that has taken over
	Failover bool   `json:"failover"`
	Fork     struct {
		Time       cluster.Millis `json:"time"`
		Partitions []struct {
			Index uint64 `json:"index"`
		} `json:"partitions"`
	} `json:"fork"`
}

// LastPromotion returns how a standby last took over from a cluster, or the zero value if that is not known.
func LastPromotion(ctx context.Context, b bucket.Bucket, clusterID string) Promotion {
	s, _ := readRecord[Promotion](ctx, b, clusterID+TimelineObject) // the backups are usable without it
	return s
}

// promotionsOf is like LastPromotion, but also reads the numbered copies that the former primary stores. Its successor may have no
// access to the location.
func promotionsOf(ctx context.Context, b bucket.Bucket, clusterID string) ([]Promotion, error) {
	names, err := ListNames(ctx, b, clusterID+strings.TrimSuffix(TimelineObject, ".json"))
	all := make([]Promotion, len(names))
	for i := 0; i < len(names) && err == nil; i++ {
		all[i], err = readRecord[Promotion](ctx, b, names[i])
	}
	return all, err
}

// newestPromotion follows a cluster's successors, and theirs, to the last timeline that the location knows of.
func newestPromotion(ctx context.Context, b bucket.Bucket, clusterID string) (newest Promotion, _ error) {
	for before := newest; ; before, clusterID = newest, newest.Primary {
		all, err := promotionsOf(ctx, b, clusterID)
		for _, s := range all {
			if s.Number > newest.Number {
				newest = s
			}
		}
		if err != nil || newest.Number == before.Number {
			return newest, err
		}
	}
}

// excuseSwitchovers clears the LogDamage of backups whose log is complete up to a switchover, because a cluster archives nothing while it
// is the standby. The newest backup keeps it, and so causes another. backups must be sorted newest first.
func (c *Catalog) excuseSwitchovers(ctx context.Context, backups []CatalogEntry) error {
	older := backups[1+slices.IndexFunc(backups, func(b CatalogEntry) bool { return b.manifest != nil && b.Damage == "" }):]
	if !slices.ContainsFunc(older, func(b CatalogEntry) bool { return b.LogDamage == unexplainedGap }) {
		return nil
	}
	promotions, err := promotionsOf(ctx, c.Bucket, c.clusterID)
	for i := range older {
		b := &older[i]
		reaches := func(s Promotion) bool { return !s.Failover && c.reachesFork(b, &s) }
		if b.LogDamage == unexplainedGap && slices.ContainsFunc(promotions, reaches) {
			b.LogDamage = ""
		}
	}
	return err
}

// reachesFork reports whether the log after a backup has the last entries before a promotion. Its time can be a little earlier, because
// idle nodes upload rarely.
func (c *Catalog) reachesFork(b *CatalogEntry, s *Promotion) bool {
	if s.Fork.Time < b.Taken || TimeOf(s.Fork.Time).Sub(TimeOf(b.RestorableTo)) > MaxLogLag {
		return false
	}
	_, log := c.archiveAt(b.Taken)
	for p, last := range s.Fork.Partitions {
		ranges, next := log.coverageAfter(b.manifest).ranges[uint32(p)], uint64(1)
		if p < len(b.manifest.Partitions) && b.manifest.Partitions[p].Index > 0 {
			next = b.manifest.Partitions[p].Index + 1
		} else if len(ranges) > 0 { // it was split off later
			next = ranges[0].first
		}
		if next <= last.Index && !slices.ContainsFunc(ranges, func(r indexRange) bool { return r.first <= next && last.Index <= r.last }) {
			return false
		}
	}
	return true
}

// checkStillPrimary returns an error if a standby has taken over from the cluster of chosen, which is its newest backup.
func checkStillPrimary(ctx context.Context, b bucket.Bucket, chosen *cluster.Backup) error {
	s, err := newestPromotion(ctx, b, chosen.ClusterID)
	switch {
	case err != nil, s.Primary == "", s.Primary == chosen.ClusterID && chosen.Taken >= s.Fork.Time:
		return err
	case s.Primary == chosen.ClusterID:
		cause := "the cluster has taken no backup since it became the primary again at " + FormatTime(s.Fork.Time) +
			": its predecessor may have later writes"
		return lossProblem(cause, chosen, chosen.RestorableTo)
	case !s.Failover && chosen.Taken > s.Fork.Time: // it may have become the primary again, unknown to this location
		others, err := Sources(ctx, b, chosen.ClusterID)
		isLater := func(o cluster.BackupSource) bool {
			return o.ClusterID == s.Primary && lastWrite(&o) > chosen.RestorableTo
		}
		if err != nil || !slices.ContainsFunc(others, isLater) {
			return err
		}
	}
	cause := "cluster " + s.Primary + " has taken over, and has the writes since " + FormatTime(s.Fork.Time) + ": restore that one"
	return lossProblem(cause, chosen, chosen.RestorableTo)
}
