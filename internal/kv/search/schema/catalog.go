package schema

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// The limits of a database's catalog.
const (
	MaxIndexes      = 1000
	MaxCatalogBytes = 4 << 20
)

// The errors of changes. Clients compare their texts with Redis's.
var (
	ErrIndexExists  = errors.New("Index already exists") //nolint:staticcheck // see above
	ErrAliasExists  = errors.New("Alias already exists") //nolint:staticcheck // see above
	ErrUnknownAlias = errors.New("Alias does not exist") //nolint:staticcheck // see above
)

// Catalog holds the indexes and aliases of one database. It is immutable, and the zero value is empty.
//
// Its stored form, in the encoding of package wire, is a list of definitions followed by a list of alternating aliases and index names.
// Both are sorted by name. No bytes at all are also an empty catalog.
type Catalog struct {
	indexes map[string]*Definition
	aliases map[string]string
}

// DecodeCatalog reads the result of Catalog.Encode. It reuses the definitions that are also in previous.
func DecodeCatalog(encoded []byte, previous Catalog) (Catalog, error) {
	if len(encoded) == 0 {
		return Catalog{}, nil
	}
	r := wire.NewReader(encoded)
	definitions, aliases := r.List(), r.List()
	if !r.IsDone() || len(aliases)%2 != 0 {
		return Catalog{}, errors.New("the list of indexes is malformed")
	}
	known := map[string]*Definition{}
	for _, d := range previous.indexes {
		known[d.encoded] = d
	}
	c := Catalog{}.clone()
	for _, definition := range definitions {
		d := known[string(definition)]
		if d == nil {
			var err error
			if d, err = Decode(definition); err != nil {
				return Catalog{}, fmt.Errorf("read the definition of an index: %w", err)
			}
		}
		c.indexes[d.Name] = d
	}
	for pair := range slices.Chunk(aliases, 2) {
		c.aliases[string(pair[0])] = string(pair[1])
	}
	return c, nil
}

// Encode returns the stored form, or an error if the catalog exceeds a limit.
func (c Catalog) Encode() ([]byte, error) {
	if len(c.indexes) == 0 {
		return nil, nil
	}
	var definitions, aliases [][]byte
	for _, d := range c.Indexes() {
		definitions = append(definitions, []byte(d.encoded))
	}
	for _, alias := range slices.Sorted(maps.Keys(c.aliases)) {
		aliases = append(aliases, []byte(alias), []byte(c.aliases[alias]))
	}
	w := wire.Writer{}
	w.List(definitions)
	if w.List(aliases); len(c.indexes) > MaxIndexes || len(w.Buf) > MaxCatalogBytes {
		return nil, fmt.Errorf("a database can have %d indexes, whose definitions and aliases take %d MiB: drop one first",
			MaxIndexes, MaxCatalogBytes>>20)
	}
	return w.Buf, nil
}

// Indexes returns the definitions in the order of their names.
func (c Catalog) Indexes() (all []*Definition) {
	for _, name := range slices.Sorted(maps.Keys(c.indexes)) {
		all = append(all, c.indexes[name])
	}
	return all
}

// Lookup returns the index with a name or an alias, or nil.
func (c Catalog) Lookup(name string) *Definition {
	if target, isAlias := c.aliases[name]; isAlias {
		name = target
	}
	return c.indexes[name]
}

// Add returns the catalog with a new index.
func (c Catalog) Add(d *Definition) (Catalog, error) {
	if c.Lookup(d.Name) != nil {
		return c, ErrIndexExists
	}
	return c.Replace(d), nil
}

// Replace returns the catalog with d in place of the index of that name.
func (c Catalog) Replace(d *Definition) Catalog {
	c = c.clone()
	c.indexes[d.Name] = d
	return c
}

// Drop returns the catalog without an index and its aliases.
func (c Catalog) Drop(d *Definition) Catalog {
	c = c.clone()
	delete(c.indexes, d.Name)
	maps.DeleteFunc(c.aliases, func(_, target string) bool { return target == d.Name })
	return c
}

// AddAlias returns the catalog with a new alias of an index.
func (c Catalog) AddAlias(alias string, d *Definition) (Catalog, error) {
	if c.Lookup(alias) != nil {
		return c, ErrAliasExists
	}
	c = c.clone()
	c.aliases[alias] = d.Name
	return c, nil
}

// DropAlias returns the catalog without an alias.
func (c Catalog) DropAlias(alias string) (Catalog, error) {
	if _, exists := c.aliases[alias]; !exists {
		return c, ErrUnknownAlias
	}
	c = c.clone()
	delete(c.aliases, alias)
	return c, nil
}

func (c Catalog) clone() Catalog {
	copied := Catalog{map[string]*Definition{}, map[string]string{}}
	maps.Copy(copied.indexes, c.indexes)
	maps.Copy(copied.aliases, c.aliases)
	return copied
}
