package operations

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// PartitionKeys holds the key statistics of one database in one partition, as reported by the leader.
type PartitionKeys struct {
	Partition uint32
	Database  int
	// Keys is the number of keys, and Expiring the number with a TTL. Expired keys are counted until they are deleted.
	// MeanTTL is the mean remaining TTL in milliseconds.
	Keys, Expiring, MeanTTL int64
	// ExpiringHashes is the number of hashes with fields that have a TTL. Leaders before 0.5.0 report 0.
	ExpiringHashes int64
	// Expired is the number of expired keys deleted from all databases since revision Since, at which the leader's
	// replica was created. It is reported with database 0.
	Expired, Since int64
}

const (
	// partitionKeysFields is the number of integers in an encoded PartitionKeys.
	partitionKeysFields = 6
	// databaseShift is the bit offset of the database in the first integer, above the partition. Versions without
	// databases see it as another partition, so their totals are still correct.
	databaseShift = 24
	// hashesShift is the bit offset of ExpiringHashes in the first integer. Earlier versions ignore these bits.
	hashesShift = 32
)

// CountKeys returns the command that counts the keys of all partitions.
func CountKeys() (*command.Spec, [][]byte) { return keyspaceSpec, [][]byte{[]byte(keyspaceSpec.Name)} }

// countKeys implements RINGKV.KEYSPACE.
func countKeys(c *command.Context, _ [][]byte, r *command.Reply) {
	ended, since := c.Store.ExpiredKeys()
	var fields []int64
	for database := range ring.Databases {
		keys := c.Store.Database(database)
		if database > 0 && keys.Keys == 0 {
			continue
		}
		expiring, mean := keys.Expiring()
		first := int64(c.Partition) | int64(database)<<databaseShift | int64(keys.ExpiringHashes())<<hashesShift
		fields = append(fields, first, int64(keys.Keys), int64(expiring), max(mean-c.Now, 0), int64(ended), int64(since))
		ended = 0
	}
	r.Array(len(fields))
	for _, n := range fields {
		r.Int(n)
	}
}

// ParseKeyspace decodes the reply to RINGKV.KEYSPACE for any number of partitions.
func ParseKeyspace(reply []byte) ([]PartitionKeys, bool) {
	n, ok := command.Integers(reply)
	if !ok || len(n)%partitionKeysFields != 0 {
		return nil, false
	}
	out := make([]PartitionKeys, 0, len(n)/partitionKeysFields)
	for ; len(n) > 0; n = n[partitionKeysFields:] {
		out = append(out, PartitionKeys{
			Partition: uint32(n[0]) & (1<<databaseShift - 1), Database: int(uint32(n[0]) >> databaseShift), ExpiringHashes: n[0] >> hashesShift,
			Keys: n[1], Expiring: n[2], MeanTTL: n[3], Expired: n[4], Since: n[5],
		})
	}
	return out, true
}
