package redisimport

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Indexes in Rules.SkipTypes omits all search indexes. The name "module" omits only those that cannot be recreated.
const Indexes = "index"

// indexSet is the search indexes of a source, in the source's databases. The zero value is empty.
type indexSet struct {
	all []sourceIndex
	// isListed is set if a running server has listed its indexes, and unreadable if it has refused to.
	isListed   bool
	unreadable error
	// lacksAliases is set if the server cannot list the aliases of an index.
	lacksAliases bool
	// mayHaveOthers is set if the user may not list the indexes of a server.
	mayHaveOthers bool
}

type sourceIndex struct {
	schema.Declaration
	refusal error // why the index cannot be recreated, whatever its arguments are
}

// indexReporter is implemented by sources that may have search indexes.
type indexReporter interface {
	// indexes is valid after Each has returned.
	indexes() indexSet
}

func indexesOf(s Source) indexSet {
	if s, ok := s.(indexReporter); ok {
		return s.indexes()
	}
	return indexSet{}
}

// add adds the indexes of another primary of a Redis Cluster, which are usually the same.
func (s *indexSet) add(other indexSet) {
	s.all, s.isListed = append(s.all, other.all...), s.isListed || other.isListed
	s.unreadable, s.lacksAliases = cmp.Or(s.unreadable, other.unreadable), s.lacksAliases || other.lacksAliases
	s.mayHaveOthers = s.mayHaveOthers || other.mayHaveOthers
}

// resolve returns the indexes to create in the cluster, and describes those that cannot be created.
func (s *indexSet) resolve(r *Rules) (indexes []schema.Declaration, refused []string) {
	if r.SkipTypes[Indexes] {
		return nil, nil
	}
	if s.unreadable != nil {
		refused = append(refused, fmt.Sprintf("search indexes, which FT._LIST and FT.INFO must be allowed to read (%v)", s.unreadable))
	}
	known := map[keyRef]schema.Declaration{}
	for _, x := range s.all {
		if r.SkipDatabases[x.Database] {
			continue
		}
		d, err := r.moveIndex(x.Declaration)
		other, isKnown := known[keyRef{d.Database, d.Name}]
		if isKnown && !slices.Equal(other.Arguments, d.Arguments) {
			err = errors.New("another database or primary has a different index of that name")
		}
		if err = cmp.Or(x.refusal, err); err != nil {
			refused = append(refused, fmt.Sprintf("%s (%s)", x, strings.Map(printable, err.Error())))
		} else if !isKnown {
			known[keyRef{d.Database, d.Name}] = d
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(known), compareKeyRefs) {
		indexes = append(indexes, known[name])
	}
	slices.Sort(refused)
	return indexes, slices.Compact(refused)
}

// moveIndex checks an index, and returns the one that covers its keys under their names in the cluster.
func (r *Rules) moveIndex(d schema.Declaration) (schema.Declaration, error) {
	parsed, err := d.Parse()
	prefix, isMoved := r.Prefixes[d.Database]
	switch {
	case err != nil:
		return d, err
	case !r.hasDatabase(d.Database):
		return d, errors.New("ringkv does not have its database")
	case !isMoved:
		return d, nil
	}
	var prefixes []string
	for _, own := range parsed.Prefixes {
		prefixes = append(prefixes, prefix+own)
	}
	d.Database, d.Arguments = 0, counted("PREFIX", prefixes)
	if !parsed.IsOfHashes() {
		d.Arguments = append(d.Arguments, "ON", "JSON")
	}
	if parsed.OwnStopWords != nil {
		d.Arguments = append(d.Arguments, counted("STOPWORDS", parsed.OwnStopWords)...)
	}
	d.Arguments = append(d.Arguments, "SCORE", fmt.Sprint(parsed.Score), "SCHEMA")
	d.Arguments = append(d.Arguments, definitionsOf(parsed.Fields)...)
	return d, nil
}

// indexCommandName returns the name of a search command without the marks of its internal forms: Redis logs and replicates FT.CREATE as
// FT._CREATEIFNX, for example.
func indexCommandName(args [][]byte) string {
	name := strings.Replace(strings.TrimPrefix(commandName(args), "_"), "FT._", "FT.", 1)
	return strings.TrimSuffix(strings.TrimSuffix(name, "IFNX"), "IFX")
}

var (
	// definitionCommands change what FT.INFO shows. The last one is how a cluster of Valkey Search replicates the others.
	definitionCommands = wordSet("FT.CREATE FT.ALTER FT.DROP FT.DROPINDEX FT.SYNUPDATE FT.INTERNAL_UPDATE")
	aliasCommands      = wordSet("FT.ALIASADD FT.ALIASUPDATE FT.ALIASDEL")
)

// find returns the index with a name or an alias, or nil.
func (s *indexSet) find(db int, name string) *sourceIndex {
	for i := range s.all {
		if x := &s.all[i]; x.Database == db && (x.Name == name || slices.Contains(x.Aliases, name)) {
			return x
		}
	}
	return nil
}

// apply executes a logged search command, and reports whether it could.
func (s *indexSet) apply(db int, args [][]byte) bool {
	if len(args) < 2 {
		return false
	}
	name, first, rest := indexCommandName(args), string(args[1]), make([]string, len(args)-2)
	for i := range rest {
		rest[i] = string(args[2+i])
	}
	x := s.find(db, first)
	switch {
	case name == "FT.CREATE" && x == nil:
		s.all = append(s.all, sourceIndex{Declaration: schema.Declaration{Database: db, Name: first, Arguments: rest}})
	case name == "FT.ALTER" && x != nil && len(rest) > 2 && command.Is(args[2], "SCHEMA") && command.Is(args[3], "ADD"):
		x.AddFields(rest[2:])
	case name == "FT.SYNUPDATE" && x != nil:
		x.refusal = errSynonyms
	case (name == "FT.DROPINDEX" || name == "FT.DROP") && x != nil:
		dropped := x.Name
		s.all = slices.DeleteFunc(s.all, func(x sourceIndex) bool { return x.Database == db && x.Name == dropped })
	case aliasCommands[name] && (x == nil || x.Name != first):
		if x != nil {
			x.Aliases = slices.DeleteFunc(x.Aliases, func(alias string) bool { return alias == first })
		}
		if name == "FT.ALIASDEL" || len(rest) != 1 {
			return name == "FT.ALIASDEL"
		}
		if x = s.find(db, rest[0]); x != nil {
			x.Aliases = slices.Sorted(slices.Values(append(x.Aliases, first)))
		}
		return x != nil
	default:
		return false
	}
	return true
}

// addScript adds the indexes in rdb.IndexesField.
func (s *indexSet) addScript(script string) error {
	db := 0
	for line := range strings.Lines(script) {
		args, ok := command.SplitWords(nil, []byte(line))
		if ok && len(args) == 2 && commandName(args) == "SELECT" {
			db, ok = parseDatabase(args[1])
		} else {
			ok = ok && s.apply(db, args)
		}
		if !ok {
			return errors.New("the list of search indexes is malformed")
		}
	}
	return nil
}

// ParseIndexes returns the indexes in rdb.IndexesField.
func ParseIndexes(script string) (all []schema.Declaration, err error) {
	var s indexSet
	err = s.addScript(script)
	for _, x := range s.all {
		all = append(all, x.Declaration)
	}
	return all, err
}
