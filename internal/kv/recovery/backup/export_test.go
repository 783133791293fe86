package backup

import (
	"context"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// Most tests restore what they have stored, so they are in package backup_test. This file has the internals that they need.

const (
	IndexPart      = indexPart
	LogHeader      = logHeader
	LogSuffix      = logSuffix
	MaxLayers      = maxLayers
	ReadObjects    = readObjects
	RollbackLayout = rollbackLayout
)

var (
	CheckExist    = references.checkExist
	HourOf        = hourOf
	LayersDir     = layersDir
	ListLayers    = (*Catalog).listLayers
	LoadSummary   = loadSummary
	ParseManifest = parseManifest
	RollbackDir   = rollbackDir
)

type (
	LayerPart  = layerPart
	References = references
)

func Compact(ctx context.Context, b bucket.Bucket, clusterID string, oldest cluster.Millis, now time.Time) error {
	return compactor{b, clusterID}.compact(ctx, oldest, now)
}

func RemoveHour(ctx context.Context, b bucket.Bucket, clusterID string, at cluster.Millis) error {
	return compactor{b, clusterID}.remove(ctx, []string{hourOf(at)})
}

func SaveEmptySummary(ctx context.Context, b bucket.Bucket, clusterID string, through cluster.Millis) error {
	return (&summary{through: hourOf(through)}).save(ctx, b, clusterID)
}

func IdentityInLog(ctx context.Context, b bucket.Bucket, clusterID string) (cluster.Identity, error) {
	o, err := loadOrphanLog(ctx, b, clusterID)
	if err != nil {
		return cluster.Identity{}, err
	}
	return o.identity, nil
}

func (s *summary) Through() string { return s.through }

func (s *summary) Size(hour string) int64 { return s.sizes[hour] }

func (s *summary) Coverage() Coverage { return s.coverage }

func (r *LogReader) ForgetListing() { r.listing.listedAt = time.Time{} }
