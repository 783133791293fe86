package redisimport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/respclient"
)

// errOtherIndex means that a name is taken in the cluster, and may not be replaced.
var errOtherIndex = errors.New("the cluster has a different index or alias of that name; --replace overwrites it")

// indexWriter creates search indexes through the standard port, where a connection can select a database. Its methods can be repeated.
type indexWriter struct {
	link    *nodeLink
	replace bool
}

func (w *indexWriter) do(ctx context.Context, db int, words ...string) (*respclient.Reply, error) {
	var p pipeline
	p.use(db)
	p.encoded, p.count = respclient.AppendCommand(p.encoded, words...), p.count+1
	last := p.count - 1
	p.use(0)
	replies, err := w.link.exchange(ctx, p.encoded, p.count)
	if err != nil {
		return nil, err
	}
	return &replies[last], nil
}

// hasText reports whether err is an error reply that contains a text in lower case.
func hasText(err error, text string) bool {
	return isServerError(err) && strings.Contains(strings.ToLower(err.Error()), text)
}

// describe returns the cluster's index with a name or an alias.
func (w *indexWriter) describe(ctx context.Context, db int, name string) (*schema.Definition, error) {
	reply, err := w.do(ctx, db, "FT.INFO", name)
	if err != nil {
		return nil, err
	}
	info := newInfoMap(reply.Elements)
	d := schema.Declaration{Database: db, Name: info.text("index_name")}
	var parsed *schema.Definition
	if d.Arguments, err = argumentsOf(info); err == nil {
		parsed, err = d.Parse()
	}
	if err != nil {
		return nil, finalError{err}
	}
	return parsed, nil
}

// put creates an index and its aliases, unless the cluster has them already.
func (w *indexWriter) put(ctx context.Context, d schema.Declaration) error {
	_, err := w.do(ctx, d.Database, slices.Concat([]string{"FT.CREATE", d.Name}, d.Arguments)...)
	if hasText(err, "already exists") {
		err = w.update(ctx, d)
	}
	for i := 0; err == nil && i < len(d.Aliases); i++ {
		err = w.putAlias(ctx, d, d.Aliases[i])
	}
	return err
}

// update handles an index whose name is taken. It avoids dropping the index, which would remove its aliases and fail its queries.
func (w *indexWriter) update(ctx context.Context, d schema.Declaration) error {
	want, err := d.Parse()
	if err != nil {
		return finalError{err}
	}
	have, err := w.describe(ctx, d.Database, d.Name)
	if err != nil {
		return err
	}
	switch same := have.Name == d.Name && isSameIndex(have, want); {
	case same && len(have.Fields) == len(want.Fields):
		return nil
	case !w.replace:
		return finalError{errOtherIndex}
	case same && len(have.Fields) < len(want.Fields):
		alter := append([]string{"FT.ALTER", d.Name, "SCHEMA", "ADD"}, definitionsOf(want.Fields[len(have.Fields):])...)
		_, err = w.do(ctx, d.Database, alter...)
		return err
	case have.Name == d.Name:
		_, err = w.do(ctx, d.Database, "FT.DROPINDEX", d.Name)
	default:
		_, err = w.do(ctx, d.Database, "FT.ALIASDEL", d.Name)
	}
	if err == nil {
		_, err = w.do(ctx, d.Database, slices.Concat([]string{"FT.CREATE", d.Name}, d.Arguments)...)
	}
	return err
}

func (w *indexWriter) putAlias(ctx context.Context, d schema.Declaration, alias string) error {
	name := "FT.ALIASADD"
	if w.replace {
		name = "FT.ALIASUPDATE"
	}
	_, err := w.do(ctx, d.Database, name, alias, d.Name)
	if !w.replace && hasText(err, "already exists") {
		var have *schema.Definition
		if have, err = w.describe(ctx, d.Database, alias); err == nil && have.Name != d.Name {
			err = finalError{errOtherIndex}
		}
	}
	if err != nil {
		return fmt.Errorf("alias %.100q: %w", alias, err)
	}
	return nil
}

// PutIndex creates an index and its aliases in a cluster, in place of any others with those names.
func PutIndex(ctx context.Context, to *Destination, d schema.Declaration) error {
	w := indexWriter{newNodeLink(to), true}
	defer w.link.close()
	return withRetries(ctx, func() error { return w.put(ctx, d) })
}

// indexName identifies an imported index in the cluster.
type indexName struct {
	DB   int    `json:"db"`
	Name []byte `json:"name"`
}

func (n indexName) is(d schema.Declaration) bool {
	return n.DB == d.Database && string(n.Name) == d.Name
}

// Indexes returns the number of imported search indexes.
func (l *Loader) Indexes() int { return len(l.indexes) }

// LoadIndexes creates search indexes. Those that the cluster refuses are added to Failed.
func (l *Loader) LoadIndexes(ctx context.Context, to *Destination, indexes []schema.Declaration) error {
	w := indexWriter{newNodeLink(to), l.Replace}
	defer w.link.close()
	for _, d := range indexes {
		switch err := withRetries(ctx, func() error { return w.put(ctx, d) }); {
		case errors.Is(err, errOtherIndex) && l.KeepExisting:
			l.mu.Lock()
			l.kept.add(d.String)
			l.mu.Unlock()
		case errors.Is(err, errOtherIndex), isServerError(err):
			l.recordFailure(d.String(), err.Error())
		case err != nil:
			return fmt.Errorf("create %s: %w", d, err)
		case !slices.ContainsFunc(l.indexes, func(n indexName) bool { return n.is(d) }):
			l.indexes = append(l.indexes, indexName{d.Database, []byte(d.Name)})
		}
	}
	return nil
}

// syncIndexes drops the imported indexes that the source no longer has, creates the others, and repeats the changes of aliases.
func (l *Loader) syncIndexes(ctx context.Context, to *Destination, source []schema.Declaration, aliases []aliasChange) error {
	w := indexWriter{newNodeLink(to), true}
	defer w.link.close()
	// A command can name an index that was skipped or has been dropped since, and a resumed run repeats commands.
	change := func(db int, words ...string) error {
		err := withRetries(ctx, func() error { _, err := w.do(ctx, db, words...); return err })
		if err == nil || hasText(err, "unknown index") || hasText(err, "does not exist") {
			return nil
		}
		return fmt.Errorf("%s %.100q: %w", words[0], words[1], err)
	}
	var kept []indexName
	for _, n := range l.indexes {
		if slices.ContainsFunc(source, n.is) {
			kept = append(kept, n)
		} else if err := change(n.DB, "FT.DROPINDEX", string(n.Name)); err != nil {
			return err
		}
	}
	l.indexes = kept
	err := l.LoadIndexes(ctx, to, source)
	for i := 0; err == nil && i < len(aliases); i++ {
		db, args := aliases[i].db, aliases[i].args
		if l.Rules.mapsToDB0(db) {
			db = 0
		}
		if indexCommandName(args) == "FT.ALIASDEL" {
			err = change(db, "FT.ALIASDEL", string(args[1]))
		} else {
			err = change(db, "FT.ALIASUPDATE", string(args[1]), string(args[len(args)-1]))
		}
	}
	return err
}
