package resp

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/operations"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// keyspace caches key counts for INFO. On the plain port it counts the whole cluster, like DBSIZE; on the cluster port
// it counts the keys that this node leads. A refresh queries the leaders of all partitions. To keep polling cheap, only
// one query is in flight at a time, and callers that arrive meanwhile share the next one.
type keyspace struct {
	mu      sync.Mutex                          // held during a query; guards the next four fields
	began   time.Time                           // start of the last query
	failed  bool                                // some leader did not answer the last query
	olderAt time.Time                           // when a leader last did not support the query
	last    map[uint32]operations.PartitionKeys // last result for database 0, by partition

	known     atomic.Pointer[keyCounts] // nil before the first result
	forgotten atomic.Int64              // expired count at the last reset
}

// keyCounts is the result of a query.
type keyCounts struct {
	at        time.Time
	databases [ring.Databases]databaseCounts
	ended     int64
}

type databaseCounts struct{ keys, expiring, meanTTL int64 }

const (
	// keyspaceTimeout is how long INFO waits for the leaders; most elections are shorter. After that INFO shows the
	// previous result, and keyspace_age_seconds gives its age.
	keyspacePatience = time.Second
	// oldVersionBackoff is how long only DBSIZE is used after an older node, during an upgrade, did not support the
	// full query.
	olderPause = 10 * time.Second
)

// refresh queries the leaders and waits for them. It keeps the previous counts unless all of them answer.
func (k *keyspace) refresh(b Backend, p port) {
	arrived := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.began.After(arrived) {
		return
	}
	k.began = time.Now()
	var counts, size *command.Call
	var calls []*command.Call
	call := func(name string) *command.Call {
		c := command.NewCall(catalog.Commands.Lookup([]byte(name)), [][]byte{[]byte(name)}, 2)
		c.Cluster, c.Audience, c.Deadline = p.cluster, p.audience, k.began.Add(keyspacePatience)
		calls = append(calls, c)
		return c
	}
	older := k.began.Sub(k.olderAt) < olderPause
	if !older {
		counts = call("ringkv.keyspace")
	}
	if older || k.failed || k.known.Load() == nil {
		size = call("dbsize")
	}
	b.Submit(calls)
	if counts != nil {
		partitions, ok := operations.ParseKeyspace(counts.Wait())
		if k.failed = !ok; ok {
			k.learn(partitions)
		}
	}
	if size != nil {
		k.learnSize(size.Wait())
	}
}

// update sums the partitions' counts.
func (k *keyspace) learn(partitions []operations.PartitionKeys) {
	sum, first := &keyCounts{at: k.began}, k.last == nil
	if before := k.known.Load(); before != nil {
		sum.ended = before.ended
	}
	var left [ring.Databases]float64 // an integer could overflow
	now := make(map[uint32]operations.PartitionKeys, len(partitions))
	for _, p := range partitions {
		database := p.Database % ring.Databases
		counts := &sum.databases[database]
		counts.keys += p.Keys
		counts.expiring += p.Expiring
		left[database] += float64(p.MeanTTL) * float64(p.Expiring)
		if database > 0 {
			continue
		}
		now[p.Partition] = p
		// Expiry counters are comparable only between replicas created at the same revision. The count from any other
		// replica serves only as the baseline for its next result.
		if before, known := k.last[p.Partition]; first || known && before.Since == p.Since {
			sum.ended += max(p.Ended-before.Ended, 0)
		}
	}
	for i := range sum.databases {
		if counts := &sum.databases[i]; counts.expiring > 0 {
			counts.meanTTL = int64(left[i] / float64(counts.expiring))
		}
	}
	k.last = now
	k.known.Store(sum)
}

// updateFromDBSize falls back to the DBSIZE reply if the full query failed.
func (k *keyspace) learnSize(reply []byte) {
	var keys int64
	if _, err := fmt.Sscanf(string(reply), ":%d\r\n", &keys); err != nil || !k.failed {
		return
	}
	if k.began.Sub(k.olderAt) >= olderPause {
		k.olderAt = k.began
	}
	sum := keyCounts{}
	if before := k.known.Load(); before != nil {
		sum = *before
	}
	sum.at, sum.databases[0].keys = k.began, keys
	k.known.Store(&sum)
}

// reset restarts the count of expired keys from zero.
func (k *keyspace) reset() {
	if known := k.known.Load(); known != nil {
		k.forgotten.Store(known.ended)
	}
}

// infoFields returns the fields of INFO's Keyspace section, the number of expired keys, and the age of both in seconds.
// The age is -1 if there is no result yet.
func (k *keyspace) infoFields() (fields []InfoField, ended, age int64) {
	c := k.known.Load()
	if c == nil {
		return nil, 0, -1
	}
	for i, d := range c.databases {
		if d.keys > 0 {
			fields = append(fields, InfoField{fmt.Sprintf("db%d", i), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d", d.keys, d.expiring, d.meanTTL)})
		}
	}
	return fields, max(c.ended-k.forgotten.Load(), 0), int64(time.Since(c.at).Seconds())
}
