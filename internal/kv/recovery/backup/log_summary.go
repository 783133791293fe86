package backup

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// summary records the coverage of an archive's sealed hours, so that they need not be read again. If the log has no
// gaps, it has one range per partition. It is only a cache: a missing or unreadable summary is rebuilt.
type summary struct {
	through  string           // the last hour included, or ""
	sizes    map[string]int64 // bytes by hour
	coverage coverage
}

const summaryFormat = 1

// storedSummary is the JSON form of a summary. Its tags are part of the stored format.
type storedSummary struct {
	Format   int              `json:"format"`
	Through  string           `json:"through"`
	Sizes    map[string]int64 `json:"sizes"`
	Ranges   []storedRange    `json:"ranges"`
	Children []SplitChild     `json:"made,omitempty"`
}

type storedRange struct {
	Partition uint32         `json:"partition"`
	First     uint64         `json:"first"`
	Last      uint64         `json:"last"`
	Through   cluster.Millis `json:"through"`
}

func summaryName(clusterID string) string { return clusterID + "/log-summary.json" }

func loadSummary(ctx context.Context, b bucket.Bucket, clusterID string) (*summary, error) {
	s := &summary{sizes: map[string]int64{}, coverage: newCoverage()}
	content, err := readObject(ctx, b, summaryName(clusterID))
	if err != nil && !errors.Is(err, bucket.ErrNotFound) {
		return nil, err
	}
	var stored storedSummary
	if json.Unmarshal(content, &stored) == nil && stored.Format == summaryFormat {
		s.through = stored.Through
		maps.Copy(s.sizes, stored.Sizes)
		for _, r := range stored.Ranges {
			s.coverage.addRange(r.Partition, indexRange{r.First, r.Last, r.Through})
		}
		for _, m := range stored.Children {
			s.coverage.splitAt[m.Partition] = m.At
		}
	}
	return s, nil
}

func (s *summary) save(ctx context.Context, b bucket.Bucket, clusterID string) error {
	stored := storedSummary{Format: summaryFormat, Through: s.through, Sizes: s.sizes}
	for _, partition := range slices.Sorted(maps.Keys(s.coverage.ranges)) {
		for _, r := range s.coverage.ranges[partition] {
			stored.Ranges = append(stored.Ranges, storedRange{partition, r.first, r.last, r.through})
		}
	}
	for _, partition := range slices.Sorted(maps.Keys(s.coverage.splitAt)) {
		stored.Children = append(stored.Children, SplitChild{partition, s.coverage.splitAt[partition]})
	}
	return PutJSON(ctx, b, summaryName(clusterID), stored)
}

// add includes the next hour, which has been read completely.
func (s *summary) add(h *hourDir) {
	s.through, s.sizes[h.name] = h.name, h.bytesAfter("")
	s.coverage.addAll(h.coverage)
}
