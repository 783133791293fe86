package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/respclient"
)

var errSynonyms = errors.New("ringkv does not support synonyms")

// isUnsupported reports whether a server has refused a command for another reason than the user's permissions or its own state.
func isUnsupported(err error) bool {
	refusal, _ := errors.AsType[respclient.ServerError](err)
	return refusal.Prefix() == "ERR"
}

// indexes returns a server's search indexes.
func (o *Origin) indexes(ctx context.Context) (indexSet, error) {
	conn, _, err := o.connect(ctx)
	if err != nil {
		return indexSet{}, err
	}
	defer conn.Close()
	return (&reader{conn: conn}).indexes(ctx)
}

// indexes returns the search indexes of all databases. A server without a search module has none.
func (r *reader) indexes(ctx context.Context) (s indexSet, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	if _, err = r.conn.Do(ctx, "FT._LIST"); isUnsupported(err) {
		return s, nil
	} else if hasText(err, "noperm") { // most servers have no index, so that must not stop an import
		return indexSet{mayHaveOthers: true}, nil
	} else if err == nil {
		err = r.addIndexes(ctx, &s)
	}
	if isServerError(err) && !isTransient(err) {
		return indexSet{unreadable: err}, nil
	}
	s.isListed = true
	return s, err
}

func (r *reader) addIndexes(ctx context.Context, s *indexSet) error {
	info, err := readInfo(ctx, r.conn)
	if err != nil {
		return err
	}
	databases, err := r.databases(ctx)
	if err != nil {
		return err
	}
	for db := range ring.Databases { // an empty one can have an index
		databases[db] += 0
	}
	// Redis indexes only database 0, but may list those indexes whichever database is selected.
	sharesNames := cmp.Or(info["valkey_version"], info["ringkv_version"]) == ""
	for _, db := range slices.Sorted(maps.Keys(databases)) {
		var names *respclient.Reply
		if err = r.selectDB(ctx, db); err == nil {
			names, err = r.conn.Do(ctx, "FT._LIST")
		}
		if db > 0 && (isUnsupported(err) || isServerError(err) && databases[db] == 0) {
			continue
		} else if err != nil {
			return err
		}
		for _, name := range texts(names.Elements) {
			if db > 0 && sharesNames && s.find(0, name) != nil {
				continue
			}
			x := sourceIndex{Declaration: schema.Declaration{Database: db, Name: name}}
			if err := r.describeIndex(ctx, &x, s); err != nil {
				return fmt.Errorf("%s: %w", x, err)
			}
			s.all = append(s.all, x)
		}
	}
	return nil
}

func (r *reader) describeIndex(ctx context.Context, x *sourceIndex, s *indexSet) error {
	reply, err := r.conn.Do(ctx, "FT.INFO", x.Name)
	if err != nil {
		return err
	}
	x.Arguments, x.refusal = argumentsOf(newInfoMap(reply.Elements))
	if reply, err = r.conn.Do(ctx, "FT.SYNDUMP", x.Name); err == nil && len(reply.Elements) > 0 {
		x.refusal = errSynonyms
	} else if err != nil && !isUnsupported(err) {
		return err
	}
	reply, err = r.conn.Do(ctx, "FT.ALIASLIST", x.Name)
	if err == nil {
		x.Aliases = slices.Sorted(slices.Values(texts(reply.Elements)))
	} else if isServerError(err) {
		s.lacksAliases, err = true, nil
	}
	return err
}

// indexChanges is what a replication stream has done to search indexes.
type indexChanges struct {
	redefined bool
	// aliases has the commands themselves, because few servers can list their aliases.
	aliases []aliasChange
}

type aliasChange struct {
	db   int
	args [][]byte
}

func (c *indexChanges) isEmpty() bool { return !c.redefined && len(c.aliases) == 0 }

// noteIndexCommand records a replicated search command, and reports whether its effect will be copied.
func (s *replStream) noteIndexCommand(args [][]byte, db int) bool {
	name := indexCommandName(args)
	if !s.copiesIndexes || !definitionCommands[name] && (!aliasCommands[name] || len(args) < 2) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.changes.indexes
	if c.redefined = c.redefined || definitionCommands[name]; aliasCommands[name] && s.rules.hasDatabase(db) {
		c.aliases = append(c.aliases, aliasChange{db, cloned(args)})
	}
	return true
}

// copyIndexes makes the imported indexes equal to the servers', and then repeats the changes of aliases. The cluster's other indexes
// are left alone.
func (f *Follower) copyIndexes(ctx context.Context, aliases []aliasChange) error {
	var all indexSet
	for _, s := range f.servers {
		if !s.copiesIndexes {
			continue
		}
		if err := f.readers.retry(ctx, s.origin, func(r *reader) error {
			own, err := r.indexes(ctx)
			if err == nil && own.unreadable != nil { // an index may have been dropped between FT._LIST and FT.INFO
				own, err = r.indexes(ctx)
			}
			if err == nil {
				all.add(own)
			}
			return cmp.Or(err, own.unreadable)
		}); err != nil {
			return fmt.Errorf("read the search indexes of %s: %w. Skip them with --skip-types %s", s.origin, err, Indexes)
		}
	}
	if !all.isListed {
		return nil
	}
	l := f.Loader
	indexes, refused := all.resolve(&l.Rules)
	if len(refused) > 0 && !l.Rules.SkipTypes["module"] {
		return fmt.Errorf("cannot copy %s. Skip it with --skip-types module", refused[0])
	}
	f.skippedIndexes = slices.Compact(slices.Sorted(slices.Values(append(f.skippedIndexes, refused...))))
	return l.syncIndexes(ctx, f.to, indexes, aliases)
}
