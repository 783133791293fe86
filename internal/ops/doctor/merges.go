package doctor

// checkMerges explains why the cluster has more partitions than its nodes need.
func (ch *checker) checkMerges() {
	if ch.o.Merges != "" {
		ch.note("commands that span partitions take longer; see ringkv's docs/operate/size.md#merges",
			"the cluster has %s", ch.o.Merges)
	}
}
