package doctor

import "github.com/ringkv/ringkv/internal/health"

// checkMerges explains why the cluster has more partitions than its nodes need.
func (ch *checker) checkMerges() {
	if ch.o.Merges != "" {
		ch.note(health.ExtraPartitions, "the cluster has %s", ch.o.Merges)
	}
}
