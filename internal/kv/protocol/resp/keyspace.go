package resp

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// keyspace caches key counts for INFO. On the plain port it counts the whole cluster, like DBSIZE; on the cluster port
// it counts the keys that this node leads. A refresh queries the leaders of all partitions. To keep polling cheap, only
// one query is in flight at a time, and callers that arrive meanwhile share the next one.
type keyspace struct {
	mu        sync.Mutex                          // held during a query; guards the next two fields
	queriedAt time.Time                           // start of the last query
	last      map[uint32]operations.PartitionKeys // last result for database 0, by partition

	counts      atomic.Pointer[keyCounts] // nil before the first result
	expiredBase atomic.Int64              // expired count at the last reset
}

// keyCounts is the result of a query.
type keyCounts struct {
	at        time.Time
	databases [ring.Databases]databaseCounts
	expired   int64
}

type databaseCounts struct{ keys, expiring, meanTTL, expiringHashes int64 }

const (
	// keyspaceTimeout is how long INFO waits for the leaders; most elections are shorter. After that INFO shows the
	// previous result, and keyspace_age_seconds gives its age.
	keyspaceTimeout = time.Second

	keyspaceAgeField = "keyspace_age_seconds"
)

// refresh queries the leaders and waits for them. It keeps the previous counts unless all of them answer.
func (k *keyspace) refresh(b Backend, p listenerInfo) {
	arrived := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.queriedAt.After(arrived) {
		return
	}
	k.queriedAt = time.Now()
	const name = "ringkv.keyspace"
	c := command.NewCall(catalog.Commands.Lookup([]byte(name)), [][]byte{[]byte(name)}, 2)
	c.Cluster, c.Listener = p.cluster, p.audience
	c.Deadline, c.OnStandby = k.queriedAt.Add(keyspaceTimeout), true
	b.Submit([]*command.Call{c})
	if partitions, ok := operations.ParseKeyspace(c.Wait()); ok {
		k.update(partitions)
	}
}

// update sums the partitions' counts.
func (k *keyspace) update(partitions []operations.PartitionKeys) {
	sum, first := &keyCounts{at: k.queriedAt}, k.last == nil
	if before := k.counts.Load(); before != nil {
		sum.expired = before.expired
	}
	var ttlSum [ring.Databases]float64 // an integer could overflow
	now := make(map[uint32]operations.PartitionKeys, len(partitions))
	for _, p := range partitions {
		database := p.Database % ring.Databases
		counts := &sum.databases[database]
		counts.keys += p.Keys
		counts.expiring += p.Expiring
		counts.expiringHashes += p.ExpiringHashes
		ttlSum[database] += float64(p.MeanTTL) * float64(p.Expiring)
		if database > 0 {
			continue
		}
		now[p.Partition] = p
		// Expiry counters are comparable only between replicas created at the same revision. The count from any other
		// replica serves only as the baseline for its next result.
		if before, known := k.last[p.Partition]; first || known && before.Since == p.Since {
			sum.expired += max(p.Expired-before.Expired, 0)
		}
	}
	for i := range sum.databases {
		if counts := &sum.databases[i]; counts.expiring > 0 {
			counts.meanTTL = int64(ttlSum[i] / float64(counts.expiring))
		}
	}
	k.last = now
	k.counts.Store(sum)
}

// reset restarts the count of expired keys from zero.
func (k *keyspace) reset() {
	if known := k.counts.Load(); known != nil {
		k.expiredBase.Store(known.expired)
	}
}

// infoFields returns the fields of INFO's Keyspace section, the number of expired keys, and the age of both in seconds.
// The age is -1 if there is no result yet.
func (k *keyspace) infoFields() (fields []InfoField, expired, age int64) {
	c := k.counts.Load()
	if c == nil {
		return nil, 0, -1
	}
	for i, d := range c.databases {
		if d.keys > 0 {
			line := fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d,subexpiry=%d", d.keys, d.expiring, d.meanTTL, d.expiringHashes)
			fields = append(fields, InfoField{fmt.Sprintf("db%d", i), line})
		}
	}
	return fields, max(c.expired-k.expiredBase.Load(), 0), int64(time.Since(c.at).Seconds())
}

// updateInfo replaces the key counts and their age in the sections of an INFO reply.
func (k *keyspace) updateInfo(sections []InfoSection) {
	fields, _, age := k.infoFields()
	for i, s := range sections {
		if s.Name == "Keyspace" {
			sections[i].Fields = fields
		}
		for j, f := range s.Fields {
			if f.Name == keyspaceAgeField {
				s.Fields[j] = numberField(keyspaceAgeField, age)
			}
		}
	}
}
