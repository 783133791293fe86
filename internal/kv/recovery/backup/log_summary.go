package backup

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// summary records the coverage of an archive's sealed hours, so that they need not be read again. If the log has no
// gaps, it has one range per partition. It is only a cache: a missing or unreadable summary is rebuilt.
type summary struct {
	through  string           // the last hour included, or ""
	sizes    map[string]int64 // bytes by hour
	coverage Coverage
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

func summariesDir(clusterID string) string { return clusterID + "/log-summaries/" }

// summaryNames returns the prefix of the summaries of b's history, each of which is named after its last hour. It also returns the one
// name under which releases up to 0.5.0 store them all.
func summaryNames(b bucket.Bucket, clusterID string) (prefix, legacy string) {
	h, _ := b.(history)
	if h.after == 0 {
		return summariesDir(clusterID) + "first/", legacySummaryName(clusterID)
	}
	rollback := TimeOf(h.after).UTC().Format(rollbackLayout)
	return summariesDir(clusterID) + rollback + "/", rollbackDir(clusterID) + rollback + "-log-summary.json"
}

func legacySummaryName(clusterID string) string { return clusterID + "/log-summary.json" }

// lastSummarized returns the hour after which the newest summary is named, or "".
func lastSummarized(ctx context.Context, b bucket.Bucket, clusterID string) (string, error) {
	prefix, _ := summaryNames(b, clusterID)
	names, err := ListNames(ctx, b, prefix)
	if err != nil || len(names) == 0 {
		return "", err
	}
	return strings.TrimSuffix(strings.TrimPrefix(names[len(names)-1], prefix), ".json"), nil
}

// readSummary returns the content of the newest summary.
func readSummary(ctx context.Context, b bucket.Bucket, clusterID string) (content []byte, err error) {
	prefix, legacy := summaryNames(b, clusterID)
	for range 2 { // the next summary may replace the one that was listed
		var hour string
		if hour, err = lastSummarized(ctx, b, clusterID); err != nil {
			return nil, err
		}
		if hour == "" {
			return ReadObject(ctx, b, legacy)
		}
		if content, err = ReadObject(ctx, b, prefix+hour+".json"); !errors.Is(err, bucket.ErrNotFound) {
			break
		}
	}
	return content, err
}

// deleteSummaries deletes the summaries of all histories, including any that release 0.5.0 has left of the first.
func deleteSummaries(ctx context.Context, b bucket.Bucket, clusterID string) error {
	names, err := ListNames(ctx, b, summariesDir(clusterID))
	if err != nil {
		return err
	}
	return DeleteAll(ctx, b, append(names, legacySummaryName(clusterID)))
}

func loadSummary(ctx context.Context, b bucket.Bucket, clusterID string) (*summary, error) {
	s := &summary{sizes: map[string]int64{}, coverage: NewCoverage()}
	content, err := readSummary(ctx, b, clusterID)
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
			s.coverage.SplitAt[m.Partition] = m.At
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
	for _, partition := range slices.Sorted(maps.Keys(s.coverage.SplitAt)) {
		stored.Children = append(stored.Children, SplitChild{partition, s.coverage.SplitAt[partition]})
	}
	prefix, legacy := summaryNames(b, clusterID)
	name := prefix + s.through + ".json"
	others, err := ListNames(ctx, b, prefix)
	if err == nil {
		err = PutJSON(ctx, b, name, stored)
	}
	if err != nil {
		return err
	}
	if len(others) == 0 {
		others = []string{legacy}
	}
	// A later one is corrupt, or it would have been continued. The location may be immutable, so failures wait for the next summary.
	_ = DeleteAll(ctx, b, slices.DeleteFunc(others, func(other string) bool { return other == name }))
	return nil
}

// add includes the next hour, which has been read completely.
func (s *summary) add(h *hourDir) {
	s.through, s.sizes[h.name] = h.name, h.bytesAfter("")
	s.coverage.addAll(h.coverage)
}
