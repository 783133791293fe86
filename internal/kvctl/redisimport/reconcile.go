package redisimport

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/respclient"
)

// copyInterval is how often a reconciliation stops to copy changes.
const copyInterval = 100 * time.Millisecond

// Reconciliation compares the names of all keys in the cluster with those at the source, in both directions. Replication alone does
// not make them equal: an earlier import leaves keys that the source has since deleted, and a trial on the cluster can delete keys
// that the source still has. Equal counts would prove nothing, since the two cases cancel out.
//
// The source is not paused, and its changes are copied in between.
type Reconciliation struct {
	// Delete removes the extra keys and function libraries from the cluster.
	Delete bool
	// Extra lists the keys and function libraries that only the cluster has. Keys that no source key can be imported as, such as those
	// of a skipped database, are not included.
	Extra Sample
	// Checked counts the names compared so far. It may be read concurrently.
	Checked atomic.Int64

	follower *Follower
	topology *topology
	cluster  *nodeLink
	copiedAt time.Time
}

// Run finds the extra keys, and copies the keys that the cluster lacks.
func (r *Reconciliation) Run(ctx context.Context, f *Follower) (err error) {
	r.follower, r.cluster = f, newNodeLink(f.to)
	r.cluster.unordered = true
	defer r.cluster.close()
	if r.topology, err = f.origin.topology(ctx); err != nil {
		return err
	}
	for db := range ring.Databases {
		if err := r.scanCluster(ctx, db); err != nil {
			return fmt.Errorf("look for keys that only the cluster has: %w", err)
		}
	}
	for _, s := range f.servers {
		if err := r.scanSource(ctx, s); err != nil {
			return fmt.Errorf("look for keys that only %s has: %w", s.origin, err)
		}
	}
	if err := r.checkLibraries(ctx); err != nil {
		return fmt.Errorf("compare the function libraries: %w", err)
	}
	if err := f.copyIndexes(ctx, nil); err != nil { // a trial on the cluster may have dropped some
		return err
	}
	return f.flush()
}

// keepUp copies the source's changes if that is due.
func (r *Reconciliation) keepUp(ctx context.Context) error {
	if time.Since(r.copiedAt) < copyInterval {
		return nil
	}
	_, _, err := r.follower.Copy(ctx)
	r.copiedAt = time.Now()
	return err
}

func (r *Reconciliation) scanCluster(ctx context.Context, db int) error {
	for cursor := "0"; ; {
		if err := r.keepUp(ctx); err != nil {
			return err
		}
		replies, err := r.cluster.read(ctx, db, makeArgs("SCAN", cursor, "COUNT", "1000"))
		if isSelectRefused(err) {
			return nil
		} else if err != nil {
			return err
		}
		page := replies[0].Elements
		if len(page) != 2 {
			return respclient.ErrProtocol
		}
		r.Checked.Add(int64(len(page[1].Elements)))
		extra, err := r.absentAtSource(ctx, db, page[1].Elements)
		if err == nil && len(extra) > 0 {
			err = r.confirm(ctx, db, extra)
		}
		if cursor = string(page[0].Text); err != nil || cursor == "0" {
			return err
		}
	}
}

// absentAtSource returns the stored names of those keys of the cluster that the source does not have.
func (r *Reconciliation) absentAtSource(ctx context.Context, db int, keys []respclient.Reply) (map[string]bool, error) {
	type location struct {
		server *Origin
		db     int
	}
	rules, absent, questions := &r.follower.Loader.Rules, map[string]bool{}, map[location][][]byte{}
	for i := range keys {
		key := keys[i].Text
		if db == 0 && bytes.HasPrefix(key, []byte(KeyPrefix)) || isTempKey(ring.Spread.AppendStoredKey(nil, db, key)) {
			continue
		}
		for _, from := range rules.sourcesOf(db, key) {
			absent[string(ring.Spread.AppendStoredKey(nil, db, key))] = true
			at := location{r.topology.serverOf([]byte(from.key)), from.db}
			questions[at] = append(questions[at], []byte(from.key))
		}
	}
	for at, keys := range questions {
		found := func(key []byte) { delete(absent, string(rules.appendName(nil, &rdb.Entry{DB: at.db, Key: key}))) }
		if err := r.findAt(ctx, at.server, at.db, keys, found); err != nil && !isSelectRefused(err) {
			return nil, err
		}
	}
	return absent, nil
}

// findAt calls found for the keys that a server has, or that belong to a primary that is not imported.
func (r *Reconciliation) findAt(ctx context.Context, server *Origin, db int, keys [][]byte, found func(key []byte)) error {
	var moved [][]byte
	readers := r.follower.readers
	err := readers.retry(ctx, server, func(reader *reader) (err error) {
		moved, err = reader.find(ctx, db, keys, found)
		return err
	})
	if err != nil || len(moved) == 0 {
		return err
	}
	if r.topology.slots == nil {
		for _, key := range moved {
			found(key)
		}
		return nil
	}
	return readers.fetch(ctx, server, db, moved, func(e *rdb.Entry) error {
		if e.Exists() {
			found(e.Key)
		}
		return nil
	}, func() error { return nil })
}

// confirm records the suspects that are extra. The others were deleted on the source a moment ago, and replication takes care of
// them, or they are expiring on both sides.
func (r *Reconciliation) confirm(ctx context.Context, db int, suspects map[string]bool) error {
	f := r.follower
	f.onCopy = func(name []byte) { delete(suspects, string(name)) }
	_, err := f.catchUp(ctx)
	if f.onCopy = nil; err != nil {
		return err
	}
	var names [][]byte
	for _, name := range slices.Sorted(maps.Keys(suspects)) {
		_, key := ring.ParseStoredKey([]byte(name))
		names = append(names, key)
	}
	ttls, err := r.clusterTTLs(ctx, db, names)
	if err != nil {
		return err
	}
	for i, key := range names {
		if ttls[i] != noExpiry && ttls[i] < clockSkew.Milliseconds() {
			continue
		}
		r.Extra.add(func() string { return describe(db, key) })
		if r.Delete {
			if err := f.Loader.delete(ring.Spread.AppendStoredKey(nil, db, key)); err != nil {
				return err
			}
		}
	}
	return f.flush()
}

// The replies of PTTL that are not durations.
const noExpiry, noKey = -1, -2

// clusterTTLs returns the reply to PTTL for each key of a database.
func (r *Reconciliation) clusterTTLs(ctx context.Context, db int, keys [][]byte) (ttls []int64, err error) {
	var commands [][][]byte
	for _, key := range keys {
		commands = append(commands, makeArgs("PTTL", key))
	}
	replies, err := r.cluster.read(ctx, db, commands...)
	for i := range replies {
		ttls = append(ttls, parseInt(replies[i].Text))
	}
	return ttls, err
}

// scanSource copies the keys of a server that the cluster lacks.
func (r *Reconciliation) scanSource(ctx context.Context, s *followedServer) error {
	scanner, err := s.origin.reader(ctx)
	if err != nil {
		return err
	}
	defer scanner.conn.Close()
	databases, err := scanner.databases(ctx)
	if err != nil {
		return err
	}
	for db := range databases {
		if !s.rules.hasDatabase(db) {
			continue
		}
		if err := scanner.scan(ctx, db, func(keys [][]byte) error { return r.copyMissing(ctx, s, db, keys) }); err != nil {
			return err
		}
		if err := r.findStreams(ctx, s, scanner, db); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciliation) copyMissing(ctx context.Context, s *followedServer, db int, keys [][]byte) error {
	r.Checked.Add(int64(len(keys)))
	if err := r.keepUp(ctx); err != nil {
		return err
	}
	clusterDB, names := 0, make([][]byte, len(keys))
	for i, key := range keys {
		clusterDB, names[i] = ring.ParseStoredKey(s.rules.appendName(nil, &rdb.Entry{DB: db, Key: key}))
	}
	ttls, err := r.clusterTTLs(ctx, clusterDB, names)
	if err != nil {
		return err
	}
	missing := map[keyRef]struct{}{}
	for i, key := range keys {
		if ttls[i] == noKey {
			missing[keyRef{db, string(key)}] = struct{}{}
		}
	}
	if err := r.follower.copyKeys(ctx, s, missing); err != nil {
		return err
	}
	return r.follower.flush()
}

// checkLibraries handles the function libraries that were not imported from the source.
func (r *Reconciliation) checkLibraries(ctx context.Context) error {
	l := r.follower.Loader
	if l.Rules.SkipTypes[rdb.Function] {
		return nil
	}
	if err := r.follower.copyLibraries(ctx, true); err != nil { // an old checkpoint does not name them
		return err
	}
	all, err := l.clusterLibraries()
	if err != nil {
		return err
	}
	return all.each(func(e *rdb.Entry) error {
		if l.libraries[string(e.Key)] {
			return nil
		}
		if r.Extra.add(func() string { return Describe(e) }); r.Delete {
			return l.deleteLibrary(string(e.Key))
		}
		return nil
	})
}
