package redisimport

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// Rules.Prefixes maps keys of several databases into database 0, where their names can collide.

const collisionAdvice = "Choose prefixes with --db that keep the names apart"

// collidingKeys returns the keys of other databases that would be imported under the same name as key.
func (r *Rules) collidingKeys(db int, key []byte) []keyRef {
	if len(r.Prefixes) == 0 || !r.mapsToDB0(db) {
		return nil
	}
	name := append([]byte(r.Prefixes[db]), key...)
	return slices.DeleteFunc(r.sourcesOf(0, name), func(k keyRef) bool { return k.db == db })
}

// collisions finds colliding keys in a source. It keeps a 128-bit hash of each key that could collide.
type collisions struct {
	seeds [2]maphash.Seed
	seen  map[[2]uint64]struct{}
	found Sample
}

func newCollisions() *collisions {
	return &collisions{seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, seen: map[[2]uint64]struct{}{}}
}

func (c *collisions) hash(at keyRef) [2]uint64 {
	return [2]uint64{maphash.Comparable(c.seeds[0], at), maphash.Comparable(c.seeds[1], at)}
}

func (c *collisions) add(r *Rules, e *rdb.Entry) {
	for _, other := range r.collidingKeys(e.DB, e.Key) {
		if _, seen := c.seen[c.hash(other)]; seen {
			c.found.add(func() string { return Describe(e) + " and " + describe(other.db, []byte(other.key)) })
		}
		c.seen[c.hash(keyRef{e.DB, string(e.Key)})] = struct{}{}
	}
}

func (c *collisions) blockers() []string {
	if c.found.Count == 0 {
		return nil
	}
	return []string{fmt.Sprintf("name collisions between databases in %s. %s", &c.found, collisionAdvice)}
}

// existingCollisions returns the keys on the server that collide with the given changed keys, indexed by their name in
// the cluster.
func (f *Follower) existingCollisions(ctx context.Context, s *followedServer, db int, keys [][]byte) (map[string]string, error) {
	rules, byDB := &f.Loader.Rules, map[int][][]byte{}
	for _, key := range keys {
		for _, other := range rules.collidingKeys(db, key) {
			byDB[other.db] = append(byDB[other.db], []byte(other.key))
		}
	}
	existing := map[string]string{}
	note := func(e *rdb.Entry) error {
		if e.Exists() && rules.classify(e, time.Now()) == importable {
			existing[string(rules.appendName(nil, e))] = Describe(e)
		}
		return nil
	}
	for other, keys := range byDB {
		// A database that the server lacks, such as any above 0 in a Redis Cluster, has no colliding keys.
		if err := f.readers.fetch(ctx, s.origin, other, keys, note, f.Loader.Flush); err != nil && !isSelectRefused(err) {
			return nil, err
		}
	}
	return existing, nil
}
