package redisimport

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// KeyPrefix begins the import's own keys in database 0. With a server's address or replication ID, it is the key of its checkpoint.
	KeyPrefix = "ringkv.import:"
	// checkpointTTL is how long a checkpoint is kept.
	checkpointTTL = 7 * 24 * time.Hour
)

// checkpoint records how far a server has been copied. It is stored in the cluster as the position followed by JSON;
// releases before 0.3.0 wrote and read only the position.
type checkpoint struct {
	Position `json:"-"`
	// Rules are the rules used for the copy so far.
	Rules *Rules `json:"rules"`
	// Libraries names the function libraries imported from the server.
	Libraries []string `json:"libraries,omitempty"`
	// Reach is the latest position from which the cluster may have a value.
	Reach Position `json:"reach,omitzero"`
	// Peers are the Sentinels and replicas that the server has had.
	Peers peers `json:"peers,omitzero"`
	// Indexes names the imported search indexes.
	Indexes []indexName `json:"indexes,omitempty"`
}

// isAfter reports whether c is later than other in the same history.
func (c *checkpoint) isAfter(other *checkpoint) bool {
	return c.ID == other.ID && cmp.Or(cmp.Compare(c.Offset, other.Offset), cmp.Compare(c.Reach.Offset, other.Reach.Offset)) > 0
}

func (c *checkpoint) encode() ([]byte, error) {
	details, err := json.Marshal(c)
	return fmt.Appendf(nil, "%s %s", c.Position, details), err
}

// parseCheckpoint returns a checkpoint without a position if the text is invalid.
func parseCheckpoint(text string) (c checkpoint) {
	if i := strings.IndexByte(text, '{'); i >= 0 && json.Unmarshal([]byte(text[i:]), &c) != nil {
		return checkpoint{}
	}
	c.Position = ParsePosition(text)
	return c
}

// missingFlags returns the flags that a run needs to resume the copy. Without them, it would treat previously skipped
// data as copied.
func (c *checkpoint) missingFlags(now *Rules) (flags []string) {
	if c.Rules == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(c.Rules.SkipTypes)) {
		if !now.SkipTypes[name] {
			flags = append(flags, "--skip-types "+name)
		}
	}
	for _, db := range slices.Sorted(maps.Keys(c.Rules.SkipDatabases)) {
		if !now.SkipDatabases[db] {
			flags = append(flags, fmt.Sprint("--skip-db ", db))
		}
	}
	if c.Rules.SkipLong && !now.SkipLong {
		flags = append(flags, "--skip-long")
	}
	for _, db := range slices.Sorted(maps.Keys(c.Rules.Prefixes)) {
		if prefix, ok := now.Prefixes[db]; !ok || prefix != c.Rules.Prefixes[db] {
			flags = append(flags, fmt.Sprintf("--db %d=%s", db, c.Rules.Prefixes[db]))
		}
	}
	for _, db := range slices.Sorted(maps.Keys(now.Prefixes)) {
		if _, had := c.Rules.Prefixes[db]; !had && c.Rules.hasDatabase(db) {
			flags = append(flags, fmt.Sprintf("no --db for database %d", db))
		}
	}
	return flags
}
